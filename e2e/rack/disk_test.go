package rack

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// diskSize is what a rack with a disk of its own gets: room for a few small images.
const diskSize = "size=400m"

// ballast is a file that takes the space of the rack's disk.
type ballast struct {
	rack *rack
	file *os.File
	size int64
}

func (r *rack) ballast() *ballast {
	r.T.Helper()
	f, err := os.Create(r.node.Data + "/ballast")
	if err != nil {
		r.T.Fatal(err)
	}
	return &ballast{rack: r, file: f}
}

// fill takes all that is free.
func (b *ballast) fill() {
	b.rack.T.Helper()
	b.rack.Await("full disk", 10*time.Second, func() (string, bool) {
		var st syscall.Statfs_t
		if err := syscall.Statfs(b.rack.node.Data, &st); err != nil {
			b.rack.T.Fatal(err)
		}
		free := int64(st.Bavail) * st.Bsize
		if free == 0 {
			return "", true
		}
		// The rack may have taken some of it meanwhile.
		err := syscall.Fallocate(int(b.file.Fd()), 0, b.size, free)
		if err != nil && !errors.Is(err, syscall.ENOSPC) {
			b.rack.T.Fatal(err)
		}
		b.size += free // also after an error: ext4 keeps the part that it could allocate
		return fmt.Sprint(free, " bytes are free"), false
	})
}

// remove gives the space back.
func (b *ballast) remove() {
	b.rack.T.Helper()
	if err := errors.Join(b.file.Close(), os.Remove(b.file.Name())); err != nil {
		b.rack.T.Fatal(err)
	}
}

// TestFullDisk fills the disk that servers, images, volumes and logs share.
func TestFullDisk(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	disk := t.TempDir()
	if err := syscall.Mount("slipway-e2e", disk, "tmpfs", 0, diskSize); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(disk, syscall.MNT_DETACH); err != nil {
			t.Errorf("something uses the disk of the rack: %v", err)
		}
	})
	r := startWith(t, rig.Config{Place: rig.InOneProcess, Data: []string{disk}})
	// The vault stores nothing on so small a disk, so a deployment of another image would get no backup.
	src := r.source("shop", 1, "    backups: 0\n    volumes:\n      - /data\n")
	r.Must("deploy", src, "-a", "shop")
	r.appFillsDisk()
	r.fillsDuringBuild(src)
	r.fillsDuringDeploy()
}

// appFillsDisk lets a process write until the disk is full.
func (r *rack) appFillsDisk() {
	before := r.settled("shop", 1)
	if got := r.ask("shop", "/fill"); !strings.Contains(got, "no space left on device") {
		r.T.Fatalf("the app filled the disk and answered %q", got)
	}
	out, code := "", 0
	big := strings.Repeat("x", 32<<10)
	r.Await("refusal", 20*time.Second, func() (string, bool) { // some changes may still fit
		r.ask("shop", "/fill") // the node deletes its build cache to make room
		out, code = r.Slipway("env", "set", "VERSION="+big, "-a", "shop")
		big = big[1:] // the same change would not be one
		return out, code != 0
	})
	contains(r.T, "env set", out, "is full and the change was not stored", "free space", "no space left on device")
	// The rack still leads, tells and helps: the servers have a reserve.
	if out := r.Must("exec", "web", "-a", "shop", "--", "/testapp", "env", "VERSION"); out != "one\n" {
		r.T.Errorf("with a full disk exec prints %q", out)
	}
	contains(r.T, "ps", r.Must("ps", "-a", "shop"), "running")
	// What runs is not touched, and what it says while nothing can be stored does not stop it.
	for range 200 {
		r.ask("shop", "/say?text=a-line-for-a-full-disk")
	}
	if got := r.get("shop"); got != "one GET 0\n" {
		r.T.Errorf("with a full disk the app answers %q", got)
	}
	if got := r.ask("shop", "/empty"); !strings.Contains(got, "nil") {
		r.T.Fatalf("the app emptied the disk and answered %q", got)
	}
	// The rack goes on by itself.
	r.Await("change that is stored", 20*time.Second, func() (string, bool) {
		out, code := r.Slipway("env", "set", "VERSION=two", "--promote", "-a", "shop")
		return out, code == 0
	})
	if got := r.get("shop"); got != "two GET 0\n" {
		r.T.Errorf("after the disk was emptied the app answers %q", got)
	}
	if after := r.settled("shop", 1); ids(after) == ids(before) {
		r.T.Errorf("the promotion replaced nothing: %s", ids(after))
	}
}

// fillsDuringBuild leaves the servers enough, and builds too little.
func (r *rack) fillsDuringBuild(src string) {
	good := readFile(r.T, src+"/Dockerfile")
	writeFile(r.T, src+"/Dockerfile", "FROM scratch\nCOPY testapp /testapp\nRUN [\"/testapp\", \"fill\", \"/big\"]\nENTRYPOINT [\"/testapp\"]\n")
	builds := len(document[[]api.BuildInfo](r, "builds", "-a", "shop", "--json"))
	out, code := r.Slipway("deploy", src, "-a", "shop")
	if code == 0 {
		r.T.Errorf("a build that fills the disk succeeded:\n%s", out)
	}
	contains(r.T, "deploy", out[max(0, strings.LastIndex(out, "ERROR:")):], "no space left on device")
	writeFile(r.T, src+"/Dockerfile", good+"LABEL after=full\n")
	r.Await("build after the full disk", time.Minute, func() (string, bool) {
		out, code := r.Slipway("deploy", src, "-a", "shop")
		return out, code == 0
	})
	if n := len(document[[]api.BuildInfo](r, "builds", "-a", "shop", "--json")); n < builds+2 {
		r.T.Errorf("%d builds are known, before the full disk it were %d", n, builds)
	}
}

// fillsDuringDeploy leaves too little for an image or a log of a new process.
func (r *rack) fillsDuringDeploy() {
	before := r.settled("shop", 1)
	b, version, tries, out := r.ballast(), "", 0, ""
	r.Await("deployment that fails on a full disk", 2*time.Minute, func() (string, bool) {
		b.fill() // the rack gives some back while it removes what earlier deployments have left
		tries++
		version = r.get("shop")
		code := 0
		out, code = r.Slipway("env", "set", fmt.Sprint("VERSION=three", tries), "--promote", "-a", "shop")
		return out, code != 0
	})
	contains(r.T, "env set --promote", out, "no space left on device")
	if got := r.get("shop"); got != version {
		r.T.Errorf("with a full disk the app answers %q", got)
	}
	b.remove()
	r.Await("deployment after the full disk", time.Minute, func() (string, bool) {
		out, code := r.Slipway("env", "set", "VERSION=four", "--promote", "-a", "shop")
		return out, code == 0
	})
	if got := r.get("shop"); got != "four GET 0\n" {
		r.T.Errorf("after the disk was emptied the app answers %q", got)
	}
	if after := r.settled("shop", 1); ids(after) == ids(before) {
		r.T.Errorf("the promotion replaced nothing: %s", ids(after))
	}
}
