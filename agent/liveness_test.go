package agent

import (
	"slices"
	"syscall"
	"testing"
	"time"

	"slipway/api"
)

func failedLiveness() HealthStatus {
	return HealthStatus{Health: api.HealthHealthy, Probe: &api.ProbeResult{Kind: api.ProbeLiveness}, StopReason: "hangs"}
}

func TestWithoutALeaderTheSlotDecidesTheTurn(t *testing.T) {
	for name, c := range map[string]struct {
		slot       int
		takesTurns bool
		after      time.Duration
	}{
		"first slot": {1, true, aloneAfter}, "third slot": {3, true, 2*turnLength + aloneAfter},
		"a service that takes no turns": {3, false, aloneAfter},
	} {
		l := &stubEngine{of: web()}
		l.of.Slot, l.of.TakesTurns = c.slot, c.takesTurns
		o := &slowObserver{stubEngine: l}
		l.configure = func(s *supervisor) {
			o.found = make(chan HealthStatus)
			s.observe, s.ask = o, newReports().ask
			l.onTerm = func(syscall.Signal) { s.exits <- Exit{At: time.Now()} }
		}
		withSupervisor(t, l, func(_ *supervisor, status func() api.ProcessStatus) {
			status()
			o.found <- failedLiveness()
			time.Sleep(c.after - time.Second) // virtual time
			if slices.Contains(l.did(), "terminated") {
				t.Errorf("%s: stopped before its turn", name)
			}
			for _, d := range []time.Duration{2 * time.Second, time.Hour} {
				time.Sleep(d) // virtual time
				if st := status(); st.Restarts != 1 || st.Health != api.HealthHealthy {
					t.Errorf("%s: after its turn: %+v", name, st)
				}
			}
		})
	}
}

func TestASlowShutdownIsNoLivenessFailure(t *testing.T) {
	want := &api.Assignment{TakesTurns: true, Desired: api.DesiredStop}
	if waits, found := (turn{}).withHealth(want, served(), failedLiveness(), time.Now()); waits.reason != "" || found.Probe != nil {
		t.Errorf("%+v, %+v", waits, found)
	}
}
