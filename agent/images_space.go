package agent

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"slipway/api"
)

// unpackedImage is an image on the node.
type unpackedImage struct {
	ref       string
	layers    map[string]api.Bytes // by ID; images may share them
	lastUse   time.Time
	removable bool
}

// app returns the app in whose repository the image is.
func (i *unpackedImage) app() api.AppName {
	repository, _, _ := strings.Cut(i.ref, "@")
	return api.AppName(path.Base(repository))
}

// measureImages returns the node's images, the least recently used first.
func (a *Agent) measureImages(ctx context.Context) ([]unpackedImage, error) {
	list, used, err := a.listImages(ctx)
	if err != nil {
		return nil, err
	}
	var images []unpackedImage
	for _, info := range list {
		image := unpackedImage{ref: info.Ref, layers: map[string]api.Bytes{info.Ref: info.Size}}
		image.lastUse, image.removable = a.pins.lastUse(info.Ref)
		image.removable = image.removable && !used[info.Ref]
		if measure := a.cfg.Disks.ImageLayers; measure != nil {
			if layers, err := measure(ctx, info.Ref); err == nil { // otherwise its compressed size has to do
				image.layers = layers
			}
		}
		images = append(images, image)
	}
	slices.SortStableFunc(images, func(x, y unpackedImage) int { return x.lastUse.Compare(y.lastUse) })
	return images, nil
}

// imageUses returns the space that images take. Each layer counts once, and for no app if several apps share it.
func imageUses(images []unpackedImage) []api.DiskUse {
	var uses []api.DiskUse
	index := map[string]int{}
	for _, image := range images {
		for id, size := range image.layers {
			if _, seen := index[id]; !seen {
				index[id] = len(uses)
				uses = append(uses, api.DiskUse{Kind: api.DiskUnpacked, App: image.app(), Size: size, Reclaimable: size})
			}
			use := &uses[index[id]]
			if use.App != image.app() {
				use.App = ""
			}
			if !image.removable {
				use.Reclaimable = 0
			}
		}
	}
	return sumUses(uses)
}

// imagesToRemove returns the first removable images that together free so many bytes.
func imagesToRemove(images []unpackedImage, bytes api.Bytes) (refs []string) {
	users := map[string]int{}
	for _, image := range images {
		for id := range image.layers {
			users[id]++
		}
	}
	for _, image := range images {
		if bytes <= 0 || !image.removable {
			continue
		}
		refs = append(refs, image.ref)
		for id, size := range image.layers {
			users[id]--
			if users[id] == 0 {
				bytes -= size
			}
		}
	}
	return refs
}

// trimImages removes unused images until about so many bytes are freed.
func (a *Agent) trimImages(ctx context.Context, bytes api.Bytes) error {
	images, err := a.measureImages(ctx)
	for _, ref := range imagesToRemove(images, bytes) {
		err = errors.Join(err, a.removeImage(ctx, ref))
	}
	return err
}
