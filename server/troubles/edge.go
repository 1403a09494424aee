package troubles

import (
	"fmt"

	"slipway/api"
	"slipway/server/steps/edge"
)

// addresses finds the floating addresses that no node can have, and the DNS names whose records cannot follow the
// routers. They are troubles of their pool.
func (s *search) addresses() {
	add := func(pool api.PoolName, address, summary, problem string, urgent bool) {
		s.add(api.Trouble{Kind: api.TroublePool, Object: fmt.Sprintf("%s/%s", pool, address), State: "failed",
			Summary: summary, Urgent: urgent, Evidence: []string{problem}, Next: []string{command("", "rack", "addresses")}})
	}
	for f := range s.v.AllFloating() {
		switch status := edge.Status(s.v, f); {
		case status.Problem == "":
		case status.State == api.FloatingHeld:
			add(f.Pool, f.Addr, "the floating address "+f.Addr+" cannot move to another node", status.Problem, false)
		default:
			add(f.Pool, f.Addr, "no node is serving the floating address "+f.Addr, status.Problem, true)
		}
	}
	for name := range s.v.DNSNames() {
		if name.Problem != "" {
			add(name.Pool, name.Name, "the DNS records for "+name.Name+" cannot be updated", name.Problem, false)
		}
	}
}
