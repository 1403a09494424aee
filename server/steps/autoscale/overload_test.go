package autoscale

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

var web = api.ServiceKey{App: "shop", Service: "web"}

// twoCopies returns a state with two copies that started an hour before noon, and last became ready at noon.
func twoCopies(t *testing.T, spec api.ServiceSpec, probe *api.ProbeResult) *state.View {
	st, began := statetest.New(t), noon.Add(-time.Hour)
	copies := []api.Copy{{ID: "a", Slot: 1, Node: "n1"}, {ID: "b", Slot: 2, Node: "n1"}}
	st.MustAt(began, state.CreateApp{App: api.App{Name: "shop"}},
		state.RegisterNode{Node: api.Node{ID: "n1", Name: "n1", Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}},
		state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Services: []api.ServiceSpec{spec}}},
		state.SetWant{Key: web, Want: []api.Want{{Release: "R1", Count: 2}}},
		state.ApplyPlan{Place: []api.Group{{Key: web, Release: "R1", Copies: copies}}})
	st.MustAt(noon, state.SetReady{Ready: []api.ProcessID{"a", "b"}})
	o := api.ProcessStatus{State: api.StateRunning, Health: api.HealthHealthy, Healthy: began, Probe: probe}
	if probe != nil {
		o.Health = api.HealthUnhealthy
		st.MustAt(noon, state.SetReady{Unready: []api.ProcessID{"a", "b"}})
	}
	st.MustAt(noon, state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{"a": o, "b": o}))
	return st.View()
}

func TestCopiesFollowTheDemand(t *testing.T) {
	byCPU, byRequests := api.ScaleTargets{CPU: 70}, api.ScaleTargets{Requests: 100}
	busy := &api.ProbeResult{Took: 4 * time.Second}
	for name, c := range map[string]struct {
		targets    api.ScaleTargets
		probe      *api.ProbeResult
		cpu        api.MilliCPU // of each copy, which reserves 20
		shed, rate float64
		silent     bool // a router
		want       int
	}{
		"idle":                      {targets: byCPU, cpu: 1, want: 1},
		"just recovered":            {targets: byCPU, cpu: 20, want: 3},
		"busy":                      {targets: byCPU, cpu: 20, probe: busy, want: 6},
		"waiting for a database":    {targets: byCPU, cpu: 1, probe: busy, want: 2},
		"failing":                   {targets: byCPU, cpu: 1, probe: &api.ProbeResult{Status: 500}, want: 2},
		"shed, by CPU":              {targets: byCPU, cpu: 20, shed: 0.6, want: 8},
		"shed, with little CPU":     {targets: byCPU, cpu: 4, shed: 0.5, want: 4},
		"shed, but idle":            {targets: byCPU, cpu: 1, shed: 0.9, want: 2},
		"shed, but idle, by memory": {targets: api.ScaleTargets{Memory: 70}, shed: 0.9, want: 2},
		"all shed":                  {targets: byCPU, cpu: 20, shed: 1, want: 8},
		"hardly any shed":           {targets: byCPU, cpu: 12, shed: 0.001, want: 2},
		"shed, by memory":           {targets: api.ScaleTargets{Memory: 70}, cpu: 10, shed: 0.5, want: 4},
		"shed, by latency":          {targets: api.ScaleTargets{Latency: 250}, cpu: 10, shed: 0.5, want: 4},
		"shed, by a query":          {targets: api.ScaleTargets{Queries: &[]api.ScaleQuery{{Value: 5}}}, cpu: 10, shed: 0.5, want: 4},
		"shed counts once":          {targets: byRequests, cpu: 10, rate: 500, shed: 0.5, want: 5},
		"silent router, high rate":  {targets: byRequests, rate: 400, silent: true, want: 4},
		"silent router, low rate":   {targets: byRequests, rate: 10, silent: true, want: 2},
		"silent router, low CPU":    {targets: byCPU, cpu: 1, silent: true, want: 2},
	} {
		c.targets.Cooldown = &api.Cooldown{}
		spec := api.ServiceSpec{Name: "web", Port: api.Port{Number: 80, Scheme: api.SchemeHTTP},
			Scale: api.Scale{Count: 2, Min: 1, Max: 10, Ask: api.Amount{CPU: 20, Memory: 64 * api.MiB}, Targets: &c.targets}}
		v := twoCopies(t, spec, c.probe)
		m := Measured{
			At: noon, Loads: map[api.ProcessID]api.Load{"a": {CPU: c.cpu}, "b": {CPU: c.cpu}}, Routers: !c.silent,
			Rates: map[api.ServiceKey]float64{web: c.rate}, Shed: map[api.ServiceKey]float64{web: c.shed},
			Query: func(_ api.AppName, q api.ScaleQuery) Metric { return Metric{Target: q.Value, Known: true} },
		}
		s, _ := v.Service(web)
		if got, why := m.next(v, s, &spec, &History{}); got != c.want {
			t.Errorf("%s: %d copies, want %d: %s", name, got, c.want, why)
		}
	}
}

func TestOnlyLastingSheddingIsReported(t *testing.T) {
	const shed, reported = "xx....xx.xxx....", "..........xxxx.."
	var h Histories
	for i := range len(shed) {
		now, shares := noon.Add(time.Duration(i)*Interval), map[api.ServiceKey]float64{}
		if shed[i] == 'x' {
			shares[web] = 0.2
		}
		h.NoteShed(now, shares)
		if got := h.Capped(now)[web]; (got.Shed > 0) != (reported[i] == 'x') {
			t.Errorf("round %d: %+v", i, got)
		}
	}
}

// TestRunningJobsKeepAWorkerAwake: the manual's query counts three long jobs until they end. They use no CPU.
func TestRunningJobsKeepAWorkerAwake(t *testing.T) {
	const end = 4 * time.Minute
	var h History
	for at := time.Duration(0); at <= end+time.Minute; at += Interval {
		jobs := Metric{Name: "jobs", Target: 5, Known: true, Outside: true}
		if at <= end {
			jobs.Total = 3
		}
		if n, why := h.Sleep(noon.Add(at), 1, time.Minute, Use{Known: true}, []Metric{jobs}); (n == 0) != (at == end+time.Minute) {
			t.Fatalf("%d copies after %s: %s", n, at, why)
		}
	}
}
