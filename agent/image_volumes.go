package agent

import (
	"context"
	"time"

	"slipway/agent/strays"
	"slipway/api"
)

const (
	// useEvery is how often the unused volumes of an image are searched for files. It is short, because the rack lets a
	// second copy start for as long as they are unused.
	useEvery = 2 * time.Second
	// useRest is how many times as long as a search has taken the next one waits, if that is longer.
	useRest = 200
)

// watchUse reports whether a copy uses its inherited volumes. It returns when the copy does, or when
// ctx ends.
func (k *strayKeeper) watchUse(ctx context.Context, a *api.Assignment, report func(api.VolumeUse)) {
	var last api.VolumeUse
	for {
		began := time.Now()
		if use := k.useOf(ctx, a); use != "" && use != last {
			last = use
			report(use)
		}
		if last == api.VolumesUsed {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(max(useEvery, useRest*min(time.Since(began), time.Second))):
		}
	}
}

// useOf searches the inherited volumes of a copy. It returns "" if the container cannot be found.
func (k *strayKeeper) useOf(ctx context.Context, a *api.Assignment) api.VolumeUse {
	_, image, err := k.dirs(ctx, a.Process)
	if err != nil {
		k.log.Debug("volumes of the image not searched", "process", a.Process, "err", err)
		return ""
	}
	for _, v := range a.Spec.InheritedVolumes() {
		if strays.UseOf(k.volumeDir(a, v), v.Path, image) == api.VolumesUsed {
			return api.VolumesUsed
		}
	}
	return api.VolumesUnused
}
