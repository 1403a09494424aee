package autoscale

import (
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// warm is how long after a copy first became ready its load counts. By then it was measured for a whole interval,
// and the work of its start is over.
const warm = 2 * Interval

// Measured is what is known of the load of all services at one time.
type Measured struct {
	At      time.Time
	Loads   map[api.ProcessID]api.Load // of the processes that were measured recently
	Rates   map[api.ServiceKey]float64 // requests a minute
	Traffic map[api.ServiceKey]api.ServiceRequests
	Shed    map[api.ServiceKey]float64 // the share of requests that routers shed
	Routers bool                       // all of them have reported
	// Query returns what is known of a query about the metrics of an app.
	Query func(api.AppName, api.ScaleQuery) Metric
}

// Histories has what this server remembers of each service. The zero value is ready to use.
type Histories struct {
	known    map[api.ServiceKey]*History
	shedding map[api.ServiceKey]shedding
}

// Step checks each service whose scale follows its load. measure is called only if there is one.
func (h *Histories) Step(v *state.View, measure func() *Measured) (out []state.Autoscale) {
	next := map[api.ServiceKey]*History{}
	var m *Measured
	for a := range v.Apps() {
		r, ok := v.Release(a.Release)
		if !ok {
			continue
		}
		for i := range r.Services {
			spec := &r.Services[i]
			s, ok := v.Service(api.ServiceKey{App: a.Name, Service: spec.Name})
			if !ok || spec.Scale.Targets == nil && spec.Scale.Idle == 0 || s.Override != nil && s.Override.Count != nil {
				continue
			}
			if m == nil {
				m = measure()
			}
			one := h.known[s.Key]
			if one == nil {
				one = &History{}
			}
			next[s.Key] = one
			if count, why := m.next(v, s, spec, one); why != "" {
				out = append(out, state.Autoscale{Key: s.Key, Count: count, Reason: why})
			}
		}
	}
	h.known = next
	return out
}

// next returns how many copies the load of a service requires, and why; "" if that does not change.
func (m *Measured) next(v *state.View, s *api.Service, spec *api.ServiceSpec, h *History) (count int, why string) {
	scale := s.Scaled(spec.Scale)
	used := m.load(v, s.Key)
	h.overload = overload{shed: m.Shed[s.Key], warm: used.copies, busy: used.busy, unknown: spec.Routed() && !m.Routers}
	h.overload.idle = used.cpu <= idleShare*float64(scale.Ask.CPU)*float64(used.copies)
	figures := m.figures(s.Key, scale, used, h.overload)
	if scale.Idle > 0 {
		t, routed := m.Traffic[s.Key]
		use := Use{Requests: t.Requests + t.Lookups, Open: t.Open + used.callers, Held: t.Held, Routed: routed,
			CPU: used.cpu, Known: used.copies > 0 && !used.partial && m.Routers}
		use.Awaited = !scale.Stopped && !s.Done && v.AwaitedByPipeline(s.Key.App)
		if a, ok := v.App(s.Key.App); ok {
			d, ok := v.Deployment(a.Deployment)
			use.Deploys = ok && !d.Status.Ended()
		}
		if count, why = h.Sleep(m.At, scale.Count, scale.Idle, use, figures); why != "" || scale.Count == 0 {
			return count, why
		}
	}
	if scale.Targets == nil {
		return scale.Count, ""
	}
	h.Cooldown = scale.Targets.Cooldown
	return h.Next(m.At, scale.Count, max(1, scale.Min), scale.Max, figures)
}

// usage is what the copies of a service that are warm use together.
type usage struct {
	copies      int
	busy        int     // those of the copies that are too busy for their checks
	cpu, memory float64 // in thousandths of a core, and in MiB
	callers     int     // open connections from other processes
	partial     bool    // another copy that serves is not warm, or could not be measured
}

// load returns the usage of a service.
func (m *Measured) load(v *state.View, key api.ServiceKey) (u usage) {
	for p := range v.LiveOf(key) {
		if p.Kind != api.KindService || p.Stranded() {
			continue
		}
		l, measured := m.Loads[p.ID]
		n, there := v.Node(p.Node)
		measured = measured && there && l.CPU <= 2*n.Capacity.CPU && l.Memory <= 2*n.Capacity.Memory
		busy := steps.Busy(v, p)
		works := busy || p.Ready || p.InService() && p.Observed.Health == api.HealthHealthy
		switch {
		case works && measured && m.At.Sub(firstReady(v, p)) >= warm:
			if busy {
				u.busy++
			}
			u.copies++
			u.cpu += float64(l.CPU)
			u.memory += float64(l.Memory / api.MiB)
			u.callers += l.Callers
		case works, p.Observed.Health == api.HealthHealthy, p.FailsCheck() && !measured:
			u.partial = true // routers may lead to a copy that is not ready
		case measured && !p.ReadyAt.IsZero(): // it fails its check, and works on what it was sent before
			u.cpu += float64(l.CPU)
		}
	}
	return u
}

// firstReady returns about when a copy became ready for the first time. ReadyAt moves with each recovery, but a copy
// warms up only once.
func firstReady(v *state.View, p *api.Process) time.Time {
	spec, ok := v.Spec(p.Release, p.Service)
	if !ok || p.Observed.Healthy.Before(p.Created) { // its node's clock is behind
		return p.ReadyAt
	}
	return steps.Sooner(p.ReadyAt, p.Observed.Healthy.Add(spec.Watched()))
}

// figures returns the loads that a service has targets for.
func (m *Measured) figures(key api.ServiceKey, scale api.Scale, u usage, o overload) []Metric {
	cpu, memory, known, partial := u.cpu*o.factor(), u.memory, u.copies > 0, u.partial
	var out []Metric
	if scale.Targets == nil {
		return nil
	}
	if percent := scale.Targets.CPU; percent > 0 {
		out = append(out, Metric{Name: "cpu", Total: cpu, Target: float64(scale.Ask.CPU) * float64(percent) / 100,
			Unit: "m", Known: known, Partial: partial})
	}
	if target := scale.Targets.Requests; target > 0 {
		out = append(out, Metric{Name: "the rate of requests", Total: m.Rates[key], Target: float64(target),
			Unit: " a minute", Known: true, Partial: !m.Routers})
	}
	if percent := scale.Targets.Memory; percent > 0 {
		out = append(out,
			Metric{Name: "memory", Total: memory, Target: float64(scale.Ask.Memory/api.MiB) * float64(percent) / 100,
				Unit: " MiB", Known: known, Partial: partial, Holders: u.copies})
	}
	if target := scale.Targets.Latency; target > 0 {
		f := m.Query(key.App, api.ScaleQuery{Query: steps.LatencyQuery(key.Service), Value: float64(target)})
		served := m.Query(key.App, api.ScaleQuery{Query: steps.RateQuery(key.Service)})
		f.Name, f.Unit, f.Latency, f.Served = "latency", " ms", true, served.Total
		f.Known, f.Partial, f.Outside = f.Known && served.Known, partial, false
		out = append(out, f)
	}
	if queries := scale.Targets.Queries; queries != nil {
		for _, q := range *queries {
			out = append(out, m.Query(key.App, q))
		}
	}
	return out
}
