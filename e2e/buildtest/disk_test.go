package buildtest

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"slipway/agent/build"
	"slipway/api"
	"slipway/e2e/need"
	"slipway/internal/space"
	"slipway/server/blobs/registry"
)

// smallDisk mounts a small disk at a directory until the test ends.
func smallDisk(t *testing.T, dir, size string) {
	t.Helper()
	need.Root(t)
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size="+size); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Errorf("unmount: %v", err)
		}
	})
}

// TestFullDisk fills the builder's disk in several ways. Each time the error says so, the cache of earlier builds
// survives, and the next build works.
func TestFullDisk(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := newRack(t)
	b := newBuilder(t, r, func(c *build.Config) {
		smallDisk(t, c.Root, "192m")
		c.Memory = 2 * api.GiB // the small disk is in memory, which counts too
		c.Source.Ratio = 1 << 20
	})
	sound := source{"Dockerfile": "FROM busybox\nRUN head -c 16 /dev/urandom > /random && echo first step ran\nCOPY main /main\nRUN echo the file says $(cat /main)\n", "main": "one"}
	ran := regexp.MustCompile(`(?m)^#\d+ first step ran`)
	build := func(s source) (api.Image, *output, error) {
		j, out := job(s)
		images, err := b.Build(t.Context(), j)
		return images["web"], out, err
	}
	before, out, err := build(sound)
	if err != nil || !ran.MatchString(out.String()) {
		t.Fatalf("%v\n%s", err, out)
	}
	for i, c := range []struct {
		name   string
		source source
	}{
		{"a step", source{"Dockerfile": "FROM busybox\nRUN dd if=/dev/zero of=/big bs=1M count=400\n"}},
		{"a source", source{"Dockerfile": "FROM busybox\n", "big": strings.Repeat("0123456789abcdef", 13<<20)}},
		{"what a step keeps", source{"Dockerfile": "FROM busybox\nRUN --mount=type=cache,target=/c dd if=/dev/zero of=/c/big bs=1M count=400\n"}},
	} {
		_, out, err := build(c.source)
		if api.CodeOf(err) != api.CodeExhausted || !strings.Contains(fmt.Sprint(err), "the disk of the builder is full") {
			t.Errorf("%s: code %q: %.500v\n%s", c.name, api.CodeOf(err), err, out)
		}
		again, out, err := build(sound)
		if err != nil || again != before || ran.MatchString(out.String()) {
			t.Errorf("after %s: %+v, want %+v; %v\n%s", c.name, again, before, err, out)
		}
		edited := source{"Dockerfile": sound["Dockerfile"], "main": fmt.Sprintf("%03d", i)}
		if _, out, err := build(edited); err != nil || !strings.Contains(out.String(), fmt.Sprintf("the file says %03d", i)) {
			t.Errorf("an edit after %s: %v\n%s", c.name, err, out)
		}
	}
}

// TestFullRegistry: when the disk of the registry is full, a build fails with an error that says so.
func TestFullRegistry(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	r := newRack(t)
	noRoom := func(string) (space.Disk, error) { return space.Disk{Size: 1 << 30}, nil }
	full, err := registry.New(registry.Config{Root: r.root, HTTPSecret: "s", Measure: noRoom, Authorize: func(_, _, _, _ string) error { return nil }})
	if err != nil {
		t.Fatal(err)
	}
	b := newBuilder(t, r)
	j, out := job(source{"Dockerfile": "FROM busybox\nRUN echo built\n"})
	if _, err := b.Build(t.Context(), j); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	r.switchTo(full)
	for _, service := range []api.ServiceSpec{
		{Name: "web", Build: &api.BuildSpec{Path: "."}}, {Name: "db", Image: "rack.internal/library/busybox"},
	} {
		j, out := job(source{"Dockerfile": "FROM busybox\nRUN echo built again\n"}, service)
		if _, err := b.Build(t.Context(), j); api.CodeOf(err) != api.CodeExhausted || !strings.Contains(err.Error(), "disk of the rack's registry") {
			t.Errorf("%s: code %q: %v\n%s", service.Name, api.CodeOf(err), err, out)
		}
	}
}

// TestCacheIsTrimmed: a cache shrinks without a build, keeps its newest entries, and is measured without the engine.
// It also shrinks when not one byte is free.
func TestCacheIsTrimmed(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	var root string
	b := newBuilder(t, newRack(t), func(c *build.Config) {
		smallDisk(t, c.Root, "256m")
		root = c.Root
		c.Idle = time.Second
	})
	step := func(i int) api.Image {
		j, out := job(source{"Dockerfile": fmt.Sprintf("FROM busybox\nRUN head -c 10000000 /dev/urandom > /%d\n", i)})
		images, err := b.Build(t.Context(), j)
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return images["web"]
	}
	halve := func(before func()) {
		eventually(t, time.Minute, func() error {
			if b.Awake() {
				return errors.New("the engine still runs")
			}
			return nil
		})
		before()
		use, err := b.CacheUse(t.Context())
		if err != nil || b.Awake() || use.Reclaimable < 10*api.MiB {
			t.Fatalf("the cache is %+v, %v; engine started: %v", use, err, b.Awake())
		}
		err = b.TrimCache(t.Context(), use.Size/2)
		if left := diskUse(t, filepath.Join(root, "engine")); err != nil || left > use.Size/2+2*api.MiB {
			t.Fatalf("%s of %s are left: %v", left, use.Size, err)
		}
	}
	var newest api.Image
	for i := range 4 {
		newest = step(i)
	}
	halve(func() {})
	if step(3) != newest {
		t.Error("the newest entry of the cache is gone")
	}
	filler := filepath.Join(root, "filler")
	halve(func() {
		if err := os.WriteFile(filler, make([]byte, 256*api.MiB), 0o600); !errors.Is(err, syscall.ENOSPC) {
			t.Fatalf("the disk is not full: %v", err)
		}
	})
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	step(4)
}

// diskUse returns the size of all files below a directory.
func diskUse(t *testing.T, dir string) (n api.Bytes) {
	t.Helper()
	_ = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return nil //nolint:nilerr // the file may be removed in the meantime
		}
		if info, err := d.Info(); err == nil {
			n += api.Bytes(info.Size())
		}
		return nil
	})
	return n
}
