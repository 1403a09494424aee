package state

import (
	"fmt"
	"slices"

	"slipway/api"
)

// A move copies the generation in use into a new one on another node. The data in use do not change before its last
// step, so it can fail at any point. Generation is the number of the new one.
type (
	// BeginMove asks for a move. Without Node, it takes the best one. Drain means that the node of the volumes drains.
	// Suffix is as in GiveUpVolume.
	BeginMove struct {
		App    api.AppName
		Volume api.VolumeID
		Node   api.NodeID
		Drain  bool
		Suffix string
	}
	// StartMove records that the leader begins to copy. No other leader continues that.
	StartMove struct {
		App        api.AppName
		Volume     api.VolumeID
		Generation int32
	}
	// PauseMove stops the copies that use the volumes. Until the move ends, no process starts on them. It is refused
	// with the code unavailable while there is something to wait for.
	PauseMove struct {
		App        api.AppName
		Volume     api.VolumeID
		Generation int32
	}
	// EndMove puts the new generation into use. If Failure says why it must not be used, it is deleted instead.
	EndMove struct {
		App        api.AppName
		Volume     api.VolumeID
		Generation int32
		Size       api.Bytes
		Failure    string
		Reason     api.Reason `json:",omitzero" since:"13"`
	}
)

// Type names of the commands in the log.
func (BeginMove) Type() string { return "begin_move" }
func (StartMove) Type() string { return "start_move" }
func (PauseMove) Type() string { return "pause_move" }
func (EndMove) Type() string   { return "end_move" }

// NoMove returns why the volumes of a record cannot move to any node now; nil if they can.
func (v *View) NoMove(r *api.VolumeRecord) *api.Error {
	a, known := v.App(r.App)
	switch loss := v.LossOf(r); {
	case !known || a.Deleting:
		return api.Errorf(api.CodeConflict, "app %q is being deleted", r.App)
	case r.PerNode:
		return api.Errorf(api.CodeInvalid, "%s runs on every node, so its volumes stay where they are", r.Name())
	case r.Current.Node == "" || len(r.Current.Used) == 0:
		return api.Errorf(api.CodeConflict, "%s has no data yet; see: slipway ps -a %s", r.Name(), r.App)
	case loss != nil:
		return api.Errorf(api.CodeConflict, "%s; see: slipway volumes -a %s", loss.Cause, r.App)
	}
	return v.refusal(api.OpMove, r)
}

// MoveTarget returns the node that a move of a record goes to: the given one, or else the best one.
func (v *View) MoveTarget(r *api.VolumeRecord, node api.NodeID) (api.NodeID, *api.Error) {
	if err := v.NoMove(r); err != nil {
		return "", err
	}
	if standby := v.switchTarget(r, node); standby != "" {
		return standby, nil
	}
	if node == "" {
		var size api.Bytes
		if r.Move != nil {
			size = r.Move.Size
		}
		best, whyNot := v.OtherNode(r, size)
		if best == "" {
			return "", api.Errorf(api.CodeExhausted, "%s cannot move: %s; add a node, or make room on one", r.Name(), whyNot)
		}
		return best, nil
	}
	n, ok := v.Node(node)
	switch {
	case !ok:
		return "", api.NotFoundSee("node", string(node), nil, "slipway nodes")
	case n.ID == r.Current.Node:
		return "", api.Errorf(api.CodeConflict, "%s is on node %s already", r.Name(), n.Name)
	}
	if why := v.Refusal(r, n, 0); why != "" {
		return "", api.Errorf(api.CodeConflict, "%s was not moved: node %s %s; see: slipway nodes", r.Name(), n.Name, why)
	}
	return n.ID, nil
}

// Stuck returns why the data of a record do not leave their node if it drains; "" if they do, or need not.
func (v *View) Stuck(r *api.VolumeRecord) string {
	switch {
	case r.PerNode || r.Moving() || r.Restoring() || len(r.Current.Used) == 0 || v.LossOf(r) != nil:
		return ""
	case v.older().volumesHaveNoRecords():
		return "volumes move when the upgrade of the rack is finished: slipway rack upgrade --finish"
	}
	if _, err := v.MoveTarget(r, ""); err != nil {
		return err.Message
	}
	if r.Move != nil && r.Move.Status == api.MoveFailed && r.Move.Drain {
		return fmt.Sprintf("its move to node %s has failed: %s", r.Move.Into.NodeName, r.Move.Message)
	}
	return ""
}

func (cmd BeginMove) apply(c *change) *api.Error {
	r, err := c.volume(cmd.App, cmd.Volume)
	if err != nil {
		return err
	}
	node, err := c.MoveTarget(&r, cmd.Node)
	if err != nil {
		return err
	}
	move := &api.VolumeMove{Status: api.MoveRequested, From: r.Current.Node, Drain: cmd.Drain, Author: c.actor,
		Course: c.newCourse(cmd.Suffix)}
	if r.Move != nil && r.Move.Status == api.MoveFailed {
		move.Failures = r.Move.Failures + 1
	}
	if move.Switch = len(r.Standbys) > 0; move.Switch {
		move.Status = api.MoveCopying
		if move.Into, err = c.standbyOn(&r, node, cmd.Suffix); err != nil {
			return err
		}
	} else {
		move.Into = c.nextGeneration(&r, cmd.Suffix)
		move.Into.Node, move.Into.NodeName, move.Into.Used = node, c.NodeName(node), r.Current.Used
	}
	r.Move = move
	c.saveVolume(r)
	c.event("move.started", r.App, r.Name(), fmt.Sprintf("from node %s to %s", r.Current.NodeName, move.Into.NodeName))
	return nil
}

