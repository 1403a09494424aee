package agent

import (
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"slipway/api"
)

// databaseAddresses has the last addresses to which the names of resources have led.
type databaseAddresses map[string][]netip.AddrPort

// next returns the addresses after the names have changed, and those that another process has replaced. A name without
// addresses replaces nothing, for its database may only be slow.
func (last databaseAddresses) next(names map[string][]netip.AddrPort) (now databaseAddresses, gone []netip.AddrPort) {
	now = databaseAddresses{}
	maps.Copy(now, last)
	for name, endpoints := range names {
		if len(endpoints) > 0 && strings.HasPrefix(name, string(api.ResourceName("").Service())) {
			if !slices.Equal(last[name], endpoints) {
				gone = append(gone, last[name]...)
			}
			now[name] = endpoints
		}
	}
	if len(gone) > 0 { // it may have changed its role, or belong to another service by now
		for _, endpoints := range names {
			gone = slices.DeleteFunc(gone, func(a netip.AddrPort) bool { return slices.Contains(endpoints, a) })
		}
	}
	slices.SortFunc(gone, netip.AddrPort.Compare)
	return now, slices.Compact(gone)
}

// resetConnections ends the connections to databases that were replaced. If such a database has lost its power, its
// clients would otherwise wait for an answer for a quarter of an hour, or for ever.
func (n *Node) resetConnections(names map[string][]netip.AddrPort) {
	var gone []netip.AddrPort
	if n.databases, gone = n.databases.next(names); len(gone) == 0 {
		return
	}
	if err := n.network.Reset(gone); err != nil {
		slog.Warn("connections to a replaced database not reset", "addresses", gone, "err", err)
	}
}
