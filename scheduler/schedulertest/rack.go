// Package schedulertest is a simple rack in memory, for the tests of the scheduler and of what uses it.
package schedulertest

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"time"

	"slipway/api"
)

// Rack is a simple scheduler.State in memory. If a plan is applied to it, the next plan takes it into account.
type Rack struct {
	Now       time.Time
	All       []*api.Node
	Pools     map[api.PoolName]*api.Pool
	Services  map[api.ServiceKey]*api.Service
	Specs     map[api.ReleaseID]map[api.ServiceName]*api.ServiceSpec
	Builds    map[api.BuildID]*api.Build
	Processes []*api.Process
	Teams     map[api.AppName]*api.Team
	// Overcommit and Grows are the answers of Overcommits and CanGrow.
	Overcommit, Grows bool
}

// New returns a rack without nodes.
func New() *Rack {
	return &Rack{
		Now: time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC), Services: map[api.ServiceKey]*api.Service{},
		Specs: map[api.ReleaseID]map[api.ServiceName]*api.ServiceSpec{},
	}
}

// Nodes implements scheduler.State.
func (r *Rack) Nodes() iter.Seq[*api.Node] { return slices.Values(r.All) }

// TeamOf implements scheduler.State.
func (r *Rack) TeamOf(app api.AppName) *api.Team { return r.Teams[app] }

// BuildLacks implements scheduler.State.
func (r *Rack) BuildLacks(*api.Process, int) string { return "" }

// Overcommits implements scheduler.State.
func (r *Rack) Overcommits() bool { return r.Overcommit }

// CanGrow implements scheduler.State.
func (r *Rack) CanGrow(api.PoolName) bool { return r.Grows }

// Used implements scheduler.State.
func (r *Rack) Used(node api.NodeID) (used api.Usage) {
	for _, p := range r.Processes {
		if p.Live() && p.Node == node {
			used = used.With(p)
		}
	}
	return used
}

// Node implements scheduler.State.
func (r *Rack) Node(id api.NodeID) (*api.Node, bool) {
	i := slices.IndexFunc(r.All, func(n *api.Node) bool { return n.ID == id })
	if i < 0 {
		return nil, false
	}
	return r.All[i], true
}

// Process implements scheduler.State.
func (r *Rack) Process(id api.ProcessID) (*api.Process, bool) {
	p := r.Find(id)
	return p, p != nil
}

// Pool implements scheduler.State.
func (r *Rack) Pool(name api.PoolName) (*api.Pool, bool) {
	p, ok := r.Pools[name]
	return p, ok
}

// ProcessesOn implements scheduler.State.
func (r *Rack) ProcessesOn(node api.NodeID) iter.Seq[*api.Process] {
	return func(yield func(*api.Process) bool) {
		for _, p := range r.Processes {
			if p.Live() && p.Node == node && !yield(p) {
				return
			}
		}
	}
}

// TransientOn implements scheduler.State.
func (r *Rack) TransientOn(node api.NodeID) iter.Seq[*api.Process] {
	return func(yield func(*api.Process) bool) {
		for p := range r.ProcessesOn(node) {
			if (p.Kind != api.KindService || p.Desired != api.DesiredRun) && !yield(p) {
				return
			}
		}
	}
}

// Service implements scheduler.State.
func (r *Rack) Service(k api.ServiceKey) (*api.Service, bool) {
	s, ok := r.Services[k]
	return s, ok
}

// Build implements scheduler.State.
func (r *Rack) Build(id api.BuildID) (*api.Build, bool) {
	b, ok := r.Builds[id]
	return b, ok
}

// Spec implements scheduler.State.
func (r *Rack) Spec(release api.ReleaseID, service api.ServiceName) (*api.ServiceSpec, bool) {
	s, ok := r.Specs[release][service]
	return s, ok
}

// ProcessesOf implements scheduler.State.
func (r *Rack) ProcessesOf(k api.ServiceKey) iter.Seq[*api.Process] {
	return func(yield func(*api.Process) bool) {
		for _, p := range r.Processes {
			if p.Key() == k && !yield(p) {
				return
			}
		}
	}
}

// RecordedVolumes implements scheduler.State. The processes tell where the volumes are.
func (r *Rack) RecordedVolumes(api.ServiceKey) []*api.VolumeRecord { return nil }

// Sharers implements scheduler.State. Its services share no volumes.
func (r *Rack) Sharers(api.ServiceKey) []*api.ServiceSpec { return nil }

