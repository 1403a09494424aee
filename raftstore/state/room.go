package state

import (
	"slices"

	"slipway/api"
	"slipway/internal/room"
)

// RecordMemory stores how much memory services use.
type RecordMemory struct{ Services []ServiceMemory }

// ServiceMemory is the memory use of one service.
type ServiceMemory struct {
	Key api.ServiceKey
	Use api.MemoryUse
}

// MarkDefaults stores which sizes are defaults, in releases that were created without that knowledge.
type MarkDefaults struct{ Releases []ReleaseDefaults }

// ReleaseDefaults has the defaults of a release. A service that is left out has none.
type ReleaseDefaults struct {
	Release  api.ReleaseID
	Services map[api.ServiceName]api.Defaults
}

// Type names of the commands in the log.
func (RecordMemory) Type() string { return "record_memory" }
func (MarkDefaults) Type() string { return "mark_defaults" }

func (cmd RecordMemory) apply(c *change) *api.Error {
	for _, m := range cmd.Services {
		if s, ok := c.Service(m.Key); ok {
			measured := *s
			measured.Measured = m.Use
			c.saveService(measured)
		}
	}
	for s := range c.WaitingServices() { // there may be room for them now
		c.changes.MarkService(s.Key)
	}
	return nil
}

func (cmd MarkDefaults) apply(c *change) *api.Error {
	for _, found := range cmd.Releases {
		r, ok := c.Release(found.Release)
		if !ok {
			continue
		}
		marked := *r
		marked.Services = slices.Clone(r.Services)
		for i := range marked.Services {
			if s := &marked.Services[i]; s.Scale.Defaults == api.DefaultsUnknown {
				s.Scale.Defaults = c.defaultsFor(r, s.Name, found.Services[s.Name])
			}
		}
		c.saveRelease(marked)
		c.changes.All = true // nothing else expects a release to change
	}
	return nil
}

// defaultsFor returns the defaults to store for a service of an older release. If the app's target release shares its
// processes, both must get the same, or those processes would be replaced. So the target release is marked first.
func (v *View) defaultsFor(r *api.Release, service api.ServiceName, found api.Defaults) api.Defaults {
	if a, ok := v.App(r.App); ok {
		target := v.TargetRelease(a)
		spec, described := v.Spec(target, service)
		if described && spec.Scale.Defaults != api.DefaultsUnknown && v.SameProcesses(r.ID, target, service) {
			return spec.Scale.Defaults
		}
	}
	return api.DefaultsOf(found.CPU(), found.Memory())
}

// sameDefaults reports whether two releases of a service agree on which sizes are written, as far as that is known.
// A size that becomes a hard reservation needs a new process, because only the scheduler can find room for it.
func (v *View) sameDefaults(a, b api.ReleaseID, service api.ServiceName) bool {
	x, _ := v.Spec(a, service)
	y, _ := v.Spec(b, service)
	return sameDefaultSizes(x, y)
}

func sameDefaultSizes(x, y *api.ServiceSpec) bool {
	return x.Scale.Defaults == y.Scale.Defaults || x.Scale.Defaults == api.DefaultsUnknown ||
		y.Scale.Defaults == api.DefaultsUnknown
}

// Overcommits reports whether the sizes of a node's processes may add up to more than the node has.
func (v *View) Overcommits() bool { return !v.older().nodesNeverOvercommit() }

// CanGrow reports whether a pool will get another node if a process waits for one.
func (v *View) CanGrow(pool api.PoolName) bool {
	f, ok := v.Fleet(pool)
	if !ok || f.Manual || f.Problem != "" || f.Failures > 0 {
		return false
	}
	nodes := 0
	for n := range v.Nodes() {
		if n.Pool == pool {
			nodes++
		}
	}
	return nodes < f.Max
}

// mayOvercommit reports whether a node may take a process that does not fit in full. The scheduler alone judges
// measured use and turns, so only the written sizes of its plans are checked again.
func (c *change) mayOvercommit(n *api.Node, p *api.Process) bool {
	switch {
	case !c.Overcommits():
		return false
	case p.Kind == api.KindTask:
		return room.Counted(c, p).Fits(room.Positive(room.Free(c, n)))
	case p.Kind == api.KindStandby || c.overcommit:
		return room.Allows(c, n, slices.Collect(c.ProcessesOn(n.ID)), p, room.MayBeSurging)
	}
	return false
}

// keepsPromises reports whether an overcommitted node has room for the written sizes of its processes.
func (v *View) keepsPromises(n *api.Node) bool {
	return v.Overcommits() &&
		room.Promised(v, slices.Collect(v.ProcessesOn(n.ID)), room.MayBeSurging).Fits(n.Available())
}

// StandbyFitsByUse reports whether a node has room for a standby if default sizes count by measured use. A standby
// whose data is already there has kept its room, so only its written sizes must fit.
func (v *View) StandbyFitsByUse(r *api.VolumeRecord, n *api.Node, spec *api.ServiceSpec) bool {
	if !v.Overcommits() {
		return false
	}
	free := room.Free(v, n)
	for p := range v.LiveOf(r.Key()) {
		if p.Node == n.ID && p.Kind == api.KindStandby {
			free = free.Add(room.Counted(v, p))
		}
	}
	free = room.Positive(free)
	return room.Written(spec.Scale.Ask, spec.Scale.Defaults).Fits(free) &&
		(HasCopyOn(r, n.ID) || !v.CanGrow(n.Pool) && room.CountedCopy(v, r.App, spec).Fits(free))
}

// needAndRoom returns what the copies of a record need on a node, and what the node has for them. If their sizes do
// not fit in full, both amounts count default sizes by measured use.
func (v *View) needAndRoom(r *api.VolumeRecord, n *api.Node) (need, has api.Amount) {
	need, _ = v.need(r)
	has = v.roomFor(r, n)
	home := n.ID == r.Current.Node
	if need.Fits(has) || !v.Overcommits() || !home && v.CanGrow(n.Pool) {
		return need, has
	}
	users := v.UsersOf(r)
	has = n.Available()
	for p := range v.ProcessesOn(n.ID) {
		if p.Kind != api.KindTask && !slices.Contains(users, p) {
			has = has.Sub(room.Counted(v, p))
		}
	}
	for other := range v.BusyVolumes() {
		if other.ID != r.ID && v.arrivesAt(other) == n.ID && other.Current.Node != n.ID {
			has = has.Sub(v.needByUse(other, false))
		}
	}
	return v.needByUse(r, home), room.Positive(has)
}

// needByUse is need with default sizes counted by measured use. Copies that stay at home keep their room for these.
func (v *View) needByUse(r *api.VolumeRecord, home bool) api.Amount {
	all, _ := v.needOf(r, func(spec *api.ServiceSpec, ask api.Amount) api.Amount {
		if home && ask == spec.Scale.Ask {
			return room.Written(ask, spec.Scale.Defaults)
		}
		return room.CountedCopy(v, r.App, spec)
	})
	return all
}
