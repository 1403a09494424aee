package sizing

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/scheduler"
	"slipway/scheduler/whatif"
	"slipway/server/steps/pools"
)

// roomsApp is the app of the copies that stand for the rooms of a trial. Its name is not a valid one.
const roomsApp api.AppName = "(room)"

// Missing returns how many copies would have no place in the pool of a trial, in the end. Nothing is changed.
func Missing(v *state.View, t pools.Trial, now time.Time, ids *api.IDs) (int, error) {
	s := &trial{State: v, t: t}
	moved := map[api.ServiceKey]bool{}
	for _, id := range t.Without {
		for p := range v.ProcessesOn(id) {
			moved[p.Key()] = true
		}
	}
	var services []*api.Service
	for svc := range v.AllServices() {
		if moved[svc.Key] {
			one := *svc
			one.Waiting = cmp.Or(one.Waiting, "its node drains") // so that the scheduler looks at it
			svc = &one
		}
		services = append(services, svc)
	}
	rooms := map[api.ServiceKey]int{room(len(t.Rooms)): 0} // there must be a change
	for i, r := range t.Rooms {
		rooms[room(i)] = r.Count
	}
	w, err := whatif.Try(s, services, api.Change{Scale: rooms}, scheduler.Input{Now: now, IDs: ids})
	missing := 0
	for _, one := range w.Services {
		svc, ok := s.Service(api.ServiceKey{App: one.App, Service: one.Service})
		if ok && (one.App == roomsApp || pools.PoolOf(v, svc) == t.Pool) {
			missing += one.Missing
		}
	}
	return missing, err
}

func room(i int) api.ServiceKey {
	return api.ServiceKey{App: roomsApp, Service: api.ServiceName(strconv.Itoa(i))}
}

// trial is a state with the nodes of a trial, and a service for each of its rooms.
type trial struct {
	scheduler.State
	t pools.Trial
}

var _ scheduler.State = &trial{}

// Overcommits implements scheduler.State. A pool is sized for the full sizes of its processes.
func (s *trial) Overcommits() bool { return false }

// Nodes implements scheduler.State.
func (s *trial) Nodes() iter.Seq[*api.Node] {
	return func(yield func(*api.Node) bool) {
		for i := range s.t.Add {
			if !yield(s.added(i)) {
				return
			}
		}
		for n := range s.State.Nodes() {
			if !yield(s.drained(n)) {
				return
			}
		}
	}
}

// added returns a node that joins. Its ID comes before all others.
func (s *trial) added(i int) *api.Node {
	n := *s.t.Like
	n.ID = api.NodeID(fmt.Sprintf("(new %06d)", i))
	n.Name, n.Pool, n.Status, n.Cordoned, n.Draining = string(n.ID), s.t.Pool, api.NodeReady, false, false
	return &n
}

func (s *trial) drained(n *api.Node) *api.Node {
	if !slices.Contains(s.t.Without, n.ID) {
		return n
	}
	gone := *n
	gone.Draining = true
	return &gone
}

// Node implements scheduler.State.
func (s *trial) Node(id api.NodeID) (*api.Node, bool) {
	var i int
	if _, err := fmt.Sscanf(string(id), "(new %d)", &i); err == nil {
		return s.added(i), true
	}
	n, ok := s.State.Node(id)
	if ok {
		n = s.drained(n)
	}
	return n, ok
}

// Service implements scheduler.State.
func (s *trial) Service(k api.ServiceKey) (*api.Service, bool) {
	if k.App == roomsApp {
		return &api.Service{Key: k, Want: []api.Want{{Release: api.ReleaseID(roomsApp)}}}, true
	}
	return s.State.Service(k)
}

// Spec implements scheduler.State. Rooms come last.
func (s *trial) Spec(release api.ReleaseID, service api.ServiceName) (*api.ServiceSpec, bool) {
	if release != api.ReleaseID(roomsApp) {
		return s.State.Spec(release, service)
	}
	spec := &api.ServiceSpec{Name: service, Pool: s.t.Pool}
	if i, err := strconv.Atoi(string(service)); err == nil && i < len(s.t.Rooms) {
		spec.Scale.Ask = s.t.Rooms[i].Ask
		if of := s.t.Rooms[i].For; of != nil {
			spec.Devices, spec.Constraints, spec.Platforms, spec.Batch = of.Devices, of.Constraints, of.Platforms, of.Batch
		}
	}
	return spec, true
}

// ended returns a process as it is after its node has drained.
func (s *trial) ended(p *api.Process) *api.Process {
	if !p.Live() || !slices.Contains(s.t.Without, p.Node) {
		return p
	}
	gone := *p
	gone.Observed.State, gone.Desired, gone.Reason = api.StateExited, api.DesiredStop, "its node drains"
	return &gone
}

// RecordedVolumes implements scheduler.State. Volumes leave a draining node too, so their copies may go anywhere.
func (s *trial) RecordedVolumes(k api.ServiceKey) []*api.VolumeRecord {
	records := s.State.RecordedVolumes(k)
	for i, r := range records {
		if slices.Contains(s.t.Without, r.Current.Node) && !r.PerNode {
			records[i] = new(*r)
			records[i].Current.Node = ""
		}
	}
	return records
}

// Process implements scheduler.State.
func (s *trial) Process(id api.ProcessID) (*api.Process, bool) {
	p, ok := s.State.Process(id)
	if ok {
		p = s.ended(p)
	}
	return p, ok
}

// ProcessesOf implements scheduler.State.
func (s *trial) ProcessesOf(k api.ServiceKey) iter.Seq[*api.Process] {
	return func(yield func(*api.Process) bool) {
		for p := range s.State.ProcessesOf(k) {
			if !yield(s.ended(p)) {
				return
			}
		}
	}
}

// ProcessesOn implements scheduler.State.
func (s *trial) ProcessesOn(node api.NodeID) iter.Seq[*api.Process] {
	if slices.Contains(s.t.Without, node) {
		return func(func(*api.Process) bool) {}
	}
	return s.State.ProcessesOn(node)
}

// TransientOn implements scheduler.State.
func (s *trial) TransientOn(node api.NodeID) iter.Seq[*api.Process] {
	if slices.Contains(s.t.Without, node) {
		return func(func(*api.Process) bool) {}
	}
	return s.State.TransientOn(node)
}
