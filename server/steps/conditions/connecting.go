package conditions

import (
	"slices"

	"slipway/api"
	"slipway/internal/condition"
)

// connecting keeps the condition with which a node has joined an encrypted rack, until WireGuard has connected it to a
// node that takes work. If there is no such node, the first new one becomes that.
func (p *pass) connecting(n *api.Node) *api.NodeCondition {
	c := condition.Find(n.Conditions, api.NodeNetwork, condition.Connecting)
	if c == nil || p.v.Rack().Encryption != api.EncryptionOn {
		return nil
	}
	if len(p.connected) == 0 && n.Status == api.NodeReady {
		p.connected = append(p.connected, n.ID)
		return nil
	}
	if slices.ContainsFunc(p.connected, n.WireGuard.Reaches) {
		return nil
	}
	return c
}
