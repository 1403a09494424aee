package rehearsals

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/e2e/virtual"
	"slipway/raftstore/state"
	"slipway/scheduler"
	"slipway/server/data/helper"
)

// stage is a rack with one node, in virtual time. Its databases are empty, and their scripts succeed.
type stage struct {
	*world
	mu      sync.Mutex
	changed chan struct{}
	// plays returns the status of a process that has its node. migrated means that a hook has run.
	plays    func(role api.RehearsalRole, migrated bool) api.ProcessStatus
	migrated bool
}

var (
	running = api.ProcessStatus{State: api.StateRunning, Health: api.HealthHealthy, Addr: "10.0.0.9", Started: noon}
	exited  = api.ProcessStatus{State: api.StateExited, Started: noon, Finished: noon.Add(3 * time.Second)}
)

// newStage has R1 active, and the deployment D2, whose manifest asks for a rehearsal.
func newStage(t *testing.T, memory api.Bytes) *stage {
	s := &stage{world: newWorld(t), changed: make(chan struct{})}
	const text = "resources: {db: {type: postgres}}\n" +
		"services: {web: {image: a, port: 80, resources: [db], hooks: {before-promote: migrate, rehearse: true}}}"
	s.release("shop", "R1", text, nil)
	s.release("shop", "R2", text, nil)
	s.Must(state.RegisterNode{Node: api.Node{ID: "n1", Name: "n1", Pool: api.DefaultPool,
		Capacity: api.Amount{CPU: 4000, Memory: memory, Disk: api.GiB}}},
		state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1", Hooked: true}},
		state.UpdateDeployment{Deployment: api.Deployment{ID: "D1", Status: api.DeploySucceeded}},
		state.CreateDeployment{Deployment: api.Deployment{ID: "D2", App: "shop", Release: "R2"}})
	s.plays = func(api.RehearsalRole, bool) api.ProcessStatus { return running }
	return s
}

func (s *stage) View() *state.View {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.Rack.View()
}

// Propose applies a command, and all that the scheduler and the node would do then.
func (s *stage) Propose(_ context.Context, e state.Entry) (state.Result, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	res := s.Apply(e)
	v := s.Rack.View()
	plan, _ := scheduler.Schedule(v, nil, slices.Collect(v.Pending()), scheduler.Input{Now: noon, IDs: api.NewIDs(1)})
	s.Must(state.ApplyPlan{Assign: plan.Assign, Pending: plan.Pending})
	placed := slices.Collect(s.Rack.View().ProcessesOn("n1"))
	s.migrated = s.migrated || slices.ContainsFunc(placed, func(p *api.Process) bool { return p.Rehearses() == api.RehearsesHook })
	for _, p := range placed {
		status := exited
		if p.Desired == api.DesiredRun {
			status = s.plays(p.Rehearses(), s.migrated)
		}
		s.Must(state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{p.ID: status}))
	}
	close(s.changed)
	s.changed = make(chan struct{})
	return res, nil
}

