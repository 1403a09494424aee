package state

import (
	"fmt"
	"slices"

	"slipway/api"
)

// A database with standbys moves by a planned switch: to the standby that the node has, or to one that is added there.

// switchTarget returns the node of a standby to which a database can move: the given one, or any if that is "". It is
// "" if there is none.
func (v *View) switchTarget(r *api.VolumeRecord, node api.NodeID) (found api.NodeID) {
	for _, s := range r.Standbys {
		if n, ok := v.Node(s.Node); ok && eligible(n) && (node == "" || node == s.Node) {
			found = s.Node
			if s.Status == api.StandbySync {
				break
			}
		}
	}
	return found
}

// HooksOn returns the running hooks that use a database. They are all that its move by a switch waits for, because a
// hook is never repeated. Other clients lose their connections, as in any failover.
func (v *View) HooksOn(r *api.VolumeRecord) []*api.Process {
	return slices.DeleteFunc(v.Borrowers(r), func(p *api.Process) bool {
		return p.Node == "" || operationOf(p) != api.OpHook
	})
}

// standbyOn returns the generation of the standby on a node, and adds one if there is none.
func (c *change) standbyOn(r *api.VolumeRecord, node api.NodeID, suffix string) (api.Generation, *api.Error) {
	if !HasCopyOn(r, node) {
		if err := (AddStandby{Node: node, Suffix: suffix}).change(c, r); err != nil {
			return api.Generation{}, err
		}
	}
	return r.Standbys[slices.IndexFunc(r.Standbys, func(s api.Standby) bool { return s.Node == node })].Generation, nil
}

// endMoveBySwitch ends a move after a standby has taken over, if that is the one that it was for. Any will do for a
// drain.
func (c *change) endMoveBySwitch(r *api.VolumeRecord) {
	if m := r.Move; r.Moving() && (m.Drain || m.Into.Number == r.Current.Number) {
		m.Status, m.Into, m.Stopped, m.Ended = api.MoveDone, r.Current, r.Replication.Switch.Since, c.at
		c.event("move.done", r.App, r.Name(), fmt.Sprintf("its primary is on node %s", r.Current.NodeName))
	}
}
