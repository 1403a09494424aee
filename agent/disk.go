package agent

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"slipway/api"
	"slipway/internal/space"
)

// Disks measures the disks of a node.
type Disks struct {
	// Measure measures the file system of a directory. If it is nil, the node does not watch its disks, and uses
	// statfs.Measure when a server asks about them.
	Measure func(dir string) (space.Disk, error)
	// Inodes counts the inodes of that file system; may be nil.
	Inodes func(dir string) (all, free int64, err error)
	// BuildDir holds the build cache; "" for the node's directory.
	BuildDir string
	// RackFiles are the files and directories that count as api.DiskRack, besides the agent's store.
	RackFiles []string
	Ballast   Ballast
	// ImageLayers returns the unpacked size of each layer of an image; may be nil.
	ImageLayers func(ctx context.Context, ref string) (map[string]api.Bytes, error)
	// Write puts a few bytes on each disk of the node, and waits for that; may be nil.
	Write func() error
	// Layer returns what a container has written to its own file system, which is in LayersDir; may be nil.
	Layer     func(ctx context.Context, id api.ProcessID) (size api.Bytes, inodes int64, err error)
	LayersDir string
	// LayerDirs returns the directory of that, and those of the image; may be nil.
	LayerDirs func(ctx context.Context, id api.ProcessID) (written string, image []string, err error)
	// Team returns the team of an app, "" for none; may be nil.
	Team func(api.AppName) api.TeamName
}

const (
	// diskEvery is how often free space is measured. It costs a few system calls.
	diskEvery = 5 * time.Second
	// volumesEvery is the shortest time between two measurements of volumes, which read all their directories. They
	// take at most one part in walkShare of the time, and those of containers one in ten.
	volumesEvery = 30 * time.Second
	walkShare    = 200
	// oversizedKept is how long a volume counts as oversized after its last process. A database that crashes again and
	// again has none in between.
	oversizedKept = 10 * time.Minute
	// writerShare is the part of the disk, in percent, that any process may fill with files that end with it.
	writerShare = 10
)

// watchDisk measures the free space until ctx ends. It reports a new level at once.
func (a *Agent) watchDisk(ctx context.Context) {
	for tick := time.Tick(diskEvery); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
		if a.measureDisk() {
			keepNewest(a.moved, struct{}{})
		}
	}
}

// measureDisk measures the free space, and asks for room if there is little. It reports whether the level is new,
// or a stall has begun or ended.
func (a *Agent) measureDisk() bool {
	last := cmp.Or(a.lastDisk(), &api.Disk{})
	before := last.Level
	all, err := a.cfg.Disks.fileSystems(a.cfg.Dir)
	if err != nil {
		a.log.Warn("disk not measured", "err", err)
	}
	d := fullest(all, before)
	if d != nil {
		keepNewest(a.space.measured, all)
		d.Stalled = a.writes.stalledSince()
	}
	a.mu.Lock()
	a.disk = d
	a.mu.Unlock()
	if d == nil {
		return false
	}
	if d.Level.AtLeast(api.DiskNearlyFull) {
		keepNewest(a.crowded, struct{}{})
	} else {
		a.overruns.reset()
	}
	if d.Level != before && d.Level.AtLeast(api.DiskFilling) {
		a.log.Warn("disk is "+string(d.Level), "path", d.Path, "use", d.String())
	}
	return d.Level != before || d.Stalled.IsZero() != last.Stalled.IsZero()
}

// lastDisk returns the newest measurement, which nobody may change; nil for none.
func (a *Agent) lastDisk() *api.Disk {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.disk
}

// writer is a process with what it has written to its own file system and its private directories.
type writer struct {
	process        api.ProcessID
	size, reserved api.Bytes
	inodes         int64
}

// stopWriters stops the process that fills the disk whenever that is nearly full, until ctx ends.
func (a *Agent) stopWriters(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-a.crowded:
		}
		began := a.now()
		if d := a.lastDisk(); d != nil {
			if id, why := worstWriter(d, a.writers(ctx, d.Path)); id != "" {
				a.StopProcess(id, why)
			}
			a.stopOverruns(ctx, d)
		}
		select {
		case <-ctx.Done():
		case <-time.After(10 * a.now().Sub(began)):
		}
	}
}

