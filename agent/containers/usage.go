package containers

import (
	"context"
	"path/filepath"

	"slipway/api"
	"slipway/internal/quota"
)

// VolumeUsage returns the volume of a process that takes the largest part of its storage. It does not read those that
// have none.
func (c *Engine) VolumeUsage(ctx context.Context, a *api.Assignment) (api.OversizedVolume, error) {
	fullest, most := api.OversizedVolume{App: a.App, Service: a.Service}, -1.0
	for _, v := range a.Spec.Volumes {
		storage, dir := storageOf(a, v), c.pathOf(a, v)
		if storage == 0 {
			continue
		}
		size, err := DiskUsage(ctx, dir)
		if err != nil {
			return fullest, err
		}
		if part := float64(size) / float64(storage); part > most {
			most, fullest.Size, fullest.Reserved, fullest.Limited = part, size, storage, quota.Limit(dir) == storage
		}
	}
	return fullest, nil
}

// ScratchUsage returns the disk space and the inodes that the private directories of a process take.
func (c *Engine) ScratchUsage(ctx context.Context, a *api.Assignment) (total Usage, err error) {
	var dirs []string
	for _, m := range a.Spec.Mounts {
		if !m.Memory && m.Share == "" {
			dirs = append(dirs, filepath.Join(c.scratch(a.Process), filepath.Base(filepath.Clean("/"+m.ID))))
		}
	}
	for _, v := range a.Spec.Volumes {
		if isTemporary(a, v) {
			dirs = append(dirs, c.temporaryPath(a.Process, v))
		}
	}
	for _, dir := range dirs {
		u, err := Measure(ctx, dir)
		if err != nil {
			return Usage{}, err
		}
		total.Size += u.Size
		total.Inodes += u.Inodes
	}
	return total, nil
}

// VolumesSize returns the disk space that the volumes of a process take together.
func (c *Engine) VolumesSize(ctx context.Context, a *api.Assignment) (total api.Bytes, err error) {
	for _, v := range a.Spec.Volumes {
		if !v.Kept() {
			continue
		}
		size, err := DiskUsage(ctx, c.pathOf(a, v))
		if err != nil {
			return 0, err
		}
		total += size
	}
	return total, nil
}
