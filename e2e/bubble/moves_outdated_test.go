package bubble

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"slipway/api"
	"slipway/api/managed"
	"slipway/api/pb"
	"slipway/e2e/awsfake"
	"slipway/raftstore"
	"slipway/raftstore/state"
	"slipway/server/calls"
)

// editState stops the server, applies commands to the state on its disk, and starts it again.
func (r *rack) editState(commands func(*state.View) []state.Command) {
	r.t.Helper()
	servers, err := r.Servers(r.ctx)
	r.must(servers, err)
	r.stopServer()
	defer r.startServer()
	_, transport := raft.NewInmemTransport("server.test:3")
	store, err := raftstore.Open(raftstore.Config{
		Dir: filepath.Join(r.dir, "server", "raft"), ID: servers[0].ID, Transport: transport,
		Tune: func(c *raft.Config) {
			const brief = 5 * time.Millisecond // so that the agents hardly get ahead of the state
			c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = brief, brief, brief
		},
	})
	r.must(nil, err)
	defer store.Close()
	r.await("the store to lead", time.Minute, store.IsLeader)
	r.must(nil, store.Barrier(r.ctx))
	for _, cmd := range commands(store.View()) {
		result, err := store.Propose(r.ctx, state.Entry{At: time.Now(), Actor: "admin", Command: cmd})
		if err != nil || result.Err != nil {
			r.t.Fatalf("%s: %v, %v", cmd.Type(), err, result.Err)
		}
	}
}

// A leftover turns shop's move in progress into what an old CLI left behind when it went away at the same point.
type leftover func(v *state.View, a *api.App, op api.AppOperation) []state.Command

var leftovers = map[string]leftover{
	"with a record": func(v *state.View, a *api.App, op api.AppOperation) []state.Command {
		if op.Stage == api.AppPreparing { // the record began only when the CLI stopped the app
			return withoutRecord(v, a, op)
		}
		return []state.Command{state.AdvanceAppOperation{App: a.Name, Progress: api.AppOperation{
			ID: op.ID, Kind: op.Kind, Author: op.Author, Created: op.Created, Resource: op.Resource, To: op.To,
			ByClient: true, Exclusive: true, Stage: api.AppPreparing,
		}}}
	},
	"without a record": withoutRecord,
}

func withoutRecord(v *state.View, a *api.App, op api.AppOperation) []state.Command {
	commands := []state.Command{state.EndAppOperation{App: a.Name, Operation: op.ID}}
	if pauses := a.Pauses.All(); len(pauses) > 0 && !v.StoppedForMove(a) { // ending the record also ends this pause
		commands = append(commands, state.PauseApp{App: a.Name, Pause: pauses[0]})
	}
	return commands
}

// leaveMove restarts the server with a leftover, and returns the stage that the move had reached.
func (r *rack) leaveMove(left leftover) (stage api.AppStage) {
	r.editState(func(v *state.View) []state.Command {
		a, _ := v.App("shop")
		op := a.Operations.Open()
		if op == nil {
			return nil
		}
		stage = op.Stage
		return left(v, a, *op)
	})
	return stage
}

// TestAMoveThatAnOldCLILeftUnfinished: at whatever moment the CLI went away, the app runs again, and has every row that
// it has acknowledged.
func TestAMoveThatAnOldCLILeftUnfinished(t *testing.T) {
	for name, left := range leftovers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			reached := map[api.AppStage]bool{}
			disturbAWSMove(t, disturbEvery(), func(s *ledgerApp, _ *begun) time.Duration {
				reached[s.leaveMove(left)] = true
				return pauses[api.OpAWSMove] + 5*time.Second // agents connect again
			})
			for _, stage := range []api.AppStage{api.AppStopping, api.AppCopying, api.AppStarting} {
				if !reached[stage] {
					t.Errorf("no move was left while %s, only at %v", stage, reached)
				}
			}
		})
	}
}

// TestAMoveBackThatAnOldCLILeftUnfinished: the app stays at AWS, and can move again.
func TestAMoveBackThatAnOldCLILeftUnfinished(t *testing.T) {
	for name, left := range leftovers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inBubble(t, []string{"n1"}, func(r *rack) {
				r.cloud.Instant = true
				r.must(r.SetAWS(r.ctx, account, awsfake.SecretKey))
				succeeded(r, r.deploy("shop", stored("postgres")))
				r.must(r.move(managed.ToAWS))
				r.must(nil, r.DeleteResource(r.ctx, "shop", "resource-database"))
				record, err := r.BeginMove(r.ctx, "shop", "database", managed.ToRack)
				r.must(record, err)
				r.await("the copy", time.Minute, func() bool {
					op, err := r.Operation(r.ctx, "shop", record.ID)
					return err == nil && op.Record.Stage == api.AppCopying
				})
				r.leaveMove(left)
				time.Sleep(time.Minute) // virtual time
				r.uses(managed.ToAWS, "after a move that was left during its copy")
				r.must(r.move(managed.ToRack))
				r.uses(managed.ToRack, "after the next attempt")
			})
		})
	}
}

// TestAnOutdatedCLICannotDriveAMove, while that of version 0.6.0 learns that the rack does it.
func TestAnOutdatedCLICannotDriveAMove(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.must(r.SetAWS(r.ctx, account, awsfake.SecretKey))
		succeeded(r, r.deploy("shop", stored("postgres")))
		if plan, err := r.PlanMove(r.ctx, "shop", "database", managed.ToAWS); err != nil || !plan.RackDrives {
			t.Errorf("the plan is %+v, %v", plan, err)
		}
		old := newCaller(r, 0)
		defer old.conn.Close()
		for _, step := range []string{"create", "stop", "switch", "back"} {
			_, err := old.send(calls.MoveResource.Call,
				&pb.MoveResourceRequest{App: "shop", Resource: "database", To: managed.ToAWS, Step: step})
			r.fails(api.CodeConflict, "update the CLI")(nil, pb.FromError(err))
		}
		r.uses(managed.ToRack, "after the refusals")
		if names := r.cloud.Names(); len(names) > 0 {
			t.Errorf("AWS has %q", names)
		}
	})
}
