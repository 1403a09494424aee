package build

import (
	"path/filepath"
	"regexp"

	"slipway/internal/damage"
)

// plainID matches the ID of the engine's worker, and the keys of contexts.
var plainID = regexp.MustCompile(`^[0-9a-zA-Z]+$`)

// check returns a *damage.Error if the engine could not work with the cache. No engine may be running.
func (g *cacheGuard) check() error {
	worker := filepath.Join(g.dir, "runc-overlayfs")
	if err := damage.CheckFile(filepath.Join(worker, "workerid"), "an ID", plainID.Match); err != nil {
		return err
	}
	if err := damage.CheckBlobs(filepath.Join(worker, "content", "blobs", "sha256")); err != nil {
		return err
	}
	return damage.CheckIndexes(filepath.Join(worker, "snapshots", "snapshots"),
		filepath.Join(g.dir, "cache.db"), filepath.Join(g.dir, "history.db"), filepath.Join(worker, "metadata_v2.db"),
		filepath.Join(worker, "containerdmeta.db"), filepath.Join(worker, "snapshots", "metadata.db"))
}

// repair discards the whole cache if one of its databases is damaged, because they refer to each other.
func (g *cacheGuard) repair(repairs *damage.Repairs) error {
	err := g.check()
	found := damage.Of(err)
	if found == nil {
		return err
	}
	g.suspect = true
	if err := g.mark(); err != nil { // so that an interrupted repair is finished
		return err
	}
	if err := damage.MoveAside(found.Path, g.dir); err != nil {
		return err
	}
	if err := g.discard(); err != nil {
		return err
	}
	repairs.Add("%v; the build cache was discarded", found)
	return nil
}
