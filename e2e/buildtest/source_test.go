package buildtest

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"slipway/agent/build"
	"slipway/e2e/need"
)

// TestEditOfTheSameSizeIsSeen: a build notices an edit that changes neither the size nor the time of a file.
func TestEditOfTheSameSizeIsSeen(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	b := newBuilder(t, newRack(t))
	for _, text := range []string{"one", "two", "one"} {
		j, out := job(source{"Dockerfile": "FROM busybox\nCOPY main /main\nRUN echo the file says $(cat /main)\n", "main": text})
		if _, err := b.Build(t.Context(), j); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		if text == "two" && !strings.Contains(out.String(), "the file says two") {
			t.Fatalf("the edit was not built:\n%s", out)
		}
	}
}

func TestImagesHaveTheirOwnDockerignore(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	b := newBuilder(t, newRack(t))
	j, out := job(source{
		"Dockerfile": "FROM busybox\nCOPY . /src\nRUN ls /src\n", "one.txt": "", "two.txt": "",
		"Dockerfile.dockerignore": "one.txt\n", ".dockerignore": "two.txt\n",
	})
	if _, err := b.Build(t.Context(), j); err != nil || strings.Contains(out.String(), "one.txt") || !strings.Contains(out.String(), "two.txt") {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestEditIsSeenAfterTheEngineDied: the engine dies when it has an edited file, but not yet all that follow. The next
// build must not take the step with the old file from the cache.
func TestEditIsSeenAfterTheEngineDied(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	var root string
	b := newBuilder(t, newRack(t), func(c *build.Config) { root = c.Root })
	files := source{"Dockerfile": "FROM busybox\nCOPY a /a\nCOPY z* /z/\n", "a": "one", "z": ""}
	j, out := job(files)
	if _, err := b.Build(t.Context(), j); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	engine := processes(t, "environ", "TMPDIR="+root+"/")
	if len(engine) != 1 {
		t.Fatalf("engines: %v", engine)
	}
	files["a"] = "two"
	long := maps.Clone(files)
	for i := range 5000 {
		long[fmt.Sprint("z", i)] = "x"
	}
	j, _ = job(long)
	ended := make(chan error, 1)
	go func() { _, err := b.Build(t.Context(), j); ended <- err }()
	eventually(t, time.Minute, func() error {
		copies, _ := filepath.Glob(root + "/engine/*/snapshots/snapshots/*/fs/a")
		for _, file := range copies {
			info, err := os.Stat(file)
			if text, _ := os.ReadFile(file); err == nil && string(text) == "two" && info.ModTime().Unix() == 1e9 {
				return syscall.Kill(engine[0], syscall.SIGKILL)
			}
		}
		return errors.New("the engine does not have the edit")
	})
	if err := <-ended; err == nil {
		t.Log("the build was over before the engine died")
	} else if !strings.Contains(err.Error(), "the build engine ended") {
		t.Errorf("the error does not name the cause: %v", err)
	}
	j, out = job(files)
	files["Dockerfile"] += "RUN echo the image has $(cat /a)\n"
	if _, err := b.Build(t.Context(), j); err != nil || !strings.Contains(out.String(), "the image has two") {
		t.Errorf("%v\n%s", err, out)
	}
}
