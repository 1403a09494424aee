package bubble

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/need"
	"slipway/server"
)

// disturbances are what can happen to an operation. Each returns for how much longer the app may not write.
var disturbances = map[string]func(s *ledgerApp, b *begun) time.Duration{
	"cancel": (*ledgerApp).cancel, "leader": (*ledgerApp).loseLeader, "delete": (*ledgerApp).deleteApp,
}

// TestEachStepCanBeDisturbed disturbs each operation later and later, until it has ended before.
func TestEachStepCanBeDisturbed(t *testing.T) {
	for name, disturb := range disturbances {
		for _, kind := range api.OperationKinds() {
			if kind == api.OpRevert || kind == api.OpRun || kind == api.OpTimer { // they have no steps
				continue
			}
			t.Run(name+" "+string(kind), func(t *testing.T) {
				t.Parallel()
				if kind == api.OpAWSMove {
					disturbAWSMove(t, disturbEvery(), disturb)
					return
				}
				withLedger(t, copiesFor(kind), func(s *ledgerApp) {
					s.disturbed = true
					s.disturbEachStep(kind, true, disturb)
					if kind == api.OpRestore || kind == api.OpMove || kind == api.OpBackup {
						s.disturbEachStep(kind, false, disturb)
					}
				})
			})
		}
	}
}

func (s *ledgerApp) disturbEachStep(kind api.OperationKind, database bool, disturb func(*ledgerApp, *begun) time.Duration) {
	for after := time.Duration(0); !s.disturbAfter(after, kind, database, disturb); {
		after += disturbEvery()
	}
}

func disturbEvery() time.Duration { return need.Size(1100*time.Millisecond, 170*time.Millisecond) }

// disturbAfter plays one round, and reports whether the operation had ended before it could be disturbed.
func (s *ledgerApp) disturbAfter(
	after time.Duration, kind api.OperationKind, database bool, disturb func(*ledgerApp, *begun) time.Duration,
) bool {
	s.open(fmt.Sprintf("after %s, on the database: %t", after, database), database, kind)
	s.must(nil, s.begin(kind, database))
	s.pass(after)
	over, extra := s.look(), time.Duration(0)
	last := over || s.begun[0].Doing == "making a base backup" // which never comes here
	if !over {
		extra = disturb(s, s.begun[0])
	}
	s.finish()
	s.check(extra)
	return last
}

// cancel cancels an operation. If the rack refuses that, the operation must succeed.
func (s *ledgerApp) cancel(b *begun) time.Duration {
	_, err := s.CancelOperation(s.ctx, &b.Operation)
	s.finish()
	switch {
	case err != nil && (api.CodeOf(err) != api.CodeConflict || b.Status != api.OperationDone):
		s.errorf("the cancel fails with %q, and the %s is %s: %s", err, b.Kind, b.Status, b.Message)
	case err != nil, b.Kind == api.OpPassword: // which goes back by another change
	case b.Kind == api.OpBackup && strings.Contains(b.Message, "its proof was cancelled"):
	case b.Status != api.OperationCancelled:
		s.errorf("the cancel succeeds, and the %s is %s: %s", b.Kind, b.Status, b.Message)
	}
	return pauses[b.Kind] // on the way back
}

// loseLeader restarts the server. What needs the connections of the old leader may fail, and must say so.
func (s *ledgerApp) loseLeader(b *begun) time.Duration {
	s.stopServer()
	s.startServer()
	s.finish()
	mayFail := b.Kind == api.OpMove || b.Kind == api.OpUpgrade || b.Kind == api.OpBackup || b.Kind == api.OpImport
	if b.Status != api.OperationDone && (!mayFail || b.Reason != api.ReasonInterrupted) {
		s.errorf("the %s is %s: %s", b.Kind, b.Status, b.Message)
	}
	return pauses[b.Kind] + 5*time.Second // agents connect again
}

// deleteApp deletes the app, and brings it back.
func (s *ledgerApp) deleteApp(b *begun) time.Duration {
	if (b.Kind == api.OpRestore || b.Kind == api.OpImport) && b.Step == b.Steps { // its data are in use
		b.Status, b.Ended = api.OperationDone, time.Now().Add(stopTime)
	}
	began := time.Now()
	app := cmp.Or(b.App, "shop") // a rename may have changed it
	err := s.DeleteApp(s.ctx, app)
	if b.Kind == api.OpAWSMove && api.CodeOf(err) == api.CodeConflict { // in its last step
		s.finish()
		s.must(nil, b.Err())
		return 0
	}
	s.must(nil, err)
	s.await("the end of the app and of its operations", time.Minute, func() bool {
		_, gone := s.App(s.ctx, app)
		open, err := s.Operations(s.ctx, "", false)
		return api.CodeOf(gone) == api.CodeNotFound && err == nil && len(open) == 0
	})
	s.look()
	s.ledger.with(func() { s.ledger.users = nil }) // they were stopped with the app
	s.must(s.UndeleteApp(s.ctx, string(app)))
	return time.Since(began) + 10*time.Second
}

