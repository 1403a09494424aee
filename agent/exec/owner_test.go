package exec

import (
	"archive/tar"
	"errors"
	"os"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"slipway/e2e/need"
)

// TestACopyNeedsNoRightToChangeOwners: to the files, this thread is nobody, as root is on NFS with root_squash.
func TestACopyNeedsNoRightToChangeOwners(t *testing.T) {
	need.Root(t)
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	if err := root.Chmod(".", 0o777); err != nil {
		t.Fatal(err)
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if err := unix.Setfsuid(65534); err != nil {
		t.Fatal(err)
	}
	defer unix.Setfsuid(0) //nolint:errcheck // the call never fails
	for _, name := range []string{"file", "dir/file"} {
		if err := unpack(root, name, &tar.Header{Typeflag: tar.TypeReg, Mode: 0o644}, strings.NewReader("new")); err != nil {
			t.Fatal(err)
		}
		if text, err := root.ReadFile(name); string(text) != "new" {
			t.Errorf("%s has %q: %v", name, text, err)
		}
	}
	if err := root.Lchown("file", 0, 0); !errors.Is(err, syscall.EPERM) {
		need.Missing(t, "a kernel that keeps a thread without CAP_CHOWN from changing owners: %v", err)
	}
}
