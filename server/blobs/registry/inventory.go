package registry

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/opencontainers/go-digest"

	"slipway/api"
)

// Inventory is what a registry has on its disk.
type Inventory struct {
	// Images has the parts of each image that GC keeps for good. Its keys have no time.
	Images map[Image][]Part
	// Size includes unfinished uploads. Collectable is the part of it that GCNow would delete.
	Size, Collectable api.Bytes
}

// Inventory measures the registry, with the arguments of GCNow. It does not hold up uploads.
func (r *Registry) Inventory(
	ctx context.Context, keep func(repo string) map[string]bool, busySince time.Time,
) (Inventory, error) {
	g := &gcRun{Registry: r, now: time.Now(), grace: r.shortGrace(busySince)}
	if err := g.markAll(ctx, keep); err != nil {
		return Inventory{}, fmt.Errorf("measure images: %w", err)
	}
	inv := Inventory{Images: map[Image][]Part{}}
	sizes := map[digest.Digest]int64{}
	for dir, info := range r.dataFiles("docker/registry/v2/blobs/sha256/*/*") {
		d := digest.NewDigestFromEncoded(digest.SHA256, dir)
		sizes[d] = info.Size()
		inv.add(info, !g.marked[d] && g.now.Sub(info.ModTime()) >= g.grace)
	}
	for _, repo := range g.repos {
		for _, info := range r.dataFiles(repoPath(repo.name)[1:] + "/_uploads/*") {
			inv.add(info, g.now.Sub(info.ModTime()) >= g.grace)
		}
		for root, parts := range repo.kept {
			image := Image{Repository: repo.name, Digest: root.String()}
			for d := range parts {
				inv.Images[image] = append(inv.Images[image], Part{d.String(), sizes[d]})
			}
		}
	}
	return inv, nil
}

func (inv *Inventory) add(file fs.FileInfo, collectable bool) {
	inv.Size += api.Bytes(file.Size())
	if collectable {
		inv.Collectable += api.Bytes(file.Size())
	}
}

// dataFiles returns the content of the blobs or uploads whose directories match a pattern, by the directory's name.
func (r *Registry) dataFiles(pattern string) map[string]fs.FileInfo {
	root := os.DirFS(r.config.Root)
	dirs, _ := fs.Glob(root, pattern) // fails only for a malformed pattern
	files := map[string]fs.FileInfo{}
	for _, dir := range dirs {
		if info, err := fs.Stat(root, dir+"/data"); err == nil {
			files[filepath.Base(dir)] = info
		}
	}
	return files
}