// twice is a connection that sends each request twice, as after a lost answer.
type twice struct{ grpc.ClientConnInterface }

func (c twice) Invoke(ctx context.Context, method string, in, out any, options ...grpc.CallOption) error {
	if err := c.ClientConnInterface.Invoke(ctx, method, in, out, options...); err != nil {
		return err
	}
	time.Sleep(300 * time.Millisecond) // virtual time
	return c.ClientConnInterface.Invoke(ctx, method, in, out, options...)
}

func TestTheSameRequestTwiceBeginsOneOperation(t *testing.T) {
	need.Race(t)
	withLedger(t, 1, func(s *ledgerApp) {
		conn, err := client.NewConn([]string{grpcAddr}, grpc.WithContextDialer(s.dial),
			grpc.WithTransportCredentials(credentials.NewTLS(&tls.Config{InsecureSkipVerify: true})))
		s.must(nil, err)
		defer conn.Close()
		again := client.New(twice{conn})
		ctx := metadata.AppendToOutgoingContext(s.ctx, "authorization",
			"Bearer "+strings.TrimSpace(s.file(server.AdminTokenFile)))
		s.open("twice", true, api.OpRestore)
		s.awaitDone(again.BeginRestore(ctx, "shop", client.RestoreRequest{Backup: s.backup.ID, Save: true}))
		v := s.data("shop", true)
		if backups, err := s.AppBackups(s.ctx, "shop"); err != nil || len(backups) != 2 || v.Generations != 2 {
			t.Errorf("%d generations, and the backups %+v, %v", v.Generations, backups, err)
		}
		s.must(again.PruneVolume(ctx, "shop", v.ID, 1))
		clone, err := again.BeginClone(ctx, api.CloneRequest{Origin: "shop", Name: "twin", Data: true}, nil)
		s.must(nil, err)
		if clone, err = again.CancelOperation(ctx, &clone); err != nil || clone.Status != api.OperationCancelled {
			t.Errorf("%+v, %v", clone, err)
		}
		s.fails(api.CodeConflict, "has ended already")(s.CancelOperation(s.ctx, &clone))
		s.checkNothingLeft()
	})
}

// hold starts a one-off that keeps the data of the app for an hour.
func (s *ledgerApp) hold(app api.AppName) api.ProcessID {
	p, err := s.Run(s.ctx, app, client.Run{Service: "uploads", Command: []string{"write", "1h"}, Detach: true})
	s.must(nil, err)
	time.Sleep(time.Second) // virtual time
	return p.ID
}

// waiting returns the only operation of the app, when that waits.
func (s *ledgerApp) waiting(kind api.OperationKind) (op api.Operation) {
	s.t.Helper()
	s.await("a "+string(kind)+" that waits", time.Minute, func() bool {
		all, _ := s.Operations(s.ctx, "shop", false) // then it asks again
		i := slices.IndexFunc(all, func(op api.Operation) bool { return op.Kind == kind && op.WaitsFor != nil })
		if i >= 0 {
			op = all[i]
		}
		return i >= 0
	})
	return op
}

