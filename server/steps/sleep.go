package steps

import "slipway/api"

// Sleeps reports whether a service has no copy until somebody needs it.
func Sleeps(s *api.Service, spec *api.ServiceSpec) bool {
	return spec.Scale.Idle > 0 && !spec.Scale.Stopped && s.Scaled(spec.Scale).Count == 0 &&
		(s.Override == nil || s.Override.Count == nil)
}
