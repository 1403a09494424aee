package strays

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"slipway/api"
)

func TestARestartInPlaceCarriesTheStrays(t *testing.T) {
	files := map[string]string{"db/a": database, "db/a-wal": "log", "uploads/x/b": "picture", "run.pid": "1"}
	l := Layer{Written: writeAll(t, files)}
	carried := Carried{Store: Store(t.TempDir()), App: "shop", Process: "p1"}
	first, _ := find(t, l, time.Time{})
	delete(files, "run.pid")
	for restart := range 2 {
		later := time.Now().Add(time.Hour) // the new container has written none of them
		all, err := Find(l, time.Time{}, time.Time{})
		if restart > 0 {
			all, err = Find(l, later, later)
		}
		if err != nil || !slices.Equal(all, first) {
			t.Fatalf("before restart %d, the strays are %v, want %v: %v", restart, all, first, err)
		}
		if err := carried.Keep(l, all); err != nil {
			t.Fatal(err)
		}
		l = Layer{Written: t.TempDir(), Carried: carried.Dir()}
		if err := carried.Give(l.Written); err != nil {
			t.Fatal(err)
		}
		for name, want := range files {
			if got, _ := os.ReadFile(filepath.Join(l.Written, name)); string(got) != want {
				t.Errorf("after restart %d, %s has %q, want %q", restart, name, got, want)
			}
		}
		if exists(filepath.Join(l.Written, "run.pid")) {
			t.Error("the new container has a file that is no stray")
		}
	}
	if err := carried.Settle(); err != nil || carried.Store.Place("shop/p1", "/uploads", t.TempDir()) != nil {
		t.Errorf("the files of a process that ends before it restarts cannot be rescued: %v", err)
	}
}

func TestOlderStraysGiveWay(t *testing.T) {
	store, l := Store(t.TempDir()), Layer{Written: writeAll(t, map[string]string{"uploads/a": "picture"})}
	for id, age := range map[api.ProcessID]time.Duration{"old": 48 * time.Hour, "new": time.Hour} {
		store.Keep("shop", id, l, []api.Stray{{Path: "/uploads"}})
		then := time.Now().Add(-age)
		if err := os.Chtimes(filepath.Join(string(store), "shop", string(id)), then, then); err != nil {
			t.Fatal(err)
		}
	}
	has := func(id string) bool { return store.Place("shop/"+id, "/uploads", t.TempDir()) == nil }
	if size := store.reportedSize("shop"); size != api.Bytes(len("picture")) {
		t.Errorf("%s count for the limit of the app", size)
	}
	if err := store.Collect(time.Now()); err != nil || !has("old") {
		t.Errorf("strays are gone after two days: %v", err)
	}
	if err := store.MakeRoom(time.Now()); err != nil || has("old") || !has("new") {
		t.Errorf("on a full disk, the old strays stay: %t, and the new ones: %t; %v", has("old"), has("new"), err)
	}
}
