package bubble

import (
	"testing"
	"time"
)

// writtenSince waits until the app has written to its database and its volume. It returns a line from each, by whether
// it is a row.
func (s *ledgerApp) writtenSince() map[bool]string {
	s.t.Helper()
	since, lines := time.Now(), map[bool]string{}
	time.Sleep(time.Minute) // virtual time
	s.ledger.with(func() {
		for _, e := range s.ledger.acked {
			if e.at.After(since) {
				lines[e.row] = e.line
			}
		}
	})
	if len(lines) != 2 {
		s.t.Fatalf("the app has written only %v", lines)
	}
	return lines
}

func TestBackupsRestoresAndUndoesOnlyWhatWasNamed(t *testing.T) {
	for what, replaced := range map[string]map[bool]bool{
		"usual": {true: true}, "uploads": {false: true}, "--all": {true: true, false: true},
	} {
		t.Run(what, func(t *testing.T) {
			withLedger(t, 1, func(s *ledgerApp) {
				early := s.writtenSince()
				s.types("slipway backups create -a shop")
				late := s.writtenSince()
				check := func(when string, lost map[bool]bool) {
					for _, database := range []bool{true, false} {
						has := s.lines(s.data("shop", database))
						if !has[early[database]] || has[late[database]] == lost[database] {
							t.Errorf("%s: has %s from before the backup: %t; has %s from after it: %t", when,
								early[database], has[early[database]], late[database], has[late[database]])
						}
					}
				}
				s.types("slipway backups restore -y -a shop " + what)
				check("after the restore", replaced)
				s.types("slipway backups undo -y -a shop " + what)
				check("after the undo", nil)
			})
		})
	}
}

func TestBackupsDoesNotUndoHalfOfAnApp(t *testing.T) {
	withLedger(t, 1, func(s *ledgerApp) {
		s.types("slipway backups create -a shop")
		s.types("slipway backups restore --all -y -a shop")
		s.types("slipway backups restore uploads -y -a shop")
		before := s.data("shop", true).Current.Number
		_, err := s.tries("slipway backups undo --all -y -a shop")
		s.mentions("the error", err, "cannot be undone as a whole")
		if now := s.data("shop", true).Current.Number; now != before {
			t.Errorf("the database went from generation %d to %d", before, now)
		}
	})
}
