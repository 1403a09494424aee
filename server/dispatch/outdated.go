package dispatch

import (
	"maps"

	"slipway/api"
)

// An agent that is too old never gets a session, because it would misread its assignments and routes. It keeps its
// containers running, and tries again every few seconds. Each attempt counts as a heartbeat, so its node stays ready:
// the leader replaces none of its processes, and goes on renewing its leases.

// withLevel gives the lowest level to an agent that states none, so that the node's record shows that it is outdated.
// An agent that reports why it cannot start reports no attributes at all.
func withLevel(node api.Node) api.Node {
	if _, stated := node.Attributes[api.AttributeLevel]; !stated && node.Problem == "" {
		attributes := map[string]string{api.AttributeLevel: api.Level(0).String()}
		maps.Copy(attributes, node.Attributes)
		node.Attributes = attributes
	}
	return node
}

// refuseOutdated returns an error if the agent of a node is too old, and records that the agent is alive.
//
// The code is CodeDenied because of what old agents do with it. A new node exits with the message, and a node with
// processes keeps restarting those that crash. CodeConflict would stop those restarts.
func (s *Server) refuseOutdated(node *api.Node) error {
	if !node.Outdated() {
		return nil
	}
	if _, known := s.cfg.Store.View().Node(node.ID); known {
		s.heard(node.ID)
	}
	return api.Errorf(api.CodeDenied, "%s", node.WhyOutdated())
}
