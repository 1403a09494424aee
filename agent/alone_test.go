package agent

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"syscall"
	"testing"
	"time"

	"slipway/api"
)

// slowObserver reports what the test sends, and has its evidence after a delay.
type slowObserver struct {
	*stubEngine
	found chan HealthStatus
	delay time.Duration
	disk  time.Duration // how long it takes to read the log
}

func (o *slowObserver) Watch(ctx context.Context, _ *api.Assignment, _ string, _ time.Time, report func(HealthStatus)) {
	for found := (HealthStatus{Health: api.HealthHealthy}); ; {
		report(found)
		select {
		case found = <-o.found:
		case <-ctx.Done():
			return
		}
	}
}

func (o *slowObserver) Evidence(ctx context.Context, a *api.Assignment, last bool) Evidence {
	sleep(ctx, o.delay)
	return o.stubEngine.Evidence(ctx, a, last)
}

func (o *slowObserver) LastLines(a *api.Assignment) []string {
	time.Sleep(o.disk) // virtual time
	return o.stubEngine.LastLines(a)
}

func TestACopyThatFailsItsLivenessCheckRestartsInPlace(t *testing.T) {
	l := &stubEngine{of: web()}
	l.of.Spec.Moments = []api.Moment{api.MomentPostStart}
	l.of.Moments = map[api.Moment][]string{api.MomentPostStart: {"warm"}}
	o := &slowObserver{stubEngine: l}
	var queue *reports
	l.configure = func(s *supervisor) {
		queue, o.found = newReports(), make(chan HealthStatus)
		s.observe, s.ask = o, queue.ask
		l.onTerm = func(syscall.Signal) { s.exits <- Exit{At: time.Now()} }
	}
	withSupervisor(t, l, func(s *supervisor, status func() api.ProcessStatus) {
		queue.add("pother", api.ProcessReport{})
		before, _ := queue.take()
		o.found <- HealthStatus{Health: api.HealthUnhealthy, StopReason: "liveness"}
		status()
		queue.acknowledge(before) // says nothing about the leader now
		time.Sleep(aloneAfter)    // virtual time
		status()
		s.exits <- Exit{At: time.Now()} // the engine repeats the event
		time.Sleep(time.Minute)         // virtual time
		if st := status(); st.State != api.StateRunning || st.Health != api.HealthHealthy || st.Restarts != 1 {
			t.Errorf("without a leader: %+v", st)
		}
		start := []string{"pull", "create", "start", string(api.MomentPostStart)}
		if want := slices.Concat(start, []string{"terminated", "discard"}, start); !slices.Equal(l.did(), want) {
			t.Errorf("did %q, want %q", l.did(), want)
		}
	})
}

func TestReportsWaitForNeitherEngineNorDisk(t *testing.T) {
	for name, c := range map[string]struct{ engine, disk time.Duration }{
		"hung engine": {engine: time.Hour}, "frozen disk": {disk: time.Hour},
	} {
		l := &stubEngine{save: func(Local) { time.Sleep(c.disk) }} // virtual time
		o := &slowObserver{stubEngine: l, delay: c.engine, disk: c.disk}
		l.configure = func(s *supervisor) { s.observe, o.found = o, make(chan HealthStatus, 1) }
		withSupervisorFrom(t, l, served(), func(s *supervisor, status func() api.ProcessStatus) {
			o.found <- HealthStatus{Health: api.HealthUnhealthy, Probe: &api.ProbeResult{Error: "refused"}}
			time.Sleep(time.Second) // virtual time
			if st := status(); st.Health != api.HealthUnhealthy {
				t.Errorf("%s, after a failed check: %+v", name, st)
			}
			s.exits <- Exit{Code: 3, At: time.Now()}
			time.Sleep(3 * time.Second) // virtual time
			if st := status(); st.ExitCode != 3 || slices.Contains(l.did(), "remove") {
				t.Errorf("%s, after an exit: %+v, did %q", name, st, l.did())
			}
			// A failed deployment quotes this report, so a slow engine must not cost it the output.
			if lines := status().Lines.All(); c.disk == 0 && !slices.Equal(lines, []string{"words so far"}) {
				t.Errorf("%s: the first report of the exit has the lines %q", name, lines)
			}
			time.Sleep(24 * time.Hour) // virtual time
			if !slices.Equal(status().Lines.All(), []string{"last words"}) {
				t.Errorf("%s: the evidence never followed", name)
			}
		})
	}
}

type failingBuilder struct{}

func (failingBuilder) Build(context.Context, *api.Assignment, func([]api.Pull)) (map[api.ServiceName]api.Image, error) {
	return nil, errors.New("read-only file system")
}

func TestASickNodeTakesTheBlame(t *testing.T) {
	for _, sick := range []bool{false, true} {
		for name, l := range map[string]*stubEngine{
			"start": {pullErr: errors.New("read-only file system")}, "build": {of: &api.Assignment{Kind: api.KindBuild}},
			"crash": {},
		} {
			l.configure = func(s *supervisor) {
				s.build, s.atFault = failingBuilder{}, func(context.Context) bool { return sick }
			}
			withSupervisor(t, l, func(s *supervisor, status func() api.ProcessStatus) {
				time.Sleep(time.Minute) // virtual time
				s.exits <- Exit{Code: 1}
				if st := status(); !st.State.Ended() || st.NodeFault != (sick && name != "crash") {
					t.Errorf("%s, sick %v: %+v", name, sick, st)
				}
			})
		}
	}
}

func TestSecretsAreStoredEncryptedAndOnlyForRestarts(t *testing.T) {
	dir := t.TempDir()
	s, err := openStore(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	a := secretive()
	saved := func(kind api.Kind, state api.State) record {
		l := served()
		a.Kind, l.Status.State = kind, state
		unsaved := s.save(a.Process, a, l)
		all, err := s.processes()
		if err := errors.Join(unsaved, err); err != nil {
			t.Fatal(err)
		}
		return all[a.Process]
	}
	if saved(api.KindTask, api.StateRunning).Sealed != nil {
		t.Error("the secrets of a task are stored")
	}
	r, key := saved(api.KindService, api.StateRunning), filepath.Join(dir, secretsKeyFile)
	if err := (&sealer{path: key}).unseal(&r); err != nil || !reflect.DeepEqual(&r.Assignment, a) {
		t.Errorf("the next agent reads %+v, %v", r.Assignment, err)
	}
	if b, err := os.ReadFile(filepath.Join(dir, storeFile)); err != nil || bytes.Contains(append(b, r.Sealed...), []byte("c4n4ry")) {
		t.Errorf("a secret is readable, %v", err)
	}
	if info, err := os.Stat(key); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the key: %v, %v", info, err)
	}
	if (&sealer{path: key + ".other"}).unseal(&r) == nil {
		t.Error("another key decrypts them")
	}
	if saved(api.KindService, api.StateExited).Sealed != nil {
		t.Error("the secrets outlive the process")
	}
}

func TestLargeRacksRedialMoreSlowly(t *testing.T) {
	for nodes, want := range map[int]time.Duration{3: time.Second, 4000: 2 * time.Second, 50000: 5 * time.Second} {
		if got := redialLimit(nodes, api.Errorf(api.CodeUnavailable, "no route")); got != want {
			t.Errorf("%d nodes: %s, want %s", nodes, got, want)
		}
	}
}
