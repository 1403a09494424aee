package scheduler

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"time"

	"slipway/api"
)

// State is the input of the scheduler: an immutable view of the rack.
type State interface {
	// Nodes iterates over all nodes in ID order.
	Nodes() iter.Seq[*api.Node]
	// Used returns the resources that live processes use on a node.
	Used(node api.NodeID) api.Usage
	// Node returns a node.
	Node(id api.NodeID) (*api.Node, bool)
	// Pool returns the settings of a pool.
	Pool(name api.PoolName) (*api.Pool, bool)
	// ProcessesOn iterates over the live processes of a node, in ID order.
	ProcessesOn(node api.NodeID) iter.Seq[*api.Process]
	// TransientOn is ProcessesOn without the copies of services that are meant to keep running. It is much faster.
	TransientOn(node api.NodeID) iter.Seq[*api.Process]
	// Service returns an active service.
	Service(k api.ServiceKey) (*api.Service, bool)
	// Spec returns the spec of a service in a release.
	Spec(release api.ReleaseID, service api.ServiceName) (*api.ServiceSpec, bool)
	// Build returns a build.
	Build(id api.BuildID) (*api.Build, bool)
	// Process returns a process.
	Process(id api.ProcessID) (*api.Process, bool)
	// ProcessesOf iterates over the processes of a service, live and ended, in ID order.
	ProcessesOf(k api.ServiceKey) iter.Seq[*api.Process]
	// RecordedVolumes returns the records of the volumes of a service, by slot, the oldest first.
	RecordedVolumes(k api.ServiceKey) []*api.VolumeRecord
	// Sharers returns the services that keep their volumes in a home, see api.ServiceSpec.Home.
	Sharers(home api.ServiceKey) []*api.ServiceSpec
	// HandoverNode returns the node with the files of old copies that a new process must start with; "" for none.
	HandoverNode(k api.ServiceKey, release api.ReleaseID, slot int) api.NodeID
	// Returns reports whether a process may start on a node that is cordoned or drains, because its data are there.
	Returns(home api.ServiceKey, node api.NodeID, kind api.Kind) bool
	// TeamOf returns the team of an app; nil for none.
	TeamOf(app api.AppName) *api.Team
	// BuildLacks says why the quota of its team keeps a build waiting, if planned others start too; "" if it does not.
	BuildLacks(p *api.Process, planned int) string
	// Overcommits reports whether the sizes of a node's processes may add up to more than the node has.
	Overcommits() bool
	// CanGrow reports whether a pool will get another node if a process waits for one.
	CanGrow(pool api.PoolName) bool
}

// Input holds what a pure function cannot get itself.
type Input struct {
	Now time.Time
	IDs *api.IDs
	// Balancers returns the ports of nodes that balancers have; nil for none. Copies get no free host port among them.
	Balancers func() []api.HostPort
	// Arrivals is room that tasks have to leave, and to keep out of.
	Arrivals []api.Arrival
	// MovesMax limits how many copies a plan places and stops. After that, the remaining services are left for the next
	// plan. 0 is no limit.
	MovesMax int
}

// Schedule places and stops processes so that each service matches its Want, and assigns nodes to pending one-offs and
// builds. If resources are short, services with a higher priority come first, and pending processes last. wake is when
// a delayed slot can be retried, zero for none.
func Schedule(s State, services []api.ServiceKey, pending []*api.Process, in Input) (plan api.Plan, wake time.Time) {
	return NewCluster(s).Schedule(s, services, pending, in)
}

