package state

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// appRoutes is the part of the route table that belongs to one app.
type appRoutes struct {
	Changed uint64      `json:"changed"` // version of the table that last changed it
	Routes  []api.Route `json:"routes,omitempty"`
}

// SetRoutes replaces the routes of an app. Version and Since are set by Apply from the
// index.
type SetRoutes struct {
	App    api.AppName
	Routes []api.Route
}

// ChangeRoutes changes some routes of an app and keeps the others. A table with thousands of targets is too large to
// be written again for each change.
type ChangeRoutes struct {
	App api.AppName
	// Put are new or changed routes. Their targets are added to the existing ones.
	Put []api.Route
	// Drop are services that lose their route. Gone are processes that are no longer targets.
	Drop []api.ServiceName
	Gone []api.ProcessID
}

// AckRoutes stores which routes the node's router serves.
type AckRoutes struct {
	Node     api.NodeID
	Version  uint64
	Draining []api.ProcessID
}

// Type names of the commands in the log.
func (SetRoutes) Type() string    { return "set_routes" }
func (ChangeRoutes) Type() string { return "change_routes" }
func (AckRoutes) Type() string    { return "ack_routes" }

// Routes returns the routes of an app.
func (v *View) Routes(app api.AppName) []api.Route {
	if r, ok := table.Get(v.routes, string(app)); ok {
		return r.Routes
	}
	return nil
}

// RoutesChanged is the version of the table in which the routes of an app last changed. A router that serves this
// version or a later one has the current routes.
func (v *View) RoutesChanged(app api.AppName) uint64 {
	if r, ok := table.Get(v.routes, string(app)); ok {
		return r.Changed
	}
	return v.routesVersion
}

// RoutesVersion is the index of the last command that changed a route.
func (v *View) RoutesVersion() uint64 { return v.routesVersion }

// RouteTable joins the routes of all apps.
func (v *View) RouteTable() api.RouteTable {
	t := api.RouteTable{Version: v.routesVersion, Settings: v.Settings().RouterSettings}
	for r := range table.Values(v.routes, "") {
		t.Routes = append(t.Routes, r.Routes...)
	}
	v.certifyTable(&t)
	v.pauseTable(&t)
	v.domainTable(&t)
	v.nodeTable(&t)
	v.edgeTable(&t)
	return t
}

// Verified iterates over the routes that have forward auth.
func (v *View) Verified() iter.Seq[*api.Route] {
	return func(yield func(*api.Route) bool) {
		for app := range table.Values(v.routes, "") {
			for i := range app.Routes {
				if r := &app.Routes[i]; r.HTTP != nil && r.HTTP.ForwardAuth != nil && !yield(r) {
					return
				}
			}
		}
	}
}

// listsNodes reports whether the route table has the addresses of the nodes: if forward auth may lead out of the rack.
func (v *View) listsNodes() bool {
	for r := range v.Verified() {
		if r.Verifier == nil {
			return true
		}
	}
	return false
}

// nodeTable adds the addresses of the nodes to a route table that needs them.
func (v *View) nodeTable(t *api.RouteTable) {
	if v.listsNodes() {
		for n := range v.Nodes() {
			t.Nodes = append(t.Nodes, n.Addr)
		}
	}
}

// saveRoutes replaces the routes of an app, which gives the route table a new version.
func (c *change) saveRoutes(app api.AppName, routes []api.Route) {
	c.routesVersion = c.index
	put(c, &c.routes, string(app), &appRoutes{Changed: c.index, Routes: routes})
	c.changes.MarkRoutes(app)
}

// apply replaces the routes of an app. A target that stays keeps the version in which it was added. If the routes
// are equal, nothing changes, not even the version.
func (cmd SetRoutes) apply(c *change) *api.Error {
	since := map[string]uint64{}
	old := c.Routes(cmd.App)
	for _, r := range old {
		for _, t := range r.Targets {
			since[targetKey(r.Key, t)] = t.Since
		}
	}
	routes := slices.Clone(cmd.Routes)
	for i := range routes {
		routes[i].Targets = slices.Clone(routes[i].Targets)
		for j, t := range routes[i].Targets {
			routes[i].Targets[j].Since = c.Index()
			if at, ok := since[targetKey(routes[i].Key, t)]; ok {
				routes[i].Targets[j].Since = at
			}
		}
	}
	if c.equalRoutes(old, routes) {
		return nil
	}
	c.saveRoutes(cmd.App, routes)
	return nil
}

func targetKey(k api.ServiceKey, t api.Target) string {
	return strings.Join([]string{k.String(), string(t.Process), t.Addr}, " ")
}

// equalRoutes reports whether two lists of routes have the same settings and targets.
func (c *change) equalRoutes(a, b []api.Route) bool {
	return slices.EqualFunc(a, b, func(x, y api.Route) bool {
		if c.older().routesIgnoreWebSocketTimeout() {
			x.WebSocketTimeout = y.WebSocketTimeout
		}
		return x.SameSettings(&y) && slices.Equal(x.Targets, y.Targets)
	})
}

func (cmd ChangeRoutes) apply(c *change) *api.Error {
	gone := make(map[api.ProcessID]bool, len(cmd.Gone))
	for _, id := range cmd.Gone {
		gone[id] = true
	}
	var routes []api.Route
	for _, r := range c.Routes(cmd.App) {
		if !slices.Contains(cmd.Drop, r.Key.Service) {
			r.Targets = without(r.Targets, gone)
			routes = append(routes, r)
		}
	}
	for _, r := range cmd.Put {
		routes = putRoute(routes, r)
	}
	slices.SortFunc(routes, func(a, b api.Route) int { return cmp.Compare(a.Key.Service, b.Key.Service) })
	return SetRoutes{App: cmd.App, Routes: routes}.apply(c)
}

// putRoute replaces or adds a route. Targets are sorted by process.
func putRoute(routes []api.Route, r api.Route) []api.Route {
	i := slices.IndexFunc(routes, func(old api.Route) bool { return old.Key == r.Key })
	if i < 0 {
		return append(routes, r)
	}
	news := make(map[api.ProcessID]bool, len(r.Targets))
	for _, t := range r.Targets {
		news[t.Process] = true
	}
	r.Targets = append(without(routes[i].Targets, news), r.Targets...)
	slices.SortFunc(r.Targets, func(a, b api.Target) int { return cmp.Compare(a.Process, b.Process) })
	routes[i] = r
	return routes
}

// without returns the targets except those of some processes.
func without(targets []api.Target, some map[api.ProcessID]bool) []api.Target {
	return slices.DeleteFunc(slices.Clone(targets), func(t api.Target) bool { return some[t.Process] })
}

func (cmd AckRoutes) apply(c *change) *api.Error {
	n, err := c.node(cmd.Node)
	if err != nil {
		return err
	}
	if n.RoutesAcked == cmd.Version && slices.Equal(n.RoutesDraining, cmd.Draining) {
		return nil
	}
	n.RoutesAcked, n.RoutesDraining = cmd.Version, slices.Clone(cmd.Draining)
	c.saveNode(n)
	return nil
}

// changeTable gives the route table a new version, for a change that concerns all apps.
func (c *change) changeTable() {
	c.routesVersion = c.index
	c.changes.MarkRoutes("")
}
