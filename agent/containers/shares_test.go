package containers

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"slipway/api"
	"slipway/e2e/need"
)

// TestDirectoriesOfAFileServer: the agent mounts a directory of an NFS server only until the container is created. If
// it cannot be unmounted, the agent never deletes the files in it.
func TestDirectoriesOfAFileServer(t *testing.T) {
	c, _ := newEngine(t)
	var mounted []string
	covered := map[string]string{}
	c.nfs = func(_ context.Context, share, dir string, readOnly bool) error {
		if below := covered[dir]; below != "" {
			t.Errorf("%s covers %s", share, below)
		}
		mounted, covered[dir] = append(mounted, share), share
		if share == "files.test:/gone" {
			return mountError(unix.ENOENT)
		}
		return nil
	}
	a := granted("pone", 8080)
	a.Spec.Mounts = []api.Mount{{ID: "data", Path: "/data", Share: "files.test:/shop"}, {ID: "data", Path: "/old", Share: "old.test:/"}}
	if _, err := c.Create(t.Context(), a); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(mounted, []string{"files.test:/shop", "old.test:/"}) {
		t.Errorf("mounted %q", mounted)
	}
	if _, err := os.Stat(c.shares("pone")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the node still has it: %v", err)
	}

	broken := granted("ptwo", 8081)
	broken.Spec.Mounts = []api.Mount{{ID: "data", Path: "/data", Share: "files.test:/gone"}}
	if _, err := c.Create(t.Context(), broken); api.CodeOf(err) != api.CodeNotFound || !strings.Contains(err.Error(), "mount files.test:/gone at /data") {
		t.Errorf("a directory that the server has not: %v", err)
	}

	file := filepath.Join(c.shares("pthree"), "data", "file")
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := c.unmountShares("pthree"); err == nil {
		t.Error("a directory with files went without an error")
	}
	if _, err := os.Stat(file); err != nil {
		t.Errorf("a file of a server was removed: %v", err)
	}
}

// TestARealFileServer mounts a directory of a real NFS server.
func TestARealFileServer(t *testing.T) {
	need.Long(t)
	share := os.Getenv("SLIPWAY_NFS")
	if share == "" {
		need.Missing(t, "an NFS server: set SLIPWAY_NFS to an empty directory on it, as SERVER:/DIRECTORY")
	}
	dir := t.TempDir()
	for _, readOnly := range []bool{false, true} {
		if err := mountNFS(t.Context(), share, dir, readOnly); err != nil {
			t.Fatal(err)
		}
		err := os.WriteFile(filepath.Join(dir, "file"), []byte("kept"), 0o600)
		if (err != nil) != readOnly {
			t.Errorf("read-only %v: a write ends with %v", readOnly, err)
		}
		if b, err := os.ReadFile(filepath.Join(dir, "file")); string(b) != "kept" {
			t.Errorf("read-only %v: the file has %q, %v", readOnly, b, err)
		}
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			t.Fatal(err)
		}
	}
	if err := mountNFS(t.Context(), share+"/not-there", dir, false); api.CodeOf(err) != api.CodeNotFound {
		t.Errorf("a directory that is not there: %v", err)
	}
}

// TestMountErrorsSayWhatToDo: the code of a failed mount says whether trying again can help.
func TestMountErrorsSayWhatToDo(t *testing.T) {
	for cause, want := range map[error]api.Code{
		unix.ENODEV: api.CodeInvalid, unix.ENOENT: api.CodeNotFound, unix.EACCES: api.CodeDenied, unix.ETIMEDOUT: api.CodeUnavailable,
	} {
		if err := mountError(cause); api.CodeOf(err) != want {
			t.Errorf("%v: %v", cause, err)
		}
	}
	if err := mountError(nil); err != nil {
		t.Error(err)
	}
}
