package health

import (
	"context"
	"errors"
	"syscall"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/virtual"
)

// watchFor watches a process whose probes end as answer says for its age. It returns the age at which the process
// first had a status, and the ages at which it was probed.
func watchFor(
	t *testing.T, spec *api.ServiceSpec, kind string, has func(Status) bool, answer func(time.Duration) error,
) (at time.Duration, probes []time.Duration) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	began := time.Now()
	w := &watcher{tracker: NewTracker(spec, began), report: func(s Status) {
		if at == 0 && has(s) {
			at = time.Since(began)
		}
	}}
	w.repeat(ctx, &check{kind: kind, timeout: time.Second, do: func(context.Context) (int, error) {
		probes = append(probes, time.Since(began))
		return 0, answer(time.Since(began))
	}}, func(api.ProbeResult) {})
	return at, probes
}

// opensAt is a process whose port is closed until an age. Then its probes end with an error, which may be nil.
func opensAt(opens time.Duration, then error) func(time.Duration) error {
	return func(age time.Duration) error {
		if age < opens {
			return syscall.ECONNREFUSED
		}
		return then
	}
}

func TestASlowStartIsNoticedAtOnce(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		for _, opens := range []time.Duration{3 * time.Second, 7 * time.Second, 13 * time.Second, 61 * time.Second} {
			at, _ := watchFor(t, web(80), KindHealth, func(s Status) bool { return s.Health == api.HealthHealthy },
				opensAt(opens, nil))
			if at < opens || at > opens+max(closedPauseMin, opens/closedPart) {
				t.Errorf("the port opens at %s, and the process is healthy at %s", opens, at)
			}
		}
	})
}

func TestEarlyProbesTakeNoTimeFromAProcess(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		spec, broken := web(80), errors.New("answered 503")
		spec.Startup = &api.Probe{Grace: 2 * time.Second, Interval: 10 * time.Second, FailureThreshold: 4}
		stopped := func(s Status) bool { return s.StopReason != "" }
		want, regular := watchFor(t, spec, KindStartup, stopped, opensAt(0, broken))
		for _, opens := range []time.Duration{5 * time.Second, time.Hour} {
			if at, _ := watchFor(t, spec, KindStartup, stopped, opensAt(opens, broken)); at != want || want == 0 {
				t.Errorf("the port opens at %s, and the process is stopped at %s, want %s", opens, at, want)
			}
		}
		_, probes := watchFor(t, spec, KindStartup, stopped, opensAt(3*time.Second, broken))
		if len(probes) > len(regular)+40 {
			t.Errorf("%d probes of a port that is open after 3 s, %d if it always is", len(probes), len(regular))
		}
	})
}

func TestAPortThatClosesLaterIsProbedAsUsual(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		_, probes := watchFor(t, web(80), KindHealth, func(Status) bool { return false }, func(age time.Duration) error {
			if age == 0 {
				return nil
			}
			return syscall.ECONNREFUSED
		})
		if len(probes) > 25 {
			t.Errorf("%d probes in two minutes", len(probes))
		}
	})
}
