package troubles

import (
	"fmt"

	"slipway/api"
	"slipway/server/steps"
)

// capped completes the trouble of a service whose load needs more copies than its maximum, if that is so.
func (s *search) capped(t *api.Trouble, x *service) bool {
	c, ok := s.Capped[x.record.Key]
	if !ok || x.spec.Scale.Targets == nil || steps.Wanted(s.v, x.app.Name, x.spec).Max != c.Max {
		return false
	}
	t.State, t.Summary = "overloaded", t.Object+" needs more copies than its maximum"
	t.Since = c.Since
	t.Evidence = []string{fmt.Sprintf("its load needs %d copies, and its maximum is %d", c.Need, c.Max), c.Reason}
	need := fmt.Sprint(c.Need)
	t.Advice = "Raise the maximum in the manifest, or with: " + command(x.app.Name, "scale", t.Object, "--max", need)
	return true
}
