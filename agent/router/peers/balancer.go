package peers

import (
	"fmt"
	"strings"
	"time"
)

// A node that reaches nobody cannot tell whether it is cut off or the last survivor. Its load balancer can, and HAProxy
// says so in each health check if it has "http-check send-state".

// BalancerHeader is the header in which HAProxy sends its state.
const BalancerHeader = "X-Haproxy-Server-State"

// lastFor is how long a router stays healthy after its load balancer had no other. If all nodes are cut off from each
// other, they would otherwise take turns to fail.
const lastFor = 10 * time.Minute

// hasOthers reads from a header such as "UP 2/3; name=rack/n1; weight=1/3; scur=0/0" whether the load balancer has
// other healthy routers. The second weight is the sum over the healthy ones.
func hasOthers(state string) (others, known bool) {
	_, weights, _ := strings.Cut(state, "; weight=")
	var own, healthy uint16
	if _, err := fmt.Sscanf(weights, "%d/%d", &own, &healthy); err != nil {
		return false, false
	}
	if strings.HasPrefix(state, "UP") {
		return healthy > own, true
	}
	return healthy > 0, true
}

// problemFor is problem for a load balancer that has sent its state.
func (w *watch) problemFor(state string, now time.Time) Problem {
	others, known := hasOthers(state)
	switch {
	case w.current(now) || w.silentMachines(now) == 0:
		w.wasLast = time.Time{}
		return w.problem(now)
	case !known || w.coverage.Nothing:
		return w.problem(now)
	case !others:
		w.wasLast = now
	}
	if now.Sub(w.wasLast) < lastFor {
		return ""
	}
	return isolated
}
