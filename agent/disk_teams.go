package agent

import (
	"context"
	"fmt"

	"slipway/api"
)

// Most file systems do not limit volumes, and to stop a process frees none of their space. But while a disk is nearly
// full, a team must not take the rest of it from the others.

// overrun returns the size of the volumes of a process, and why they are too large for a disk; "" if they are not.
func (a *Agent) overrun(ctx context.Context, d *api.Disk, as *api.Assignment) (size api.Bytes, why string) {
	if d == nil || !d.Level.AtLeast(api.DiskNearlyFull) || a.cfg.Disks.Team == nil || !sameDisk(d.Path, a.cfg.Dir) {
		return 0, ""
	}
	team := a.cfg.Disks.Team(as.App)
	if team == "" {
		return 0, ""
	}
	size, _ = a.engine.VolumesSize(ctx, as) // what cannot be measured stops nobody
	if limit := max(as.Ask.Disk, d.Size*writerShare/100); size > limit {
		why = fmt.Sprintf("the disk of its node is %s, and its volumes take %s, of which an app of team %s may keep %s; "+
			"raise their storage, or delete files with: slipway run %s -a %s", d.Level, size, team, limit, as.Service, as.App)
	}
	return size, why
}

// stopOverruns stops the copies of teams whose volumes are too large. Other processes may be cleaning up, and are
// stopped only if the volumes have grown since the sizes before. It returns the new ones.
func (a *Agent) stopOverruns(
	ctx context.Context, d *api.Disk, before map[api.ProcessID]api.Bytes,
) map[api.ProcessID]api.Bytes {
	sizes := map[api.ProcessID]api.Bytes{}
	for _, as := range a.Assignments() {
		size, why := a.overrun(ctx, d, &as)
		if why == "" {
			continue
		}
		if last, seen := before[as.Process]; as.Kind == api.KindService || seen && size > last {
			a.StopProcess(as.Process, why)
		}
		sizes[as.Process] = size
	}
	return sizes
}

// checkOverrun returns an error for a copy that would be stopped again, after it has written some more.
func (a *Agent) checkOverrun(ctx context.Context, as *api.Assignment) error {
	if as.Kind != api.KindService {
		return nil
	}
	if _, why := a.overrun(ctx, a.lastDisk(), as); why != "" {
		return api.Errorf(api.CodeExhausted, "%s", why)
	}
	return nil
}
