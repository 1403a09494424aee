package rollout

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server/steps"
)

var t0 = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// failureOf returns why a deployment with the given processes has failed, or nil, and when to look again. It is judged
// after this time since its start, by a leader that was elected at leads. Both are relative to t0.
func failureOf(t *testing.T, count int, after, leads time.Duration, processes ...api.Process) (*api.Failure, time.Time) {
	t.Helper()
	s := statetest.NewWith(t, statetest.Options{Now: t0})
	spec := api.ServiceSpec{
		Name: "web", Port: api.Port{Number: 3000}, Minimum: 50, Maximum: 200, Scale: api.Scale{Count: count},
		Health: api.Health{Grace: 5 * time.Second, Interval: 5 * time.Second, Timeout: 4 * time.Second},
	}
	s.Must(state.CreateApp{App: api.App{Name: "shop"}})
	s.Must(state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Services: []api.ServiceSpec{spec}}})
	s.Must(state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}})
	s.Must(state.RegisterNode{Node: api.Node{ID: "n1", Name: "n1", Capacity: api.Amount{CPU: 4000, Memory: api.GiB}}})
	for i, p := range processes {
		p.ID, p.App, p.Service, p.Kind, p.Release = api.ProcessID(rune('a'+i)), "shop", "web", api.KindService, "R1"
		once := p.Ready
		p.Ready = false
		s.Must(state.CreateProcess{Process: p})
		s.Must(state.ApplyPlan{Assign: []api.Assign{{Process: p.ID, Node: "n1"}}})
		if once {
			s.Must(state.SetReady{Ready: []api.ProcessID{p.ID}})
			s.Must(state.SetReady{Unready: []api.ProcessID{p.ID}})
		}
		if p.Desired != api.DesiredRun {
			s.Must(state.StopProcess{Process: p.ID, Reason: "stopped"})
		}
		s.Must(state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{p.ID: p.Observed}))
	}
	v := s.View()
	a, _ := v.App("shop")
	d, _ := v.Deployment("D1")
	p := &pass{v: v, app: a, in: steps.Input{Now: t0.Add(after), Leader: t0.Add(leads)}}
	return p.failure(d), p.wake
}

// exited is a copy that ended by itself after a time.
func exited(slot int, ready bool, lasted time.Duration) api.Process {
	return api.Process{Slot: slot, Ready: ready, Observed: api.ProcessStatus{
		State: api.StateExited, ExitCode: 1, Message: "exited with code 1", Started: t0, Finished: t0.Add(lasted),
	}}
}

func running(slot int, ready bool, health api.HealthState) api.Process {
	return api.Process{Slot: slot, Ready: ready, Observed: api.ProcessStatus{
		State: api.StateRunning, Health: health, Started: t0, Message: "GET /: refused",
	}}
}

func TestVerdicts(t *testing.T) {
	failed := api.Process{Slot: 1, Observed: api.ProcessStatus{State: api.StateFailed, Message: "pull image: not found"}}
	lost := api.Process{Slot: 1, Observed: api.ProcessStatus{State: api.StateLost, Message: "node n1 is down"}}
	stopped := exited(1, false, time.Second)
	stopped.Desired = api.DesiredDrain
	for name, c := range map[string]struct {
		count     int
		after     time.Duration
		processes []api.Process
		says      string // "" for no verdict
	}{
		"nothing happened":                 {1, 0, nil, ""},
		"one end is bad luck":              {1, time.Second, []api.Process{exited(1, false, time.Second)}, ""},
		"two are not":                      {1, time.Second, []api.Process{exited(1, false, 0), exited(1, false, 0)}, "keeps crashing"},
		"nor in different slots":           {2, time.Second, []api.Process{exited(1, false, 0), exited(2, false, 0)}, "2 times"},
		"ready, but ends within seconds":   {1, time.Minute, []api.Process{exited(1, true, time.Second), exited(1, true, time.Second)}, "keeps crashing"},
		"ready for a while, two slots":     {2, time.Minute, []api.Process{exited(1, true, time.Minute), exited(2, true, time.Minute)}, ""},
		"three times in one slot":          {1, time.Hour, []api.Process{exited(1, true, time.Minute), exited(1, true, time.Minute), exited(1, true, time.Minute)}, "3 times"},
		"cannot start":                     {1, 0, []api.Process{failed}, "could not start: pull image: not found"},
		"lost nodes do not count":          {1, 0, []api.Process{lost, lost, lost}, ""},
		"nor does what we stopped":         {1, 0, []api.Process{stopped, stopped}, ""},
		"unhealthy":                        {1, 0, []api.Process{running(1, false, api.HealthUnhealthy)}, "not healthy: GET /: refused"},
		"nothing listens yet":              {1, 4 * time.Minute, []api.Process{asked(0)}, ""},
		"nothing ever listens":             {1, 5 * time.Minute, []api.Process{asked(0)}, "raise health.grace"},
		"it listens, and does not answer":  {1, 4 * time.Minute, []api.Process{asked(0, "tcp 127.0.0.1:9229", "tcp 0.0.0.0:3000")}, ""},
		"it says that it is not ready":     {1, 4 * time.Minute, []api.Process{asked(503)}, ""},
		"it answers with an error":         {1, 0, []api.Process{asked(500)}, "not healthy"},
		"unhealthy after ready, tolerated": {2, 0, []api.Process{running(1, true, api.HealthUnhealthy)}, ""},
		"unhealthy after ready, the only":  {1, 0, []api.Process{running(1, true, api.HealthUnhealthy)}, "not healthy"},
		"silent, within patience":          {1, 50 * time.Second, []api.Process{running(1, false, api.HealthUnknown)}, ""},
		"silent for longer":                {1, 51 * time.Second, []api.Process{running(1, false, api.HealthUnknown)}, "did not become healthy within 51s"},
		"healthy, waiting for the routers": {1, time.Hour, []api.Process{running(1, false, api.HealthHealthy)}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			f, wake := failureOf(t, c.count, c.after, 0, c.processes...)
			switch {
			case c.says == "" && f != nil:
				t.Errorf("verdict %q", f.Reason)
			case c.says != "" && (f == nil || !strings.Contains(f.Reason, c.says)):
				t.Errorf("verdict %+v, want one that says %q", f, c.says)
			}
			if strings.Contains(name, "within patience") && !wake.Equal(t0.Add(51*time.Second)) {
				t.Errorf("wakes at %s", wake)
			}
		})
	}
}

