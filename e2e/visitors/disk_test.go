package visitors

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// disk is an ext4 file system on a loop device, with the data of one server or agent.
type disk struct {
	dir string
	// keeper thaws and unmounts the disk when leash is closed, which also happens if the test is killed.
	keeper *exec.Cmd
	leash  io.Closer
}

// shell runs a script in which $0 is the mount point.
func (d *disk) shell(script string) error {
	if out, err := exec.Command("sh", "-ec", script, d.dir).CombinedOutput(); err != nil {
		return fmt.Errorf("%s in %s: %w: %s", script, d.dir, err, out)
	}
	return nil
}

// mount creates an empty file system. Without barriers, racks do not wait for each other's writes to the real disk.
func (d *disk) mount() (err error) {
	d.keeper = exec.Command("sh", "-c", `cat; mountpoint -q "$0" || exit 0; fsfreeze -u "$0"; umount -l "$0"`, d.dir)
	d.keeper.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if d.leash, err = d.keeper.StdinPipe(); err != nil {
		return err
	}
	if err := d.keeper.Start(); err != nil {
		return err
	}
	return d.shell(`mkdir -p "$0"
		mkfs.ext4 -q -m 0 -N 200000 -E lazy_journal_init=1 "$0.img" 32G
		mount -o loop,noinit_itable,nobarrier,errors=remount-ro "$0.img" "$0"
		rm "$0.img"`)
}

func (d *disk) unmount() error { return errors.Join(d.leash.Close(), d.keeper.Wait()) }

func (d *disk) freeze() error { return d.shell(`mountpoint -q "$0"; fsfreeze -f "$0"`) }

func (d *disk) thaw() error { return d.shell(`fsfreeze -u "$0"`) }

// abort makes the file system read-only, as the kernel does after an I/O error. Only replace repairs that.
func (d *disk) abort() error {
	return d.shell(`sync -f "$0"; mount -o remount,abort "$0"; ! touch "$0/probe"`)
}

// replace copies the files to a new file system. The machine must be off.
func (d *disk) replace() error {
	if err := d.shell(`cp -a "$0/data" "$0.saved"`); err != nil {
		return err
	}
	return errors.Join(d.unmount(), d.mount(), d.shell(`mv "$0.saved" "$0/data"`))
}

// fill leaves no block free. The blocks are only reserved, so they take no space on the real disk.
func (d *disk) fill() error {
	filler, err := os.Create(filepath.Join(d.dir, "filler"))
	if err != nil {
		return err
	}
	defer filler.Close()
	var at int64
	for size := int64(1 << 30); size >= 4096; {
		switch err := syscall.Fallocate(int(filler.Fd()), 0, at, size); err {
		case nil:
			at += size
		case syscall.ENOSPC:
			size /= 2
		case syscall.EINTR:
		default:
			return err
		}
	}
	return nil
}

func (d *disk) free() error { return os.Remove(filepath.Join(d.dir, "filler")) }
