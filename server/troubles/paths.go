package troubles

import (
	"cmp"
	"fmt"

	"slipway/api"
	"slipway/internal/condition"
)

// pairsShown limits the evidence of a broken network.
const pairsShown = 6

// paths finds nodes whose processes do not reach each other. One fault breaks many pairs, so they are one trouble, of
// the node that is in most of them.
func (s *search) paths() {
	t, worst := s.brokenPaths()
	if worst == nil {
		return
	}
	if _, faulty := nodeFault(worst); !faulty { // or it has a trouble already
		s.add(t)
	}
}

// brokenPaths returns the trouble of the network, and its node; nil if no path is broken.
func (s *search) brokenPaths() (api.Trouble, *api.Node) {
	t := api.Trouble{Kind: api.TroubleNode, State: "unreachable", Urgent: true}
	var worst *api.Node
	advice := ""
	pairs := map[api.NodeID]int{}
	for from := range s.v.Nodes() {
		if from.Paths == nil || isAway(from) || condition.IsConnecting(from) {
			continue
		}
		for _, p := range from.Paths.Broken {
			to, ok := s.v.Node(p.To)
			if !ok || isAway(to) || condition.IsConnecting(to) {
				continue
			}
			t.Evidence = append(t.Evidence, p.Describe(from, to))
			advice = cmp.Or(advice, p.Advice())
			for _, n := range []*api.Node{to, from} {
				pairs[n.ID]++
				if worst == nil || pairs[n.ID] > pairs[worst.ID] {
					worst = n
				}
			}
		}
	}
	if worst == nil {
		return t, nil
	}
	if more := len(t.Evidence) - pairsShown; more > 0 {
		t.Evidence = append(t.Evidence[:pairsShown], fmt.Sprintf("and %d more", more))
	}
	t.Object, t.Summary = string(worst.ID), "the network between node "+nodeName(worst)+" and other nodes is broken"
	t.Advice = "Requests and connections between these nodes are failing. To fix this, " + advice + "."
	if problems := s.wireGuardProblems(); len(problems) > 0 {
		t.Evidence, t.Advice = append(problems, t.Evidence...), "Requests and connections between these nodes are failing."
	}
	t.Next = []string{command("", "nodes", "info", string(worst.ID))}
	return t, worst
}
