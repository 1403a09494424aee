package agent

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"slipway/api"
	"slipway/e2e/virtual"
	"slipway/internal/diskquery"
	"slipway/internal/space"
	"slipway/runtime"
	"slipway/runtime/fake"
)

// onePercent is that of a fakeDisk, and the size of each of its images.
const onePercent = 400 * api.MiB

// fakeDisk is a node's disk, with its build cache and its logs.
type fakeDisk struct {
	builder
	noLogs
	engine *fake.Engine

	mu sync.Mutex
	diskState
}

type diskState struct {
	data, cache, logs api.Bytes
	usedInodes        int64 // of 1000
	cacheFails        bool
	trims, logScans   int
}

func (d *fakeDisk) with(change func(*diskState)) diskState {
	d.mu.Lock()
	defer d.mu.Unlock()
	change(&d.diskState)
	return d.diskState
}

func (d *fakeDisk) state() diskState { return d.with(func(*diskState) {}) }

func (d *fakeDisk) images() int {
	list, _ := d.engine.ListImages(context.Background()) // the list is complete even with an error
	return len(list)
}

func (d *fakeDisk) measure(string) (space.Disk, error) {
	s := d.state()
	used := s.data + s.cache + s.logs + api.Bytes(d.images())*onePercent
	return space.Disk{ID: "disk", Size: 100 * onePercent, Free: 100*onePercent - used}, nil
}

func (d *fakeDisk) CacheUse(context.Context) (api.DiskUse, error) {
	size := d.state().cache
	return api.DiskUse{Kind: api.DiskBuildCache, Size: size, Reclaimable: size}, nil
}

func (d *fakeDisk) TrimCache(_ context.Context, bytes api.Bytes) error {
	if d.state().cacheFails {
		return syscall.EIO
	}
	d.with(func(s *diskState) {
		s.cache -= bytes
		s.trims++
	})
	return nil
}

func (d *fakeDisk) DiskUse(map[api.ProcessID]bool, time.Time) []api.DiskUse {
	size := d.with(func(s *diskState) { s.logScans++ }).logs
	return []api.DiskUse{{Kind: api.DiskLogs, App: "shop", Size: size, Reclaimable: size, OnlyCopy: true}}
}

func (d *fakeDisk) Trim(_ map[api.ProcessID]bool, _ time.Time, _ api.AppName, bytes api.Bytes) error {
	d.with(func(s *diskState) { s.logs -= bytes })
	return nil
}

// pull adds an image to the node.
func (d *fakeDisk) pull(t *testing.T, a *Agent, digest string) api.Image {
	t.Helper()
	image := api.Image{Repository: "shop", Digest: "sha256:" + digest}
	d.engine.AddImage(image.Ref(), fake.Image{Info: runtime.ImageInfo{Size: onePercent}})
	if err := a.pull(t.Context(), image); err != nil {
		t.Error(err)
	}
	return image
}

// onFakeDisk runs the disk loops of an agent that has no server. All sleeps in test are in virtual time.
func onFakeDisk(t *testing.T, s diskState, test func(*testing.T, *Agent, *fakeDisk)) {
	virtual.Test(t, func(t *testing.T) {
		d := &fakeDisk{engine: fake.New(), diskState: s}
		defer d.engine.Close()
		inodes := func(string) (int64, int64, error) { return 1000, 1000 - d.state().usedInodes, nil }
		a, err := New(Config{Dir: t.TempDir(), Runtime: d.engine, Builder: d, Logs: d, Now: time.Now, Log: quiet,
			Disks: Disks{Measure: d.measure, Inodes: inodes}})
		if err != nil {
			t.Fatal(err)
		}
		defer a.store.close()
		go a.watchDisk(t.Context())
		go a.keepSpace(t.Context())
		test(t, a, d)
	})
}

// after lets virtual time pass.
func (d *fakeDisk) after(wait time.Duration) diskState {
	time.Sleep(wait) // virtual
	synctest.Wait()
	return d.state()
}

