package troubles

import (
	"fmt"

	"slipway/api"
)

// stuckCopies finds the copies that cannot leave a draining node, because no other node takes their successors.
func (s *search) stuckCopies(a *api.App) {
	told := map[api.ServiceName]bool{}
	for p := range s.v.Displaced() {
		n, known := s.v.Node(p.Node)
		svc, inForce := s.v.Service(p.Key())
		if p.App != a.Name || told[p.Service] || !known || !n.Draining || isAway(n) || !inForce || svc.Waiting == "" ||
			svc.Reason != "" { // with a reason, the wait ends by itself
			continue
		}
		if _, placed := s.v.SlotHolder(p); placed {
			continue
		}
		told[p.Service] = true
		s.add(api.Trouble{
			Kind: api.TroubleOperation, App: a.Name, Object: string(p.Service), State: "waiting",
			Summary:  fmt.Sprintf("the drain of node %s is blocked by %s", nodeName(n), p.Service),
			Evidence: []string{svc.Waiting}, Next: []string{command(a.Name, "nodes", "explain", string(p.Service))},
			Advice: "The copy keeps running there. Add a node, make room on one, or end the drain: " +
				command("", "nodes", "uncordon", string(n.ID)),
		})
	}
}
