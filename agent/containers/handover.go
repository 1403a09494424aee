package containers

import (
	"context"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"slipway/agent/strays"
	"slipway/api"
)

// donorPoll is the interval at which a process checks whether the old copies have left their files.
const donorPoll = 20 * time.Millisecond

// handoverOf returns the handover of a process, which is usually empty.
func handoverOf(a *api.Assignment) api.Handover {
	if a.Handover == nil {
		return api.Handover{}
	}
	return *a.Handover
}

func (c *Engine) oldFiles(a *api.Assignment, old api.OldFiles) strays.Files {
	return strays.Files{Store: c.Strays, App: a.App, Process: old.Process, Path: old.Path}
}

// awaitDonors waits until the containers are gone whose files a process gets. The servers may hear of the end of a
// process while the node still sets its files aside.
func (c *Engine) awaitDonors(ctx context.Context, a *api.Assignment) error {
	h := handoverOf(a)
	for _, old := range slices.Concat(h.Take, h.TakeBack) {
		for !old.Running {
			if _, err := c.Runtime.Inspect(ctx, old.Process); api.CodeOf(err) == api.CodeNotFound {
				break
			} else if err != nil {
				return fmt.Errorf("wait for the files of process %s: %w", old.Process, err)
			}
			select {
			case <-ctx.Done():
				return context.Cause(ctx)
			case <-time.After(donorPoll):
			}
		}
	}
	return nil
}

// giftsFor returns the files that a volume of a process gets, and whether a process that writes them still runs.
func (c *Engine) giftsFor(a *api.Assignment, v api.Volume) (gifts []strays.Gift, running bool) {
	for _, old := range handoverOf(a).Take {
		if v.Kept() && old.Volume == filepath.Base(c.pathOf(a, v)) {
			gifts, running = append(gifts, strays.Gift{Files: c.oldFiles(a, old), Sub: old.Sub}), running || old.Running
		}
	}
	return gifts, running
}

// expectNew notes which volumes of a process are new, before they are created and get the files of old copies.
func (c *Engine) expectNew(a *api.Assignment) error {
	for _, v := range a.Spec.Volumes {
		if gifts, _ := c.giftsFor(a, v); len(gifts) > 0 {
			c.taking.Lock()
			err := strays.Volume(c.pathOf(a, v)).Expect()
			c.taking.Unlock()
			if err != nil {
				return api.Errorf(api.CodeInternal, "volume %q of service %s: %w", v.Name, a.Service, err)
			}
		}
	}
	return nil
}

// takeOldFiles puts the files of old copies into the volumes of a process that is about to start.
func (c *Engine) takeOldFiles(a *api.Assignment) error {
	for _, v := range a.Spec.Volumes {
		if !v.Kept() || a.Spec.Resource != "" {
			continue
		}
		var err error
		volume := strays.Volume(c.pathOf(a, v))
		switch gifts, running := c.giftsFor(a, v); {
		case running, !exists(string(volume)): // a rehearsal runs beside the old copy, and an init container may lack it
		case len(gifts) == 0:
			err = volume.Use()
		default:
			c.taking.Lock()
			err = volume.Take(gifts)
			c.taking.Unlock()
		}
		if err != nil {
			return api.Errorf(api.CodeInternal, "move the files of the old copy into volume %s of service %s: %w", v.Name,
				a.Service, err)
		}
	}
	return nil
}

// takeBack returns the function that gives a container the files of the copy that a failed deployment has stopped, or
// the strays of its own process before a restart in place; nil if there are none.
func (c *Engine) takeBack(a *api.Assignment) func(root string) error {
	if carried := (strays.Carried{Store: c.Strays, App: a.App, Process: a.Process}); carried.Any() {
		return carried.Give
	}
	all := handoverOf(a).TakeBack
	if len(all) == 0 {
		return nil
	}
	return func(root string) error {
		for _, old := range all {
			if err := c.oldFiles(a, old).TakeBack(root); err != nil {
				return fmt.Errorf("give back the files that process %s had in %s: %w", old.Process, old.Path, err)
			}
		}
		return nil
	}
}

// refusedFiles returns a warning for each old copy whose files were not added to a volume of a process.
func (c *Engine) refusedFiles(a *api.Assignment) (warnings []string) {
	for _, old := range handoverOf(a).Take {
		if name := c.oldFiles(a, old).Conflict(); name != "" {
			warnings = append(warnings, fmt.Sprintf(
				"the files that process %s wrote in %s were not added to the volume, which has another %.200q; "+
					"to add the others, run: %s --path %[2]s",
				old.Process, old.Path, name, api.RescueCommand(a.App, old.Service, old.Process)))
		}
	}
	return warnings
}

// Mounted returns the volume or private directory that has a path of a process, and the path in it. dir is "" if the
// path is in the container's own file system.
func (c *Engine) Mounted(a *api.Assignment, at string) (dir, inside string) {
	volume, inside, kept := a.Spec.VolumeAt(at)
	if kept {
		dir = c.pathOf(a, volume)
	}
	longest := volume.Path
	for _, m := range a.Spec.Mounts {
		if !m.Memory && strings.HasPrefix(at+"/", m.Path+"/") && len(m.Path) > len(longest) {
			longest, inside = m.Path, strings.TrimPrefix(at, m.Path)
			dir = filepath.Join(c.scratch(a.Process), path.Base(path.Clean("/"+m.ID)))
		}
	}
	return dir, inside
}
