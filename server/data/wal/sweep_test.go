package wal

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// TestSweep: an archive goes when its app is purged, and not because a state that was restored does not know it.
func TestSweep(t *testing.T) {
	a, st := newArchive(t), statetest.NewWith(t, statetest.Options{Now: hour(30)})
	spec := api.ServiceSpec{Name: "resource-db", Resource: "postgres", Volumes: []api.Volume{{Name: "data", Path: "/data"}}}
	st.Must(state.CreateApp{App: api.App{Name: "shop"}},
		state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Services: []api.ServiceSpec{spec}}},
		state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}},
		state.BeginRestore{Key: api.ServiceKey{App: "shop", Service: spec.Name}, Point: &api.Point{}, Suffix: "known"})
	for _, id := range []string{"VKNOWN", "VNEWER"} {
		for _, f := range archived().days(1, proved).files {
			_, err := a.vault.Put(t.Context(), root+"/"+id+strings.TrimPrefix(f.Name, "f"), strings.NewReader(""))
			a.check(err)
		}
	}
	s := newSweeper(New(Config{Store: st, Vault: a.vault, Now: func() time.Time { return st.Now }}))
	left := func(want string) {
		t.Helper()
		s.look(st.View())
		a.check(s.sweep(t.Context()))
		files, err := a.vault.List(t.Context(), root)
		a.check(err)
		got := ""
		for _, f := range files {
			if id := string(volumeOf(f)); !strings.Contains(got, id) {
				got += id
			}
		}
		if got != want {
			t.Fatalf("the vault has %q, want %q", got, want)
		}
	}
	left("VKNOWNVNEWER")
	st.Must(state.DeleteApp{App: "shop"}, state.Reap{Apps: []api.AppName{"shop"}})
	left("VKNOWNVNEWER")
	for d := range st.View().DeletedApps() {
		st.Must(state.PurgeApp{ID: d.ID})
	}
	left("VNEWER")
	st.Now = st.Now.Add(7 * day)
	left("")
}

// TestTurningOffDeletesNothingAtOnce: not even the archive of a database that has been down for longer than its days.
func TestTurningOffDeletesNothingAtOnce(t *testing.T) {
	a, now := archiveOf(newArchive(t).vault, "VOFF"), hour(900)
	for _, f := range archived().base(proved).files {
		if _, err := a.vault.Put(t.Context(), a.folder+strings.TrimPrefix(f.Name, "f"), strings.NewReader("")); err != nil {
			t.Fatal(err)
		}
	}
	c := &chores{keeper: &keeper{Runner: New(Config{Now: func() time.Time { return now }}), archive: a}}
	for _, h := range []int{900, 971, 972} {
		now = hour(h)
		if err := c.tidy(t.Context(), 0); err != nil {
			t.Fatal(err)
		}
		if left, err := a.read(t.Context()); err != nil || (len(left.windows()) == 0) != (h == 972) {
			t.Errorf("at hour %d, %q is left: %v", h, hours(left.windows()), err)
		}
	}
}
