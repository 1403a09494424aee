package turns

import (
	"cmp"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// Step asks to stop the copies that fail their liveness check, beginning with the one that failed first.
func Step(v *state.View, ch state.Changes, _ steps.Input) (cmds []state.Command, wake time.Time) {
	for _, a := range steps.Apps(v, ch) {
		for s := range v.Services(a.Name) {
			if !takesTurns(v, s) {
				continue
			}
			for _, q := range failing(v, s.Key) {
				cmds = append(cmds,
					state.StopProcess{Process: q.ID, Cause: api.StopLiveness, Reason: "it failed its liveness check"})
			}
		}
	}
	return cmds, time.Time{}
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

// failing returns the running copies of a service that fail their liveness check, in the order in which they failed.
func failing(v *state.View, key api.ServiceKey) (copies []*api.Process) {
	for q := range v.LiveOf(key) {
		runs := q.Kind == api.KindService && q.Desired == api.DesiredRun && q.Observed.State == api.StateRunning
		if runs && q.FailsLiveness() && !v.Silent(q) {
			copies = append(copies, q)
		}
	}
	slices.SortFunc(copies, func(a, b *api.Process) int {
		return cmp.Or(a.Observed.Probe.At.Compare(b.Observed.Probe.At), cmp.Compare(a.ID, b.ID))
	})
	return copies
}
