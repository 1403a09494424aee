package containers

import (
	"context"
	"errors"

	"slipway/api"
	"slipway/internal/quota"
)

// storageOf returns the storage that the manifest gives a volume of a process; 0 for none.
func storageOf(a *api.Assignment, v api.Volume) api.Bytes {
	switch {
	case !v.Kept() || a.Kind != api.KindService:
		return 0
	case a.Spec.Resource != "":
		return a.Ask.Disk
	}
	return v.Size
}

// limitVolumes makes the storage of the volumes of a copy their limit, where the file system allows that.
func (c *Engine) limitVolumes(ctx context.Context, a *api.Assignment) (err error) {
	for _, v := range a.Spec.Volumes {
		if v.Kept() && a.Kind == api.KindService {
			err = errors.Join(err, limitVolume(ctx, c.pathOf(a, v), storageOf(a, v)))
		}
	}
	return err
}

// limitVolume gives a directory a limit, unless that is a new or lower one, and would leave it less than a tenth. Data
// that have grown without a limit must not stop working because one begins.
func limitVolume(ctx context.Context, dir string, storage api.Bytes) error {
	before := quota.Limit(dir)
	if before == storage || !quota.Enforced(dir) {
		return nil
	}
	if storage > 0 && (before == 0 || storage < before) {
		if size, err := DiskUsage(ctx, dir); err != nil || size > storage/10*9 {
			return err
		}
	}
	return quota.Set(dir, storage)
}