// Schedule does the same with a cluster that is kept between calls. It must be up to date with the state.
func (c *Cluster) Schedule(
	s State, services []api.ServiceKey, pending []*api.Process, in Input,
) (plan api.Plan, wake time.Time) {
	c.dropReservations(s)
	c.remeasure(s, services)
	c.balancers = in.Balancers
	r := &run{state: s, in: in, cluster: c, victims: map[api.ProcessID]bool{}, promised: map[int32]bool{}}
	r.plan.Waiting = make(map[api.ServiceKey]string, len(services))
	r.plan.Pending = map[api.ProcessID]string{}
	for _, svc := range r.inOrder(services) {
		if in.MovesMax > 0 && r.moved >= in.MovesMax {
			r.plan.Left = append(r.plan.Left, svc.Key)
			continue
		}
		r.service(svc)
	}
	for _, p := range r.inTurns(pending) {
		r.pending(p)
	}
	for _, a := range in.Arrivals {
		r.arrive(a)
	}
	r.plan.Evicted = r.victims
	r.plan.Overcommits = c.ledger.overcommits
	return r.plan, r.wake
}

// run is one call of Schedule.
type run struct {
	state    State
	in       Input
	cluster  *Cluster
	builds   map[api.NodeID][]plannedBuild // started by this plan
	victims  map[api.ProcessID]bool        // evicted by this plan
	promised map[int32]bool                // nodes with room reserved for copies that wait
	hasTasks map[int32]bool                // see runsTasks
	// settled has the nodes where this plan places processes with volumes, by their home.
	settled map[api.ServiceKey]api.NodeID
	vacant  []placement // see keepRoomOf
	draft
}

// inOrder returns the services in the order in which they get room.
func (r *run) inOrder(keys []api.ServiceKey) []*api.Service {
	type ordered struct {
		svc  *api.Service
		rank int
	}
	all := make([]ordered, 0, len(keys))
	for _, k := range keys {
		if svc, ok := r.state.Service(k); ok {
			all = append(all, ordered{svc, r.rankOf(svc, len(keys) > 1)})
		}
	}
	slices.SortStableFunc(all, func(a, b ordered) int { return cmp.Compare(b.rank, a.rank) })
	out := make([]*api.Service, len(all))
	for i := range all {
		out[i] = all[i].svc
	}
	return out
}

// priorityOf returns the priority in the newest wanted release.
func priorityOf(s State, svc *api.Service) int {
	for _, w := range svc.Want {
		if spec, ok := s.Spec(w.Release, svc.Key.Service); ok {
			return spec.Priority
		}
	}
	return 0
}

// service starts and stops processes so that one service matches its Want.
func (r *run) service(svc *api.Service) {
	d := compare(r.state, svc, r.victims)
	for _, p := range d.unwanted() {
		cause, reason := api.StopDeployment, fmt.Sprintf("release %s is not wanted any more", p.Release)
		if p.Created.Before(svc.RestartAt) {
			cause, reason = api.StopRestart, "the service was restarted"
		}
		if spec, ok := r.state.Spec(p.Release, p.Service); ok && !spec.Agent && svc.Scaled(spec.Scale).Count == 0 {
			cause = api.StopScale
		}
		r.stop(p, cause, reason)
	}
	waiting := newReasons(api.Amount{})
	for _, w := range d.repairsFirst() {
		spec, ok := r.state.Spec(w.Release, svc.Key.Service)
		switch {
		case !ok:
			waiting.hold(w.Count, "release %s does not have the service", w.Release)
		case spec.Agent:
			r.perNode(d, spec, w, waiting)
		case spec.Stateful():
			r.numbered(d, spec, w, waiting)
		default:
			r.counted(d, spec, w, waiting)
		}
	}
	r.keepGap(d, waiting)
	r.reserveKept(svc.Key)
	r.plan.Waiting[svc.Key] = waiting.sentence()
	if waiting.reason != "" {
		if r.plan.Reasons == nil {
			r.plan.Reasons = map[api.ServiceKey]api.Reason{}
		}
		r.plan.Reasons[svc.Key] = waiting.reason
	}
}

