package sim

import (
	"fmt"
	"slices"
	"strings"

	"slipway/api"
	"slipway/raftstore/state"
)

// check checks World.State after each commit. With more than 20 nodes it checks everything only every 100th time.
func (w *World) check() {
	w.Checks++
	if len(w.nodes) <= 20 || w.Checks%100 == 0 {
		w.broken = append(w.broken, w.State.View().Check()...)
	}
	w.checkMinimum()
}

// checkMoves: the observed and the desired state of a process never go back.
func (w *World) checkMoves(before *state.View, ch state.Changes) {
	now := w.State.View()
	var moving []api.ServiceKey
	for k := range ch.Services {
		if slices.ContainsFunc(now.RecordedVolumes(k), func(r *api.VolumeRecord) bool { return r.Move != nil }) {
			moving = append(moving, k)
		}
		w.checkAlone(now, k)
		for was := range before.ProcessesOf(k) {
			is, still := now.Process(was.ID)
			if data := w.unheard[was.ID]; data != "" && still && !is.Observed.Started.IsZero() {
				w.heard[data] = true
				delete(w.unheard, was.ID)
			}
			if still && (!was.Observed.State.CanMove(is.Observed.State) || is.Desired < was.Desired) {
				w.fail("process %s went from %s/%s to %s/%s",
					was.ID, was.Observed.State, was.Desired, is.Observed.State, is.Desired)
			}
		}
	}
	slices.SortFunc(moving, func(a, b api.ServiceKey) int { return strings.Compare(a.String(), b.String()) })
	for _, k := range moving {
		w.checkCopied(now, k)
		w.followMoves(now, k)
	}
}

// checkRoutes: when a leader decides on a route table, every process in it is reported healthy and has not been asked
// to stop, as far as the leader knows. A process that began to drain in the same pass may still be included, because
// all steps of a pass see the same snapshot. It is not stopped before a table without it is acknowledged.
func (w *World) checkRoutes(v *state.View, c state.Command) {
	set, ok := c.(state.SetRoutes)
	if !ok {
		return
	}
	for _, r := range set.Routes {
		for _, t := range r.Targets {
			p, ok := v.Process(t.Process)
			if !ok || p.Desired >= api.DesiredStop || p.Observed.Health != api.HealthHealthy {
				w.fail("route %s leads to process %s, which is not healthy or is to stop", r.Key, t.Process)
			}
		}
	}
}

// checkDrained: without faults, a healthy process is asked to stop only when no router has it in its table.
func (w *World) checkDrained(p *proc) {
	if w.faulty || p.l.Status.Health != api.HealthHealthy {
		return
	}
	for _, n := range w.nodes {
		if n.up && (n.table[p.a.Process] || n.drains[p.a.Process].After(w.Now)) {
			w.fail("process %s is asked to end while the router of %s leads to it or has requests in flight", p.a.Process, n.id)
		}
	}
}

// checkData: on all machines that are up, only one process at a time uses the same data, whatever the servers believe.
// Data stay on their node from the first start that the servers have heard of. Before that, no client was sent there.
func (w *World) checkData(on *node, p *proc) {
	if p.data() == "" {
		return
	}
	for _, n := range w.nodes {
		for id, q := range n.procs {
			if n.up && q != p && q.data() == p.data() && q.l.Task && q.l.Exit == nil {
				w.fail("%s starts while %s runs on %s", p.data(), id, n.id)
			}
		}
	}
	if at := w.volumes[p.data()]; at != "" && at != on.id && w.heard[p.data()] {
		w.fail("%s starts on %s, its volume is on %s", p.data(), on.id, at)
	}
	if m := w.moves[p.data()]; m != nil && m.copied {
		w.fail("%s starts on %s after the last pass of its move has begun", p.data(), on.id)
	}
	w.volumes[p.data()] = on.id
	w.unheard[p.a.Process] = p.data()
}

// data returns the name of the data that only one process may use at a time, "" for none.
func (p *proc) data() string {
	switch {
	case p.a.Spec.Copies > 1:
		return fmt.Sprintf("generation %d of %s of %s", p.generation, p.a.Service, p.a.App)
	case p.a.Kind != api.KindService:
	case p.a.Spec.Stateful():
		return fmt.Sprintf("copy %d of %s of %s", p.a.Slot, p.a.Service, p.a.App)
	case p.a.Spec.Singleton && len(p.a.Spec.Volumes) > 0, oneOnAVolume(&p.a.Spec):
		return fmt.Sprintf("%s of %s", p.a.Service, p.a.App)
	}
	return ""
}

// oneOnAVolume reports whether a service has one copy and a volume, and does not ask for an overlap.
func oneOnAVolume(spec *api.ServiceSpec) bool {
	return len(spec.Volumes) > 0 && !spec.Stateful() && spec.Scale.Max == 1 && !spec.Overlap
}

// checkAlone: the servers never have two live copies of a service with one copy and a volume. Nodes wait for a
// predecessor too, so checkData would not notice.
func (w *World) checkAlone(v *state.View, k api.ServiceKey) {
	if s, ok := v.Service(k); !ok || s.Override != nil {
		return
	}
	var first api.ProcessID
	for p := range v.LiveOf(k) {
		if spec, ok := v.Spec(p.Release, p.Service); !ok || p.Kind != api.KindService || !oneOnAVolume(spec) {
			continue
		}
		if first != "" {
			w.fail("%s and %s of %s are live on one volume", first, p.ID, k)
		}
		first = p.ID
	}
}

// checkMinimum: without faults, no service has fewer ready copies than the minimum of its rollout.
func (w *World) checkMinimum() {
	if w.faulty {
		return
	}
	v := w.State.View()
	for key, least := range w.minimum {
		ready := 0
		for p := range v.LiveOf(key) {
			if p.Kind == api.KindService && p.Ready {
				ready++
			}
		}
		if ready < least {
			w.fail("%s has %d ready copies, the minimum is %d", key, ready, least)
			delete(w.minimum, key)
		}
	}
}

// CheckSettled checks what must be true after the faults have stopped and everything has converged: the servers agree,
// and the nodes run exactly what they should.
func (w *World) CheckSettled() {
	w.broken = append(w.broken, w.State.View().Check()...)
	w.checkDue()
	v := w.State.View()
	for s := range v.AllServices() {
		for _, want := range s.Want {
			if _, ok := v.Release(want.Release); !ok {
				w.fail("%s wants copies of release %s, which is gone", s.Key, want.Release)
			}
		}
	}
	for _, n := range w.nodes {
		for id, p := range n.procs {
			known, ok := v.Process(id)
			if p.l.Task && p.l.Exit == nil && (!ok || known.Node != n.id || !known.Live()) {
				w.fail("node %s runs %s, which nobody wants", n.id, id)
			}
		}
		for p := range v.ProcessesOn(n.id) {
			if mine := n.procs[p.ID]; p.Observed.State == api.StateRunning &&
				(mine == nil || !mine.l.Task || mine.l.Exit != nil) {
				w.fail("process %s runs for the servers, but not on node %s", p.ID, n.id)
			}
		}
	}
	for _, s := range w.servers {
		if s.up && s.applied == w.index {
			s.compact()
		}
	}
}
