package state

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"time"

	"slipway/api"
)

// KeptStrays returns the strays that the node of a process which has ended still has.
func (v *View) KeptStrays(p *api.Process, now time.Time) []api.Stray {
	if !v.endedRecently(p, now) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(v.Seen(p).AllStrays()), func(s api.Stray) bool { return s.Lost != "" })
}

// endedRecently reports whether the node of a process can still have the files that it left.
func (v *View) endedRecently(p *api.Process, now time.Time) bool {
	return !p.Live() && p.Observed.State != api.StateLost && now.Sub(p.Observed.Finished) < v.StraysKept(p)
}

// StraysKept returns how long the node of a process keeps its strays after it has ended.
func (v *View) StraysKept(p *api.Process) time.Duration {
	if n, ok := v.Node(p.Node); v.older().straysStayForADay() || ok && agentLevel(n) < HandoverLevel {
		return api.StraysKeptMin
	}
	return api.StraysKept
}

// noteRefused adds the files that the volumes of a process could not take to the strays of the copies that wrote them.
// It must be called before seen is stored.
func (c *change) noteRefused(p *api.Process, seen *api.Seen) {
	if before := c.Seen(p); seen == nil || before != nil && slices.Equal(before.Refused, seen.Refused) {
		return
	}
	for _, refused := range seen.Refused {
		donor, ok := c.Process(refused.Process)
		if !ok || donor.App != p.App || donor.Node != p.Node {
			continue
		}
		its := *cmp.Or(c.Seen(donor), &api.Seen{})
		if !slices.ContainsFunc(its.Strays, func(s api.Stray) bool { return s.Path == refused.Files.Path }) {
			its.Strays = append(slices.Clone(its.Strays), refused.Files)
			c.noteSeen(donor, &its)
		}
	}
}

// mayKeep reports whether the node of a process may have what it wrote at a path. Nodes also keep the files that they
// do not report, and only they know which.
func (c *change) mayKeep(p *api.Process, at string) bool {
	if slices.ContainsFunc(c.KeptStrays(p, c.at), func(s api.Stray) bool { return s.Path == at }) {
		return true
	}
	lost := slices.ContainsFunc(c.Seen(p).AllStrays(), func(s api.Stray) bool { return s.Path == at })
	return !c.older().rescuesNeedReports() && !lost && isCopy(p) && c.endedRecently(p, c.at) &&
		path.IsAbs(at) && at == path.Clean(at)
}

// beginRescue begins the restore of one path from what a process has left on its node.
func (c *change) beginRescue(cmd BeginFileRestore) *api.Error {
	from := *cmd.Rescue
	p, ok := c.Process(from.Process)
	if !ok || p.App != cmd.App || !c.mayKeep(p, from.Path) {
		return api.Errorf(api.CodeNotFound, "the rack does not keep %.200q of process %.40s; see: slipway status -a %s",
			from.Path, from.Process, cmd.App)
	}
	r, inside, err := c.rescuedInto(p, cmd.Path)
	if err != nil {
		return err
	}
	if err := c.refusal(api.OpRestore, &r); err != nil {
		return err
	}
	from.Node, from.Into = p.Node, inside
	if seen := c.Seen(p); seen != nil {
		from.KeptUnder = seen.KeptUnder
	}
	r.Restore = &api.Restore{Status: api.RestoreRunning, Author: c.actor, Course: c.newCourse(cmd.Suffix),
		Into:  api.Generation{Number: r.Current.Number, Directory: "@" + cmd.Suffix, Created: c.at},
		Files: &api.FileRestore{App: r.App, Volume: r.ID, Path: cmd.Path, Rescue: &from}}
	c.saveVolume(r)
	c.value = string(r.ID)
	c.event("restore.started", r.App, r.Name(), fmt.Sprintf("%q of process %s", cmd.Path, p.ID))
	return nil
}

// rescuedInto returns a copy of the record that has a path of the service of a process, and where it has it.
func (c *change) rescuedInto(p *api.Process, at string) (r api.VolumeRecord, inside string, err *api.Error) {
	if spec, ok := c.SpecFor(p.Key()); ok && at == path.Clean(at) {
		volume, below, kept := spec.VolumeAt(at)
		for _, known := range c.VolumesOf(spec.HomeIn(p.App)) {
			dir := volume.Directory(known.Slot)
			if kept && known.Slot == volumeSlot(spec, p.Slot) && slices.Contains(known.Current.Used, dir) &&
				c.LossOf(known) == nil {
				r, err = c.volume(p.App, known.ID)
				return r, path.Join(dir, below), err
			}
		}
	}
	return r, "", api.Errorf(api.CodeConflict,
		"%s has no volume in use at %.200q, so nothing was restored; add one and deploy, see: slipway status -a %s",
		p.Service, at, p.App)
}

// forgetStray notes that a stray is in a volume now. from may be nil.
func (c *change) forgetStray(from *api.Rescue) {
	if from == nil {
		return
	}
	if p, ok := c.Process(from.Process); ok && c.Seen(p) != nil {
		seen := *c.Seen(p)
		seen.Strays = slices.DeleteFunc(slices.Clone(seen.Strays), func(s api.Stray) bool { return s.Path == from.Path })
		c.noteSeen(p, &seen)
	}
}

// rescuableMax limits the copies with strays that are kept with a deleted app.
const rescuableMax = 50

// rescuableToKeep returns the copies of a deleted app whose strays can be rescued if it comes back, the newest first.
func (c *change) rescuableToKeep(d *DeletedApp) (kept []api.Process) {
	if c.older().straysStayForADay() {
		return nil
	}
	for p := range c.ProcessesOfApp(d.App.Name) {
		hasRelease := slices.ContainsFunc(d.Releases, func(r api.Release) bool { return r.ID == p.Release })
		if hasRelease && len(c.KeptStrays(p, c.at)) > 0 {
			kept = append(kept, *p)
		}
	}
	slices.SortStableFunc(kept, func(a, b api.Process) int { return b.Observed.Finished.Compare(a.Observed.Finished) })
	return kept[:min(len(kept), rescuableMax)]
}
