package troubles

import (
	"fmt"

	"slipway/api"
	"slipway/server/steps"
)

const stateOverloaded = "overloaded"

// capped completes the trouble of a service whose load needs more copies than it may have, if that is so.
func (s *search) capped(t *api.Trouble, x *service) bool {
	c := s.Capped[x.record.Key]
	scale := steps.Wanted(s.v, x.app.Name, x.spec)
	switch {
	case c.Need > 0 && x.autoscales() && scale.Max == c.Max:
		t.Summary = t.Object + " needs more copies than its maximum"
		t.Evidence = []string{fmt.Sprintf("the current load needs %d copies, but the maximum is %d",
			c.Need, c.Max), c.Reason}
	case c.Shed > 0 && !x.mayGrow(scale):
		t.Summary = t.Object + " is overloaded"
	default:
		return false
	}
	if c.Shed > 0 {
		t.Urgent = true
		t.Evidence = append(t.Evidence,
			fmt.Sprintf("the routers are rejecting %.0f%% of its requests with 503", 100*c.Shed))
	}
	t.State = stateOverloaded
	t.Since = c.Since
	t.Advice = s.moreCapacity(x)
	return true
}

// tooBusy completes the trouble of a service in which most copies time out on their check and nothing else is wrong.
// It is not down, because those copies still get requests.
func (s *search) tooBusy(t *api.Trouble, x *service) bool {
	if x.busy <= x.ready || x.busy < x.unwell || len(x.exposed) > 0 || x.record.Waiting != "" ||
		x.spec.Port.Number == 0 {
		return false
	}
	t.State = stateOverloaded
	t.Summary = t.Object + " is overloaded or hanging"
	t.Urgent = x.ready == 0
	t.Reason = api.ReasonUnhealthy
	t.Evidence = []string{fmt.Sprintf("health checks are timing out on %d of %d copies", x.busy, x.live)}
	t.Evidence = append(t.Evidence, unready(x.sick)...)
	t.Advice = s.moreCapacity(x)
	t.Next = append(t.Next, logsOf(x.sick))
	return true
}

// autoscales reports whether the number of copies follows the load.
func (x *service) autoscales() bool {
	override := x.record.Override
	return x.spec.Scale.Targets != nil && (override == nil || override.Count == nil)
}

// mayGrow reports whether autoscaling can still add copies.
func (x *service) mayGrow(scale api.Scale) bool {
	return x.autoscales() && scale.Count < scale.Max && x.quota() == ""
}

// quota says which quota keeps autoscaling from adding copies; "" if none does.
func (x *service) quota() string {
	if x.record.Auto == nil || !x.autoscales() {
		return ""
	}
	return x.record.Auto.Quota
}

// moreCapacity returns the advice for an overloaded service.
func (s *search) moreCapacity(x *service) string {
	name := string(x.spec.Name)
	need := s.Capped[x.record.Key].Need
	if need <= x.want {
		need = 2 * x.want
	}
	switch {
	case x.spec.Agent || x.spec.Resource != "" || x.record.AsUsed(x.spec).Alone(x.want):
		return "This service cannot be scaled by adding copies. " +
			"Give it more workers or CPU, or speed up its slowest requests."
	case x.quota() != "":
		return "Raise the quota that is blocking autoscaling: " + x.quota()
	case x.mayGrow(steps.Wanted(s.v, x.app.Name, x.spec)):
		return "Autoscaling adds copies when the load exceeds its targets. " +
			"If it does not, check what the copies are waiting for."
	case x.autoscales():
		return "Raise the maximum in the manifest, or with: " + command(x.app.Name, "scale", name, "--max", fmt.Sprint(need))
	}
	return "Add copies in the manifest, or with: " + command(x.app.Name, "scale", name, "--count", fmt.Sprint(need))
}