// moving returns a copy of a record whose move into a generation is in progress.
func (c *change) moving(app api.AppName, id api.VolumeID, generation int32) (api.VolumeRecord, *api.Error) {
	r, err := c.volume(app, id)
	if err == nil && (!r.Moving() || r.Move.Into.Number != generation) {
		err = api.Errorf(api.CodeConflict, "the move into generation %d of %s has ended", generation, r.Name())
	}
	return r, err
}

func (cmd StartMove) apply(c *change) *api.Error {
	r, err := c.moving(cmd.App, cmd.Volume, cmd.Generation)
	if err != nil {
		return err
	}
	if r.Move.Status != api.MoveRequested {
		return api.Errorf(api.CodeConflict, "the move of %s has begun already", r.Name())
	}
	r.Move.Status, r.Move.Into.Used = api.MoveCopying, r.Current.Used
	c.saveVolume(r)
	return nil
}

func (cmd PauseMove) apply(c *change) *api.Error {
	r, err := c.moving(cmd.App, cmd.Volume, cmd.Generation)
	if err != nil {
		return err
	}
	if r.Move.Status != api.MoveCopying {
		return api.Errorf(api.CodeConflict, "the move of %s is %s", r.Name(), r.Move.Status)
	}
	if n, ok := c.Node(r.Move.From); ok && r.Move.Drain && !n.Draining {
		return api.Errorf(api.CodeConflict, "the drain of node %s was ended", n.Name)
	}
	if err := c.checkPause(&r); err != nil {
		return err
	}
	if why := c.obstacle(&r); why != "" {
		return api.Errorf(api.CodeConflict, "%s", why)
	}
	r.Move.Status, r.Move.Stopped = api.MovePaused, c.at
	c.pause(&r)
	c.event("move.paused", r.App, r.Name(), "it stops while the rest is copied to node "+r.Move.Into.NodeName)
	return nil
}

// obstacle returns why a move cannot end well any more; "" if it can.
func (c *change) obstacle(r *api.VolumeRecord) string {
	n, ok := c.Node(r.Move.Into.Node)
	switch {
	case !ok:
		return fmt.Sprintf("node %s was removed", r.Move.Into.NodeName)
	case !slices.Equal(r.Current.Used, r.Move.Into.Used):
		return "it got another volume meanwhile"
	}
	if why := c.Refusal(r, n, 0); why != "" {
		return fmt.Sprintf("node %s %s", n.Name, why)
	}
	return ""
}

// UsersOf returns the live processes that have the volumes of a record, in any generation on its node.
func (v *View) UsersOf(r *api.VolumeRecord) (users []*api.Process) {
	for p, spec := range v.ProcessesAt(r) {
		if p.Live() && p.Node != "" && p.Node == r.Current.Node && UsesVolumes(p, spec) &&
			volumeSlot(spec, p.Slot) == r.Slot {
			users = append(users, p)
		}
	}
	return users
}

// Unwanted reports whether no copy should run on the volumes of a record now.
func (v *View) Unwanted(r *api.VolumeRecord) bool { return len(v.wantedOn(r)) == 0 }

// checkPause returns an error with the code unavailable while the copies on a record must not be stopped.
func (c *change) checkPause(r *api.VolumeRecord) *api.Error {
	if b := c.NoPause(r); b != nil {
		return api.Errorf(api.CodeUnavailable, "%s", b.Text).Because(api.ReasonBusy)
	}
	return nil
}

// pause stores a record that is paused, and stops its copies.
func (c *change) pause(r *api.VolumeRecord) {
	c.saveVolume(*r)
	for _, p := range c.UsersOf(r) {
		c.retire(p, api.StopData, r.Paused())
	}
}

func (cmd EndMove) apply(c *change) *api.Error {
	r, err := c.moving(cmd.App, cmd.Volume, cmd.Generation)
	if err != nil {
		return err
	}
	r.Move.Size = cmd.Size
	switch why := c.obstacle(&r); {
	case cmd.Failure != "":
		amend(&r.Move.Course, because(cmd.Reason))
		c.failMove(&r, cmd.Failure)
	case r.Move.Status != api.MovePaused || len(c.UsersOf(&r)) > 0:
		c.failMove(&r, "the service had not stopped")
	case why != "":
		c.failMove(&r, why)
	default:
		into := r.Move.Into
		r.Move.Status, r.Move.Ended, r.Current.Moved = api.MoveDone, c.at, true
		c.event("move.done", r.App, r.Name(), fmt.Sprintf("its data is on node %s, as generation %d", into.NodeName,
			into.Number))
		c.use(&r, into, "its volume has moved")
	}
	return nil
}

// failMove ends a move, and leaves the data in use as they are. What it has copied is deleted soon.
func (c *change) failMove(r *api.VolumeRecord, why string) {
	if g := r.Move.Into; r.Move.Status != api.MoveRequested && !r.Move.Switch {
		g.Until, g.Unfinished = c.at, true
		r.Older = append(r.Older, g)
	}
	r.Move.Status, r.Move.Message, r.Move.Ended = api.MoveFailed, why, c.at
	c.saveVolume(*r)
	c.event("move.failed", r.App, r.Name(), why)
}

// noteResumed records the end of the pause of a move, when each service has a healthy copy. It changes a copy of a
// record.
func (c *change) noteResumed(r *api.VolumeRecord) {
	healthy := func(p *api.Process) bool { return p.Observed.Health == api.HealthHealthy }
	if m := r.Move; m != nil && !r.Moving() && !m.Stopped.IsZero() && m.Resumed.IsZero() &&
		(len(r.Shared) == 0 || c.Serves(r, healthy)) {
		r.Move = new(*m)
		r.Move.Resumed = c.at
	}
}
