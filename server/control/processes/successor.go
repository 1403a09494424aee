package processes

import (
	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// checkRestart refuses to restart services if the successor of a copy could not start where its volumes are.
func checkRestart(v *state.View, a *api.App, services []api.ServiceSpec) error {
	for i := range services {
		if svc, ok := v.Service(api.ServiceKey{App: a.Name, Service: services[i].Name}); ok {
			if why := steps.NoSuccessor(v, svc, &services[i], v.TargetRelease(a)); why != "" {
				return api.Errorf(api.CodeConflict, "nothing was restarted, because %s could not start again: %s",
					services[i].Name, why)
			}
		}
	}
	return nil
}

// checkResize does the same for a scale that changes what a copy reserves, because that replaces the copies. A nil
// override is a reset.
func checkResize(v *state.View, a *api.App, spec *api.ServiceSpec, override *api.ScaleOverride) error {
	svc, ok := v.Service(api.ServiceKey{App: a.Name, Service: spec.Name})
	if !ok {
		return nil
	}
	next := *svc
	if next.Override = override.Over(svc.Override); next.Scaled(spec.Scale).Ask == svc.Scaled(spec.Scale).Ask {
		return nil
	}
	if why := steps.NoSuccessor(v, &next, spec, v.TargetRelease(a)); why != "" {
		return api.Errorf(api.CodeConflict, "nothing was changed, because %s could not start again: %s", spec.Name, why)
	}
	return nil
}
