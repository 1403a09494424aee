package view

import (
	"maps"

	"slipway/api"
)

// Changes is the set of keys that changed between two views. With it, the work of a step depends on the size of the
// change and not on that of the rack. It is only an optimisation: a step that looks at more than the changed keys is
// slower, not wrong.
type Changes struct {
	// All means that everything may have changed, as it does right after an election.
	All      bool
	Apps     map[api.AppName]bool
	Services map[api.ServiceKey]bool // also when one of their processes changed; to list each process would cost more
	Nodes    map[api.NodeID]bool
	Builds   map[api.BuildID]bool
	Routes   map[api.AppName]bool
	Usage    map[api.NodeID]bool // nodes whose processes hold more or less than before
	// Assigned are the nodes whose set of processes has changed, or that must do something else with one. Endpoints are
	// the services whose names resolve to other addresses. The services of these processes are in the set above too.
	Assigned  map[api.NodeID]bool
	Endpoints map[api.ServiceKey]bool
}

// Everything returns the changes for a first pass.
func Everything() Changes { return Changes{All: true} }

// Empty reports whether nothing changed.
func (c Changes) Empty() bool {
	return !c.All && len(c.Apps)+len(c.Services)+len(c.Nodes)+len(c.Builds)+len(c.Routes)+len(c.Usage) == 0
}

// Merge adds the keys of d.
func (c *Changes) Merge(d Changes) {
	c.All = c.All || d.All
	merge(&c.Apps, d.Apps)
	merge(&c.Services, d.Services)
	merge(&c.Nodes, d.Nodes)
	merge(&c.Builds, d.Builds)
	merge(&c.Routes, d.Routes)
	merge(&c.Usage, d.Usage)
	merge(&c.Assigned, d.Assigned)
	merge(&c.Endpoints, d.Endpoints)
}

func merge[K comparable](dst *map[K]bool, src map[K]bool) {
	if len(src) == 0 {
		return
	}
	if *dst == nil {
		*dst = make(map[K]bool, len(src))
	}
	maps.Copy(*dst, src)
}

func mark[K comparable](m *map[K]bool, k K) {
	if *m == nil {
		*m = map[K]bool{}
	}
	(*m)[k] = true
}

// Expect allocates room for many processes that get a node.
func (c *Changes) Expect(processes int) {
	if c.Assigned == nil && processes > 1 {
		c.Usage, c.Assigned = make(map[api.NodeID]bool, processes), make(map[api.NodeID]bool, processes)
	}
}

func (c *Changes) MarkApp(a api.AppName) { mark(&c.Apps, a) }

func (c *Changes) MarkService(k api.ServiceKey) { mark(&c.Services, k) }

func (c *Changes) node(n api.NodeID) { mark(&c.Nodes, n) }

func (c *Changes) build(b api.BuildID) { mark(&c.Builds, b) }

func (c *Changes) use(n api.NodeID) { mark(&c.Usage, n) }

func (c *Changes) MarkRoutes(a api.AppName) { mark(&c.Routes, a) }

func (c *Changes) process(p *api.Process) {
	if p.Kind == api.KindBuild {
		mark(&c.Builds, p.Build)
	}
	if p.Observed.State == api.StateAssigned {
		mark(&c.Assigned, p.Node)
	}
}

// moved records which nodes and names are affected by the change of a process.
func (c *Changes) moved(old, p *api.Process) {
	if old.Desired != p.Desired || old.Live() != p.Live() || old.Node != p.Node {
		for _, node := range []api.NodeID{old.Node, p.Node} {
			if node != "" {
				mark(&c.Assigned, node)
			}
		}
	}
	if Endpoint(old) != Endpoint(p) {
		mark(&c.Endpoints, p.Key())
	}
}

// Endpoint is the address that a process adds to the name of its service; "" if it does not serve.
func Endpoint(p *api.Process) string {
	if p.Kind != api.KindService || p.Desired != api.DesiredRun || p.Observed.Health != api.HealthHealthy || !p.Live() {
		return ""
	}
	return p.Observed.Addr
}
