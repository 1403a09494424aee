package agent

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"slipway/api"
	"slipway/e2e/virtual"
	"slipway/runtime"
)

// stubEngine is an engine and an observer whose results the test chooses. It records the calls in acts.
type stubEngine struct {
	mu        sync.Mutex
	acts      []string
	pullTime  time.Duration
	pullErr   error
	startTime time.Duration
	startErr  error // of the first Start
	inUse     int   // how often Remove fails
	away      int   // how often Signal fails because the engine does not answer
	onTerm    func(syscall.Signal)
	finding   HealthStatus
	claim     func() error // called first by Create; may be nil
	save      func(Local)  // called when a state is to be saved; may be nil
	prepare   func(context.Context) (runtime.Container, string, error)
	lifecycle func(context.Context) string
	of        *api.Assignment   // the assignment of the process; nil means web()
	configure func(*supervisor) // may be nil
}

func (l *stubEngine) note(s string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.acts = append(l.acts, s)
}

// did returns the calls until now.
func (l *stubEngine) did() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.acts)
}

func (l *stubEngine) Pull(ctx context.Context, _ *api.Assignment) error {
	l.note("pull")
	select {
	case <-time.After(l.pullTime):
		return l.pullErr
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
func (l *stubEngine) Create(_ context.Context, a *api.Assignment) (string, error) {
	l.note("create" + a.Env["FOR"])
	if l.claim != nil {
		if err := l.claim(); err != nil {
			return "", err
		}
	}
	return "10.0.0.2", nil
}
func (l *stubEngine) Prepare(ctx context.Context, _ *api.Assignment) (runtime.Container, string, error) {
	l.note("prepare")
	if l.prepare == nil {
		return runtime.Container{}, "", nil
	}
	return l.prepare(ctx)
}
func (l *stubEngine) RunLifecycle(ctx context.Context, a *api.Assignment, m api.Moment) string {
	if len(a.Moments[m]) == 0 {
		return ""
	}
	l.note(string(m))
	if l.lifecycle == nil {
		return ""
	}
	return l.lifecycle(ctx)
}
func (l *stubEngine) Ready(*api.Assignment) error { return nil }

func (l *stubEngine) StopSignal(context.Context, *api.Assignment) syscall.Signal {
	return syscall.SIGTERM
}
func (l *stubEngine) Start(ctx context.Context, _ api.ProcessID) error {
	l.note("start")
	select {
	case <-time.After(l.startTime):
	case <-ctx.Done():
		return ctx.Err()
	}
	err := l.startErr
	l.startErr = nil
	return err
}
func (l *stubEngine) Discard(context.Context, *api.Assignment) error {
	l.note("discard")
	return nil
}
func (l *stubEngine) Remove(context.Context, *api.Assignment) error {
	l.note("remove")
	if l.inUse--; l.inUse >= 0 {
		return errors.New("device or resource busy")
	}
	return nil
}
func (l *stubEngine) Signal(_ context.Context, _ api.ProcessID, s syscall.Signal) error {
	l.note(s.String())
	if l.away > 0 {
		l.away--
		return api.Errorf(api.CodeUnavailable, "connection refused")
	}
	if l.onTerm != nil {
		l.onTerm(s)
	}
	return nil
}
func (l *stubEngine) Watch(ctx context.Context, _ *api.Assignment, _ string, _ time.Time, report func(HealthStatus)) {
	report(l.finding)
	<-ctx.Done()
}
func (l *stubEngine) Evidence(context.Context, *api.Assignment, bool) Evidence {
	return Evidence{Lines: []string{"last words"}}
}
func (l *stubEngine) LastLines(*api.Assignment) []string { return []string{"words so far"} }
func (l *stubEngine) Note(api.ProcessID, string)         {}

// withSupervisor runs a supervisor in virtual time. The test controls it through s. status returns the last reported
// status.
func withSupervisor(t *testing.T, l *stubEngine, test func(s *supervisor, status func() api.ProcessStatus)) {
	withSupervisorFrom(t, l, Local{Status: api.ProcessStatus{State: api.StateAssigned}}, test)
}

// withSupervisorFrom is withSupervisor for a process about which the agent already knows something.
func withSupervisorFrom(t *testing.T, l *stubEngine, known Local, test func(s *supervisor, status func() api.ProcessStatus)) {
	virtual.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var last api.ProcessStatus
		s := &supervisor{
			id: "pone", engine: l, observe: l, now: time.Now, log: slog.New(slog.DiscardHandler),
			save: func(_ api.ProcessID, _ *api.Assignment, known Local) error {
				if l.save != nil {
					l.save(known)
				}
				return nil
			},
			report: func(_ api.ProcessID, r api.ProcessReport) {
				st := r.ProcessStatus
				mu.Lock()
				defer mu.Unlock()
				if !last.State.CanMove(st.State) {
					t.Errorf("reported %s after %s", st.State, last.State)
				}
				last = st
			},
			updates: make(chan assignmentUpdate, 1), exits: make(chan Exit, 1), stopReasons: make(chan string, 1),
			kills: make(chan partKill, 1),
		}
		if l.configure != nil {
			l.configure(s)
		}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() {
			s.run(ctx, cmp.Or(l.of, web()), known)
			close(done)
		}()
		synctest.Wait()
		test(s, func() api.ProcessStatus {
			synctest.Wait()
			mu.Lock()
			defer mu.Unlock()
			return last
		})
		cancel()
		<-done
	})
}

