package machines

import (
	"strings"

	"slipway/api"
)

// CheckEvictions returns an error if the drain of a node would evict copies from other nodes.
func CheckEvictions(node string, plan api.DrainPlan) error {
	victims := plan.Victims()
	if len(victims) == 0 {
		return nil
	}
	return api.Errorf(api.CodeConflict, "draining %s would evict these from other nodes:\n  %s\n"+
		"Add a node, or accept that with --allow-downtime", node, strings.Join(victims, "\n  "))
}
