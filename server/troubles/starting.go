package troubles

import (
	"cmp"
	"fmt"
	"strings"

	"slipway/api"
)

// StartHint says what to check if a copy that has never been healthy listens only on addresses that its health check
// does not reach; "" otherwise. The copy may be misconfigured, or it may just not have opened its main port yet.
func StartHint(p *api.Process, spec *api.ServiceSpec) string {
	o := &p.Observed
	evidence := api.Failure{Probe: o.Probe, Sockets: o.Sockets.All()}
	port := cmp.Or(spec.Health.Port, spec.Port.Number)
	if o.State != api.StateRunning || !o.Healthy.IsZero() || port == 0 || evidence.PortHint() == "" {
		return ""
	}
	return fmt.Sprintf("waiting for port %d on 0.0.0.0; so far it listens on %s. If it has finished starting, "+
		"correct its address or the manifest's port", port, strings.ReplaceAll(some(evidence.Sockets), "tcp ", ""))
}