// TestAPartIsKilled: the process stays healthy, and says so until it ends.
func TestAPartIsKilled(t *testing.T) {
	l := &stubEngine{finding: HealthStatus{Health: api.HealthHealthy}}
	withSupervisor(t, l, func(s *supervisor, status func() api.ProcessStatus) {
		for _, day := range []int{1, 2} {
			at := time.Date(2026, 3, day, 9, 0, 0, 0, time.UTC)
			s.kills <- partKill{at: at}
			want := api.PartKilled + ", last at " + at.Format(time.DateTime) + " UTC: raise scale.memory"
			if st := status(); st.Killed() != want || st.Message != want || st.Health != api.HealthHealthy {
				t.Errorf("after a kill: %+v", st)
			}
		}
		s.exits <- Exit{At: time.Now()}
		if st := status(); st.Killed() != "" {
			t.Errorf("after its end: %+v", st)
		}
	})
}

func TestLifeOfAProcess(t *testing.T) {
	l := &stubEngine{finding: HealthStatus{Health: api.HealthHealthy}}
	withSupervisor(t, l, func(s *supervisor, status func() api.ProcessStatus) {
		if st := status(); st.State != api.StateRunning || st.Health != api.HealthHealthy || st.Addr != "10.0.0.2" || st.Healthy.IsZero() {
			t.Fatalf("after the start: %+v", st)
		}
		l.onTerm = func(syscall.Signal) { s.exits <- Exit{Code: 0, At: time.Now()} }
		stop := web()
		stop.Desired = api.DesiredStop
		s.updates <- assignmentUpdate{assignment: stop}
		if st := status(); st.State != api.StateExited || st.Message != "stopped" || st.Lines.IsZero() {
			t.Errorf("after the stop: %+v", st)
		}
		s.updates <- assignmentUpdate{}
		synctest.Wait()
	})
	if want := []string{"pull", "create", "start", "terminated", "remove"}; !slices.Equal(l.acts, want) {
		t.Errorf("did %q, want %q", l.acts, want)
	}
}

// TestNothingIsCreatedWithoutItsSecrets: an agent that was killed before it created a container has no environment for
// it in its store. It waits until the servers send the environment again, however long that takes.
func TestNothingIsCreatedWithoutItsSecrets(t *testing.T) {
	l := &stubEngine{finding: HealthStatus{Health: api.HealthHealthy}}
	withSupervisorFrom(t, l, Local{NoSecrets: true, Status: api.ProcessStatus{State: api.StateStarting}}, func(s *supervisor, status func() api.ProcessStatus) {
		time.Sleep(time.Hour) // virtual time
		if status(); !slices.Equal(l.acts, []string{"pull"}) {
			t.Fatalf("without the environment it did %q", l.acts)
		}
		again := web()
		again.Env = map[string]string{"FOR": " for ann"}
		s.updates <- assignmentUpdate{assignment: again}
		if st := status(); st.State != api.StateRunning {
			t.Errorf("with the environment: %+v", st)
		}
	})
	if want := []string{"pull", "create for ann", "start"}; !slices.Equal(l.acts, want) {
		t.Errorf("did %q, want %q", l.acts, want)
	}
}