func (s *stage) Next(ctx context.Context, after uint64) (*state.View, error) {
	for {
		s.mu.Lock()
		v, changed := s.Rack.View(), s.changed
		s.mu.Unlock()
		if v.Index() > after {
			return v, ctx.Err()
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (s *stage) Release(r *api.Release) (api.ReleaseSecrets, error)   { return s.secrets[r.ID], nil }
func (s *stage) Values(*state.CloudValues) (map[string]string, error) { return nil, nil }
func (s *stage) Logins(*api.VolumeRecord) (api.Logins, error)         { return api.Logins{}, nil }
func (s *stage) SealVariables(*api.Process, map[string]string) error  { return nil }

func (s *stage) OpenStream(_ context.Context, _ api.NodeID, open *pb.Open) (helper.Stream, error) {
	if strings.Contains(open.GetCommand()[2], "pg_locks") {
		return nil, errors.New("no psql")
	}
	return succeeds{}, nil
}

type succeeds struct{}

func (succeeds) Send(*pb.Frame) error { return nil }
func (succeeds) Recv() (*pb.Frame, error) {
	return &pb.Frame{Kind: &pb.Frame_Exit{Exit: &pb.Exit{}}}, nil
}

// lead runs the loop for a while, and returns what the rehearsal of D2 says then.
func (s *stage) lead(d time.Duration) string {
	ctx, cancel := context.WithTimeout(s.t.Context(), d)
	defer cancel()
	if err := Run(ctx, Config{Store: s, Agents: s, Secrets: s, Rand: rand.Uint64, Now: time.Now,
		Log: slog.New(slog.DiscardHandler)}); err != nil {
		s.t.Fatal(err)
	}
	now, _ := s.View().Deployment("D2")
	lines := append(now.Rehearsal.Lines(), now.Rehearsal.Doing)
	if f := now.Failure; f != nil {
		lines = append(lines, f.Reason)
	}
	return strings.Join(lines, "\n")
}

func (s *stage) expect(said string, live int, parts ...string) {
	s.t.Helper()
	for _, part := range parts {
		if !strings.Contains(said, part) {
			s.t.Errorf("it does not say %q:\n%s", part, said)
		}
	}
	all := slices.Collect(s.View().ProcessesOfApp("shop"))
	if all = slices.DeleteFunc(all, func(p *api.Process) bool { return !p.Live() }); len(all) != live {
		s.t.Errorf("%d processes are alive, not %d", len(all), live)
	}
}

func TestWhatARehearsalSays(t *testing.T) {
	answers := func(code int) api.ProcessStatus {
		return api.ProcessStatus{State: api.StateRunning, Health: api.HealthUnhealthy, Message: "it answers badly",
			Probe: &api.ProbeResult{Status: code}}
	}
	crashed := api.ProcessStatus{State: api.StateExited, ExitCode: 1, Message: "exited with code 1"}
	lost := api.ProcessStatus{State: api.StateLost, Message: "its node is down"}
	for name, c := range map[string]struct {
		before, hook, after api.ProcessStatus
		want                []string
	}{
		"all is well":  {running, exited, running, []string{"passed, before-promote ran for 3s", "rollback: safe", "unknown: no psql"}},
		"an error":     {running, exited, answers(500), []string{"failed", "unhealthy: it answers badly", "promote R2 --yes"}},
		"never ready":  {running, exited, answers(503), []string{"Rehearsal: failed", "NOT SAFE", "the real data is unchanged"}},
		"a crash":      {running, exited, crashed, []string{"failed", "it ended: exited with code 1", "NOT SAFE"}},
		"a lost node":  {running, exited, lost, []string{"passed", "rollback: unknown"}},
		"sick before":  {answers(500), exited, running, []string{"before the hook either", "rollback: unknown"}},
		"a bad hook":   {running, crashed, running, []string{"Rehearsal: failed", "failed in the rehearsal: exited with code 1"}},
		"a hook, lost": {running, lost, running, []string{"Rehearsal: failed", "its node is down"}},
	} {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				s := newStage(t, 8*api.GiB)
				s.plays = func(role api.RehearsalRole, migrated bool) api.ProcessStatus {
					switch {
					case role == api.RehearsesData:
						return running
					case role == api.RehearsesHook:
						return c.hook
					case migrated:
						return c.after
					}
					return c.before
				}
				s.expect(s.lead(time.Hour), 0, c.want...)
			})
		})
	}
}

func TestAnUnsafeRehearsalPassesOnlyWithConsentToIt(t *testing.T) {
	for name, c := range map[string]struct {
		plan api.DeploymentPlan
		want string
	}{
		"to other losses": {api.DeploymentPlan{Confirmed: true}, "Rehearsal: failed"},
		"to anything":     {api.DeploymentPlan{Confirmed: true, AcceptsAll: true}, "Rehearsal: passed"},
		"to this finding": {api.DeploymentPlan{Confirmed: true, Breaks: []api.ServiceName{"web"}}, "Rehearsal: passed"},
	} {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				s := newStage(t, 8*api.GiB)
				d, _ := s.View().Deployment("D2")
				planned := *d
				planned.Plan = &c.plan
				s.Must(state.UpdateDeployment{Deployment: planned})
				s.plays = func(role api.RehearsalRole, migrated bool) api.ProcessStatus {
					switch {
					case role == api.RehearsesHook:
						return exited
					case role == api.RehearsesOld && migrated:
						return api.ProcessStatus{State: api.StateExited, ExitCode: 1}
					}
					return running
				}
				s.expect(s.lead(time.Hour), 0, c.want, "NOT SAFE")
			})
		})
	}
}

func TestACopyThatEndsFailsTheRehearsal(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newStage(t, 8*api.GiB)
		s.plays = func(role api.RehearsalRole, migrated bool) api.ProcessStatus {
			if role == api.RehearsesData && migrated {
				return api.ProcessStatus{State: api.StateExited, Message: "out of memory"}
			}
			return running
		}
		s.expect(s.lead(time.Minute), 0, "Rehearsal: failed", "of db has ended: out of memory")
	})
}

func TestARehearsalWithoutRoom(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newStage(t, 100*api.MiB)
		s.expect(s.lead(time.Minute), 1, "copies db: waits for room: ", "memory")
		s.expect(s.lead(time.Hour), 0, "no copy of db: it did not start within 10m0s", "memory")
	})
}

func TestEachLeaderBeginsAnew(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newStage(t, 8*api.GiB)
		for range attemptsMax {
			s.expect(s.lead(time.Minute), 2, "runs before-promote of web")
		}
		s.expect(s.lead(time.Minute), 0, "the leader of the rack changed 3 times")
	})
}

func TestANewerDeploymentStopsTheRehearsal(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newStage(t, 8*api.GiB)
		s.expect(s.lead(time.Minute), 2)
		// It has the build that is active, so the manifest asks for no rehearsal.
		_, _ = s.Propose(t.Context(), state.Entry{At: noon,
			Command: state.CreateDeployment{Deployment: api.Deployment{ID: "D3", App: "shop", Release: "R1"}}})
		s.expect(s.lead(time.Minute), 0, "Rehearsal: stopped")
	})
}
