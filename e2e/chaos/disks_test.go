package chaos

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"slipway/e2e/await"
	"slipway/e2e/need"
)

// diskSize is the size of a machine's file system. Its image only takes the space that was written.
const diskSize = 2 << 30

// blockSize is the smallest space that a file takes on it.
const blockSize = 4 << 10

// disk is a separate file system that can be frozen. Writes then wait, as for a disk that does not respond.
type disk struct {
	path  string
	image string // "" if no file system could be created; the disk is then never frozen
}

// newDisk creates a file system in a file, and mounts it.
func newDisk(path, image string) (*disk, error) {
	d := &disk{path: path, image: image}
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, err
	}
	f, err := os.Create(d.image)
	if err != nil {
		return nil, err
	}
	if err := f.Truncate(diskSize); err != nil {
		return nil, err
	}
	if err := f.Close(); err != nil {
		return nil, err
	}
	err = run("mkfs.ext4", "-q", "-E", "lazy_itable_init=1,lazy_journal_init=1", d.image)
	if err == nil {
		err = d.mount()
	}
	if err != nil {
		d.image = ""
	}
	return d, err
}

// shared prepares a directory for mounts that all hosts see: they appear and disappear everywhere.
func shared(path string) (end func() error, err error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, err
	}
	if err := run("mount", "--bind", path, path); err != nil {
		return nil, err
	}
	return func() error { return unmount(path) }, run("mount", "--make-shared", path)
}

// unmount waits while the file system is busy. A program that another goroutine starts has all files that this process
// had open, until it runs.
func unmount(path string) (err error) {
	await.Until(time.Minute, func() (string, bool) {
		err = unix.Unmount(path, 0)
		return "", !errors.Is(err, unix.EBUSY)
	})
	if err != nil {
		return fmt.Errorf("unmount %s: %w", path, err)
	}
	return nil
}

func run(name string, args ...string) error {
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}

// mount mounts the file system through a new loop device. Another mount namespace can still hold the old device, with
// the file system that was shut down. Mounting that device again would return this file system, which no longer works.
func (d *disk) mount() error {
	out, err := exec.Command("losetup", "--find", "--show", d.image).Output()
	if err != nil {
		return fmt.Errorf("losetup %s: %w", d.image, err)
	}
	device := strings.TrimSpace(string(out))
	// The kernel removes the detached device when it is unmounted.
	return errors.Join(run("mount", device, d.path), run("losetup", "--detach", device))
}

// close unmounts the file system.
func (d *disk) close() error {
	if d.image == "" {
		return nil
	}
	return unmount(d.path)
}

// lose removes what was written but not synced, like a loss of power. No file on the disk may be open.
func (d *disk) lose() error {
	if d.image == "" {
		return nil
	}
	const shutdown, noFlush = 0x8004587d, 2 // FS_IOC_SHUTDOWN, EXT4_GOING_FLAGS_NOLOGFLUSH
	dir, err := os.Open(d.path)
	if err != nil {
		return err
	}
	err = unix.IoctlSetPointerInt(int(dir.Fd()), shutdown, noFlush)
	dir.Close()
	if err != nil {
		return fmt.Errorf("shut %s down: %w", d.path, err)
	}
	if err := d.close(); err != nil {
		return err
	}
	if err := d.leaveOldDevice(); err != nil {
		return err
	}
	return d.mount()
}

// leaveOldDevice replaces the image by a copy if another mount namespace still holds its loop device. The kernel writes
// the cached blocks of that device back later, over those of the next mount.
func (d *disk) leaveOldDevice() error {
	held, err := exec.Command("losetup", "--associated", d.image).Output()
	if err != nil || len(held) == 0 {
		return err
	}
	if err := run("cp", "--sparse=always", d.image, d.image+".next"); err != nil {
		return err
	}
	return os.Rename(d.image+".next", d.image)
}

