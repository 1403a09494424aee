package state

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
	// Assigned are the nodes whose live processes are others than before, hold other resources, or must do something
	// else; each with one of these processes. Endpoints are the services whose names resolve to other addresses. The
	// services of all these processes are in Services too.
	Assigned  map[api.NodeID]api.ProcessID
	Endpoints map[api.ServiceKey]bool
	// Addresses are the services of which a process, of any kind, has got an address or has given it up.
	Addresses map[api.ServiceKey]bool
}

// Everything returns the changes for a first pass.
func Everything() Changes { return Changes{All: true} }

// Empty reports whether nothing changed.
func (c Changes) Empty() bool {
	return !c.All && len(c.Apps)+len(c.Services)+len(c.Nodes)+len(c.Builds)+len(c.Routes)+len(c.Assigned) == 0
}

// Merge adds the keys of d.
func (c *Changes) Merge(d Changes) {
	c.All = c.All || d.All
	merge(&c.Apps, d.Apps)
	merge(&c.Services, d.Services)
	merge(&c.Nodes, d.Nodes)
	merge(&c.Builds, d.Builds)
	merge(&c.Routes, d.Routes)
	merge(&c.Assigned, d.Assigned)
	merge(&c.Endpoints, d.Endpoints)
	merge(&c.Addresses, d.Addresses)
}

func merge[K comparable, V any](dst *map[K]V, src map[K]V) {
	if len(src) == 0 {
		return
	}
	if *dst == nil {
		*dst = make(map[K]V, len(src))
	}
	maps.Copy(*dst, src)
}

func store[K comparable, V any](m *map[K]V, k K, v V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[k] = v
}

func mark[K comparable](m *map[K]bool, k K) { store(m, k, true) }

// Expect allocates room for many processes that get a node.
func (c *Changes) Expect(processes int) {
	if c.Assigned == nil && processes > 1 {
		c.Assigned = make(map[api.NodeID]api.ProcessID, processes)
	}
}

func (c *Changes) MarkApp(a api.AppName) { mark(&c.Apps, a) }

func (c *Changes) MarkService(k api.ServiceKey) { mark(&c.Services, k) }

func (c *Changes) node(n api.NodeID) { mark(&c.Nodes, n) }

func (c *Changes) build(b api.BuildID) { mark(&c.Builds, b) }

func (c *Changes) MarkRoutes(a api.AppName) { mark(&c.Routes, a) }

func (c *Changes) process(p *api.Process) {
	if p.Kind == api.KindBuild {
		mark(&c.Builds, p.Build)
	}
}

// moved records whether the change of a process affects the name of its service.
func (c *Changes) moved(old, p *api.Process) {
	if Endpoint(old) != Endpoint(p) || Fallback(old) != Fallback(p) || p.Kind == api.KindStandby && Up(old) != Up(p) {
		mark(&c.Endpoints, p.Key())
	}
	if old.FailsCheck() || p.FailsCheck() { // how it fails decides whether it stays in the name
		mark(&c.Endpoints, p.Key())
	}
	if Address(old) != Address(p) {
		mark(&c.Addresses, p.Key())
	}
}

// Address is the address that a process may use; "" if it has none yet, or has ended.
func Address(p *api.Process) string {
	if !p.Live() {
		return ""
	}
	return p.Observed.Addr
}

// Endpoint is the address that a process adds to the name of its service; "" if it does not serve.
func Endpoint(p *api.Process) string {
	if p.Kind != api.KindService || p.Held || !Up(p) {
		return ""
	}
	return p.Observed.Addr
}

// Fallback is the address that a process adds to the name of its service while no copy serves; "" if it does not run.
func Fallback(p *api.Process) string {
	if p.Kind != api.KindService || p.Desired != api.DesiredRun || p.Observed.State != api.StateRunning {
		return ""
	}
	return p.Observed.Addr
}