// counted starts or stops copies until a release has the wanted number.
func (r *run) counted(d *diff, spec *api.ServiceSpec, w api.Want, waiting *reasons) {
	running := d.running(w.Release)
	for _, p := range d.surplus(r.state, spec, running, w.Count) {
		r.stop(p, d.surplusCause(spec, w, p), tooMany(w.Count, w.Release, len(running)))
	}
	missing := w.Count - len(running)
	if missing <= 0 {
		return
	}
	if why := paused(r.state, d.svc.Key, spec, 1); why != "" {
		waiting.restart(missing, why)
		return
	}
	// While an older release waits, the newest gets no more room until its copies are ready.
	yields := w.Release == d.svc.Want[0].Release && waiting.copies > 0
	if yields && slices.ContainsFunc(running, func(p *api.Process) bool { return !p.Ready }) {
		waiting.hold(missing, "the previous release gets its missing copies first")
		return
	}
	r.fillSlots(d, spec, w, running, yields, waiting)
}

// awaited says what must happen before another copy of a service may start, or returns "".
func (r *run) awaited(d *diff, spec *api.ServiceSpec) string {
	switch {
	case spec.Resource != "" && switching(r.state, d.svc.Key):
		return "a standby takes over"
	case d.singleton && d.alive > 0:
		return "the previous copy of a singleton has not ended yet"
	case d.guarded && d.alive > 0:
		return "the copy that has the volume has not ended yet"
	case len(d.evacuated) > 0:
		count := d.svc.Scaled(spec.Scale).Count
		if extra, _ := spec.Limits(count); extra == 0 && d.alive >= count {
			return "deployment.maximum allows no extra copy, and the one on the draining node has not ended yet"
		}
	}
	return ""
}

// fillSlots places the missing copies of a release. A release that yields to an older one evicts nothing once it has
// placed a copy.
func (r *run) fillSlots(
	d *diff, spec *api.ServiceSpec, w api.Want, running []*api.Process, yields bool, waiting *reasons,
) {
	var nodes *search
	missing := w.Count - len(running)
	mayEvict := !d.covered
	for slot := range d.freeSlots(running, w) {
		if why := r.awaited(d, spec); why != "" {
			waiting.restart(missing, why)
			break
		}
		h := d.historyOf(w.Release, slot)
		if at := retryAt(h, r.in.Now); r.in.Now.Before(at) {
			r.holdBack(slot, at, h, waiting)
			missing--
			continue
		}
		if missing == 0 {
			break
		}
		if nodes == nil {
			nodes = r.search(d, spec, w.Release)
		}
		i, grant, ok := nodes.next(slot)
		if !ok {
			i, grant, ok = nodes.nextInPlace(d.predecessor(h), slot)
		}
		if !ok {
			i, grant, ok = r.nextAsSuccessor(d, nodes, slot, h)
		}
		if !ok {
			why := nodes.why()
			if mayEvict {
				missing = r.makeRoom(nodes, missing, waiting)
			}
			if missing > 0 {
				waiting.merge(why, missing)
			}
			break
		}
		r.place(d.svc.Key, w.Release, nodes.q.ask, r.copy(slot, r.cluster.ids[i], h, grant), missing)
		mayEvict = mayEvict && !yields // this copy is not ready yet
		missing--
		d.alive++
		if keepsData(spec) { // the first copy creates the volumes that all share
			nodes.q.volumeNode, nodes.q.barred = r.cluster.ids[i], nil
			r.settle(d.svc.Key.App, spec, r.cluster.ids[i])
		}
		d.occupy(w.Release, slot, r.cluster.ids[i])
	}
	if nodes != nil {
		nodes.done()
	}
}

// holdBack delays a slot that keeps failing.
func (r *run) holdBack(slot int, at time.Time, h slotHistory, waiting *reasons) {
	waiting.hold(1, "copy %d has failed %d times in a row, and restarts at %s UTC", slot, h.failures,
		at.UTC().Format(time.TimeOnly))
	r.keepRoomOf(h.last)
	r.wakeAt(at)
}

// search starts a search for nodes for copies of one release.
func (r *run) search(d *diff, spec *api.ServiceSpec, release api.ReleaseID) *search {
	q := d.request(r.state, spec, release)
	r.together(q)
	return newSearch(r.cluster, r.cluster.shapeOf(r.state, spec, q.ask), q)
}

