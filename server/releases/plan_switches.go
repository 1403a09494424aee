package releases

import (
	"context"
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
)

// WithSwitches returns a candidate whose plan says what its databases lose. A database with standbys is not restarted
// in place: a standby takes over, and has only what was replicated. So each one that the candidate restarts is asked.
func (mk *Maker) WithSwitches(ctx context.Context, v *state.View, next Candidate) Candidate {
	replicated := func(spec api.ServiceSpec) bool { return spec.Copies > 1 }
	if mk.cfg.SwitchLosses == nil || v.Format() < state.FormatV07 ||
		!slices.ContainsFunc(next.Release.Services, replicated) {
		return next
	}
	next.switches = nil
	for i, planned := range Plan(v, next).Services[:len(next.Release.Services)] {
		if planned.Action != api.PlanRestart || !replicated(next.Release.Services[i]) {
			continue
		}
		for _, loss := range mk.cfg.SwitchLosses(ctx, v, api.ServiceKey{App: next.Release.App, Service: planned.Service}) {
			next.switches = append(next.switches, api.PlannedSwitch{Resource: planned.Service.Resource(), Loss: loss})
		}
	}
	return next
}
