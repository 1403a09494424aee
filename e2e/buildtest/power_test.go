package buildtest

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"slipway/agent/build"
	"slipway/e2e/need"
	"slipway/e2e/powercut"
)

// runBuilder runs a builder until stop is called.
func runBuilder(t *testing.T, config build.Config) (b *build.Builder, stop func()) {
	t.Helper()
	b, err := build.New(config)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := b.Run(ctx); err != nil {
			t.Errorf("run: %v", err)
		}
	})
	t.Cleanup(running.Wait)
	return b, func() {
		cancel()
		running.Wait()
	}
}

// TestTheCacheAfterAPowerCut: a cache that was not synced is discarded, and a cache that was synced is kept.
func TestTheCacheAfterAPowerCut(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	disk := powercut.NewDisk(t)
	config := newRack(t).config(disk.Dir, cgroupName(t))
	b, stop := runBuilder(t, config)
	cut := func() {
		disk.Cut()
		stop()
		disk.Restore()
		b, stop = runBuilder(t, config)
	}
	// This stage has no overlay mount, whose removal would sync the file system.
	const page = "FROM scratch AS page\nCOPY index.html /\n"
	const check = page + "FROM busybox\nCOPY --from=page /index.html /\nRUN echo page=$(cat /index.html)\n"
	run := func(dockerfile string) string {
		t.Helper()
		j, out := job(source{"Dockerfile": dockerfile, "index.html": "three"})
		if _, err := b.Build(t.Context(), j); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return out.String()
	}

	run(page)
	// The ID is on the disk of any node that has built before, and the kernel may write the index before the files.
	syncFile(t, filepath.Join(disk.Dir, "engine/runc-overlayfs/workerid"))
	syncFile(t, filepath.Join(disk.Dir, "engine/cache.db"))
	cut()
	if out := run(check); !strings.Contains(out, "page=three") {
		t.Fatalf("a build after the power cut does not see the page:\n%s", out)
	}

	eventually(t, time.Minute, func() error {
		if _, err := os.Stat(filepath.Join(disk.Dir, "unsynced")); err == nil {
			return errors.New("the cache is not synced")
		}
		return nil
	})
	syncFile(t, disk.Dir) // the builder may be just about to do that
	cut()
	out := run(check + "RUN echo again=$(cat /index.html)\n")
	if strings.Contains(out, "page=three") || !strings.Contains(out, "again=three") {
		t.Errorf("the synced cache was discarded, or is damaged:\n%s", out)
	}
}

func syncFile(t *testing.T, path string) {
	t.Helper()
	f, err := os.Open(path)
	if err == nil {
		err = errors.Join(f.Sync(), f.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
}
