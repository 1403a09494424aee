package sim

import (
	"math"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps/autoscale"
)

const (
	// copyLoad is the CPU that a copy of a scaled service should use, in thousandths of a core.
	copyLoad = 125
	// remembered is how long copies stay after they were needed, plus the time over which the load is averaged.
	remembered = 6 * time.Minute
)

// scaled returns the limits of a service whose copies follow its load.
func scaled() api.Scale {
	return api.Scale{
		Count: 1, Min: 1, Max: 6, Ask: api.Amount{CPU: 2 * copyLoad, Memory: 512 * api.MiB},
		Targets: &api.ScaleTargets{CPU: 50},
	}
}

// demand is how many copies the load of a service needs since some time.
type demand struct {
	at     time.Time
	copies int
}

// setDemand changes the load of a service.
func (w *World) setDemand(key api.ServiceKey, copies int) {
	w.note("%s has load for %d copies", key, copies)
	w.demand[key] = append(w.demand[key], demand{w.Now, copies})
}

// load returns the CPU that all copies of a service use together: a bit less than as many as it needs could.
func (w *World) load(key api.ServiceKey) float64 {
	d := w.demand[key]
	return float64(d[len(d)-1].copies*copyLoad) - 0.2*copyLoad
}

// scale lets a leader check the scaled services, again and again.
func (s *Server) scale() {
	term := s.term
	s.later(autoscale.Interval, func() {
		if s.role != leader || s.term != term {
			return
		}
		s.scale()
		if s.since.IsZero() {
			return
		}
		var entries []state.Entry
		for _, c := range s.histories.Step(s.state.View(), s.measure) {
			entries = append(entries, state.Entry{At: s.now(), Actor: "rack", Command: c})
		}
		if len(entries) > 0 {
			s.w.scaledAt[s.now().UnixMilli()] = s.w.Now
			s.propose(entries, nil)
		}
	})
}

// measure returns the load of the processes whose nodes are connected. Those that routers
// know share the load of their service.
func (s *Server) measure() *autoscale.Measured {
	m := &autoscale.Measured{At: s.now(), Loads: map[api.ProcessID]api.Load{}, Routers: true}
	serving := map[api.ServiceKey][]api.ProcessID{}
	connected := map[api.ProcessID]bool{}
	for _, n := range s.w.nodes {
		for id, p := range n.procs {
			key := api.ServiceKey{App: p.a.App, Service: p.a.Service}
			if n.up && s.w.table[id] && p.l.Task && p.l.Exit == nil && len(s.w.demand[key]) > 0 {
				serving[key] = append(serving[key], id)
				connected[id] = n.server == s && n.registered && !s.w.net.cut[[2]string{string(n.id), s.name}]
			}
		}
	}
	for key, ids := range serving {
		for _, id := range ids {
			if connected[id] {
				m.Loads[id] = api.Load{CPU: api.MilliCPU(math.Ceil(s.w.load(key) / float64(len(ids))))}
			}
		}
	}
	return m
}

// checkScale checks that autoscaling stays within the limits, and never removes copies that the load needed throughout
// the minutes before the decision. That may be long before the commit: if a leader loses its majority just after it
// has decided, Raft can commit the entry once the majority is back.
func (w *World) checkScale(before *state.View, e state.Entry) {
	cmd, ok := e.Command.(state.Autoscale)
	if !ok {
		return
	}
	limits, least := scaled(), math.MaxInt
	if cmd.Count < limits.Min || cmd.Count > limits.Max {
		w.fail("%s is scaled to %d copies, it has from %d to %d", cmd.Key, cmd.Count, limits.Min, limits.Max)
	}
	decided, ok := w.scaledAt[e.At.UnixMilli()]
	if !ok {
		w.fail("%s is scaled to %d copies, but no leader decided that at %s", cmd.Key, cmd.Count, e.At)
	}
	for _, d := range slices.Backward(w.demand[cmd.Key]) {
		if d.at.After(decided) {
			continue
		}
		least = min(least, d.copies)
		if decided.Sub(d.at) > remembered {
			break
		}
	}
	s, ok := before.Service(cmd.Key)
	if ok && cmd.Count < s.Scaled(limits).Count && cmd.Count < least {
		w.fail("%s is scaled to %d copies, and its load has needed %d: %s", cmd.Key, cmd.Count, least, cmd.Reason)
	}
}

// follows reports whether each scaled service has as many copies as its load needs.
func (w *World) follows(v *state.View) bool {
	for key, d := range w.demand {
		s, ok := v.Service(key)
		if !ok || s.Scaled(scaled()).Count != d[len(d)-1].copies {
			return false
		}
	}
	return true
}