// copy returns the record of a placed copy.
func (r *run) copy(slot int, node api.NodeID, h slotHistory, g *api.Grant) api.Copy {
	return api.Copy{ID: r.in.IDs.Process(), Slot: slot, Node: node, Attempt: h.attempts, Cause: causeOf(h), Grant: g}
}

// pending assigns a node to a one-off or a build, or records why there is none.
func (r *run) pending(p *api.Process) {
	q := &request{key: p.Key(), spec: &api.ServiceSpec{Name: p.Service}, ask: p.Ask, urgent: 1, state: r.state}
	q.enlarged = r.enlarged(p)
	if q.overlaps = r.overlaps(p); !q.overlaps {
		q.process = p
	}
	if p.Kind == api.KindBuild {
		if why := r.buildLacks(p); why != "" {
			r.plan.Pending[p.ID] = why
			return
		}
		q.compiles = !r.onlyCopies(p)
		q.barred = func(node api.NodeID) string { return r.busyBuilding(p, node) }
		if b, ok := r.state.Build(p.Build); ok {
			q.spec.Platforms = b.Platform
		}
		if node := builtOn(r.state, p.Key()); node != "" {
			q.spec.Affinities = []api.Affinity{{Attribute: "node.id", Operator: "=", Value: string(node), Weight: 100}}
		}
	} else if spec, ok := r.state.Spec(p.Release, p.Service); ok {
		if why := paused(r.state, p.Key(), spec, api.LentSlot); why != "" && spec.LendsVolumes() {
			r.plan.Pending[p.ID] = why
			return
		}
		one := *spec
		one.HostPorts = nil // only copies of the service get its ports
		q.spec = &one
		if keepsData(spec) {
			if q.volumeNode = r.lentNode(p.Key(), spec); q.volumeNode == "" && spec.LendsVolumes() {
				q.volumeNode = r.state.HandoverNode(p.Key(), p.Release, api.LentSlot)
			}
			r.together(q)
			q.returns = r.state.Returns(spec.HomeIn(p.App), q.volumeNode, p.Kind)
		}
	}
	q.home = separate(r.state, p, q)
	r.assign(p, q)
}

// assign finds the node for the request of a pending process.
func (r *run) assign(p *api.Process, q *request) {
	nodes := newSearch(r.cluster, r.cluster.shapeOfKind(r.state, q.spec, q.ask, p.Kind), q)
	defer nodes.done()
	i, grant, ok := nodes.next(0)
	if !ok {
		i, grant, ok = nodes.nextBesideData(q.home)
	}
	if !ok && q.home != "" && q.returns {
		i, grant, ok = nodes.nextOn(q.home, 0)
	}
	if !ok {
		if why := r.displace(nodes); why != "" {
			r.plan.Pending[p.ID] = why
			return
		}
		i, grant, ok = r.nextInTurn(nodes)
	}
	if !ok {
		r.awaitGrowth(nodes)
		r.plan.Pending[p.ID] = nodes.why().causes()
		return
	}
	node := r.cluster.ids[i]
	if q.spec.LendsVolumes() {
		r.settle(p.App, q.spec, node)
	}
	if p.Kind == api.KindBuild {
		if r.builds == nil {
			r.builds = map[api.NodeID][]plannedBuild{}
		}
		r.builds[node] = append(r.builds[node], plannedBuild{r.builderOf(p), !r.onlyCopies(p)})
	}
	r.plan.Assign = append(r.plan.Assign, api.Assign{Process: p.ID, Node: node, Grant: grant})
}

// builtOn returns the node of the last successful build of an app, "" for none. That node has the build cache, so the
// next build is faster there, and unchanged source gives the same image.
func builtOn(s State, k api.ServiceKey) api.NodeID {
	var last *api.Process
	for p := range s.ProcessesOf(k) {
		well := p.Kind == api.KindBuild && p.Observed.State == api.StateExited && p.Observed.ExitCode == 0
		if well && (last == nil || p.Created.After(last.Created)) {
			last = p
		}
	}
	if last == nil {
		return ""
	}
	return last.Node
}
