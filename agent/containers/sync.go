package containers

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"slipway/agent/volumesync"
	"slipway/api"
	"slipway/internal/configs"
	"slipway/runtime"
)

// mountWithFiles returns the mount of a volume, after it has received its files from the source.
func (c *Engine) mountWithFiles(ctx context.Context, a *api.Assignment, v api.Volume) (m runtime.Mount, err error) {
	rehearsal := a.Run != nil && a.Run.Rehearsal != nil // it must not change what the running release sees
	switch {
	case v.Sync == "" || v.Seed == "":
		err = c.seed(ctx, a, v)
	case rehearsal && v.Sub == v.Sync:
		source, err := c.unpack(ctx, a, api.File{Path: v.Path, Image: v.Seed})
		return runtime.Mount{Source: source, Target: v.Path, ReadOnly: true}, err
	case !rehearsal || !exists(c.pathOf(a, v)):
		err = c.syncVolume(ctx, a, v)
	}
	if err != nil {
		return m, fmt.Errorf("copy the source's files into volume %s of service %s: %w", v.Name, a.Service, err)
	}
	m, err = c.mount(a, v)
	m.Claim = a.Spec.Resource == "" && v.Kept() && !v.ReadOnly
	m.ClaimFiles = v.Sync != "" && !v.ReadOnly
	return m, err
}

// syncVolume applies the changes of the source to a volume. A process that only restarts needs no server for it.
func (c *Engine) syncVolume(ctx context.Context, a *api.Assignment, v api.Volume) error {
	c.beginSync(a)
	dir := c.pathOf(a, v)
	if c.restarts(a.Process) || volumesync.Has(dir, v.Sync, v.Seed) {
		return nil
	}
	source := filepath.Join(c.scratch(a.Process), "source@") // no emptyDir has such an ID
	defer os.RemoveAll(source)
	if err := c.fetchConfig(ctx, a.App, api.File{Image: v.Seed}, source); err != nil {
		return err
	}
	c.seeding.Lock()
	defer c.seeding.Unlock()
	notes, err := volumesync.Apply(dir, v.Sync, v.Seed, filepath.Join(source, configs.Root))
	for _, note := range notes {
		c.Note(a.Process, "volume "+v.Name+": "+note)
	}
	return err
}

// syncedVolumes returns the volumes of a process that follow the source.
func syncedVolumes(a *api.Assignment) []api.Volume {
	return slices.DeleteFunc(slices.Clone(a.Spec.Volumes), func(v api.Volume) bool { return v.Sync == "" || v.Seed == "" })
}

// Conflicts returns warnings about the files in a process's volumes that both the app and the source have changed, and
// about the files of old copies that its volumes could not take.
func (c *Engine) Conflicts(a *api.Assignment) (warnings []string) {
	for _, v := range syncedVolumes(a) {
		for _, note := range volumesync.Notes(c.pathOf(a, v)) {
			warnings = append(warnings, "volume "+v.Name+": "+note)
		}
	}
	return append(warnings, c.refusedFiles(a)...)
}

// beginSync records that a process needs the files of its release.
func (c *Engine) beginSync(a *api.Assignment) {
	if len(syncedVolumes(a)) > 0 {
		c.seeding.Lock()
		defer c.seeding.Unlock()
		c.syncUsers[a.Process] = a
	}
}

// endSync gives the copies that still run their own files back, after a process of another release has ended. That may
// be a hook, a one-off, or a copy of a deployment that failed.
func (c *Engine) endSync(ctx context.Context, ended *api.Assignment) error {
	volumes := syncedVolumes(ended)
	if len(volumes) == 0 {
		return nil
	}
	c.seeding.Lock()
	defer c.seeding.Unlock()
	delete(c.syncUsers, ended.Process)
	defer os.RemoveAll(c.scratch(ended.Process))
	for _, v := range volumes {
		dir := c.pathOf(ended, v)
		wanted, ok := c.wantedInstead(dir, v.Seed)
		if !ok || ended.Purge || !volumesync.Has(dir, v.Sync, v.Seed) {
			continue
		}
		source := filepath.Join(c.scratch(ended.Process), "source@")
		err := c.fetchConfig(ctx, ended.App, api.File{Image: wanted.Seed}, source)
		if err == nil {
			_, err = volumesync.Apply(dir, wanted.Sync, wanted.Seed, filepath.Join(source, configs.Root))
		}
		if err != nil {
			return fmt.Errorf("restore the running release's files in volume %s: %w", v.Name, err)
		}
	}
	return nil
}

// wantedInstead returns the volume in dir as a running copy mounts it, unless some process still needs the given files.
func (c *Engine) wantedInstead(dir, seed string) (wanted api.Volume, ok bool) {
	for _, a := range c.syncUsers {
		for _, v := range syncedVolumes(a) {
			switch {
			case c.pathOf(a, v) != dir:
			case v.Seed == seed:
				return v, false
			case a.Run == nil:
				wanted, ok = v, true
			}
		}
	}
	return wanted, ok
}