// TestWhoWaitsSaysForWhat: every command that a user would ask names the one-off, and each way out works.
func TestWhoWaitsSaysForWhat(t *testing.T) {
	withLedger(t, 1, func(s *ledgerApp) {
		oneOff := s.hold("shop")
		s.must(s.MoveVolume(s.ctx, "shop", s.data("shop", false).ID, ""))
		op, says := s.waiting(api.OpMove), fmt.Sprintf("one-off %s uses the data of uploads", oneOff)
		for _, line := range []string{"operations", "volumes -a shop", "why uploads -a shop"} {
			s.types("slipway "+line, says)
		}
		time.Sleep(2 * time.Minute) // virtual time
		if out, err := s.tries("slipway status"); err == nil || !strings.Contains(out, says) ||
			!strings.Contains(out, "slipway apps operations cancel "+string(op.ID)) {
			t.Errorf("status: %v", err)
		}
		s.types("slipway operations cancel "+string(op.ID)+" -a shop", "its data stays on node")
		s.types("slipway status", "Nothing is wrong")

		s.must(s.MoveVolume(s.ctx, "shop", s.data("shop", false).ID, ""))
		op = s.waiting(api.OpMove)
		timer, err := s.RunTimer(s.ctx, "shop", "tidy")
		s.must(nil, err)
		time.Sleep(time.Minute) // virtual time
		if p, err := s.Process(s.ctx, "shop", timer[0].ID); err != nil || !strings.Contains(p.Message, "uploads is moving") {
			t.Errorf("a timer that is due meanwhile: %+v, %v", p, err)
		}
		stop := fmt.Sprintf("slipway ps stop %s -a shop", oneOff)
		if _, err := s.tries("slipway operations watch " + string(op.ID)); api.ReasonOf(err) != api.ReasonBusy ||
			!strings.Contains(err.Error(), stop) {
			t.Errorf("after ten minutes: %v", err)
		}
		s.await("the timer that has waited", time.Minute, func() bool {
			p, err := s.Process(s.ctx, "shop", timer[0].ID)
			return err == nil && p.Exit != nil && *p.Exit == 0
		})
		s.types(stop)
		s.types("slipway volumes move uploads -y -a shop", "paused for")
		s.types("slipway volumes prune -y -a shop", "generation 1")
		s.types("slipway operations --all", "move uploads", "done", "deploy v1")
	})
}

// TestAMoveIsRefusedDuringARestore, which would replace the data that it copies. The advice of the refusal works.
func TestAMoveIsRefusedDuringARestore(t *testing.T) {
	withLedger(t, 1, func(s *ledgerApp) {
		s.open("refused", false, api.OpRestore)
		oneOff := s.hold("shop") // the restore lasts as long as it does
		s.must(s.restore(false, false))
		watch := "slipway apps operations watch " + string(s.waiting(api.OpRestore).ID)
		_, err := s.MoveVolume(s.ctx, "shop", s.data("shop", false).ID, "")
		if api.ReasonOf(err) != api.ReasonBusy || !strings.Contains(err.Error(), watch) {
			s.t.Fatalf("a move during the restore: %v", err)
		}
		s.types(fmt.Sprintf("slipway ps stop %s -a shop", oneOff))
		s.types(watch)
		s.types("slipway volumes move uploads -y -a shop", "paused for")
	})
}

// TestMovesThatWaitHoldUpNoOther: the rack copies for two moves at a time.
func TestMovesThatWaitHoldUpNoOther(t *testing.T) {
	withLedger(t, 1, func(s *ledgerApp) {
		for _, app := range []api.AppName{"one", "two"} {
			s.types("slipway apps clone shop --name "+string(app), "is live")
			s.hold(app)
			s.must(s.MoveVolume(s.ctx, app, s.data(app, false).ID, ""))
		}
		began := time.Now()
		s.types("slipway volumes move uploads -y -a shop")
		if took := time.Since(began); took > 10*time.Second {
			t.Errorf("the move took %s", took)
		}
	})
}

// TestTasksGiveWay: neither their room nor their use of the data keeps a move or a restore waiting, and they lose no try.
func TestTasksGiveWay(t *testing.T) {
	need.Race(t)
	withLedger(t, 1, func(s *ledgerApp) {
		s.types("slipway apps backup shop")
		s.types("slipway scale uploads --cpu 500 -a shop")
		s.types("slipway jobs run long -d -a shop")
		s.must(s.CreateApp(s.ctx, "batch"))
		s.types("slipway jobs run -a batch --image work --tasks 1000 --cpu 450 --memory 16 -d -- sleep")
		time.Sleep(10 * time.Second) // virtual time
		s.types("slipway volumes move uploads -y -a shop", "tasks of job")
		s.types("slipway volumes move usual -y -a shop")
		s.machines[s.data("shop", false).Current.NodeName].powerOff()
		time.Sleep(time.Minute) // virtual time
		s.types("slipway apps restore shop -y")
		time.Sleep(10 * time.Second) // virtual time
		if j, err := s.Job(s.ctx, "shop", "long"); err != nil || j.Running != 1 || j.Interrupted != 3 || j.Retried+j.Failed > 0 {
			t.Errorf("%+v, %v", j, err)
		}
	})
}

// TestARestoreIsDoneWhenItsServiceIsReady: here the node is lost just after the switch.
func TestARestoreIsDoneWhenItsServiceIsReady(t *testing.T) {
	withLedger(t, 1, func(s *ledgerApp) {
		s.open("lost", false, api.OpRestore)
		op, err := s.restore(false, false)
		s.must(nil, err)
		s.await("the switch", time.Minute, func() bool { return s.data("shop", false).Current.Number == 2 })
		s.machines[s.data("shop", false).Current.NodeName].powerOff()
		time.Sleep(5 * time.Minute) // virtual time
		_, err = s.tries("slipway operations watch " + string(op.ID))
		if api.ReasonOf(err) != api.ReasonNotReady {
			t.Errorf("the restore ends with %v", err)
		}
	})
}

