package space

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"slipway/api"
)

func TestPlan(t *testing.T) {
	uses := []api.DiskUse{
		{Kind: api.DiskHistory, App: "shop", Size: 240, Reclaimable: 30},
		{Kind: api.DiskBuildCache, Size: 160, Reclaimable: 100},
		{Kind: api.DiskUnpacked, Size: 50, Reclaimable: 20},
	}
	images := Cut{api.DiskUnpacked, "", 20}
	for free, want := range map[api.Bytes][]Cut{
		400: {{api.DiskBuildCache, "", 10}},
		200: {images, {api.DiskBuildCache, "", 30}},
		0:   {images, {api.DiskBuildCache, "", 100}},
	} {
		if got := Plan(Disk{Size: 1000, Free: free}, uses); !slices.Equal(got, want) {
			t.Errorf("with %d free: got %v, want %v", free, got, want)
		}
	}
}

func TestLosses(t *testing.T) {
	releases := api.DiskUse{Kind: api.DiskImages, App: "shop", Size: 50, Reclaimable: 20}
	manyReleases := api.DiskUse{Kind: api.DiskImages, App: "shop", Size: 200, Reclaimable: 180}
	history := api.DiskUse{Kind: api.DiskHistory, App: "shop", Size: 400, Reclaimable: 30, OnlyCopy: true}
	inBucket := api.DiskUse{Kind: api.DiskHistory, App: "blog", Size: 30, Reclaimable: 25}
	logs := api.DiskUse{Kind: api.DiskLogs, App: "shop", Size: 90, Reclaimable: 20, OnlyCopy: true}
	cut := func(u api.DiskUse, bytes api.Bytes) Cut { return Cut{u.Kind, u.App, bytes} }
	type uses = []api.DiskUse
	for name, c := range map[string]struct {
		free, peak api.Bytes
		uses       uses
		want       []Cut
	}{
		"releases have a budget":         {200, 200, uses{manyReleases}, []Cut{cut(manyReleases, 50)}},
		"but not on an empty disk":       {300, 300, uses{manyReleases}, nil},
		"history and logs have none":     {140, 140, uses{history, logs}, nil},
		"copies go before it is urgent":  {140, 140, uses{history, inBucket}, []Cut{cut(inBucket, 20)}},
		"a short spike loses nothing":    {0, 400, uses{manyReleases, history}, nil},
		"too little to end the shortage": {60, 60, uses{releases, history}, nil},
		"the disk is still filling":      {60, 99, uses{releases, history}, nil},
		"together they end the shortage": {
			90, 90, uses{history, releases}, []Cut{cut(releases, 20), cut(history, 20)},
		},
		"only copies go last": {
			90, 90, uses{history, inBucket}, []Cut{cut(inBucket, 25), cut(history, 15)},
		},
		"enough to store backups again":   {45, 45, uses{history}, []Cut{cut(history, 25)}},
		"logs do not wait on a full disk": {5, 400, uses{history, logs}, []Cut{cut(logs, 15)}},
	} {
		if got := Losses(Disk{Size: 1000, Free: c.free, Peak: c.peak}, c.uses); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestNothingIsLostOrRefusedWhileCachesRemain(t *testing.T) {
	caches := []api.DiskKind{api.DiskGarbage, api.DiskUnpacked, api.DiskBuildCache}
	kept := []api.DiskKind{api.DiskVolumes, api.DiskDeleted, api.DiskRack}
	kinds := slices.Concat(caches, kept, []api.DiskKind{api.DiskImages, api.DiskLogs, api.DiskHistory, api.DiskBackups})
	rapid.Check(t, func(t *rapid.T) {
		draw := func() api.Bytes { return api.Bytes(rapid.IntRange(0, 9000).Draw(t, "MiB")) * api.MiB }
		d := Disk{Free: draw()}
		d.Size = d.Free
		var uses []api.DiskUse
		left := map[api.DiskKind]api.Bytes{}
		for _, kind := range kinds {
			left[kind] = draw()
			uses = append(uses, api.DiskUse{Kind: kind, Size: left[kind] + draw(), Reclaimable: left[kind]})
			d.Size += uses[len(uses)-1].Size
		}
		cached := func() bool { return slices.ContainsFunc(caches, func(k api.DiskKind) bool { return left[k] > 0 }) }
		for _, plan := range []func(Disk, []api.DiskUse) []Cut{Plan, Losses} {
			for _, c := range plan(d, uses) {
				early := !slices.Contains(caches, c.Kind) && cached()
				if c.Bytes > left[c.Kind] || slices.Contains(kept, c.Kind) || early {
					t.Fatalf("%v is cut while this is reclaimable: %v", c, left)
				}
				left[c.Kind] -= c.Bytes
				d.Free += c.Bytes
			}
		}
		if d.Free <= d.At(NearlyFull) && cached() {
			t.Fatalf("%+v is nearly full while this is reclaimable: %v", d, left)
		}
	})
}

func TestWindow(t *testing.T) {
	var w Window
	var peaks []api.Bytes
	for i, free := range []api.Bytes{50, 10, 10, 10, 30, 5} {
		peaks = append(peaks, w.Observe(Disk{Size: 100, Free: free}, time.Time{}.Add(time.Duration(i)*Patience/2)).Peak)
	}
	if want := []api.Bytes{100, 100, 50, 10, 30, 30}; !slices.Equal(peaks, want) {
		t.Errorf("got %v, want %v", peaks, want)
	}
}
