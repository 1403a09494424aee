package client

import (
	"context"
	"time"

	"slipway/api"
	"slipway/api/pb"
)

// Nodes lists the nodes of the rack.
func (c *Client) Nodes(ctx context.Context) ([]api.Node, error) {
	return many[api.Node](c.rpc.ListNodes(ctx, &pb.ListNodesRequest{}))
}

// Node describes a node and its processes, of the apps that the token can access. Here and below, a node is named by
// its ID, or by its name if no other node has the same name.
func (c *Client) Node(ctx context.Context, node string) (api.NodeInfo, error) {
	return one[api.NodeInfo](c.rpc.GetNode(ctx, &pb.NodeRequest{Node: node}))
}

// PlanDrain says what a drain of a node would do to each of its processes. Nothing is changed.
func (c *Client) PlanDrain(ctx context.Context, node string) (api.DrainPlan, error) {
	return one[api.DrainPlan](c.rpc.PlanDrain(ctx, &pb.NodeRequest{Node: node}))
}

// NodeChange has the changes to a node; nil and empty parts change nothing.
type NodeChange struct {
	Cordoned, Draining *bool
	// Deadline is how long from now the drain may take, before it stops what is left. It needs Draining.
	Deadline *time.Duration
	Pool     *api.PoolName
	// Label sets labels, and Unlabel removes labels.
	Label   map[string]string
	Unlabel []string
}

// UpdateNode changes the settings of a node that belong to operators.
func (c *Client) UpdateNode(ctx context.Context, node string, ch NodeChange) (api.Node, error) {
	r := &pb.UpdateNodeRequest{
		Node: node, Cordoned: ch.Cordoned, Draining: ch.Draining, Labels: ch.Label,
		Unlabel: ch.Unlabel, RequestId: requestID(),
	}
	if ch.Deadline != nil {
		r.DeadlineSeconds = new(int64(*ch.Deadline / time.Second))
	}
	if ch.Pool != nil {
		pool := string(*ch.Pool)
		r.Pool = &pool
	}
	return one[api.Node](c.rpc.UpdateNode(ctx, r))
}

// SpreadCopies moves the next copy that is spread unevenly, unless one is moving already. Call it until nothing moves.
func (c *Client) SpreadCopies(ctx context.Context) (api.Spreading, error) {
	return one[api.Spreading](c.rpc.SpreadCopies(ctx, &pb.SpreadCopiesRequest{RequestId: requestID()}))
}

// RemoveNode removes a node that is down, or that runs nothing. Its agent cannot connect again.
func (c *Client) RemoveNode(ctx context.Context, node string) error {
	return done(c.rpc.RemoveNode(ctx, &pb.NodeRequest{Node: node, RequestId: requestID()}))
}
