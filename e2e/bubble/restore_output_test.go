package bubble

import (
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
)

// A time limit interrupts a command in the same way as Ctrl-C.
func TestWorkThatContinuesIsNotCalledFailed(t *testing.T) {
	for _, line := range []string{"apps restore shop -y", "volumes restore uploads -y", "resources restore usual -y",
		"volumes move uploads -y", "apps backup shop"} {
		t.Run(line, func(t *testing.T) {
			withLedger(t, 1, func(s *ledgerApp) {
				s.types("slipway apps backup shop")
				out, err := s.tries("slipway " + line + " -a shop --timeout 100ms")
				s.mentions("the error", err, "continues")
				if strings.Contains(out, "FAILED") || !strings.Contains(out, "... stopped waiting\n") {
					t.Errorf("the command printed:\n%s", out)
				}
			})
		})
	}
}

func TestAnOrdinaryRestoreReportsNoObstacle(t *testing.T) {
	withLedger(t, 1, func(s *ledgerApp) {
		s.types("slipway apps backup shop")
		out, err := s.tries("slipway apps restore shop -y")
		if err != nil || strings.Contains(out, "waiting:") {
			t.Errorf("%v:\n%s", err, out)
		}
	})
}

func TestOneCommandUndoesTheRestoreOfAnApp(t *testing.T) {
	withLedger(t, 1, func(s *ledgerApp) {
		generations := func() [2]int32 {
			return [2]int32{s.data("shop", true).Current.Number, s.data("shop", false).Current.Number}
		}
		s.types("slipway apps backup shop")
		before := generations()
		out, err := s.tries("slipway apps restore shop -y --no-backup")
		s.must(nil, err)
		restored := generations()
		back := regexp.MustCompile(`to go back: (slipway [^;\n]*)\n`).FindStringSubmatch(out)
		if back == nil {
			t.Fatalf("the restore printed no single command:\n%s", out)
		}
		for args, want := range map[string]string{
			"usual@1 uploads@9":            "no such older generation",
			"usual@1 nothing":              "nothing",
			"usual@1 uploads@x":            "needs the number of a generation",
			"usual usual@1":                "named twice",
			"usual uploads --generation 1": "write NAME@1",
		} {
			_, err := s.tries("slipway volumes revert -y -a shop " + args)
			s.mentions(args, err, want)
		}
		if generations() != restored {
			t.Fatalf("a refused command has led to the generations %v", generations())
		}
		s.types(back[1]+" -y", "Reverting usual... OK", "Reverting uploads... OK")
		if generations() != before {
			t.Errorf("the generations are %v, want %v", generations(), before)
		}
	})
}

// TestARestoreNeverSkipsItsBackup: the database of a stopped app cannot be dumped, so nothing pretends to.
func TestARestoreNeverSkipsItsBackup(t *testing.T) {
	withLedger(t, 1, func(s *ledgerApp) {
		s.types("slipway backups create -a shop")
		s.types("slipway apps stop shop")
		generations := s.data("shop", true).Generations
		for _, line := range []string{"create usual", "create", "restore usual -y", "restore --all -y"} {
			_, err := s.tries("slipway backups " + line + " -a shop")
			s.mentions(line, err, "does not run")
		}
		backups, err := s.Backups(s.ctx, "shop")
		s.must(backups, err)
		failed := slices.ContainsFunc(backups, func(b api.Backup) bool { return !b.Status.Kept() })
		if now := s.data("shop", true).Generations; failed || now != generations {
			t.Errorf("%d generations have become %d, and the backups are %+v", generations, now, backups)
		}
		s.types("slipway backups create uploads -a shop")
		s.types("slipway backups restore usual -y --no-backup -a shop")
	})
}

// TestARestoreFailsWithItsBackup, and leaves the data in use.
func TestARestoreFailsWithItsBackup(t *testing.T) {
	withLedger(t, 1, func(s *ledgerApp) {
		whole, err := s.BackUpApp(s.ctx, "shop", api.BackupSet{})
		s.awaitDone(api.Operation{ID: api.OperationID(whole.ID), App: "shop", Status: api.OperationRunning}, err)
		op, err := s.BeginRestore(s.ctx, "shop", client.RestoreRequest{Backup: whole.ID, Save: true})
		s.must(op, err)
		s.types("slipway apps operations cancel " + string(op.Backup) + " -a shop")
		op, err = s.WaitOperation(s.ctx, op, client.Wait{}, nil)
		s.must(op, err)
		if op.Reason != api.ReasonUnsaved || s.data("shop", true).Current.Number != 1 {
			t.Errorf("the restore has ended as %+v", op)
		}
	})
}

// TestAnUndoAsksTheNodeFirst, which is still listed as ready just after it has lost power.
func TestAnUndoAsksTheNodeFirst(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		home := r.withAutoRestore()
		r.types("slipway volumes move web --yes -a shop")
		r.readyOn(2)
		home.powerOff()
		_, err := r.tries("slipway backups undo web --generation 1 --yes -a shop")
		r.mentions("the undo", err, "does not answer; nothing was changed")
		r.readyOn(2)
		home.powerOn()
		r.await("the node", 5*time.Minute, func() bool {
			nodes, err := r.Nodes(r.ctx)
			return err == nil && nodes[0].Eligible() && nodes[1].Eligible()
		})
		r.types("slipway backups undo web --generation 1 --yes -a shop", "Reverting web... OK", "Waiting for web... OK")
	})
}

// TestAnUndoAsksTheNodeFirstAtEveryEntrance tries the console and HTTP, where the test above tries the CLI.
func TestAnUndoAsksTheNodeFirstAtEveryEntrance(t *testing.T) {
	for name, undo := range map[string]func(r *rack, id api.VolumeID) (answer string){
		"console": func(r *rack, id api.VolumeID) string {
			page, _ := r.tryForm("apps/shop/data/revert?volume="+string(id), url.Values{"confirm": {"web"}})
			return page
		},
		"HTTP": func(r *rack, id api.VolumeID) string {
			c := r.overHTTP()
			defer c.http.CloseIdleConnections()
			request := fmt.Sprintf(`{"app": "shop", "volume": %q, "generation": 1}`, id)
			return string(c.expect("RevertVolume", request, http.StatusConflict, ""))
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, []string{"n1", "n2"}, func(r *rack) {
				home := r.withAutoRestore()
				r.types("slipway volumes move web --yes -a shop")
				r.readyOn(2)
				home.powerOff()
				r.mentions("the undo", undo(r, r.volume().ID), "does not answer; nothing was changed")
				r.staysOn(2, time.Minute)
			})
		})
	}
}

// TestARestoreTakesItsBackupAfterAnotherOne, instead of going without it or being refused.
func TestARestoreTakesItsBackupAfterAnotherOne(t *testing.T) {
	for _, whole := range []bool{false, true} {
		withLedger(t, 1, func(s *ledgerApp) {
			s.types("slipway backups create -a shop")
			all, err := s.AppBackups(s.ctx, "shop")
			s.must(all, err)
			asked := client.RestoreRequest{Backup: all[0].ID, Save: true}
			if !whole {
				asked.Backup, asked.Resource = all[0].Members[0].ID, "usual"
			}
			s.must(s.BackUp(s.ctx, "shop", "usual"))
			op := s.awaitDone(s.BeginRestore(s.ctx, "shop", asked))
			if op.Backup == "" || strings.Contains(op.Message, "not backed up") {
				t.Errorf("the restore has ended as %+v", op)
			}
		})
	}
}
