package state

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state/view"
)

// adoptVolumes gives the volumes of an app their records, where they are.
func (c *change) adoptVolumes(app api.AppName) {
	for _, r := range c.DerivedVolumes(app) {
		c.SaveVolume(*r)
	}
}

// volumeSpec returns the spec of a process that uses the volumes of its service. The separate databases that try and
// restore backups do not, and neither do one-offs of a resource.
func (c *change) volumeSpec(p *api.Process) (*api.ServiceSpec, bool) {
	if c.Format() < FormatVolumes {
		return nil, false
	}
	spec, ok := c.Spec(p.Release, p.Service)
	return spec, ok && UsesVolumes(p, spec)
}

// UsesVolumes reports whether a process runs on the volumes that its service has in use.
func UsesVolumes(p *api.Process, spec *api.ServiceSpec) bool {
	return spec.LendsVolumes() ||
		p.Kind == api.KindService && slices.ContainsFunc(spec.Volumes, func(v api.Volume) bool { return v.Kept() })
}

// placeOnVolumes gives a process that gets its node the generation in use there. It returns a reason if the data are
// elsewhere: they were replaced after the plan was made.
func (c *change) placeOnVolumes(p *api.Process) (reason string) {
	if p.Run != nil && p.Run.Restore != "" {
		return c.placeRestore(p)
	}
	spec, ok := c.volumeSpec(p)
	if !ok {
		return ""
	}
	free := int32(0)
	for _, r := range c.VolumesOf(p.Key()) {
		switch {
		case r.Slot != view.VolumeSlot(spec, p.Slot):
		case r.Current.Node == p.Node:
			p.Generation = r.Current.Number
			return ""
		case r.Current.Node == "":
			free = r.Current.Number
		case !spec.Agent:
			reason = "its volume is on node " + r.Current.NodeName
		}
	}
	if p.Generation = free; free != 0 {
		return ""
	}
	return reason
}

// noteVolumes records what the new status of a process says about its volumes.
func (c *change) noteVolumes(before *api.ProcessStatus, p *api.Process) {
	o := &p.Observed
	healthy := o.Health == api.HealthHealthy || !o.Healthy.IsZero()
	progressed := !o.Started.IsZero() && (before.Started.IsZero() || healthy && before.Health != o.Health)
	missing := o.State == api.StateFailed && o.Started.IsZero() && strings.Contains(o.Message, api.VolumeMissing)
	if !progressed && !missing {
		return
	}
	spec, ok := c.volumeSpec(p)
	if !ok {
		return
	}
	r, ok := c.recordFor(p, spec)
	switch g := &r.Current; {
	case !ok, missing && (len(g.Used) == 0 || !g.Missing.IsZero()):
		return
	case missing:
		g.Missing = c.At
		c.Event("volume.missing", r.App, r.Name(), "its data are not on node "+g.NodeName+", so it does not start")
	default:
		if !g.Missing.IsZero() {
			c.Event("volume.found", r.App, r.Name(), "on node "+g.NodeName)
		}
		g.Missing, r.PerNode = time.Time{}, spec.Agent
		if healthy || spec.Resource == "" {
			g.Used = view.WithVolumes(g.Used, spec, r.Slot)
		}
	}
	c.SaveVolume(r)
}

// recordFor returns a copy of the record whose generation in use is that of a process, or a new record. It returns
// false if the generation of the process has been replaced.
func (c *change) recordFor(p *api.Process, spec *api.ServiceSpec) (api.VolumeRecord, bool) {
	r, g := c.GenerationOf(p, spec)
	switch {
	case r != nil && (g.Node == p.Node || g.Node == ""):
		found := *r
		found.Current.Node, found.Current.NodeName = p.Node, c.NodeName(p.Node)
		return found, g.Number == r.Current.Number
	case r == nil && p.Generation > 1, p.Desired != api.DesiredRun && c.replaced(p, spec):
		return api.VolumeRecord{}, false
	}
	first := c.NewVolume(p, spec)
	if r != nil { // copies that were placed together can be on several nodes
		first.Current.Number, first.Current.Directory, first.Generations = g.Number, g.Directory, g.Number
		first.Current.Since = g.Since
	}
	return first, true
}

// replaced reports whether the slot of a process has a newer generation than the process.
func (c *change) replaced(p *api.Process, spec *api.ServiceSpec) bool {
	return slices.ContainsFunc(c.VolumesOf(p.Key()), func(r *api.VolumeRecord) bool {
		return r.Slot == view.VolumeSlot(spec, p.Slot) && r.Current.Number > max(1, p.Generation)
	})
}

// leaveVolumes records that a node with volumes is removed. Services wait until somebody restores their data or gives
// them up, except those that have other volumes on each node.
func (c *change) leaveVolumes(n *api.Node) {
	if c.Format() < FormatVolumes {
		return
	}
	for _, r := range c.VolumesOn(n.ID) {
		if r.PerNode {
			c.EraseVolume(r)
			continue
		}
		c.Changes.MarkService(r.Key())
		c.Event("volume.lost", r.App, r.Name(), fmt.Sprintf("its data were on node %s, which was removed", n.Name))
	}
}
