package dispatch

import (
	"bytes"
	"fmt"
	"testing"

	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/delta"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// TestRoutesAsChanges: one more domain among thousands costs a few bytes. A new session gets the whole table.
func TestRoutesAsChanges(t *testing.T) {
	s, add := statetest.New(t), state.AddDomains{Key: api.ServiceKey{App: "shop", Service: "web"}}
	for i := range 5000 {
		add.Hosts = append(add.Hosts, fmt.Sprintf("www.customer-%d.test", i*7919))
	}
	s.Must(state.CreateApp{App: api.App{Name: "shop"}}, add)
	docs := &sharedDocs{servers: func() *pb.Servers { return &pb.Servers{} }, sticky: func() [][]byte { return nil }}
	send := func(has *sentState) *pb.Routes {
		docs.setView(s.View(), state.Changes{All: true})
		docs.write()
		_, before, _ := docs.updates(has)
		has.whole = true
		return before[0].GetRoutes()
	}
	now := &sentState{}
	first := send(now)
	s.Must(state.AddDomains{Key: add.Key, Hosts: []string{"new.test"}})
	change, whole := send(now), send(&sentState{})
	table, err := delta.Apply(first.Table, change.Change)
	if err != nil || len(change.Table)+len(change.Change) > 500 || !bytes.Equal(table, whole.Table) || !bytes.Contains(table, []byte("new.test")) {
		t.Errorf("a change of %d+%d bytes for a table of %d: %v", len(change.Table), len(change.Change), len(whole.Table), err)
	}
}
