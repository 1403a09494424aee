package routes

import (
	"net/netip"
	"slices"

	"slipway/agent/router/peers"
	"slipway/agent/router/targets"
	"slipway/api"
)

// Mark gives each target its standing.
func (t *Table) Mark(standing func(api.ProcessID, netip.Addr) peers.Standing) {
	for id, tg := range t.Targets {
		at, _ := netip.ParseAddrPort(id.Addr) // Compile has checked it
		tg.SetStanding(standing(id.Process, at.Addr()))
	}
}

// Rescue interrupts the safe requests that wait for an unreached target, if another target can take them. The others
// keep waiting, because the node may be back in a moment. So do the requests of sticky sessions.
func (t *Table) Rescue() {
	for _, rt := range t.services {
		if rt.sessions != nil || !slices.ContainsFunc(rt.targets, (*targets.Target).Reached) {
			continue
		}
		for _, tg := range rt.targets {
			if !tg.Reached() {
				tg.Abandon()
			}
		}
	}
}
