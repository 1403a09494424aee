package rollout

import (
	"fmt"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// TestReceiptsAreLimited: a receipt lists a limited number of processes, and counts the others.
func TestReceiptsAreLimited(t *testing.T) {
	for name, c := range map[string]struct{ have, services, keep int }{
		"few":                {10, 3, 10},
		"many of one":        {600, 1, api.ReceiptMax / 2},
		"many of ten":        {600, 10, api.ReceiptMax / 20},
		"one of each, never": {3, 10 * api.ReceiptMax, 1},
		"none":               {0, 1, 0},
	} {
		t.Run(name, func(t *testing.T) {
			began := time.Unix(1000, 0)
			s := statetest.NewWith(t, statetest.Options{Now: began})
			s.Must(state.CreateApp{App: api.App{Name: "shop"}})
			for i := range 2 * c.have {
				q := api.Process{ID: api.ProcessID(fmt.Sprint("p", i)), App: "shop", Service: "web", Kind: api.KindService, Release: "R2"}
				if i%2 == 0 {
					q.Release, q.DrainSince = "R1", began
				}
				s.Must(state.CreateProcess{Process: q})
			}
			p := &pass{v: s.View(), app: &api.App{Name: "shop"}}
			r := p.serviceReceipt(&api.Deployment{Release: "R2", Created: began}, "web", 0, listedOf(c.services))
			got, more := [4]int{len(r.Started), r.MoreStarted, len(r.Stopped), r.MoreStopped}, c.have-c.keep
			if want := [4]int{c.keep, more, c.keep, more}; got != want {
				t.Errorf("started and more, stopped and more: %v, want %v", got, want)
			}
		})
	}
}
