package agent

import (
	"context"
	"fmt"
	"sync"

	"slipway/api"
)

// Most file systems do not limit volumes, and to stop a process frees none of their space. But while a disk is nearly
// full, a team must not take the rest of it from the others. So only volumes that keep growing stop their process.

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

// overrunKey names the user of some volumes. A copy is known by its slot, so that a restart forgets nothing.
type overrunKey struct {
	service api.ServiceKey
	slot    int
	process api.ProcessID
}

func overrunKeyOf(as *api.Assignment) overrunKey {
	if as.Kind == api.KindService {
		return overrunKey{service: keyOf(as), slot: as.Slot}
	}
	return overrunKey{process: as.Process}
}

// overruns follows the volumes that are too large, for as long as the disk is nearly full.
type overruns struct {
	mu      sync.Mutex
	least   map[overrunKey]api.Bytes // the smallest size that they have had since
	stopped map[overrunKey]bool
}

// growthShare is the part of the free space, in percent, by which such volumes may still grow. The files of an idle
// database change their size a little too.
const growthShare = 10

// grows records the size of volumes that are too large, and reports whether their user must stop.
func (o *overruns) grows(k overrunKey, size, free api.Bytes) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.least == nil {
		o.least, o.stopped = map[overrunKey]api.Bytes{}, map[overrunKey]bool{}
	}
	if least, seen := o.least[k]; !seen || size < least {
		o.least[k] = size
	}
	o.stopped[k] = o.stopped[k] || size-o.least[k] > free*growthShare/100
	return o.stopped[k]
}

// forget is for volumes that are no longer too large.
func (o *overruns) forget(k overrunKey) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.least, k)
	delete(o.stopped, k)
}

// reset is for a disk that has room again.
func (o *overruns) reset() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.least, o.stopped = nil, nil
}

// fillsDisk returns why a process of a team must not run: its volumes are too large, and have kept growing. It returns
// "" for one that may run.
func (a *Agent) fillsDisk(ctx context.Context, d *api.Disk, as *api.Assignment) string {
	size, why := a.overrun(ctx, d, as)
	if why == "" {
		a.overruns.forget(overrunKeyOf(as))
	} else if a.overruns.grows(overrunKeyOf(as), size, d.Free) {
		return why
	}
	return ""
}

// stopOverruns stops the processes of teams that are filling the disk through their volumes.
func (a *Agent) stopOverruns(ctx context.Context, d *api.Disk) {
	for _, as := range a.Assignments() {
		if why := a.fillsDisk(ctx, d, &as); why != "" {
			a.StopProcess(as.Process, why)
		}
	}
}

// checkOverrun returns an error for a copy that would be stopped again, after it has written some more.
func (a *Agent) checkOverrun(ctx context.Context, as *api.Assignment) error {
	if as.Kind != api.KindService {
		return nil
	}
	if why := a.fillsDisk(ctx, a.lastDisk(), as); why != "" {
		return api.Errorf(api.CodeExhausted, "%s", why)
	}
	return nil
}
