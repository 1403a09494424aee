package convox

import (
	"slipway/api"
	"slipway/api/client"
	"slipway/server/convox/shapes"
)

func instanceRoutes() []route {
	return []route{
		{
			method: "GET", path: "/instances", summary: "List nodes", right: rightRead, calls: []string{"ListNodes", "GetNode"},
			answer: []shapes.Instance{}, serve: listInstances,
		},
		{
			method: "DELETE", path: "/instances/{id}",
			summary: "Drain a node: its processes move to others, and no new ones come", right: rightAdmin,
			calls: []string{"UpdateNode"}, serve: func(c *call) error {
				yes := true
				_, err := c.rack.UpdateNode(c, c.text("id"), client.NodeChange{Draining: &yes})
				return c.ok(err)
			},
		},
	}
}

// listInstances requests each node separately, because the list of nodes does not have their reserved resources.
func listInstances(c *call) error {
	nodes, err := c.rack.Nodes(c)
	if err != nil {
		return err
	}
	out := []shapes.Instance{}
	for i := range nodes {
		info, err := c.rack.Node(c, string(nodes[i].ID))
		if api.CodeOf(err) == api.CodeNotFound {
			continue // removed in the meantime
		}
		if err != nil {
			return err
		}
		out = append(out, shapes.InstanceOf(info))
	}
	return c.json(out, nil)
}
