package state

import (
	"fmt"
	"slices"
	"time"

	"slipway/api"
)

// The commands that change which generation of a volume is in use. Suffix makes the directory of a new generation
// unique, also after the rack itself was restored to an earlier state.
type (
	// GiveUpVolume lets a service start without data that are lost. If their node is down or removed, it gets an empty
	// generation on any node. If the node does not find some volumes, these begin anew, and the others stay.
	GiveUpVolume struct {
		App    api.AppName
		Volume api.VolumeID
		Suffix string
	}
	// RevertVolume puts an older generation back into use, or that of a standby with the newest data: see Forgotten.
	RevertVolume struct {
		App        api.AppName
		Volume     api.VolumeID
		Generation int32
	}
	// DropGeneration deletes an older generation. A process for each of its OwnDirectories tells its node.
	DropGeneration struct {
		App        api.AppName
		Volume     api.VolumeID
		Generation int32
		Processes  []api.ProcessID
		// Early means that a user wants it gone before its time is over.
		Early bool `json:",omitzero" since:"13"`
	}
)

// Type names of the commands in the log.
func (GiveUpVolume) Type() string   { return "give_up_volume" }
func (RevertVolume) Type() string   { return "revert_volume" }
func (DropGeneration) Type() string { return "drop_generation" }

// volume returns a copy of a record, which may be changed.
func (c *change) volume(app api.AppName, id api.VolumeID) (api.VolumeRecord, *api.Error) {
	r, ok := c.Volume(app, id)
	if !ok || c.older().volumesHaveNoRecords() {
		return api.VolumeRecord{}, api.NotFoundSee("volume", string(id), nil, "slipway volumes -a "+string(app))
	}
	own := *r
	own.Backups = slices.Clone(r.Backups)
	if r.Move != nil {
		own.Move = new(*r.Move)
	}
	own.Older, own.Standbys = slices.Clone(r.Older), slices.Clone(r.Standbys)
	if r.Replication != nil {
		own.Replication = new(*r.Replication)
	}
	if r.Restore != nil {
		own.Restore = new(*r.Restore)
	}
	return own, nil
}

// nextGeneration returns a new generation of a record, without a node.
func (c *change) nextGeneration(r *api.VolumeRecord, suffix string) api.Generation {
	r.Generations++
	return api.Generation{Number: r.Generations, Directory: string(r.App) + "@" + suffix, Created: c.at}
}

// use puts a generation into use, and keeps the one before for a day. The copies on that one stop. Those that have
// failed are removed, so that they do not delay the next copy. Those that a move has stopped stay: the routers hold
// requests for their successor.
func (c *change) use(r *api.VolumeRecord, g api.Generation, reason string) {
	c.resetStandbys(r, reason)
	c.changeVersion(r, &g)
	old := r.Current
	for _, p := range c.listAt(r) {
		spec, ok := c.Spec(p.Release, p.Service)
		switch {
		case !ok || p.Kind != api.KindService || spec.Stateful() && p.Slot != r.Slot:
		case old.Node != "" && p.Node != old.Node:
		case p.Live():
			c.retire(p, api.StopData, reason)
		case !old.Moved || p.Desired == api.DesiredRun:
			c.eraseProcess(p)
		}
	}
	if old.Node != "" {
		old.Until = c.at.Add(api.KeptGeneration)
		if c.unmasked(r.App) { // it has the data of production, so nobody may go back to it
			old.Until, old.Unfinished = c.at, true
		}
		r.Older = slices.Insert(r.Older, 0, old)
	}
	g.Until, g.Moved, g.Retained, g.Unproved = time.Time{}, false, false, ""
	r.Current = c.inUseFromNow(r, g)
	c.saveVolume(*r)
}

// inUseFromNow dates a generation that comes into use. Nodes refuse one that seems older than another generation, so
// its rank must be the highest even if the clock has gone back.
func (c *change) inUseFromNow(r *api.VolumeRecord, g api.Generation) api.Generation {
	known := append([]api.Generation{g, r.Current}, r.Older...)
	for _, s := range r.Standbys {
		known = append(known, s.Generation)
	}
	latest := slices.MaxFunc(known, func(a, b api.Generation) int { return a.Rank().Compare(b.Rank()) }).Rank()
	g.Since, g.Order = c.at, time.Time{}
	if latest.After(c.at) && !c.older().datesAreTrusted() {
		g.Order = latest.Add(time.Second)
	}
	return g
}

