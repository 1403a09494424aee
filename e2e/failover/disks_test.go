package failover

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// disk is an ext4 file system on a loop device, with the volumes of a node.
type disk struct {
	t   *testing.T
	dir string
}

// startOnDisks starts a rack of three nodes, each with a disk for its volumes.
func startOnDisks(t *testing.T, version string, servers int, options string) *rack {
	t.Helper()
	need.Program(t, "mkfs.ext4")
	need.Program(t, "fsfreeze")
	cfg, all := rig.Config{Servers: servers, Nodes: 3}, []*disk{}
	for i := range servers + cfg.Nodes {
		data, err := os.MkdirTemp("", "sld") // the paths of sockets must be short
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { os.RemoveAll(data) })
		if cfg.Data = append(cfg.Data, data); i >= servers {
			all = append(all, newDisk(t, filepath.Join(data, "node", "volumes")))
		}
	}
	r := startWith(t, version, cfg, options)
	r.disks = map[string]*disk{}
	for i, node := range r.Nodes() {
		r.disks[node.Name()] = all[i]
		t.Cleanup(all[i].heal) // first, or no process on it could end
	}
	return r
}

func newDisk(t *testing.T, dir string) *disk {
	d, image := &disk{t, dir}, filepath.Join(t.TempDir(), "disk")
	d.run("mkdir", "-p", dir)
	d.run("mkfs.ext4", "-q", "-m", "0", "-E", "lazy_journal_init=1", image, "4G")
	d.run("mount", "-o", "loop,noinit_itable,discard", image, dir)
	t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) }) // it is mounted
	return d
}

func (d *disk) run(args ...string) {
	d.t.Helper()
	if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
		d.t.Fatalf("%q: %v\n%s", args, err, out)
	}
}

// freeze lets every write wait.
func (d *disk) freeze() { d.run("fsfreeze", "-f", d.dir) }

// fill leaves no block free.
func (d *disk) fill() {
	filler, err := os.Create(filepath.Join(d.dir, "filler"))
	if err != nil {
		d.t.Fatal(err)
	}
	defer filler.Close()
	for at, size := int64(0), int64(1<<30); size >= 4096; {
		if syscall.Fallocate(int(filler.Fd()), 0, at, size) == nil {
			at += size
		} else {
			size /= 2
		}
	}
}

// throttle limits the bytes that each control group writes in a second; 0 for no limit.
func (d *disk) throttle(rate int) {
	var st unix.Stat_t
	if err := unix.Stat(d.dir, &st); err != nil {
		d.t.Fatal(err)
	}
	device := fmt.Sprintf("%d:%d", unix.Major(st.Dev), unix.Minor(st.Dev))
	limits := map[string]string{
		"blkio.throttle.write_bps_device": fmt.Sprint(device, " ", rate), "io.max": fmt.Sprint(device, " wbps=", rate),
	}
	if rate == 0 {
		limits["io.max"] = device + " wbps=max"
	}
	_ = filepath.WalkDir("/sys/fs/cgroup", func(path string, _ fs.DirEntry, _ error) error { // groups come and go
		if limit := limits[filepath.Base(path)]; limit != "" && filepath.Dir(path) != "/sys/fs/cgroup/blkio" {
			_ = os.WriteFile(path, []byte(limit), 0) // the test notices if the disk is not slow
		}
		return nil
	})
}

// heal ends all faults.
func (d *disk) heal() {
	_ = exec.Command("fsfreeze", "-u", d.dir).Run() // it fails unless it is frozen
	d.throttle(0)
	os.Remove(filepath.Join(d.dir, "filler"))
}
