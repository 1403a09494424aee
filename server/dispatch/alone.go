package dispatch

import (
	"slipway/api"
	"slipway/raftstore/state"
)

// alone reports whether a copy must have its volumes to itself. Its node then treats it as a singleton: it waits for a
// predecessor that the servers have given up, but that still runs. The release that the app is moving to decides,
// because a copy that is kept has the count of an older one.
func alone(v *state.View, app *api.App, p *api.Process) bool {
	spec, ok := v.Spec(v.TargetRelease(app), p.Service)
	service, known := v.Service(p.Key())
	return p.Kind == api.KindService && ok && known && service.AsUsed(spec).GuardsVolume() &&
		(spec.Agent || spec.Alone(service.Scaled(spec.Scale).Count))
}
