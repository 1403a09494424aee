package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"slipway/agent"
	"slipway/cmd/slipwayd/daemon"
	"slipway/internal/damage"
	"slipway/internal/durable"
	"slipway/runtime/containerd"
)

// errRestart ends a program that can repair something only while it starts.
var errRestart = errors.New("restarting")

// restart runs this program again in the same process, so that it needs no service manager. It returns only an error.
func restart() error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	return syscall.Exec(self, os.Args, os.Environ())
}

// repairFiles sets aside the damaged files of a node that is about to start.
func repairFiles(p paths, repairs *damage.Repairs) error {
	isChoice := func(b []byte) bool { return len(b) == 0 || string(b) == daemon.ContainerdOwn || string(b) == "system" }
	return errors.Join(
		agent.RepairFiles(p.data("node"), repairs),
		repairs.Discard(damage.CheckJSON(p.data("machine/rack.json"))),
		repairs.Discard(damage.CheckJSON(p.data("router.json"))),
		repairs.Discard(damage.CheckKey(p.data("router.key"))),
		repairs.Discard(damage.CheckFile(p.data(choiceFile), "a choice", isChoice)),
	)
}

// systemRoot is the default data directory of the machine's containerd. The other paths are below such a directory.
const (
	systemRoot     = "/var/lib/containerd"
	containersDB   = "io.containerd.metadata.v1.bolt/meta.db"
	snapshotsDB    = "io.containerd.snapshotter.v1.overlayfs/metadata.db"
	blobsStore     = "io.containerd.content.v1.content/blobs/sha256"
	snapshotsStore = "io.containerd.snapshotter.v1.overlayfs/snapshots"
)

// resetFile exists in the data directory while the data of our own containerd is being deleted.
const resetFile = "containerd.reset"

// checkContainerd checks those databases of a containerd that it does not have open.
func checkContainerd(root string) error {
	return damage.CheckIndexes(filepath.Join(root, snapshotsStore), filepath.Join(root, containersDB),
		filepath.Join(root, snapshotsDB))
}

// repairEngine repairs the containerd that --containerd chooses, unless the operator has named a socket.
func repairEngine(ctx context.Context, p paths, which string, repairs *damage.Repairs) error {
	if which == daemon.ContainerdAuto {
		systemAnswers := func() bool { return answers(ctx, daemon.SystemSocket) }
		if err := leaveDamagedSystem(ctx, p, systemRoot, systemAnswers, repairs); err != nil {
			return err
		}
	}
	if which == daemon.ContainerdOwn || which == daemon.ContainerdAuto && !choseSystem(p) {
		return repairContainerd(ctx, p, repairs)
	}
	return nil
}

func choseSystem(p paths) bool {
	choice, _ := os.ReadFile(p.data(choiceFile)) // usesSystem reports an error
	return string(choice) == "system"
}

// repairContainerd lets our own containerd start from nothing if one of its databases is damaged. Images are pulled
// again from the rack's registry. Volumes are not in its directory.
func repairContainerd(ctx context.Context, p paths, repairs *damage.Repairs) error {
	root := p.data("containerd")
	err := checkContainerd(root)
	if err == nil && !damage.InUse(filepath.Join(root, containersDB)) { // one image is no reason to stop running apps
		err = damage.CheckBlobs(filepath.Join(root, blobsStore))
	}
	found := damage.Of(err)
	if found == nil && !exists(p.data(resetFile)) {
		return err
	}
	if err := durable.WriteFile(p.data(resetFile), nil); err != nil {
		return err
	}
	if err := containerdDaemon(p, "").Stop(ctx, 5*time.Second); err != nil {
		return err
	}
	if err := errors.Join(abandonContainers(ctx, p), clearUnmounted(p.run("containerd"))); err != nil {
		return err
	}
	if found != nil {
		_ = damage.MoveAside(found.Path, root) // on another file system, it is deleted with the rest
	}
	if err := clearUnmounted(root); err != nil {
		return fmt.Errorf("delete the data of containerd: %w", err)
	}
	if found != nil {
		repairs.Add("%v; containerd starts anew, and all processes of the node are replaced", found)
	}
	return errors.Join(durable.SyncDir(root), os.Remove(p.data(resetFile)), durable.SyncDir(p.Dir))
}

// clearUnmounted empties a directory, which may itself be a mount point. A mount below it may lead to a volume, so
// nothing is deleted through one.
func clearUnmounted(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if e.IsDir() {
			if err := unmountBelow(path); err != nil {
				return err
			}
		}
		if err := os.RemoveAll(path); err != nil {
			return err
		}
	}
	return nil
}

// abandonContainers ends the containers of a containerd that has forgotten them. Otherwise a database would run on
// beside its replacement, on the same volume.
func abandonContainers(ctx context.Context, p paths) error {
	if err := killOrphans(ctx, p); err != nil {
		return err
	}
	return errors.Join(containerd.UnmountRoots(p.namespace()),
		os.RemoveAll(filepath.Join(containerd.RuncRoot, p.namespace())))
}

// leaveDamagedSystem switches a node to its own containerd if that of the machine, with its data in root, is damaged.
// That data is not ours to delete: Docker may have containers there.
func leaveDamagedSystem(ctx context.Context, p paths, root string, answers func() bool, repairs *damage.Repairs) error {
	if !choseSystem(p) {
		return nil
	}
	found := damage.Of(checkContainerd(root))
	if found == nil || answers() && !damage.InUse(filepath.Join(root, containersDB)) { // its data is elsewhere
		return nil
	}
	if err := abandonContainers(ctx, p); err != nil {
		return err
	}
	if err := durable.WriteFile(p.data(choiceFile), []byte(daemon.ContainerdOwn)); err != nil {
		return err
	}
	repairs.Add("%v; the node now runs its own containerd, and all its processes are replaced", found)
	return nil
}

// endForgotten ends the containers that still run although containerd has none. The agent removes those that it has a
// record of, but it may have lost its records too.
func (e nodeEngine) endForgotten(ctx context.Context, p paths, log *slog.Logger) error {
	if len(cgroupProcesses(p.namespace())) == 0 {
		return nil
	}
	if known, err := e.List(ctx); err != nil || len(known) > 0 {
		return err
	}
	log.Warn("ending containers that containerd has no record of")
	return abandonContainers(ctx, p)
}

// damageEvery is how often a running agent checks the databases that its containerd does not have open.
const damageEvery = 10 * time.Second

// watchDamage returns errRestart when the data of containerd is damaged, or nil when ctx ends.
func (e nodeEngine) watchDamage(ctx context.Context, p paths, which string) error {
	root, socket := p.data("containerd"), p.containerdSocket()
	if e.own == nil {
		root, socket = systemRoot, daemon.SystemSocket
	}
	for e.own != nil || which == daemon.ContainerdAuto {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(damageEvery):
		}
		found := damage.Of(checkContainerd(root))
		if found != nil && (damage.InUse(filepath.Join(root, containersDB)) || !answers(ctx, socket)) {
			return fmt.Errorf("%w; %w", found, errRestart)
		}
	}
	return nil
}
