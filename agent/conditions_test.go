package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/virtual"
	"slipway/internal/condition"
	"slipway/runtime"
	"slipway/runtime/fake"
)

// probedAgent returns an agent that has only what probes need.
func probedAgent(engine runtime.Runtime, write func() error) *Agent {
	return &Agent{cfg: Config{Runtime: engine, Disks: Disks{Write: write}}, now: time.Now,
		moved: make(chan struct{}, 1), log: slog.New(slog.DiscardHandler)}
}

func watchVitalParts(t *testing.T, a *Agent) {
	for _, p := range a.vitalProbes() {
		go a.watchPart(t.Context(), p)
	}
}

// wantConditions checks the heartbeat after a time.
func wantConditions(t *testing.T, a *Agent, after time.Duration, want string) {
	t.Helper()
	time.Sleep(after) // virtual time
	got := []string{"unknown"}
	if all := a.conditions.list(); all != nil {
		got = nil
		for _, c := range *all {
			got = append(got, condition.Label(&c)+" "+string(c.Effect))
		}
	}
	if strings.Join(got, ", ") != want {
		t.Errorf("after %s: %q, want %q", after, got, want)
	}
}

// TestALastingFaultIsReportedOnce: in the results, a letter is a fault, "." a pass, and "?" a test that cannot tell.
func TestALastingFaultIsReportedOnce(t *testing.T) {
	for results, want := range map[string]string{
		"aa.aa.":                         `[]`,
		"abcdef":                         `[true]`,
		"a?aa??":                         `[true]`,
		"aaa..bbb":                       `[true false true]`,
		"aaa" + strings.Repeat("?", 310): `[true false]`,
	} {
		virtual.Test(t, func(t *testing.T) {
			a := probedAgent(nil, nil)
			var got []bool // true when a fault is reported, and false when it is over
			faulty := false
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			left := strings.NewReader(results)
			test := func(context.Context) (*api.NodeCondition, error) {
				if now := a.conditions.of(api.NodeDNS) != nil; now != faulty {
					faulty = now
					got = append(got, now)
				}
				next, err := left.ReadByte()
				if err != nil {
					stop()
				}
				return blockage(next == '.', next >= 'a', api.NodeCondition{Message: string(next)})
			}
			a.watchPart(ctx, probe{part: api.NodeDNS, test: test, every: time.Second, confirm: 2 * probeSoon})
			if fmt.Sprint(got) != want {
				t.Errorf("%s: reported %v, want %s", results, got, want)
			}
		})
	}
}

// slowEngine takes some seconds to answer a ping. Its process p1 has ended.
type slowEngine struct {
	runtime.Runtime
	seconds, pings atomic.Int64
}

func (e *slowEngine) Ping(ctx context.Context) error {
	e.pings.Add(1)
	select {
	case <-time.After(time.Duration(e.seconds.Load()) * time.Second):
		return nil
	case <-time.After(runtime.HungAfter):
		return runtime.ErrHung
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (e *slowEngine) Exited(_ context.Context, id api.ProcessID) (runtime.Event, bool) {
	return runtime.Event{ExitCode: 7}, id == "p1"
}

func TestAHungEngineIsNamedAndRestarted(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		engine, exits := &slowEngine{}, make(chan Exit, 1)
		engine.seconds.Store(1000)
		a := probedAgent(engine, nil)
		a.supervisors = map[api.ProcessID]*supervisor{"p1": {exits: exits}}
		var restarts atomic.Int32
		a.cfg.Restart = map[api.NodePart]func() error{api.NodeEngine: func() error {
			if restarts.Add(1) == 2 {
				engine.seconds.Store(0)
			}
			return nil
		}}
		watchVitalParts(t, a)
		wantConditions(t, a, 10*time.Second, "unknown")
		wantConditions(t, a, 10*time.Second, "engine hung unusable")
		if len(exits) != 1 || restarts.Load() != 0 || !a.nodeAtFault(t.Context()) {
			t.Errorf("%d exits and %d restarts, or the node is not blamed", len(exits), restarts.Load())
		}
		wantConditions(t, a, time.Minute, "engine hung unusable") // the second restart waits longer
		wantConditions(t, a, 30*time.Second, "")
	})
}

func TestABusyMachineIsNotSick(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		engine := &slowEngine{}
		engine.seconds.Store(12)
		a := probedAgent(engine, func() error {
			select {
			case <-time.After(12 * time.Second):
			case <-t.Context().Done():
			}
			return syscall.ENOSPC
		})
		began := time.Now()
		var wg sync.WaitGroup
		for range 20 {
			wg.Go(func() {
				if a.nodeAtFault(t.Context()) {
					t.Error("the node is blamed")
				}
			})
		}
		wg.Wait()
		if time.Since(began) > blameMax || engine.pings.Load() != 1 {
			t.Errorf("%d pings in %s", engine.pings.Load(), time.Since(began))
		}
		watchVitalParts(t, a)
		for range 20 {
			wantConditions(t, a, 13*time.Second, "")
		}
	})
}

func TestAnEngineMayRestartButNotStayAway(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		engine := fake.New()
		a := probedAgent(engine, nil)
		watchVitalParts(t, a)
		wantConditions(t, a, time.Second, "")
		engine.SetDown(errors.New("connection refused"))
		wantConditions(t, a, 12*time.Second, "")
		wantConditions(t, a, 12*time.Second, "engine down unusable")
	})
}

func TestOnlyErrorsOfTheDiskBlameTheNode(t *testing.T) {
	for err, want := range map[error]string{
		syscall.EROFS: "disk read-only unusable", syscall.EIO: "disk failing unusable",
		syscall.ENOSPC: "unknown", syscall.EDQUOT: "unknown", syscall.EMFILE: "unknown",
	} {
		virtual.Test(t, func(t *testing.T) {
			a := probedAgent(fake.New(), func() error { return &os.PathError{Err: err} })
			if blamed := a.nodeAtFault(t.Context()); blamed != (want != "unknown") || blamed != (len(a.moved) == 1) {
				t.Errorf("%v: blamed %v, %d heartbeats", err, blamed, len(a.moved))
			}
			wantConditions(t, a, 0, want)
		})
	}
}

func TestAFrozenDiskIsFirstAvoided(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		thaw := make(chan error)
		a := probedAgent(fake.New(), func() error { return <-thaw })
		watchVitalParts(t, a)
		wantConditions(t, a, 20*time.Second, "disk stalled avoid")
		if a.writes.stalledSince().IsZero() {
			t.Error("the report of the disk does not show the stall")
		}
		wantConditions(t, a, 30*time.Second, "disk stalled unusable")
		close(thaw)
		wantConditions(t, a, 5*time.Second, "")
	})
}

func TestAReadOnlyFileSystemIsFound(t *testing.T) {
	need.Root(t)
	good, bad := t.TempDir(), t.TempDir()
	if err := writeToEach([]string{good, "", good + "/missing", bad}); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Mount("slipway-test", bad, "tmpfs", syscall.MS_RDONLY, ""); err != nil {
		need.Missing(t, "the right to mount a disk: %v", err)
	}
	defer syscall.Unmount(bad, syscall.MNT_DETACH)
	if err := writeToEach([]string{good, bad}); !errors.Is(err, syscall.EROFS) || !strings.Contains(err.Error(), bad) {
		t.Errorf("got %v", err)
	}
}
