package bubble

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/managed"
	"slipway/e2e/awsfake"
	"slipway/runtime/fake"
)

// awsHost is how the address of shop's database at AWS begins.
const awsHost = "@slipway-shop-usual-"

// copyToAWS plays the scripts that copy a database to AWS, and count the rows of both.
func (l *ledger) copyToAWS(ctx context.Context, c *container, p *fake.Process, copies bool) int {
	_, _ = io.Copy(io.Discard, p.Stdin) // the login
	var rows []string
	l.with(func() { rows = strings.Fields(c.read("ledger")) })
	if !copies {
		l.with(func() { fmt.Fprintf(p.Stdout, "t|%d\n=\nt|%d\n", len(rows), len(l.atAWS)) })
		return 0
	}
	if awaitSignal(ctx, p, dumpTime) {
		return 1
	}
	l.with(func() { l.atAWS = rows })
	return 0
}

// withAWS runs one round with a move to AWS, which leaves the app without a database for another round. AWS has the new
// database ready, from a cancelled attempt, so that the move wants to stop the app at once.
func withAWS(t *testing.T, copies int, round func(s *ledgerApp)) {
	withLedger(t, copies, func(s *ledgerApp) {
		s.cloud.Instant = true
		s.must(s.SetAWS(s.ctx, account, awsfake.SecretKey))
		oneOff := s.hold("shop")
		s.must(s.BeginMove(s.ctx, "shop", "usual", managed.ToAWS))
		s.await("the database at AWS", time.Minute, func() bool {
			time.Sleep(time.Second) // virtual time
			return s.waiting(api.OpAWSMove).WaitsFor.ID == api.OperationID(oneOff)
		})
		s.must(s.CancelOperation(s.ctx, new(s.waiting(api.OpAWSMove))))
		s.must(nil, s.StopProcess(s.ctx, "shop", oneOff))
		s.awaitQuiet()
		round(s)
	})
}

// movedToAWS reports whether the round has moved the database.
func (s *ledgerApp) movedToAWS() bool {
	if !s.has(api.OpAWSMove) {
		return false
	}
	plan, err := s.PlanMove(s.ctx, "shop", "usual", managed.ToAWS)
	return err == nil && plan.Done
}

// checkAtAWS is check for an app whose database has moved.
func (s *ledgerApp) checkAtAWS() {
	if a, err := s.App(s.ctx, "shop"); err != nil || a.Pauses != nil {
		s.errorf("the app is %+v, %v", a, err)
	}
	database := s.data("shop", true)
	s.checkData(s.data("shop", false), nil)
	s.ledger.with(func() {
		for _, e := range s.ledger.acked {
			excused := s.excuses(&database, &e) || !e.at.After(s.began) && s.prepared(&e)
			if e.by.App == "shop" && e.row && !slices.Contains(s.ledger.atAWS, e.line) && !excused {
				s.errorf("AWS lacks %s, which %s %s wrote at %s", e.line, e.by.Kind, e.by.Process, e.at.Sub(s.began))
			}
		}
	})
}

// disturbAWSMove is disturbEachStep with a new rack whenever the move has succeeded.
func disturbAWSMove(t *testing.T, every time.Duration, disturb func(*ledgerApp, *begun) time.Duration) {
	for after, over := time.Duration(0), false; !over && !t.Failed(); {
		withAWS(t, 1, func(s *ledgerApp) {
			s.disturbed = true
			for ; !over && !s.movedToAWS(); after += every {
				over = s.disturbAfter(after, api.OpAWSMove, true, disturb)
			}
		})
	}
}

// TestTheRackFinishesAMove: the command is only needed to begin it, in both directions.
func TestTheRackFinishesAMove(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.cloud.Instant = true
		succeeded(r, r.deploy("shop", stored("postgres")))
		r.must(r.SetAWS(r.ctx, account, awsfake.SecretKey))
		lacksRow.Store(true)
		_, err := r.tries("slipway resources move database --to aws -y -a shop")
		lacksRow.Store(false)
		r.refused(err, "the databases differ")
		r.uses(managed.ToRack, "after a copy without a row")

		_, err = r.tries("slipway resources move database --to aws -y -a shop --timeout 2s")
		r.refused(err, "slipway apps operations watch")
		r.restartServer()
		time.Sleep(2 * time.Minute) // virtual time
		r.uses(managed.ToAWS, "without a client")
		r.neverGoesBack()

		r.must(nil, r.DeleteResource(r.ctx, "shop", "resource-database"))
		for _, after := range []time.Duration{0, 200 * time.Millisecond, 7 * time.Second} {
			record, err := r.BeginMove(r.ctx, "shop", "database", managed.ToRack)
			r.must(nil, err)
			time.Sleep(after) // virtual time
			r.types("slipway operations cancel " + string(record.ID))
			r.uses(managed.ToAWS, fmt.Sprint("after a cancel at ", after))
		}
		r.must(r.PauseApp(r.ctx, "shop", api.Pause{Page: api.MovingPage}))
		r.types("slipway resources move database --to rack -y -a shop", "2 tables with 23 rows", "type: postgres",
			"slipway resources remove "+r.cloud.Names()[0])
		time.Sleep(time.Minute)                // virtual time
		r.must(r.ResumeApp(r.ctx, "shop", "")) // a user's pause stays, whatever its page says
		r.uses(managed.ToRack, "after the move back")
	})
}
