package agent

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"slipway/api"
	"slipway/internal/space"
	"slipway/internal/space/statfs"
)

// ballastMax is enough to start the node's programs and a few hundred containers, several times over.
const ballastMax = 128 * api.MiB

// Ballast is the path of a file that holds disk space back, so that a node can start on a full disk; "" for none. The
// node keeps the file while the disk fills up, because whatever fills the disk would take that space too.
type Ballast string

// BallastOf returns the ballast of the node in a directory.
func BallastOf(dir string) Ballast { return Ballast(filepath.Join(dir, "ballast")) }

// Release gives up half of the ballast if less than that is free. The rest is for the next time.
func (b Ballast) Release() error {
	return b.shrink(func(size, _ int64) int64 { return size / 2 })
}

// lend gives up enough to start some containers, if less than that is free. Half of the ballast stays for a reboot.
func (b Ballast) lend() error {
	return b.shrink(func(size, whole int64) int64 { return min(whole/8, size-whole/2) })
}

// shrink gives up a part of the ballast, unless as much is free already. part gets its current and its full size.
func (b Ballast) shrink(part func(size, whole int64) int64) error {
	return errors.Join(b.shrinkFile(part), b.shrinkInodes(part))
}

func (b Ballast) shrinkFile(part func(size, whole int64) int64) error {
	info, err := os.Stat(string(b))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	d, err := statfs.Measure(string(b))
	if err != nil {
		return err
	}
	given := part(info.Size(), int64(ballastSize(d)))
	if int64(d.Free) >= given {
		return nil
	}
	return os.Truncate(string(b), info.Size()-given)
}

func ballastSize(d space.Disk) api.Bytes { return min(d.At(space.Full), ballastMax) }

// fill brings the ballast to its full size if the disk has room for that.
func (b Ballast) fill() error { return errors.Join(b.fillFile(), b.fillInodes()) }

func (b Ballast) fillFile() error {
	if b == "" {
		return nil
	}
	d, err := statfs.Measure(filepath.Dir(string(b)))
	size := ballastSize(d)
	if err != nil || size == 0 || d.Room() < size {
		return err
	}
	if info, err := os.Stat(string(b)); err == nil && info.Size() >= int64(size) {
		return nil
	}
	f, err := os.OpenFile(string(b), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := unix.Fallocate(int(f.Fd()), 0, 0, int64(size)); err != nil && !errors.Is(err, errors.ErrUnsupported) {
		return fmt.Errorf("reserve %s in %s: %w", size, b, err)
	}
	return nil
}
