package cluster

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// smallDisk mounts an ext4 file system of 2 GiB until the test ends, and returns its directory.
func smallDisk(t *testing.T) (dir string) {
	t.Helper()
	return loopDisk(t, "2G")
}

// loopDisk is smallDisk with any size. Its image is sparse.
func loopDisk(t *testing.T, size string) (dir string) {
	t.Helper()
	dir, err := os.MkdirTemp("", "sld")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.Remove(dir) })
	image := filepath.Join(t.TempDir(), "disk")
	for _, args := range [][]string{{"mkfs.ext4", "-q", "-m", "0", image, size}, {"mount", "-o", "loop,noinit_itable", image, dir}} {
		if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", args, err, out)
		}
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	return dir
}

// allocate makes a file that takes so much space.
func allocate(t *testing.T, path string, size int64) {
	t.Helper()
	f, err := os.Create(path)
	if err == nil {
		defer f.Close()
		err = syscall.Fallocate(int(f.Fd()), 0, 0, size)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// fillTo makes a file that leaves some percent of its disk free.
func fillTo(t *testing.T, path string, percent int64) {
	t.Helper()
	var st syscall.Statfs_t
	if err := syscall.Statfs(filepath.Dir(path), &st); err != nil {
		t.Fatal(err)
	}
	allocate(t, path, (int64(st.Bavail)-int64(st.Blocks)*percent/100)*st.Bsize)
}

// says waits until a command prints all of some texts, whatever its exit code.
func (r *rack) says(command string, texts ...string) {
	r.T.Helper()
	r.Await(fmt.Sprintf("%q from slipway %s", texts, command), time.Minute, func() (string, bool) {
		out, _ := r.Slipway(strings.Fields(command)...)
		for _, text := range texts {
			if !strings.Contains(out, text) {
				return out, false
			}
		}
		return out, true
	})
}

// only waits until an app has one process, which is ready and not the one before, and returns it.
func (r *rack) only(app api.AppName, before api.ProcessID) (id api.ProcessID) {
	r.T.Helper()
	r.Await("new process of "+string(app), time.Minute, func() (string, bool) {
		list, err := r.Processes(r.T.Context(), client.ProcessFilter{App: app})
		if len(list) == 1 && list[0].Ready && list[0].ID != before {
			id = list[0].ID
		}
		return fmt.Sprintf("%+v, %v", list, err), id != ""
	})
	return id
}

// TestTheDiskOfANodeFills: a database outgrows its storage, a process fills the rest of the disk, and then something else
// does. The rack says so each time, ends the process, and keeps the database.
func TestTheDiskOfANodeFills(t *testing.T) {
	need.Long(t)
	t.Parallel()
	disk := smallDisk(t)
	r := &rack{rig.Start(t, rig.Config{Servers: 1, Nodes: 1, Data: []string{t.TempDir(), disk}})}
	r.deploy("shop", 1)
	r.BaseImages("postgres")
	r.Must("rack", "resources", "create", "postgres", "--name", "store", "version=15", "cpu=50", "mem=128", "storage=1")
	web, database := r.only("shop", ""), r.only("store", "")
	const events = "events --all --last 200"

	var data string
	_ = filepath.WalkDir(filepath.Join(disk, "node/volumes"), func(path string, e fs.DirEntry, _ error) error {
		if e != nil && e.Name() == "pg_wal" {
			data = filepath.Dir(path)
		}
		return nil
	})
	allocate(t, filepath.Join(data, "large"), int64(api.GiB))
	fillTo(t, filepath.Join(disk, "first"), 17)
	r.says(events, "node.disk_filling", "volume.oversized", "and its storage is 1 GiB")
	r.says("status", "the disk on node node1 is filling", "store is using more storage than it reserved")
	r.says("nodes info node1", "% used, ", "resource-store of store takes 1.", "and has a storage of 1 GiB")

	r.Slipway("exec", "web", "-a", "shop", "--", "/testapp", "fill", "/large")
	r.says("why -a shop "+string(web), "the disk of its node is", "outside of volumes")
	r.only("shop", web)

	r.Await("room", time.Minute, func() (string, bool) {
		n, err := r.Node(t.Context(), "node1")
		return fmt.Sprint(n.Node.Disk, err), err == nil && !n.Node.DiskAtLeast(api.DiskNearlyFull)
	})
	fillTo(t, filepath.Join(disk, "second"), 5)
	r.says("nodes", "ready, disk nearly full")
	r.says("metrics --rack-wide --json --query slipway_node_disk_free_bytes/slipway_node_disk_bytes<0.1", "node1")
	r.Must("scale", "web", "--count", "2", "-a", "shop") // the only node uses the space that it has left
	// Postgres ends by itself if it needs a file for its WAL while the disk is full. The rack must not end it.
	if now := r.only("store", ""); now != database {
		if why := r.Must("why", "-a", "store", string(database)); strings.Contains(why, "the disk of its node is") {
			t.Errorf("the rack has ended the database:\n%s", why)
		}
		database = now
	}
	r.Must("ps", "stop", string(database), "-a", "store")
	r.only("store", database)

	for _, file := range []string{filepath.Join(disk, "first"), filepath.Join(disk, "second"), filepath.Join(data, "large")} {
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
	r.says(events, "node.disk_fine")
	r.complete("shop", 2)
	r.Await("status without disks", time.Minute, func() (string, bool) {
		out, _ := r.Slipway("status")
		return out, !strings.Contains(out, "disk") && !strings.Contains(out, "storage")
	})
}
