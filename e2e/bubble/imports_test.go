package bubble

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/runtime/fake"
)

// importRows plays an import in one transaction, which fails if the dump has the row "bad".
func (l *ledger) importRows(ctx context.Context, c *container, p *fake.Process) int {
	dump, _ := io.ReadAll(p.Stdin) // an error leaves it without its end
	text, whole := strings.CutSuffix(string(dump), dumpEnd)
	rows := strings.Fields(text)
	switch {
	case !whole:
		fmt.Fprintln(p.Stderr, "its end is missing")
		return 1
	case awaitSignal(ctx, p, dumpTime), slices.Contains(rows, "bad"):
		fmt.Fprintln(p.Stderr, "a row was refused")
		return 1
	}
	for _, row := range rows {
		l.with(func() { c.add(row) })
	}
	return 0
}

func (s *ledgerApp) beginImport(replace bool, rows string) (api.Operation, error) {
	return s.BeginImport(s.ctx, "shop", "usual", api.ImportOptions{Replace: replace}, strings.NewReader(rows+dumpEnd))
}

// importedRow is the row of the nth operation in this round.
func (s *ledgerApp) importedRow(n int) string { return fmt.Sprintf("imported-%d-%d", s.rounds, n) }

// checkImports checks that the database has the row of each import that succeeded, and of no other.
func (s *ledgerApp) checkImports() {
	v := s.data("shop", true)
	for n, b := range slices.Backward(s.begun) {
		if has := s.lines(v)[s.importedRow(n)]; b.Kind == api.OpImport && has != (b.Status == api.OperationDone) {
			s.errorf("the import is %s, and the database has its row: %t", b.Status, has)
		}
		if b.replaces(&v) {
			return
		}
	}
}

// TestReplacingImportWaitsForAOneOff: it then has only the dump and later writes, and a revert brings the rest back.
func TestReplacingImportWaitsForAOneOff(t *testing.T) {
	withLedger(t, 1, func(s *ledgerApp) {
		before := s.lines(s.data("shop", true))
		run, err := s.Run(s.ctx, "shop", client.Run{Service: "uploads", Command: []string{"write", "20s"}, Detach: true})
		s.must(nil, err)
		s.pass(workTime)
		op := s.awaitDone(s.beginImport(true, "fresh"))
		if !strings.Contains(op.Message, "no base backup yet") { // the simulated database has no log
			t.Errorf("the import says %q", op.Message)
		}
		v := s.data("shop", true)
		if p, err := s.Process(s.ctx, "shop", run.ID); err != nil || p.Ended.IsZero() || p.Ended.After(v.Current.Since) {
			t.Errorf("the switch was at %s, and the one-off ended at %s: %v", v.Current.Since, p.Ended, err)
		}
		imported := s.lines(v)
		s.must(s.RevertVolume(s.ctx, "shop", v.ID, v.WayBack().Number))
		reverted := s.lines(s.data("shop", true))
		for row := range before {
			if imported[row] || !reverted[row] {
				t.Errorf("%s is there after the import: %t, and after the revert: %t", row, imported[row], reverted[row])
			}
		}
		if len(before) == 0 || !imported["fresh"] {
			t.Errorf("%d rows were replaced with %v", len(before), imported)
		}
	})
}

// An upgrade would take the restore's place, which would count as done before its database had answered. An
// import would be lost if the restore went back.
func TestNothingBuildsOnRestoredDataBeforeTheyServe(t *testing.T) {
	withLedger(t, 1, func(s *ledgerApp) {
		s.open("restore", true, api.OpRestore)
		restore, err := s.restore(true, false)
		s.must(nil, err)
		s.await("the switch", time.Minute, func() bool { return s.data("shop", true).Restore.Status == api.RestoreDone })
		s.fails(api.CodeConflict, "slipway apps operations watch "+string(restore.ID))(nil, s.Import(s.ctx, "shop", "usual", strings.NewReader("row"+dumpEnd)))
		s.fails(api.CodeConflict, "usual")(nil, s.begin(api.OpUpgrade, true))
		s.awaitDone(restore, nil)
		s.must(nil, s.Import(s.ctx, "shop", "usual", strings.NewReader("row"+dumpEnd)))
	})
}

// TestAnImportThatAdds loses no write, and costs neither downtime nor a second copy.
func TestAnImportThatAdds(t *testing.T) {
	const row = "imported"
	withLedger(t, 1, func(s *ledgerApp) {
		for _, c := range []struct {
			dump    io.Reader
			failure string
		}{
			{iotest.TimeoutReader(strings.NewReader(row + dumpEnd)), "timeout"},
			{strings.NewReader(row), "its end is missing"},
			{strings.NewReader(row + " bad" + dumpEnd), "a row was refused"},
			{strings.NewReader(row + dumpEnd), ""},
		} {
			s.open("an import, "+c.failure, true)
			generations := s.data("shop", true).Generations
			err := s.Import(s.ctx, "shop", "usual", c.dump)
			if (err == nil) != (c.failure == "") || !strings.Contains(fmt.Sprint(err), c.failure) {
				s.errorf("the result is %v", err)
			}
			s.finish()
			if v := s.data("shop", true); s.lines(v)[row] != (err == nil) || v.Generations != generations {
				s.errorf("after %v, the database has the row: %t, and %d generations", err, s.lines(v)[row], v.Generations)
			}
			s.check(0)
		}
	})
}

// TestAnImportThatAddsCanBeUndone with the command that it prints, which backups undo names too.
func TestAnImportThatAddsCanBeUndone(t *testing.T) {
	withLedger(t, 1, func(s *ledgerApp) {
		before := s.lines(s.data("shop", true))
		op, err := s.beginImport(false, "mistake")
		s.must(op, err)
		if op.Undo == "" || !s.lines(s.data("shop", true))["mistake"] {
			t.Fatalf("the import has ended as %+v", op)
		}
		_, err = s.tries("slipway backups undo usual -y -a shop")
		s.mentions("the undo", err, op.Undo)
		s.types(op.Undo + " --yes")
		after := s.lines(s.data("shop", true))
		for row := range before {
			if !after[row] {
				t.Errorf("%s is missing after the undo", row)
			}
		}
		if after["mistake"] || len(before) == 0 {
			t.Errorf("%d rows have become %v", len(before), after)
		}
	})
}

// TestTheImportOfAnOutdatedCLIIsRefused: CLIs before version 0.5 run the import command in the database's process.
func TestTheImportOfAnOutdatedCLIIsRefused(t *testing.T) {
	withLedger(t, 1, func(s *ledgerApp) {
		r, err := s.Resource(s.ctx, "shop", "usual")
		s.must(r, err)
		s.fails(api.CodeConflict, "update the CLI")(s.Exec(s.ctx, "shop",
			client.Exec{Process: r.Process, Command: r.Import}, client.Streams{In: strings.NewReader("imported" + dumpEnd)}))
		if s.lines(s.data("shop", true))["imported"] {
			t.Error("the database has the row")
		}
	})
}
