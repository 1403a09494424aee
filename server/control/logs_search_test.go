package control

import (
	"slices"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// searched is a rack with three nodes. The app shop has a process on n1, and was created an hour before now.
func searched(t *testing.T) (s *statetest.Rack, now time.Time) {
	t.Helper()
	now = time.Date(2026, 1, 31, 0, 0, 0, 0, time.UTC)
	s = statetest.NewWith(t, statetest.Options{Now: now.Add(-time.Hour)})
	for _, id := range []api.NodeID{"n1", "n2", "n3"} {
		s.Must(state.RegisterNode{Node: api.Node{ID: id, Name: string(id), BootID: "1", Capacity: api.Amount{CPU: 4000, Memory: api.GiB}}})
	}
	s.Must(state.CreateApp{App: api.App{Name: "shop"}})
	s.Must(state.CreateProcess{Process: api.Process{ID: "paaaaaaaaaa", App: "shop", Service: "web", Node: "n1", Kind: api.KindRun}})
	return s, now
}

// TestOldLinesAreOnAnyNode: the state forgets processes, so a search in the past asks all nodes, but each only once.
func TestOldLinesAreOnAnyNode(t *testing.T) {
	s, now := searched(t)
	all, one := []api.NodeID{"n1", "n2", "n3"}, []api.NodeID{"n1"}
	for _, tt := range []struct {
		query api.LogQuery
		want  []api.NodeID
	}{
		{api.LogQuery{Since: now.Add(-time.Minute)}, one},
		{api.LogQuery{Since: now.Add(-time.Hour)}, all},
		{api.LogQuery{}, all},
		{api.LogQuery{Process: "paaaaaaaaaa"}, one},
		{api.LogQuery{Process: "pbbbbbbbbbb", Since: now}, all},
	} {
		tt.query.App = "shop"
		if got, live := logNodes(s.View(), tt.query, now); !slices.Equal(got, tt.want) || tt.query.Process == "" && !slices.Equal(live, one) {
			t.Errorf("%+v: asks %v, want %v; live are %v", tt.query, got, tt.want, live)
		}
	}

	f := newTail(logFollow{query: api.LogQuery{App: "shop", Follow: true}})
	if got := f.toOpen(s.View(), now); !slices.Equal(got, all) || !f.from("n1").Follow || f.from("n2").Follow {
		t.Errorf("opens %v; follows n1: %v, n2: %v", got, f.from("n1").Follow, f.from("n2").Follow)
	}
	f.open["n1"], f.over["n2"], f.over["n3"] = true, true, true
	if got := f.toOpen(s.View(), now); len(got) != 0 {
		t.Errorf("opens %v again", got)
	}
	s.Must(state.CreateProcess{Process: api.Process{ID: "pcccccccccc", App: "shop", Service: "web", Node: "n3", Kind: api.KindRun}})
	if got := f.toOpen(s.View(), now); !slices.Equal(got, []api.NodeID{"n3"}) || !f.from("n3").Follow {
		t.Errorf("opens %v after a process has started on n3", got)
	}
}

// TestAnAppSeesOnlyItsOwnLines: not those of an older app with the same name, and not those of another app's process.
func TestAnAppSeesOnlyItsOwnLines(t *testing.T) {
	s, now := searched(t)
	s.Must(state.CreateApp{App: api.App{Name: "other"}})
	shop, _ := s.View().App("shop")
	other, _ := s.View().App("other")
	q := api.LogQuery{Process: "pbbbbbbbbbb", Follow: true, After: map[string]api.LogMark{
		"old": {At: now.Add(-2 * time.Hour)}, "new": {At: now},
	}}
	if err := checkLogQuery(s.View(), shop, &q); err != nil {
		t.Fatal(err)
	}
	if q.Since.Before(now.Add(-time.Hour-clockMargin)) || len(q.After) != 1 || q.App != "shop" || q.Follow {
		t.Errorf("the query became %+v", q)
	}
	for _, bad := range []api.LogQuery{{Process: "paaaaaaaaaa"}, {Process: "web"}, {Service: "web"}, {Filter: "(", Regexp: true}} {
		if err := checkLogQuery(s.View(), other, &bad); err == nil {
			t.Errorf("%+v is accepted", bad)
		}
	}
}
