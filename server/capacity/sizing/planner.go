package sizing

import (
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/scheduler"
	"slipway/scheduler/whatif"
)

// Planner answers questions about placement, with the functions of the scheduler itself.
type Planner struct{}

// Explain says where copies of a service can be placed, and why not elsewhere.
func (Planner) Explain(v *state.View, k api.ServiceKey) (api.Explanation, error) {
	return scheduler.NewCluster(v).Explain(idle{v, v}, k)
}

// WhyNot lists every reason why a node cannot run a copy of a service.
func (Planner) WhyNot(v *state.View, k api.ServiceKey, node api.NodeID) (api.WhyNot, error) {
	return scheduler.NewCluster(v).WhyNot(idle{v, v}, k, node)
}

// WhatIf says what the effect of a change would be.
func (Planner) WhatIf(v *state.View, c api.Change, now time.Time, ids *api.IDs) (api.WhatIf, error) {
	s := scheduler.State(v)
	if len(c.Scale) > 0 {
		s = idle{v, v}
	}
	return whatif.Try(s, slices.Collect(v.AllServices()), c, scheduler.Input{Now: now, IDs: ids})
}

// Capacity describes the capacity of every pool.
func (Planner) Capacity(v *state.View) []api.Capacity { return scheduler.Capacity(v) }

// idle is a state in which a service without copies still has a release. The scheduler knows the release of a service
// only from the copies that are wanted.
type idle struct {
	scheduler.State
	view *state.View // the same state
}

// Service implements scheduler.State.
func (v idle) Service(k api.ServiceKey) (*api.Service, bool) {
	svc, ok := v.State.Service(k)
	app, exists := v.view.App(k.App)
	if ok && len(svc.Want) > 0 || !exists {
		return svc, ok
	}
	release := v.view.TargetRelease(app)
	if _, has := v.Spec(release, k.Service); !has {
		return svc, ok
	}
	one := api.Service{Key: k}
	if ok {
		one = *svc
	}
	one.Want = []api.Want{{Release: release}}
	return &one, true
}
