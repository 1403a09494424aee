package containers

import (
	"context"
	"path/filepath"

	"slipway/api"
)

// VolumeUsage returns the disk space that the volumes of a process take.
func (c *Engine) VolumeUsage(ctx context.Context, a *api.Assignment) (total api.Bytes, err error) {
	for _, v := range a.Spec.Volumes {
		if !v.Kept() {
			continue
		}
		size, err := diskUsage(ctx, c.pathOf(a, v))
		if err != nil {
			return 0, err
		}
		total += size
	}
	return total, nil
}

// ScratchUsage returns the disk space that the private directories of a process take.
func (c *Engine) ScratchUsage(ctx context.Context, a *api.Assignment) (total api.Bytes, err error) {
	for _, m := range a.Spec.Mounts {
		if m.Memory || m.Share != "" {
			continue
		}
		size, err := diskUsage(ctx, filepath.Join(c.scratch(a.Process), filepath.Base(filepath.Clean("/"+m.ID))))
		if err != nil {
			return 0, err
		}
		total += size
	}
	return total, nil
}
