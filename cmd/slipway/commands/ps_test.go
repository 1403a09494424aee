package commands

import (
	"bytes"
	"testing"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// TestNoteMissing: ps says which services have no copy, and where to look. Those that have one, or want none, are left
// out.
func TestNoteMissing(t *testing.T) {
	var out bytes.Buffer
	s := New(shell.New(nil, nil, &out, nil))
	services := []api.ServiceInfo{{Name: "web", Count: 1}, {Name: "worker", Count: 1}, {Name: "idle"}}
	processes := []api.ProcessInfo{{Service: "web", Kind: api.KindService}, {Service: "worker", Kind: api.KindRun}}
	s.noteMissing(client.ProcessFilter{App: "shop", Service: "web"}, services, processes)
	s.noteMissing(client.ProcessFilter{App: "shop"}, services, processes)
	if want := "NOTE: no copy of worker is running; to see why: slipway why worker -a shop\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}