// asked returns a copy that was never healthy. status is the answer to its last health check, 0 if there was none. It
// listens on sockets.
func asked(status int, sockets ...string) api.Process {
	p := running(1, false, api.HealthUnhealthy)
	p.Observed.Probe, p.Observed.Sockets = &api.ProbeResult{Status: status}, api.TextsOf(sockets)
	return p
}

// TestNoPatienceRunsOutWhileNobodyLeads: while there was no leader, nobody could receive the reports of a copy. So a
// new leader gives a copy the whole time again to become healthy. A copy also has the whole time if the clock of its
// node is behind.
func TestNoPatienceRunsOutWhileNobodyLeads(t *testing.T) {
	silent := running(1, false, api.HealthUnknown)
	for name, c := range map[string]struct {
		after, leads time.Duration
		fails        bool
	}{
		"new leader":            {time.Hour, time.Hour, false},
		"patience goes on":      {time.Hour + 50*time.Second, time.Hour, false},
		"and ends":              {time.Hour + 51*time.Second, time.Hour, true},
		"the leader was always": {51 * time.Second, -time.Hour, true},
	} {
		if f, _ := failureOf(t, 1, c.after, c.leads, silent); (f != nil) != c.fails {
			t.Errorf("%s: verdict %+v", name, f)
		}
	}
	behind := silent
	behind.Observed.Started = t0.Add(-time.Hour)
	if f, _ := failureOf(t, 1, time.Second, -time.Hour, behind); f != nil {
		t.Errorf("a node whose clock is behind: verdict %+v", f)
	}
}

// TestFailingCommands: a command that has had its retries fails the deployment, unless the port is not open yet.
func TestFailingCommands(t *testing.T) {
	for _, sockets := range [][]string{nil, {"tcp 0.0.0.0:3000"}} {
		f, _ := failureOf(t, 1, time.Minute, -time.Hour, api.Process{Slot: 1, Observed: api.ProcessStatus{
			State: api.StateRunning, Health: api.HealthUnhealthy, Started: t0, Sockets: api.TextsOf(sockets),
			Probe: &api.ProbeResult{Target: api.TargetImage}, Message: "no database",
		}})
		if (f == nil) != (sockets == nil) || f != nil && !strings.Contains(f.Reason, "no database; if that check") {
			t.Errorf("listening on %q: %+v", sockets, f)
		}
	}
}

func TestOtherSocketsDoNotShortenTheDeadline(t *testing.T) {
	for _, socket := range []string{"tcp 0.0.0.0:9090", "tcp [::]:13000", "tcp 127.0.0.1:3000", "tcp [::1]:3000"} {
		for _, target := range []string{"GET http://10.0.0.2:3000/", api.TargetImage} {
			p := asked(0, socket)
			p.Observed.Probe.Target = target
			if f, wake := failureOf(t, 1, 45*time.Second, 0, p); f != nil || !wake.Equal(t0.Add(bootMax)) {
				t.Errorf("%s, %s: verdict %+v, wakes at %s", socket, target, f, wake)
			}
			f, _ := failureOf(t, 1, bootMax, 0, p)
			if f == nil || target != api.TargetImage && f.PortHint() == "" {
				t.Errorf("%s, %s: at the deadline, the verdict is %+v", socket, target, f)
			}
		}
	}
}