func (cmd GiveUpVolume) apply(c *change) *api.Error {
	r, err := c.volume(cmd.App, cmd.Volume)
	if err != nil {
		return err
	}
	if err := c.refusal(api.OpRevert, &r); err != nil {
		return err
	}
	loss := c.LossOf(&r)
	if loss == nil {
		return api.Errorf(api.CodeConflict,
			"the data of %s is not lost, so nothing was given up; see: slipway volumes -a %s", r.Name(), r.App)
	}
	c.event("volume.abandoned", r.App, r.Name(), loss.Cause)
	if n, ok := c.Node(r.Current.Node); !ok || n.Status == api.NodeDown {
		c.use(&r, c.nextGeneration(&r, cmd.Suffix), "its volume was given up")
		return nil
	}
	c.resetStandbys(&r, "the data of its database was given up")
	r.Current.Used, r.Current.Missing = nil, time.Time{}
	c.saveVolume(r)
	for _, p := range c.listAt(&r) {
		if !p.Live() && p.Kind == api.KindService && p.Observed.NoVolume {
			c.eraseProcess(p) // or it would delay the next copy
		}
	}
	return nil
}

func (cmd RevertVolume) apply(c *change) *api.Error {
	r, err := c.volume(cmd.App, cmd.Volume)
	if err != nil {
		return err
	}
	if s := r.Newest(); s != nil && s.Number == cmd.Generation && !r.Restoring() && !c.older().revertsSkipStandbys() {
		if err := c.beginRevert(&r, s.Generation); err != nil {
			return err
		}
		c.adoptNewest(&r)
		return nil
	}
	if err := c.refusal(api.OpRevert, &r); err != nil {
		return err
	}
	i := slices.IndexFunc(r.Older, func(g api.Generation) bool { return g.Number == cmd.Generation && !g.Unfinished })
	if i < 0 {
		return api.Errorf(api.CodeNotFound, "%s has no older generation %d; see: slipway volumes -a %s", r.Name(),
			cmd.Generation, r.App)
	}
	g := r.Older[i]
	if err := c.beginRevert(&r, g); err != nil {
		return err
	}
	r.Older = slices.Delete(r.Older, i, i+1)
	c.endHistory(&r)
	c.use(&r, g, fmt.Sprintf("its volume went back to generation %d", g.Number))
	return nil
}

// beginRevert records the event of a revert, unless the node of its generation cannot run the service.
func (c *change) beginRevert(r *api.VolumeRecord, g api.Generation) *api.Error {
	if n, ok := c.Node(g.Node); !ok || !eligible(n) {
		return api.Errorf(api.CodeConflict,
			"generation %d of %s is on node %s, which takes no processes now; nothing was changed; see: slipway nodes",
			g.Number, r.Name(), g.NodeName)
	}
	c.event("volume.reverted", r.App, r.Name(),
		fmt.Sprintf("from generation %d to %d, on node %s", r.Current.Number, g.Number, g.NodeName))
	return nil
}

// NoDrop returns why an older generation must stay for now; nil if it may be deleted.
func (v *View) NoDrop(r *api.VolumeRecord, g api.Generation) *api.Error {
	if loss := v.LossOf(r); loss != nil && !g.Unfinished && !v.Removed(g.Node) {
		return api.Errorf(api.CodeConflict, "generation %d of %s may be all that is left, so it stays: %s", g.Number,
			r.Name(), loss.Cause)
	}
	for p := range v.ProcessesAt(r) {
		proves := p.Run != nil && p.Run.Backup != "" && !v.older().proofsHoldTheFirstGeneration() // on its own data
		if p.Live() && p.Node == g.Node && max(1, p.Generation) == g.Number && !proves {
			return api.Errorf(api.CodeConflict, "process %s still runs on generation %d of %s; try again when it has ended",
				p.ID, g.Number, r.Name()).Because(api.ReasonBusy)
		}
	}
	return nil
}

func (cmd DropGeneration) apply(c *change) *api.Error {
	r, err := c.volume(cmd.App, cmd.Volume)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(r.Older, func(g api.Generation) bool { return g.Number == cmd.Generation })
	if i < 0 || c.at.Before(r.Older[i].Until) && !cmd.Early {
		return api.Errorf(api.CodeConflict, "generation %d of %s is in use, kept, or gone", cmd.Generation, r.Name())
	}
	g := r.Older[i]
	if cmd.Early {
		if err := c.NoDrop(&r, g); err != nil {
			return err
		}
	}
	cause := fmt.Sprintf("generation %d of %s, on node %s", g.Number, r.Key(), g.NodeName)
	if !c.purgeAll(cmd.Processes, c.OwnDirectories(&r, g), cause+", is not kept any more") {
		return api.Errorf(api.CodeConflict, "%s has changed", cause)
	}
	r.Older = slices.Delete(r.Older, i, i+1)
	c.saveVolume(r)
	c.event("volume.expired", r.App, r.Name(), cause)
	return nil
}