// HandoverNode implements scheduler.State. Its copies write no files.
func (r *Rack) HandoverNode(api.ServiceKey, api.ReleaseID, int) api.NodeID { return "" }

// Returns implements scheduler.State.
func (r *Rack) Returns(api.ServiceKey, api.NodeID, api.Kind) bool { return false }

// AddNode adds a node of the default pool.
func (r *Rack) AddNode(id string, capacity api.Amount) *api.Node {
	n := &api.Node{
		ID: api.NodeID(id), Name: id, Status: api.NodeReady, Pool: api.DefaultPool, Capacity: capacity,
		Labels: map[string]string{}, Attributes: map[string]string{},
	}
	r.All = append(r.All, n)
	slices.SortFunc(r.All, func(a, b *api.Node) int { return cmp.Compare(a.ID, b.ID) })
	return n
}

// AddSpec adds a service to a release.
func (r *Rack) AddSpec(release string, s *api.ServiceSpec) {
	if r.Specs[api.ReleaseID(release)] == nil {
		r.Specs[api.ReleaseID(release)] = map[api.ServiceName]*api.ServiceSpec{}
	}
	r.Specs[api.ReleaseID(release)][s.Name] = s
}

// Want sets which copies a service of the app "shop" should have.
func (r *Rack) Want(service string, want ...api.Want) {
	k := Key(service)
	if r.Services[k] == nil {
		r.Services[k] = &api.Service{Key: k}
	}
	r.Services[k].Want = want
}

// Key returns the key of a service of the app "shop".
func Key(service string) api.ServiceKey {
	return api.ServiceKey{App: "shop", Service: api.ServiceName(service)}
}

// Keys returns the keys of all services, sorted.
func (r *Rack) Keys() []api.ServiceKey {
	var keys []api.ServiceKey
	for k := range r.Services {
		keys = append(keys, k)
	}
	slices.SortFunc(keys, func(a, b api.ServiceKey) int { return cmp.Compare(a.String(), b.String()) })
	return keys
}

// Pending returns the processes that have no node yet.
func (r *Rack) Pending() []*api.Process {
	var out []*api.Process
	for _, p := range r.Processes {
		if p.Live() && p.Node == "" {
			out = append(out, p)
		}
	}
	return out
}

// Apply does what raftstore/state does with a plan.
func (r *Rack) Apply(plan api.Plan) {
	for _, s := range plan.Stop {
		if p := r.Find(s.Process); p != nil {
			p.Desired, p.Reason, p.Ready = api.DesiredDrain, s.Reason, false
		}
	}
	for i := range plan.Place {
		g := plan.Place[i]
		for _, c := range g.Copies {
			r.Processes = append(r.Processes, &api.Process{
				ID: c.ID, App: g.Key.App, Service: g.Key.Service, Kind: api.KindService, Release: g.Release, Slot: c.Slot,
				Node: c.Node, Ask: g.Ask, Grant: c.Grant, Attempt: c.Attempt, Cause: c.Cause, Created: r.Now,
				Observed: api.ProcessStatus{State: api.StateAssigned},
			})
		}
	}
	for _, a := range plan.Assign {
		p := r.Find(a.Process)
		p.Node, p.Grant, p.Observed.State = a.Node, a.Grant, api.StateAssigned
	}
}

// Find returns a process, nil if there is none.
func (r *Rack) Find(id api.ProcessID) *api.Process {
	for _, p := range r.Processes {
		if p.ID == id {
			return p
		}
	}
	return nil
}

// NewZones returns a rack whose numbers can be worked out by hand: 100 nodes in 4 zones. A quarter of them has
// little memory, five are cordoned, and ten belong to another pool. It wants ten copies of a service.
func NewZones() *Rack {
	r := New()
	for i := range 100 {
		n := r.AddNode(fmt.Sprintf("n%02d", i), api.Amount{CPU: 4000, Memory: 4 * api.GiB, Disk: 10 * api.GiB})
		n.Labels["zone"] = string(rune('a' + i%4))
		if i%4 == 3 {
			n.Capacity.Memory = api.GiB
		}
		n.Cordoned = i < 5
		if i >= 90 {
			n.Pool = "gpu"
		}
	}
	s := &api.ServiceSpec{Name: "web", Priority: 50}
	s.Scale.Ask = api.Amount{CPU: 1000, Memory: 2 * api.GiB}
	s.Constraints = []api.Constraint{{Attribute: "node.label.zone", Operator: "!=", Value: "c"}}
	r.AddSpec("R1", s)
	r.Want("web", api.Want{Release: "R1", Count: 10})
	return r
}
