package dispatch

import (
	"slices"

	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/delta"
	"slipway/raftstore/state"
)

// wholeRoutesMax is up to which size a route table is always sent as a whole.
const wholeRoutesMax = 64 << 10

// routeTable returns the table for routers.
func routeTable(v *state.View) api.RouteTable {
	t := v.RouteTable()
	if console, published := v.ConsoleRoute(); published {
		t.Routes = slices.Insert(t.Routes, 0, console)
	}
	return t
}

// routesSince returns the message with the route table for an agent that has an earlier one, or nil. A large table is
// sent as its difference to that.
func (d *sharedDocs) routesSince(has *pb.Routes) *pb.ServerMessage {
	now := d.routes.GetRoutes()
	if has == nil || len(now.Table) <= wholeRoutesMax || max(len(has.Table), len(now.Table)) > delta.SizeMax {
		return d.routes
	}
	key := changesKey{document: "routes", since: has.Version}
	if d.changes[key] == nil {
		change, err := delta.Make(has.Table, now.Table)
		if err != nil {
			return d.routes
		}
		d.changes[key] = &pb.ServerMessage{Kind: &pb.ServerMessage_Routes{
			Routes: &pb.Routes{Version: now.Version, Change: change}}}
	}
	return d.changes[key]
}