// TestAnEngineThatCrashesWhileItCreates: it then has a container without a process. That is no end of the process, which
// has not been started yet.
func TestAnEngineThatCrashesWhileItCreates(t *testing.T) {
	l := &stubEngine{finding: HealthStatus{Health: api.HealthHealthy}}
	crashed := make(chan struct{}, 1)
	l.claim = func() error {
		select {
		case crashed <- struct{}{}:
			return api.Errorf(api.CodeUnavailable, "connection refused")
		default:
			return nil
		}
	}
	withSupervisor(t, l, func(s *supervisor, status func() api.ProcessStatus) {
		s.exits <- Exit{Code: runtime.ExitLost, Lost: true}
		time.Sleep(time.Second) // virtual time
		if st := status(); st.State != api.StateRunning {
			t.Errorf("after a crash of the engine: %+v", st)
		}
	})
	if want := []string{"pull", "create", "create", "start"}; !slices.Equal(l.acts, want) {
		t.Errorf("did %q, want %q", l.acts, want)
	}
}

// TestAnEngineThatCrashesWhileItStarts: nobody knows whether the process runs then. A copy gets a new container, but a
// command that must run only once does not.
func TestAnEngineThatCrashesWhileItStarts(t *testing.T) {
	for kind, want := range map[api.Kind][]string{
		api.KindService: {"pull", "create", "start", "create", "start"},
		api.KindRun:     {"pull", "create", "start", "start"},
	} {
		a := web()
		a.Kind = kind
		l := &stubEngine{of: a, finding: HealthStatus{Health: api.HealthHealthy}, startErr: api.Errorf(api.CodeUnavailable, "EOF")}
		withSupervisor(t, l, func(s *supervisor, status func() api.ProcessStatus) {
			if kind == api.KindService {
				s.exits <- Exit{Code: 137} // of the first container
			}
			time.Sleep(time.Second) // virtual time
			if st := status(); st.State != api.StateRunning {
				t.Errorf("%s after a crash of the engine: %+v", kind, st)
			}
		})
		if !slices.Equal(l.acts, want) {
			t.Errorf("%s did %q, want %q", kind, l.acts, want)
		}
	}
}

// TestASlowDiskDelaysOnlyTheStart: a container is created while the disk writes that it will be. It starts when its
// address is saved, because a restarted agent could not take it over without.
func TestASlowDiskDelaysOnlyTheStart(t *testing.T) {
	l := &stubEngine{finding: HealthStatus{Health: api.HealthHealthy}}
	l.save = func(known Local) {
		want := []string{"pull", "create"}
		if known.Task {
			want = append(want, "start")
		}
		time.Sleep(time.Minute) // virtual time
		if did := l.did(); !slices.Equal(did, want) {
			t.Errorf("while %+v was saved, it did %q, want %q", known, did, want)
		}
	}
	withSupervisor(t, l, func(_ *supervisor, status func() api.ProcessStatus) {
		time.Sleep(time.Hour) // virtual time
		if st := status(); st.State != api.StateRunning || st.Health != api.HealthHealthy {
			t.Errorf("%+v", st)
		}
	})
}

func TestDeafProcessIsKilledAfterItsGrace(t *testing.T) {
	l := &stubEngine{finding: HealthStatus{Health: api.HealthHealthy}}
	withSupervisor(t, l, func(s *supervisor, status func() api.ProcessStatus) {
		l.onTerm = func(sig syscall.Signal) {
			if sig == syscall.SIGKILL {
				s.exits <- Exit{Code: 137, At: time.Now()}
			}
		}
		stop := web()
		stop.Desired = api.DesiredStop
		began := time.Now()
		s.updates <- assignmentUpdate{assignment: stop}
		time.Sleep(9 * time.Second) // virtual time
		if st := status(); st.State != api.StateStopping {
			t.Errorf("9 s into a grace of 10 s: %s", st.State)
		}
		time.Sleep(2 * time.Second) // virtual time
		if st := status(); st.State != api.StateExited || st.Finished.Sub(began) != 10*time.Second {
			t.Errorf("%s after %s: %q", st.State, st.Finished.Sub(began), st.Message)
		}
	})
}

// TestStopWaitsForTheEngine: a process is asked to end even if the engine restarts just then. If it stays away, the
// process is killed after its grace.
func TestStopWaitsForTheEngine(t *testing.T) {
	for away, want := range map[int]string{6: "stopped", 1000: "ignored SIGTERM for 10s and was killed"} {
		l := &stubEngine{away: away}
		withSupervisor(t, l, func(s *supervisor, status func() api.ProcessStatus) {
			l.onTerm = func(syscall.Signal) { s.exits <- Exit{Code: 0, At: time.Now()} }
			stop := web()
			stop.Desired = api.DesiredStop
			s.updates <- assignmentUpdate{stop}
			time.Sleep(9900 * time.Millisecond) // virtual time
			if ended := status().State.Ended(); ended != (away == 6) {
				t.Errorf("after 9.9 s and %d failures, it has ended: %v", away, ended)
			}
			l.mu.Lock()
			l.away = 0
			l.mu.Unlock()
			time.Sleep(2 * time.Second) // virtual time
			if st := status(); st.State != api.StateExited || st.Message != want {
				t.Errorf("after %d failures: %s, %s; want %s", away, st.State, st.Message, want)
			}
		})
	}
}

