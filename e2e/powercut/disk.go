package powercut

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"slipway/e2e/need"
)

// Disk is a file system on a loop device.
type Disk struct {
	// Dir is where it is mounted. The path is short enough for sockets.
	Dir string

	t     *testing.T
	image string
}

// NewDisk mounts an empty file system until the test ends.
func NewDisk(t *testing.T) *Disk {
	t.Helper()
	need.Root(t)
	need.Program(t, "mkfs.ext4")
	dir, err := os.MkdirTemp("", "slp")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.Remove(dir) })
	d := &Disk{Dir: dir, t: t, image: filepath.Join(t.TempDir(), "disk")}
	d.run("mkfs.ext4", "-q", "-m", "0", "-E", "lazy_journal_init=1", d.image, "8G")
	d.mount()
	t.Cleanup(d.unmount)
	return d
}

// Cut stops the file system without writing its journal or its cached data. All later writes fail.
func (d *Disk) Cut() {
	d.t.Helper()
	const (
		shutdown = 0x8004587d // FS_IOC_SHUTDOWN
		noFlush  = 2          // EXT4_GOING_FLAGS_NOLOGFLUSH
	)
	dir, err := os.Open(d.Dir)
	if err != nil {
		d.t.Fatal(err)
	}
	defer dir.Close()
	if err := unix.IoctlSetPointerInt(int(dir.Fd()), shutdown, noFlush); err != nil {
		d.t.Fatalf("shut %s down: %v", d.Dir, err)
	}
}

// Restore mounts what was on the disk at the time of Cut. It uses a copy of the image, because another mount namespace
// may still hold the old loop device.
func (d *Disk) Restore() {
	d.t.Helper()
	d.run("cp", "--sparse=always", d.image, d.image+".next")
	d.unmount()
	d.run("mv", d.image+".next", d.image)
	d.mount()
}

// mount keeps the kernel from committing the journal by itself during the test.
func (d *Disk) mount() { d.run("mount", "-o", "loop,noinit_itable,commit=600", d.image, d.Dir) }

func (d *Disk) unmount() { d.run("umount", "--lazy", d.Dir) }

func (d *Disk) run(args ...string) {
	d.t.Helper()
	if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
		d.t.Fatalf("%q: %v\n%s", args, err, out)
	}
}
