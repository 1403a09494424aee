package bubble

import (
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
)

// slowProofs backs up the app, and then makes every proof take three minutes.
func (s *ledgerApp) slowProofs(fail bool) {
	s.open("a restore", true, api.OpRestore)
	s.ledger.with(func() { s.ledger.proofsTake, s.ledger.proofsFail = 3*time.Minute, fail })
}

// dumpBeforeRestore returns the newest dump that a restore has made.
func (s *ledgerApp) dumpBeforeRestore() api.Backup {
	s.t.Helper()
	all, err := s.Backups(s.ctx, "shop")
	s.must(all, err)
	i := slices.IndexFunc(all, func(b api.Backup) bool { return b.Before != "" })
	if i < 0 {
		s.t.Fatalf("no restore has made a backup: %+v", all)
	}
	return all[i]
}

func TestARestoreDoesNotWaitForTheProofOfItsBackup(t *testing.T) {
	for _, what := range []string{"usual", "--all"} {
		t.Run(what, func(t *testing.T) {
			withLedger(t, 1, func(s *ledgerApp) {
				s.slowProofs(false)
				began := time.Now()
				s.types("slipway backups restore " + what + " -y -a shop")
				took, b := time.Since(began), s.dumpBeforeRestore()
				if old := s.data("shop", true).Older[0]; took > time.Minute || !b.AwaitsProof() || old.Unproved != b.ID {
					t.Fatalf("after %s, the backup is %+v, and the replaced data %+v", took, b, old)
				}
				troubles, err := s.Troubles(s.ctx, "shop")
				s.must(troubles, err)
				if slices.ContainsFunc(troubles, func(t api.Trouble) bool { return strings.Contains(t.Summary, "of usual") }) {
					t.Errorf("a proof that is still running is a trouble: %+v", troubles)
				}
				s.types("slipway apps operations watch " + string(b.ID) + " -a shop")
				if b, old := s.dumpBeforeRestore(), s.data("shop", true).Older[0]; b.Status != api.BackupProved ||
					b.Reason != "" || b.Message != "" || old.Unproved != "" {
					t.Errorf("after its proof, the backup is %+v, and the replaced data %+v", b, old)
				}
			})
		})
	}
}

// A script may go on at once: it can restore the untested dump, and make another one.
func TestAProofAfterARestoreHoldsNothingUp(t *testing.T) {
	withLedger(t, 1, func(s *ledgerApp) {
		s.slowProofs(false)
		s.types("slipway backups restore usual -y -a shop")
		began := time.Now()
		s.types("slipway backups restore usual " + string(s.dumpBeforeRestore().ID) + " -y -a shop")
		s.must(s.BackUp(s.ctx, "shop", "usual"))
		if took := time.Since(began); took > time.Minute {
			t.Errorf("going back took %s", took)
		}
	})
}

func TestReplacedDataStaysIfItsDumpDoesNotLoad(t *testing.T) {
	withLedger(t, 1, func(s *ledgerApp) {
		s.slowProofs(true)
		s.ledger.with(func() { s.ledger.proofsTake = time.Second })
		s.types("slipway backups restore usual -y -a shop")
		trouble := s.trouble("volume", "unsaved")
		b := s.dumpBeforeRestore()
		if b.Status != api.BackupDamaged || !strings.Contains(trouble.Evidence[0], string(b.ID)+" is damaged") {
			t.Errorf("the backup is %+v, and the trouble %+v", b, trouble)
		}
		s.types("slipway backups remove " + string(b.ID) + " -y -a shop")
		trouble = s.trouble("volume", "unsaved")
		s.types(s.commandIn(trouble.Advice) + " -y")
		if v := s.data("shop", true); v.Current.Number != 1 || v.Current.Unproved != "" {
			t.Errorf("after the undo, the data is %+v", v.Current)
		}
	})
}

// The backup is loaded while the current data is being dumped, but it does not come into use without that dump.
func TestALoadedRestoreWaitsForItsDump(t *testing.T) {
	withLedger(t, 1, func(s *ledgerApp) {
		s.open("a restore", true, api.OpRestore)
		s.ledger.with(func() { s.ledger.dumpFailsAfter = time.Minute })
		op, err := s.restore(true, true)
		s.must(op, err)
		s.await("the load", 50*time.Second, func() bool { return s.data("shop", true).Restore.Filled })
		op, err = s.WaitOperation(s.ctx, op, client.Wait{}, nil)
		s.must(op, err)
		if op.Reason != api.ReasonUnsaved || s.data("shop", true).Current.Number != 1 {
			t.Errorf("the restore has ended as %+v", op)
		}
	})
}