// writers measures what processes have written to the file system of a path. It leaves out databases, which are never
// stopped for that, and builds, which have a limit of their own. Processes that are ending count: their files go in a
// moment, so no other has to be stopped.
func (a *Agent) writers(ctx context.Context, path string) (out []writer) {
	layers, scratch := sameDisk(path, a.cfg.Disks.LayersDir), sameDisk(path, a.cfg.Dir)
	for _, as := range a.Assignments() {
		if as.Kind == api.KindBuild || as.Kind == api.KindService && as.Spec.Resource != "" {
			continue
		}
		w := writer{process: as.Process, reserved: as.Ask.Disk}
		if layers {
			w.size, w.inodes, _ = a.cfg.Disks.Layer(ctx, as.Process) // 0 while it has no container
		}
		if scratch {
			used, _ := a.engine.ScratchUsage(ctx, &as) // what cannot be measured stops nobody
			w.size += used.Size
		}
		out = append(out, w)
	}
	return out
}

// worstWriter returns the process to stop on a disk, and why; "" for none. If the disk is nearly full, that is the one
// that is furthest above its limit: what it reserves or writerShare of the disk, whichever is more.
func worstWriter(d *api.Disk, all []writer) (worst api.ProcessID, why string) {
	if !d.Level.AtLeast(api.DiskNearlyFull) {
		return "", ""
	}
	most := 1.0
	for _, w := range all {
		limit, files := max(w.reserved, d.Size*writerShare/100, 1), max(d.Inodes*writerShare/100, 1)
		if over := float64(w.size) / float64(limit); over > most {
			most, worst, why = over, w.process, fmt.Sprintf("%s outside of volumes, and may keep %s", w.size, limit)
		}
		fewInodes := d.Inodes > 0 && d.FreeInodes <= d.Inodes/5
		if over := float64(w.inodes) / float64(files); fewInodes && over > most {
			most, worst, why = over, w.process, fmt.Sprintf("%d files outside of volumes, and may keep %d", w.inodes, files)
		}
	}
	if worst == "" {
		return "", ""
	}
	return worst, fmt.Sprintf("the disk of its node is %s, and it has written %s; "+
		"write less, or reserve the space with emptyDir.sizeLimit", d.Level, why)
}

// watchVolumes finds the volumes that take most of their storage, or more, until ctx ends.
func (a *Agent) watchVolumes(ctx context.Context) {
	found := map[api.ServiceKey]api.OversizedVolume{} // Since is when it was last measured
	for wait := 2 * diskEvery; ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		began := a.now()
		maps.DeleteFunc(found, func(_ api.ServiceKey, v api.OversizedVolume) bool {
			return began.Sub(v.Since) > oversizedKept
		})
		maps.Copy(found, a.measureVolumes(ctx))
		over := []api.OversizedVolume{}
		for _, v := range found {
			v.Since = time.Time{}
			if v.State() != "" {
				over = append(over, v)
			}
		}
		slices.SortFunc(over, func(x, y api.OversizedVolume) int {
			return cmp.Or(cmp.Compare(x.App, y.App), cmp.Compare(x.Service, y.Service))
		})
		a.mu.Lock()
		a.oversized = over
		a.mu.Unlock()
		wait = max(volumesEvery, walkShare*a.now().Sub(began))
	}
}

// measureVolumes returns the fullest volume of each service, with its storage.
func (a *Agent) measureVolumes(ctx context.Context) map[api.ServiceKey]api.OversizedVolume {
	out := map[api.ServiceKey]api.OversizedVolume{}
	for _, as := range a.Assignments() {
		key := api.ServiceKey{App: as.App, Service: as.Service}
		known, seen := out[key]
		if as.Kind != api.KindService || !as.Spec.Pinned() && !as.Spec.Agent || seen && !as.Spec.Stateful() {
			continue
		}
		v, err := a.engine.VolumeUsage(ctx, &as)
		if err != nil {
			a.log.Warn("volumes not measured", "process", as.Process, "err", err)
		} else if v.Size >= known.Size {
			v.Since = a.now()
			out[key] = v
		}
	}
	return out
}