func TestStopBreaksOffASlowPull(t *testing.T) {
	l := &stubEngine{pullTime: time.Hour}
	withSupervisor(t, l, func(s *supervisor, status func() api.ProcessStatus) {
		stop := web()
		stop.Desired = api.DesiredStop
		s.updates <- assignmentUpdate{assignment: stop}
		if st := status(); st.State != api.StateFailed || st.Message != "stopped before it started" {
			t.Errorf("%+v", st)
		}
	})
	if !slices.Contains(l.acts, "remove") {
		t.Errorf("did %q, want a clean-up", l.acts)
	}
}

// TestStopWaitsForAStart: the process may run already, so it has not ended. An engine that hangs is given up.
func TestStopWaitsForAStart(t *testing.T) {
	for took, want := range map[time.Duration]api.State{startMax / 2: api.StateStopping, time.Hour: api.StateFailed} {
		withSupervisor(t, &stubEngine{startTime: took}, func(s *supervisor, status func() api.ProcessStatus) {
			stop := web()
			stop.Desired = api.DesiredStop
			s.updates <- assignmentUpdate{assignment: stop}
			if st := status(); st.State != api.StateStarting {
				t.Errorf("during a start of %s: %+v", took, st)
			}
			time.Sleep(startMax) // virtual time
			if st := status(); st.State != want {
				t.Errorf("after a start of %s: %+v", took, st)
			}
		})
	}
}

// TestAPurgeEndsWhenTheDirectoryIsGone: from then on, the servers let new data use the directory. Until then, the agent
// tries again, with pauses.
func TestAPurgeEndsWhenTheDirectoryIsGone(t *testing.T) {
	l := &stubEngine{inUse: 4, of: &api.Assignment{Process: "pone", Kind: api.KindPurge, Desired: api.DesiredStop, Purge: true}}
	withSupervisor(t, l, func(_ *supervisor, status func() api.ProcessStatus) {
		time.Sleep(7 * time.Second) // virtual time
		if st, did := status(), l.did(); st.State != api.StateAssigned || len(did) != 4 {
			t.Errorf("after %q it is %s", did, st.State)
		}
		time.Sleep(time.Second) // virtual time
		if st, did := status(), l.did(); !st.State.Ended() || len(did) != 5 {
			t.Errorf("after %q it is %s", did, st.State)
		}
	})
}

func TestPullIsTriedAgainUnlessItCannotHelp(t *testing.T) {
	for _, c := range []struct {
		err   error
		pulls int
	}{
		{errors.New("no space left"), 3},
		{api.Errorf(api.CodeUnavailable, "connection refused"), 6}, // after 0, 0.5, 1.5, 3.5, 7.5 and 15.5 seconds
		{api.Errorf(api.CodeNotFound, "no such image"), 1},
	} {
		l := &stubEngine{pullErr: c.err}
		withSupervisor(t, l, func(_ *supervisor, status func() api.ProcessStatus) {
			time.Sleep(time.Minute) // virtual time
			if st := status(); st.State != api.StateFailed || st.Message != c.err.Error() {
				t.Errorf("%+v", st)
			}
		})
		if n := len(slices.DeleteFunc(l.acts, func(a string) bool { return a != "pull" })); n != c.pulls {
			t.Errorf("%v: pulled %d times, want %d", c.err, n, c.pulls)
		}
	}
}

func TestReportsSurviveASession(t *testing.T) {
	r := newReports()
	r.add("pone", api.ProcessReport{})
	seq, batch := r.take()
	if len(batch) != 1 {
		t.Fatalf("took %v", batch)
	}
	r.rewind() // the session broke before the acknowledgement
	if _, again := r.take(); len(again) != 1 {
		t.Errorf("an unacknowledged report was dropped: %v", again)
	}
	r.acknowledge(seq + 1)
	r.rewind()
	if _, again := r.take(); len(again) != 0 {
		t.Errorf("an acknowledged report was sent again: %v", again)
	}
}

func (*stubEngine) Conflicts(*api.Assignment) []string { return nil }