func TestWhatANodeGivesUp(t *testing.T) {
	const p = onePercent
	for name, c := range map[string]struct {
		disk                   diskState
		cache, logs, logsLater api.Bytes
	}{
		"plenty of room":   {diskState{cache: 15 * p, logs: 20 * p}, 15 * p, 20 * p, 20 * p},
		"oversized cache":  {diskState{cache: 50 * p}, 15 * p, 0, 0},
		"cache goes first": {diskState{data: 66 * p, cache: 30 * p, logs: 4 * p}, 5 * p, 4 * p, 4 * p},
		"no shortage":      {diskState{data: 69 * p, logs: 20 * p}, 0, 20 * p, 20 * p},
		"logs wait":        {diskState{data: 86 * p, cache: 5 * p, logs: 5 * p}, 0, 5 * p, p},
		"too few logs":     {diskState{data: 90 * p, logs: 4 * p}, 0, 4 * p, 4 * p},
		"full":             {diskState{data: 92 * p, logs: 8 * p}, 0, 6 * p, p},
		"cache is stuck":   {diskState{data: 62 * p, cache: 30 * p, logs: 8 * p, cacheFails: true}, 30 * p, 6 * p, p},
		"no inodes":        {diskState{cache: 10 * p, logs: 4 * p, usedInodes: 1000}, 0, 4 * p, 4 * p},
	} {
		t.Run(name, func(t *testing.T) {
			onFakeDisk(t, c.disk, func(t *testing.T, _ *Agent, d *fakeDisk) {
				if s := d.after(diskEvery); s.cache != c.cache || s.logs != c.logs {
					t.Errorf("cache %s and logs %s, want %s and %s", s.cache, s.logs, c.cache, c.logs)
				}
				if s := d.after(space.Patience + recheckEvery); s.logs != c.logsLater {
					t.Errorf("later, the logs take %s, want %s", s.logs, c.logsLater)
				}
			})
		})
	}
}

func TestAnIdleNodeLeavesItsDiskAlone(t *testing.T) {
	onFakeDisk(t, diskState{cache: 10 * onePercent}, func(t *testing.T, _ *Agent, d *fakeDisk) {
		if s := d.after(time.Hour + time.Minute); s.trims+s.logScans > 0 {
			t.Errorf("with plenty of room: %+v", s)
		}
		d.with(func(s *diskState) { s.data = 85 * onePercent })
		if s := d.after(diskEvery); s.cache != 0 {
			t.Errorf("the cache has not given way to new data: %+v", s)
		}
		before := d.after(collectEvery)
		if s := d.after(time.Hour); s.trims != 1 || s.logScans-before.logScans > int(time.Hour/collectEvery) {
			t.Errorf("within an hour without a change, %+v became %+v", before, s)
		}
	})
}

func TestAFullDiskSparesImagesThatAreAboutToBeUsed(t *testing.T) {
	onFakeDisk(t, diskState{}, func(t *testing.T, a *Agent, d *fakeDisk) {
		d.pull(t, a, "old")
		used := d.pull(t, a, "used")
		defer a.pins.pin(used.Ref())()
		d.after(time.Hour)
		d.pull(t, a, "ahead")
		d.with(func(s *diskState) { s.data = 97 * onePercent })
		if d.after(diskEvery); d.images() != 2 {
			t.Errorf("%d images are left, want all but the old one", d.images())
		}
		d.after(imageGrace + recheckEvery)
		if _, err := d.engine.Image(t.Context(), used.Ref()); err != nil || d.images() != 1 {
			t.Errorf("%d images are left, want only the used one: %v", d.images(), err)
		}
	})
}

func TestAPullWaitsForTheRemovalOfItsImage(t *testing.T) {
	onFakeDisk(t, diskState{}, func(t *testing.T, a *Agent, d *fakeDisk) {
		ref := api.Image{Repository: "shop", Digest: "sha256:web"}.Ref()
		if _, ok := a.pins.beginRemoval(ref); ok {
			t.Fatal("an image may be removed right after a reboot")
		}
		d.after(imageGrace)
		end, ok := a.pins.beginRemoval(ref)
		if !ok {
			t.Fatal("an unused image may not be removed")
		}
		go d.pull(t, a, "web")
		if d.after(time.Second); d.images() != 0 {
			t.Error("the pull has not waited")
		}
		end()
		d.after(time.Second)
		if err := a.removeImage(t.Context(), ref); err != nil || d.images() != 1 {
			t.Errorf("the new image is gone: %v", err)
		}
	})
}

