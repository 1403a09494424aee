package reclaim

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"slipway/api"
	"slipway/internal/space"
	"slipway/raftstore/state"
)

func drawStock(t *rapid.T) (stock Stock) {
	for i := range rapid.IntRange(1, 12).Draw(t, "items") {
		item := Item{
			Kind: api.DiskImages, App: rapid.SampledFrom([]api.AppName{"blog", "shop"}).Draw(t, "app"),
			Created: time.Unix(rapid.Int64Range(0, 99).Draw(t, "created"), 0),
			Spare:   rapid.IntRange(0, 3).Draw(t, "spare") > 0, Command: state.Reclaim{Build: api.BuildID(fmt.Sprint(i))},
		}
		for _, n := range rapid.SliceOfN(rapid.IntRange(1, 20), 0, 4).Draw(t, "files") {
			item.Files = append(item.Files, File{fmt.Sprint(n), api.Bytes(n)})
		}
		stock = append(stock, item)
	}
	return stock
}

// sizeWithout returns the size of the files that an app or a needed item still has after some commands.
func sizeWithout(s Stock, app api.AppName, cmds []state.Reclaim) (size api.Bytes) {
	seen := map[File]bool{}
	for _, item := range s {
		for _, f := range item.Files {
			if (item.App == app || !item.Spare) && !slices.Contains(cmds, item.Command) && !seen[f] {
				seen[f] = true
				size += f.Size
			}
		}
	}
	return size
}

func TestChooseFreesJustEnoughOfWhatIsSpare(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		stock := drawStock(t)
		for _, u := range stock.Uses() {
			wanted := api.Bytes(rapid.Int64Range(0, int64(u.Reclaimable)).Draw(t, "wanted"))
			cmds := stock.Choose(space.Cut{Kind: u.Kind, App: u.App, Bytes: wanted})
			before := sizeWithout(stock, u.App, nil)
			if freed := before - sizeWithout(stock, u.App, cmds); freed < wanted {
				t.Fatalf("%v frees %d of %d bytes", cmds, freed, wanted)
			}
			var last time.Time
			for n, cmd := range cmds {
				item := stock[slices.IndexFunc(stock, func(i Item) bool { return i.Command == cmd })]
				enough := before-sizeWithout(stock, u.App, cmds[:n]) >= wanted
				if !item.Spare || item.App != u.App || item.Created.Before(last) || enough {
					t.Fatalf("%v must not delete %+v", cmds, item)
				}
				last = item.Created
			}
		}
	})
}

func TestARestoreWindowShrinksOnlyAfterItsWarning(t *testing.T) {
	uses := []api.DiskUse{
		{Kind: api.DiskImages, App: "shop", Size: 30, Reclaimable: 25},
		{Kind: api.DiskHistory, App: "shop", Size: 90, Reclaimable: 80, OnlyCopy: true},
		{Kind: api.DiskHistory, App: "blog", Size: 50, Reclaimable: 40, OnlyCopy: true},
	}
	var warnings Warnings
	var now time.Time
	expect := func(when string, after time.Duration, free, freed api.Bytes, warned ...api.AppName) {
		t.Helper()
		now = now.Add(after)
		disks := []space.Disk{{Size: 1000, Free: 400}, {Size: 1000, Free: free}}
		var cuts []space.Cut
		cuts, warnings = Decide(disks, uses, warnings.While(disks), now)
		if got := slices.Sorted(maps.Keys(warnings)); space.Total(cuts) != freed || !slices.Equal(got, warned) {
			t.Fatalf("%s: %v is deleted, and %v are warned", when, cuts, got)
		}
	}
	expect("one server is nearly full", 0, 90, 0, "shop")
	expect("during the notice", Notice-time.Minute, 90, 0, "shop")
	expect("the shortage has ended", time.Minute, 110, 0)
	expect("a new shortage needs a new warning", time.Minute, 90, 0, "shop")
	expect("releases alone let backups resume", time.Minute, 45, 25, "shop")
	expect("another app has not been warned yet", Notice, 10, 60, "blog", "shop")
	expect("both have been warned", Notice, 10, 120, "blog", "shop")
}

func TestPredict(t *testing.T) {
	withCache := func(n api.Bytes) api.Bytes {
		return Available(api.DiskUsage{Free: 50 - n, Uses: []api.DiskUse{{Kind: api.DiskBuildCache, Reclaimable: n}}})
	}
	for name, c := range map[string]struct {
		available [3]api.Bytes
		days      int
	}{
		"steady growth":        {[3]api.Bytes{40, 50, 60}, 3},
		"slow growth":          {[3]api.Bytes{40, 41, 42}, 0},
		"one large build":      {[3]api.Bytes{30, 60, 61}, 0},
		"a growing cache":      {[3]api.Bytes{withCache(20), withCache(10), withCache(0)}, 0},
		"a gap in the history": {[3]api.Bytes{40, 0, 60}, 0},
		"a new rack":           {[3]api.Bytes{40, 60, 0}, 0},
		"an enlarged disk":     {[3]api.Bytes{70, 20, 30}, 0},
	} {
		if f, soon := Predict(100, c.available); soon != (c.days > 0) || soon && f.Days != c.days {
			t.Errorf("%s: %+v, %v; want %d days", name, f, soon, c.days)
		}
	}
}
