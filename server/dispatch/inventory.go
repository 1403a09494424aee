package dispatch

import (
	"context"
	"reflect"
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/term"
)

// unownedMax is how many volumes without an owner are stored for one node.
const unownedMax = 50

// recordInventory stores a node's new repairs, and which of its volumes have no owner. An error does not end the
// session, and the next heartbeat reports both again.
func (s *Server) recordInventory(ctx context.Context, c *session, found *api.Inventory) {
	v, node := s.cfg.Store.View(), c.node
	n, known := v.Node(node)
	if found == nil || !known {
		return
	}
	if reflect.DeepEqual(found, c.inventory) {
		return // it may list volumes that the rack has deleted since
	}
	c.inventory = found
	var news []state.Command
	if repairs := state.NewRepairs(n, found.Repairs); len(repairs) > 0 {
		news = append(news, state.RecordRepairs{Node: node, Repairs: repairs})
	}
	unowned := v.Unowned(found.Volumes)
	if unowned = unowned[:min(len(unowned), unownedMax)]; !slices.Equal(unowned, n.Unowned) {
		news = append(news, state.SetUnowned{Node: node, Directories: unowned})
	}
	for _, command := range news {
		if err := term.Tell(ctx, s.cfg.Store, s.entry(node, command)); err != nil && ctx.Err() == nil {
			c.inventory = nil
			s.cfg.Log.Warn("inventory of a node not stored", "node", node, "err", err)
		}
	}
}