// TestAOneOffWaitsForARestartOfItsDatabase, also before the old copy has ended and a new one is asked for.
func TestAOneOffWaitsForARestartOfItsDatabase(t *testing.T) {
	withLedger(t, 1, func(s *ledgerApp) {
		s.must(nil, s.Restart(s.ctx, "shop", "usual"))
		time.Sleep(stopTime / 2) // virtual time
		p, err := s.Run(s.ctx, "shop", client.Run{Service: "uploads", Command: []string{"write", "1ms"}, Detach: true})
		s.must(nil, err)
		time.Sleep(10 * time.Second) // virtual time
		if p, err := s.Process(s.ctx, "shop", p.ID); err != nil || p.Exit == nil || *p.Exit != 0 {
			t.Errorf("%+v, %v", p, err)
		}
	})
}

func TestAJobSaysWhatItRanAndWhere(t *testing.T) {
	withLedger(t, 1, func(s *ledgerApp) {
		const run = "slipway jobs run -a shop --image work --name try --key once --tries 2 -e BAD_NODE=n1 -d "
		s.types(run + "--tasks 12 --cpu 1000 -- write")
		s.awaitDone(s.Operation(s.ctx, "shop", api.OperationID(s.job("try").ID)))
		s.types("slipway jobs info try -a shop", "write", "BAD_NODE", "n1", "failed (exit 1)", "succeeded", "Longest")
		s.types(run+"--tasks 12 -- write", "exists already")
		for _, other := range []string{"--tasks 3 -- write", "--tasks 12 -- write 5s", "--tasks 12 -e MORE=1 -- write"} {
			if _, err := s.tries(run + other); api.ReasonOf(err) != api.ReasonKeyTaken {
				t.Errorf("%s: %v", other, err)
			}
		}
		viewer := s.person("viewer", api.RoleViewer)
		s.types("slipway jobs run -a shop --image work --name secret -d -- write hunter2 1s")
		time.Sleep(5 * time.Second) // virtual time
		j, err := viewer.Job(s.ctx, "shop", "secret")
		if err != nil || strings.Contains(j.Command, "hunter2") || len(j.Tried) != 1 {
			t.Fatalf("%+v, %v", j, err)
		}
		_, err = s.tries(fmt.Sprintf("slipway cp %s:/out %s -a shop", j.Tried[0].Process, t.TempDir()))
		says(t, err, "its files are gone")
		_, err = s.tries("slipway jobs run fill --timeout 1ms -d -a shop")
		says(t, err, "not within 1s")
	})
}

func TestOperationsAreOnlyForWhoReachesTheirApp(t *testing.T) {
	withLedger(t, 1, func(s *ledgerApp) {
		blue := s.team("blue", api.Quota{})
		defer blue.Close()
		s.must(blue.CreateApp(s.ctx, "blog"))
		s.hold("shop")
		s.must(s.UpdateNode(s.ctx, s.data("shop", false).Current.NodeName, client.NodeChange{Draining: new(true)}))
		op := s.waiting(api.OpMove)
		if all, err := blue.Operations(s.ctx, "", true); err != nil || len(all) > 0 {
			t.Errorf("another team sees %+v, %v", all, err)
		}
		s.fails(api.CodeNotFound, "not found")(blue.Operation(s.ctx, "", op.ID))
		s.fails(api.CodeNotFound, "not found")(blue.CancelOperation(s.ctx, &api.Operation{App: "blog", ID: op.ID}))
		s.fails(api.CodeDenied, "")(blue.CancelOperation(s.ctx, &op))
		s.fails(api.CodeDenied, "does not reach")(blue.BeginClone(s.ctx, api.CloneRequest{Origin: "shop", Name: "mine"}, nil))
		deployer, drain := s.person("dora", api.RoleDeployer), api.Operation{ID: api.OperationID(s.data("shop", false).Current.Node)}
		s.fails(api.CodeDenied, "administer")(deployer.CancelOperation(s.ctx, &drain))
		drain.App = "shop"
		s.fails(api.CodeNotFound, "not found")(deployer.CancelOperation(s.ctx, &drain))
	})
}

func (s *ledgerApp) job(name api.JobID) api.JobInfo {
	j, err := s.Job(s.ctx, "shop", name)
	s.must(nil, err)
	return j
}
