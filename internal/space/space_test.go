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
		{Kind: api.DiskBackups, App: "shop", Size: 50, Reclaimable: 40},
		{Kind: api.DiskHistory, App: "blog", Size: 30, Reclaimable: 10},
		{Kind: api.DiskHistory, App: "shop", Size: 240, Reclaimable: 30},
		{Kind: api.DiskBuildCache, Size: 160, Reclaimable: 20},
	}
	cache, history := Cut{api.DiskBuildCache, "", 20}, Cut{api.DiskHistory, "shop", 30}
	for name, c := range map[string]struct {
		free, peak api.Bytes
		want       []Cut
	}{
		"only the cache has a budget on an empty disk": {400, 400, []Cut{{api.DiskBuildCache, "", 10}}},
		"a filling disk applies all budgets":           {150, 150, []Cut{cache, {api.DiskHistory, "shop", 20}}},
		"a short spike loses nothing":                  {0, 400, []Cut{cache}},
		"backups go last": {
			0, 0, []Cut{cache, history, {api.DiskHistory, "blog", 10}, {api.DiskBackups, "shop", 10}},
		},
	} {
		if got := Plan(Disk{Size: 1000, Free: c.free, Peak: c.peak}, uses); !slices.Equal(got, c.want) {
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
		for _, c := range Plan(d, uses) {
			if c.Bytes > left[c.Kind] || slices.Contains(kept, c.Kind) || !slices.Contains(caches, c.Kind) && cached() {
				t.Fatalf("%v is cut while this is reclaimable: %v", c, left)
			}
			left[c.Kind] -= c.Bytes
			d.Free += c.Bytes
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
