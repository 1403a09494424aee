package turns

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

const (
	// One in so many copies may be replaced at a time, and at least one.
	oneIn = 4
	// patience is how long a successor that does not become ready holds up the next turn. The wait must end, because a
	// copy that hangs may hold a lock that the successor needs.
	patience = 5 * time.Minute
)

// Step stops the copies whose turn it is.
func Step(v *state.View, ch state.Changes, in steps.Input) (cmds []state.Command, wake time.Time) {
	for _, a := range steps.Apps(v, ch) {
		for s := range v.Services(a.Name) {
			if !takesTurns(v, s) {
				continue
			}
			due, next := queueOf(v, a, s).due(in)
			for _, q := range due {
				cmds = append(cmds, state.StopProcess{Process: q.ID, Reason: "it failed its liveness check"})
			}
			wake = steps.Sooner(wake, next)
		}
	}
	return cmds, wake
}

// Applies reports whether the copies of a service take turns. A singleton or a database has no sibling to wait for.
func Applies(spec *api.ServiceSpec) bool {
	return spec.Liveness != nil && !spec.Singleton && spec.Resource == ""
}

func takesTurns(v *state.View, s *api.Service) bool {
	return slices.ContainsFunc(s.Want, func(w api.Want) bool {
		spec, ok := v.Spec(w.Release, s.Key.Service)
		return ok && Applies(spec)
	})
}

// queue is the state of the replacements in one service.
type queue struct {
	waiting   []*api.Process // the copy that failed first comes first
	inService int
	replacing int // failed copies whose successors are not ready yet
}

type slot struct {
	release api.ReleaseID
	number  int
}

func queueOf(v *state.View, a *api.App, s *api.Service) (u queue) {
	failedSlots, servedSlots := map[slot]bool{}, map[slot]bool{}
	for q := range v.ProcessesOf(s.Key) {
		if q.Kind != api.KindService {
			continue
		}
		if q.InService() {
			u.inService++
			servedSlots[slot{q.Release, q.Slot}] = true
		}
		switch runs := q.Desired == api.DesiredRun && q.Observed.State == api.StateRunning; {
		case runs && q.FailsLiveness() && !v.Silent(q):
			u.waiting = append(u.waiting, q)
		case !runs && q.FailsLiveness(), q.Failed():
			failedSlots[slot{q.Release, q.Slot}] = true
		}
	}
	slices.SortFunc(u.waiting, func(a, b *api.Process) int {
		return cmp.Or(a.Observed.Probe.At.Compare(b.Observed.Probe.At), cmp.Compare(a.ID, b.ID))
	})
	maps.DeleteFunc(failedSlots, func(s slot, _ bool) bool { return servedSlots[s] })
	// Copies that are missing for another reason, such as a lack of capacity, hold up no turn.
	u.replacing = min(len(failedSlots), max(0, wanted(v, a, s)-u.inService))
	return u
}

// wanted returns how many copies a service should have; during a deployment, the larger of its two counts.
func wanted(v *state.View, a *api.App, s *api.Service) (count int) {
	for _, release := range []api.ReleaseID{a.Release, v.TargetRelease(a)} {
		if spec, ok := v.Spec(release, s.Key.Service); ok {
			count = max(count, steps.Wanted(v, a.Name, spec).Count)
		}
	}
	return count
}

// due returns the copies to stop now, and when the next one's wait ends.
func (u queue) due(in steps.Input) (stop []*api.Process, wake time.Time) {
	batch := max(1, (u.inService+u.replacing)/oneIn)
	for _, q := range u.waiting {
		if !q.InService() { // it never served, so nothing is lost
			stop = append(stop, q)
			continue
		}
		ahead := u.replacing / batch
		at := in.Since(in.Past(q.Observed.Probe.At), q.ReadyAt).Add(time.Duration(ahead) * patience)
		if ahead > 0 && in.Now.Before(at) {
			wake = steps.Sooner(wake, at)
			continue
		}
		stop = append(stop, q)
		u.replacing++
	}
	return stop, wake
}
