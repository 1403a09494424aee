package routes

import (
	"slipway/agent/router/overload"
	"slipway/api"
)

// overloadGate returns the gate for a route that has its targets, or nil if it wants none. It keeps the gate of the
// route in the table before, if there was one.
func overloadGate(spec *api.Route, rt, before *Route) *overload.Gate {
	perCopy := 0
	if spec.HTTP != nil {
		perCopy = spec.HTTP.Concurrency
	}
	if perCopy < 0 || spec.Bucket { // a bucket has no key in the manifest that could turn it off
		return nil
	}
	var gate *overload.Gate
	if before != nil {
		gate = before.Overload
	}
	if gate == nil {
		gate = overload.NewGate()
	}
	gate.Configure(perCopy*max(1, len(rt.targets)), rt.Timeout)
	return gate
}
