package containerd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/containerd/containerd/v2/core/mount"

	"slipway/api"
)

// LayersDir returns the directory in which the daemon keeps the files of images and containers; "" if it does not say.
func (e *Engine) LayersDir(ctx context.Context) (string, error) {
	found, err := e.client.IntrospectionService().Plugins(ctx, "type==io.containerd.snapshotter.v1,id=="+snapshotter)
	if err != nil {
		return "", fmt.Errorf("directory of containerd: %w", classify(err))
	}
	for _, p := range found.GetPlugins() {
		return p.GetExports()["root"], nil
	}
	return "", nil
}

// LayerUsage returns the disk space and the inodes of what a container has written to its own file system. The daemon
// reads all its directories for that.
func (e *Engine) LayerUsage(ctx context.Context, id api.ProcessID) (size api.Bytes, inodes int64, err error) {
	u, err := e.client.SnapshotService(snapshotter).Usage(ctx, string(id))
	if err != nil {
		return 0, 0, fmt.Errorf("size of container %s: %w", id, classify(err))
	}
	return api.Bytes(u.Size), u.Inodes, nil
}

// ImageLayers returns the disk space of each layer of an image, by its snapshot. The daemon has recorded these sizes.
func (e *Engine) ImageLayers(ctx context.Context, ref string) (map[string]api.Bytes, error) {
	d, err := e.image(ctx, ref)
	if err != nil {
		return nil, err
	}
	sizes := map[string]api.Bytes{}
	for _, id := range d.chain {
		u, err := e.client.SnapshotService(snapshotter).Usage(ctx, id.String())
		if err != nil {
			return nil, fmt.Errorf("size of image %s: %w", ref, classify(err))
		}
		sizes[id.String()] = api.Bytes(u.Size)
	}
	return sizes, nil
}

// LayerDirs returns the directory with what a container has written to its own file system, and those of its image.
func (e *Engine) LayerDirs(ctx context.Context, id api.ProcessID) (written string, image []string, err error) {
	mounts, err := e.client.SnapshotService(snapshotter).Mounts(ctx, string(id))
	if err != nil {
		return "", nil, fmt.Errorf("files of container %s: %w", id, classify(err))
	}
	for _, m := range mounts {
		written, image = overlayDirs(m)
	}
	if written == "" {
		return "", nil, api.Errorf(api.CodeNotFound, "container %s has no layer of its own", id)
	}
	return written, image, nil
}

// emptyLayer removes what a container has written to its own file system. Nothing may run in it.
func (e *Engine) emptyLayer(ctx context.Context, id api.ProcessID) error {
	written, _, err := e.LayerDirs(ctx, id)
	if err != nil {
		return err
	}
	entries, err := os.ReadDir(written)
	for _, entry := range entries {
		err = errors.Join(err, os.RemoveAll(filepath.Join(written, entry.Name())))
	}
	return err
}

// overlayDirs returns the directory that an overlay mount writes to, and those below it.
func overlayDirs(m mount.Mount) (upper string, lower []string) {
	for _, option := range m.Options {
		switch name, value, _ := strings.Cut(option, "="); name {
		case "upperdir":
			upper = value
		case "lowerdir":
			lower = strings.Split(value, ":")
		}
	}
	return upper, lower
}
