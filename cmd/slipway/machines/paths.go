package machines

import (
	"context"
	"slices"
	"time"

	"slipway/api"
)

// pathsAgain is how long a fault must last after all new machines have reported. Another node may have found it while a
// slow machine had no routes yet, and tests it again every few seconds.
const pathsAgain = 15 * time.Second

// checkPaths waits until some new machines have sent packets to the processes of others, and fails if those are lost.
func (o *Operator) checkPaths(ctx context.Context, added []Machine) error {
	u, err := o.rack.PlanUpgrade(ctx)
	if err != nil || len(u.Nodes) < 2 {
		return err
	}
	return o.step("Testing the network between the nodes", func() error {
		var broken error
		since := time.Now()
		err := o.await(ctx, func(ctx context.Context) (waits string, err error) {
			nodes, err := o.rack.Nodes(ctx)
			if waits, broken = judgePaths(nodes, added); broken == nil {
				since = time.Now()
			} else if time.Since(since) < pathsAgain {
				waits = "packets are lost"
			}
			return waits, err
		})
		if err != nil && (broken == nil || ctx.Err() != nil) {
			return late(err, "the network between the nodes is not tested", "see: slipway status")
		}
		return broken
	})
}

// judgePaths returns for whom to wait, or else the first fault between a new machine and another node.
func judgePaths(nodes []api.Node, added []Machine) (waits string, broken error) {
	isNew := func(n *api.Node) bool {
		return slices.ContainsFunc(added, func(m Machine) bool { return m.Addr == n.Addr })
	}
	for _, from := range nodes {
		if from.Paths == nil {
			if isNew(&from) {
				return "node " + from.Name + " has not reported yet", nil
			}
			continue
		}
		for _, p := range from.Paths.Broken {
			to := slices.IndexFunc(nodes, func(n api.Node) bool { return n.ID == p.To })
			if broken == nil && to >= 0 && (isNew(&from) || isNew(&nodes[to])) {
				broken = api.Errorf(api.CodeConflict, "the machines have joined, but %s; %s, and then see: slipway status",
					p.Describe(&from, &nodes[to]), p.Advice())
			}
		}
	}
	return "", broken
}