// fill leaves no free space on the disk until end is called.
func (d *disk) fill() (end func() error, err error) {
	path := filepath.Join(d.path, "full")
	f, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	for size, at := int64(diskSize), int64(0); size >= blockSize; {
		switch err := syscall.Fallocate(int(f.Fd()), 0, at, size); {
		case err == nil:
			at += size
		case errors.Is(err, syscall.ENOSPC):
			size /= 2
		case !errors.Is(err, syscall.EINTR):
			return nil, fmt.Errorf("fill %s: %w", filepath.Base(d.path), err)
		}
	}
	return func() error { return os.Remove(path) }, nil
}

// stall freezes the disk again and again, for up to each at a time, and for hold in total. end waits until the disk
// works again. A separate program does this, so that the disk does not stay frozen if this program ends.
func (d *disk) stall(r *rand.Rand, hold, each time.Duration) (end func() error, err error) {
	const script = `while read t; do fsfreeze -f "$1" || exit 1; sleep "$t"; fsfreeze -u "$1" || exit 1; sleep 0.01; done`
	var times strings.Builder
	for sum := time.Duration(0); sum < hold; {
		t := min(between(r, each/4, each), hold-sum)
		fmt.Fprintf(&times, "%.3f\n", t.Seconds())
		sum += max(t, time.Millisecond)
	}
	var out strings.Builder
	cmd := exec.Command("sh", "-c", script, "stall", d.path)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(times.String()), &out, &out
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	return func() error {
		if err := cmd.Wait(); err != nil {
			return fmt.Errorf("stall %s: %w: %s", filepath.Base(d.path), err, out.String())
		}
		return nil
	}, nil
}

// TestDisksDoWhatTheySay: after a loss of power, a disk has what was synced and nothing else. A full disk refuses
// writes, and a frozen one delays them.
func TestDisksDoWhatTheySay(t *testing.T) {
	need.Root(t)
	need.Program(t, "mkfs.ext4")
	d, err := newDisk(filepath.Join(t.TempDir(), "disk"), filepath.Join(t.TempDir(), "disk.img"))
	if err != nil {
		need.Missing(t, "a loop device: %v", err)
	}
	defer func() {
		if err := d.close(); err != nil {
			t.Error(err)
		}
	}()
	put := func(name string, sync bool) error {
		f, err := os.Create(filepath.Join(d.path, name))
		if err != nil {
			return err
		}
		if _, err = f.Write(make([]byte, 2*blockSize)); err == nil && sync {
			err = f.Sync()
		}
		return errors.Join(err, f.Close())
	}
	held, err := os.Open(d.path) // as by a program that starts
	if err != nil {
		t.Fatal(err)
	}
	time.AfterFunc(300*time.Millisecond, func() { held.Close() })
	if err := errors.Join(put("synced", true), put("not", false), d.lose()); err != nil {
		t.Fatal(err)
	}
	if b, err := os.ReadFile(filepath.Join(d.path, "synced")); err != nil || len(b) != 2*blockSize {
		t.Errorf("of what was synced, %d bytes are left: %v", len(b), err)
	}
	if b, err := os.ReadFile(filepath.Join(d.path, "not")); err == nil && len(b) > 0 {
		t.Errorf("of what was not synced, %d bytes are left", len(b))
	}
	end, err := d.fill()
	if err != nil {
		t.Fatal(err)
	}
	if err := put("more", true); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("a write to a full disk: %v", err)
	}
	if err := errors.Join(end(), put("more", true)); err != nil {
		t.Errorf("a write after it was full: %v", err)
	}
	const hold = 300 * time.Millisecond
	end, err = d.stall(rand.New(rand.NewPCG(1, 1)), hold, hold)
	if err != nil {
		t.Fatal(err)
	}
	var longest time.Duration
	ended := make(chan error, 1)
	go func() { ended <- end() }()
	for len(ended) == 0 {
		at := time.Now()
		if err := put("more", true); err != nil {
			t.Fatal(err)
		}
		longest = max(longest, time.Since(at))
	}
	if err := <-ended; err != nil || longest < hold/5 {
		t.Errorf("nobody waited for more than %s: %v", longest, err)
	}
}
