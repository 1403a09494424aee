package build

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"slipway/internal/durable"
)

// syncAfter is how long after the last build the cache is synced. The deployment that follows a build gets the disk
// first.
const syncAfter = 5 * time.Second

// cacheGuard keeps a power cut from damaging later builds. The engine records the result of a step without syncing
// its files, so it would go on to build images from empty files. A marker file therefore exists from before a build
// until the cache has been synced, and a builder that finds the marker of an earlier one discards the cache.
type cacheGuard struct {
	dir    string // the cache
	marker string
	// marked means that this builder has created the marker.
	marked bool
	// suspect means that the cache may have lost data. The marker then stays until the cache is discarded.
	suspect bool
}

func newCacheGuard(c *Config) *cacheGuard {
	_, err := os.Stat(c.unsyncedFile())
	return &cacheGuard{dir: c.engineDir(), marker: c.unsyncedFile(), suspect: !errors.Is(err, fs.ErrNotExist)}
}

// discard empties the cache. No engine may be running.
func (g *cacheGuard) discard() error {
	if err := durable.Clear(g.dir); err != nil {
		return fmt.Errorf("discard the build cache: %w", err)
	}
	g.suspect = false
	return nil
}

// mark must be called before the engine writes to the cache. The marker is empty, so that it fits on a full disk.
func (g *cacheGuard) mark() error {
	if g.marked {
		return nil
	}
	err := os.WriteFile(g.marker, nil, 0o600)
	if err == nil {
		err = durable.SyncDir(filepath.Dir(g.marker))
	}
	if err != nil {
		return fmt.Errorf("mark the build cache as in use: %w", err)
	}
	g.marked = true
	return nil
}

// sync writes the cache to disk and removes the marker. No build may be running.
func (g *cacheGuard) sync() error {
	if !g.marked || g.suspect {
		return nil
	}
	dir, err := os.Open(g.dir)
	if err != nil {
		return err
	}
	defer dir.Close()
	if err := unix.Syncfs(int(dir.Fd())); err != nil {
		g.suspect = true // the kernel reports a lost write only once
		return os.NewSyscallError("syncfs", err)
	}
	g.marked = false
	return errors.Join(os.Remove(g.marker), durable.SyncDir(filepath.Dir(g.marker)))
}
