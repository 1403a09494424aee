package processes

import (
	"slipway/api"
	"slipway/api/pb"
)

// setLimits adds the limits of autoscaling that a request names to an override. now is the scale before the request.
func setLimits(o *api.ScaleOverride, spec *api.ServiceSpec, now api.Scale, r *pb.ScaleRequest) error {
	if r.Min == nil && r.Max == nil {
		return nil
	}
	low, high := now.Min, now.Max
	if r.Min != nil {
		low = int(r.GetMin())
		o.Min = &low
	}
	if r.Max != nil {
		high = int(r.GetMax())
		o.Max = &high
	}
	refuse := func(format string, args ...any) error {
		return api.Errorf(api.CodeInvalid, "service %q"+format, append([]any{spec.Name}, args...)...)
	}
	const example = "scale: {count: 1-5, targets: {cpu: 70}}"
	switch {
	case r.Count != nil:
		return refuse(": a count turns autoscaling off, so it cannot be combined with min or max")
	case !spec.Scale.Autoscaled():
		return refuse(" is not autoscaled, so it has no min and max; set a count, or write in the manifest: %s", example)
	case low < 0 || high < 1 || high > CountMax:
		return refuse(": min must be 0 or more, and max within 1 to %d; got %d and %d", CountMax, low, high)
	case low > high:
		return refuse(": min %d is more than max %d; set both", low, high)
	case low == 0 && spec.Scale.Idle == 0:
		return refuse(" cannot sleep, so min must be 1 or more; to let it, write in the manifest: scale: {min: 0, idle: 10m}")
	case spec.Singleton && high > 1:
		return refuse(" is a singleton; its max cannot be %d", high)
	case spec.Scale.Targets == nil && r.Max != nil && high > max(low, 1):
		return refuse(" has no target, so it would never get %d copies; add one in the manifest: %s", high, example)
	}
	return nil
}