func TestSharedLayersCountOnce(t *testing.T) {
	images := []unpackedImage{
		{ref: "rack/shop@1", layers: map[string]api.Bytes{"base": 100, "deps": 10, "one": 1}, removable: true},
		{ref: "rack/blog@1", layers: map[string]api.Bytes{"base": 100, "blog": 5}},
		{ref: "rack/shop@2", layers: map[string]api.Bytes{"base": 100, "deps": 10, "two": 2}, removable: true},
	}
	const kind = api.DiskUnpacked
	want := []api.DiskUse{{Kind: kind, Size: 100}, {Kind: kind, App: "blog", Size: 5},
		{Kind: kind, App: "shop", Size: 13, Reclaimable: 13}}
	if got := imageUses(images); !slices.Equal(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
	for bytes, want := range map[api.Bytes][]string{1: {"rack/shop@1"}, 2: {"rack/shop@1", "rack/shop@2"}} {
		if got := imagesToRemove(images, bytes); !slices.Equal(got, want) {
			t.Errorf("to free %s, %q go, want %q", bytes, got, want)
		}
	}
}

func TestFreeingLeavesWhatCannotBeRebuilt(t *testing.T) {
	onFakeDisk(t, diskState{cache: onePercent, logs: onePercent}, func(t *testing.T, a *Agent, d *fakeDisk) {
		for _, dir := range []string{"volumes/shop/db/data@1", "volumes/shop/db/data@2", "volumes/lost/db/data",
			"strays/blog/p1"} {
			dir = filepath.Join(a.cfg.Dir, dir)
			if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(dir+"/file", []byte("x"), 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		reports := func(want ...string) {
			t.Helper()
			usage, err := a.diskUsage(t.Context(), diskquery.Owners{
				"shop/db":        {Kind: api.DiskVolumes, App: "shop"},
				"shop/db/data@2": {Kind: api.DiskDeleted, App: "shop"},
			})
			if err != nil || len(usage) != 1 {
				t.Fatalf("%+v, %v", usage, err)
			}
			var got []string
			for _, u := range usage[0].Uses {
				got = append(got, string(u.Kind)+"/"+string(u.App))
			}
			if !slices.Equal(got, slices.Sorted(slices.Values(want))) {
				t.Errorf("the node reports %q, want %q", got, want)
			}
		}
		d.pull(t, a, "old")
		d.after(imageGrace)
		kept := []string{"containers/blog", "deleted/shop", "logs/shop", "rack/", "volumes/", "volumes/shop"}
		reports(append(kept, "build-cache/", "unpacked-images/shop")...)
		if err := a.freeRebuildable(t.Context()); err != nil {
			t.Fatal(err)
		}
		reports(kept...)
	})
}

func TestANodeCountsTheFilesOfEachApp(t *testing.T) {
	onFakeDisk(t, diskState{usedInodes: 990}, func(t *testing.T, a *Agent, _ *fakeDisk) {
		for _, name := range []string{"web/data/a", "web/data/b", "web/cache/c"} {
			file := filepath.Join(a.cfg.Dir, "volumes/shop", name)
			if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, nil, 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		usage, err := a.diskUsage(t.Context(), diskquery.Owners{"shop/web": {Kind: api.DiskVolumes, App: "shop"}})
		if err != nil || len(usage) != 1 || usage[0].Inodes != 1000 || usage[0].FreeInodes != 10 {
			t.Fatalf("%+v, %v", usage, err)
		}
		counted := func(u api.DiskUse) bool { return u.App == "shop" && u.Kind == api.DiskVolumes && u.Inodes == 5 }
		if !slices.ContainsFunc(usage[0].Uses, counted) {
			t.Errorf("two directories and three files are reported as %+v", usage[0].Uses)
		}
	})
}
