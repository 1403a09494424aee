package scheduler

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"time"

	"slipway/api"
)

// slotKey identifies a slot of a release. Failures of one release do not delay the next.
type slotKey struct {
	release api.ReleaseID
	slot    int
}

// slotHistory is the history of a slot.
type slotHistory struct {
	attempts int // number of processes so far
	failures int // consecutive failures up to the last process
	last     *api.Process
	restart  bool // copies from before a requested restart still run in other slots
}

// diff compares the wanted copies of a service with the existing ones.
type diff struct {
	svc  *api.Service
	all  []*api.Process // copies, live and ended
	live []*api.Process // those that hold resources
	// history is the history of all slots. It is nil until needed, because in most passes no copy is missing.
	history map[slotKey]slotHistory
	last    map[int]*api.Process // see lastIn
	lookups int                  // number of slots looked up so far
	// alive counts live copies and those placed by this plan. A singleton must never have two.
	alive     int
	singleton bool
	// guarded is set if one copy is wanted, and it must have its volumes to itself.
	guarded bool
	// restarting is set while copies from before a requested restart run.
	restarting bool
	// covered is set while a displaced copy serves. Its successor is not urgent enough to evict anything.
	covered bool
	// evacuated has the live copies that are displaced or stopping on draining nodes. They cover for nothing.
	evacuated []*api.Process
}

// compare reads the processes of a service. Processes in victims are evicted by this plan and count as draining.
func compare(s State, svc *api.Service, victims map[api.ProcessID]bool) *diff {
	d := &diff{svc: svc}
	for p := range s.ProcessesOf(svc.Key) {
		if p.Kind != api.KindService {
			continue
		}
		if len(victims) > 0 && victims[p.ID] {
			gone := *p
			gone.Desired = api.DesiredDrain
			p = &gone
		}
		d.all = append(d.all, p)
		if p.Live() {
			d.live = append(d.live, p)
			d.restarting = d.restarting || p.Desired == api.DesiredRun && p.Created.Before(svc.RestartAt)
		}
	}
	d.alive = len(d.live)
	for _, p := range d.live {
		if p.HoldsSlot() {
			continue
		}
		if n, ok := s.Node(p.Node); ok && n.Draining && n.Status == api.NodeReady {
			d.evacuated = append(d.evacuated, p)
			continue
		}
		d.covered = d.covered || p.Displaced != api.NotDisplaced && p.Ready
		if spec, ok := s.Spec(p.Release, p.Service); ok && p.Stranded() && keepsData(spec) {
			d.alive-- // its successor waits for the node with the volume
		}
	}
	for _, w := range svc.Want {
		spec, ok := s.Spec(w.Release, svc.Key.Service)
		d.singleton = d.singleton || ok && spec.Singleton
		d.guarded = ok && len(svc.Want) == 1 && svc.AsUsed(spec).Alone(w.Count)
	}
	return d
}

// occupy notes that this plan uses a node for a copy, so that the next release in the plan avoids the node.
func (d *diff) occupy(release api.ReleaseID, slot int, node api.NodeID) {
	if len(d.svc.Want) > 1 {
		d.live = append(d.live, &api.Process{Release: release, Slot: slot, Node: node})
	}
}

// fewSlots is the number of slots that are looked up one by one, before the history of all slots is computed.
const fewSlots = 4

// historyOf returns the history of a slot.
func (d *diff) historyOf(release api.ReleaseID, slot int) (h slotHistory) {
	if d.lookups++; d.history == nil && d.lookups <= fewSlots {
		h = d.readHistory(slotKey{release, slot})
	} else {
		d.readAllHistory()
		h = d.history[slotKey{release, slot}]
	}
	h.restart = d.restarting
	return h
}

// readHistory computes the history of one slot.
func (d *diff) readHistory(k slotKey) slotHistory {
	var all []*api.Process
	for _, p := range d.all {
		if p.Slot == k.slot && p.Release == k.release {
			all = append(all, p)
		}
	}
	byAttempt(all)
	h := slotHistory{}
	for _, p := range all {
		h = h.add(p)
	}
	return h
}

// readAllHistory computes the history of all slots.
func (d *diff) readAllHistory() {
	if d.history != nil {
		return
	}
	byAttempt(d.all)
	d.history = make(map[slotKey]slotHistory, len(d.all))
	for _, p := range d.all {
		k := slotKey{p.Release, p.Slot}
		d.history[k] = d.history[k].add(p)
	}
}

// byAttempt puts the processes of each slot into the order in which they were placed. Their times cannot tell that
// after the clock was set back: an old process would stay the last one, and hide the failures of its successors.
func byAttempt(all []*api.Process) {
	slices.SortFunc(all, func(a, b *api.Process) int {
		return cmp.Or(cmp.Compare(a.Attempt, b.Attempt), a.Created.Compare(b.Created), cmp.Compare(a.ID, b.ID))
	})
}

func oldestFirst(all []*api.Process) {
	slices.SortFunc(all, func(a, b *api.Process) int {
		return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.Slot, b.Slot), cmp.Compare(a.Attempt, b.Attempt),
			cmp.Compare(a.ID, b.ID))
	})
}

// copies returns the processes that are copies of a service, oldest first.
func copies(s State, k api.ServiceKey) []*api.Process {
	var all []*api.Process
	for p := range s.ProcessesOf(k) {
		if p.Kind == api.KindService {
			all = append(all, p)
		}
	}
	oldestFirst(all)
	return all
}

// request describes the copies of one release for a search.
func (d *diff) request(s State, spec *api.ServiceSpec, release api.ReleaseID) *request {
	q := &request{key: d.svc.Key, spec: spec, ask: d.svc.Override.Apply(spec.Scale).Ask, priority: priorityOf(s, d.svc)}
	q.state = s
	q.process = &api.Process{App: q.key.App, Service: q.key.Service, Kind: api.KindService, Release: release, Ask: q.ask}
	for _, p := range d.live {
		if holdsSlot(p, release) && !d.leaves(spec, p) {
			q.own = append(q.own, p.Node)
		} else {
			q.others = append(q.others, p.Node)
		}
	}
	for _, p := range d.all {
		if p.Failed() {
			q.failed = append(q.failed, p.Node)
		}
	}
	q.urgent = d.urgent(release)
	if keepsData(spec) {
		q.volumeNode = volumeNode(s, d.svc.Key, spec)
		q.returns = s.Returns(spec.HomeIn(d.svc.Key.App), q.volumeNode, api.KindService)
	}
	if q.volumeNode == "" {
		home := d.svc.Key
		if keepsData(spec) {
			home = spec.HomeIn(home.App)
		}
		q.volumeNode = s.HandoverNode(d.svc.Key, release, 1)
		q.returns = q.volumeNode != "" && s.Returns(home, q.volumeNode, api.KindService)
	}
	return q
}

// volumeNode returns the node with the named volumes of a service: the one where a copy with volumes first ran or was
// placed. The volumes stay on the node when it is down, so a lost process does not change the result.
func volumeNode(s State, k api.ServiceKey, spec *api.ServiceSpec) api.NodeID {
	for _, node := range volumeNodes(s, k, spec) {
		return node
	}
	return ""
}

// volumeNodes iterates over the slots and nodes of copies with volumes that ran or were placed, oldest first. Other
// processes with these volumes come last: the hook of a first deployment runs before any copy.
func volumeNodes(s State, k api.ServiceKey, spec *api.ServiceSpec) iter.Seq2[int, api.NodeID] {
	if records := s.RecordedVolumes(spec.HomeIn(k.App)); len(records) > 0 {
		return recordedNodes(s, k, spec, records)
	}
	return func(yield func(int, api.NodeID) bool) {
		for _, k := range sharers(s, k, spec) {
			for _, p := range append(copies(s, k), borrowers(s, k)...) {
				if p.Node != "" && (p.Live() || !p.Observed.Started.IsZero()) && hasVolumesOf(s, p, spec) &&
					!yield(cmp.Or(p.Slot, api.LentSlot), p.Node) {
					return
				}
			}
		}
	}
}

// keepsData reports whether copies leave data on their node that the next copy needs.
func keepsData(spec *api.ServiceSpec) bool {
	return slices.ContainsFunc(spec.Volumes, func(v api.Volume) bool { return v.Kept() })
}

// add adds a process to the history of its slot. Processes must be added oldest first. The Attempt of the oldest
// remaining one includes those that were deleted.
func (h slotHistory) add(p *api.Process) slotHistory {
	first := h.last == nil
	h.attempts = max(h.attempts, p.Attempt) + 1
	h.last = p
	switch {
	case p.Live() && p.Displaced == api.NotDisplaced:
	case !p.Failed():
		h.failures = 0 // stopped on purpose, or its node was lost
	case lasted(p) > backoffReset:
		h.failures = 1
	case first:
		h.failures = p.Attempt + 1
	default:
		h.failures++
	}
	return h
}

func lasted(p *api.Process) time.Duration {
	if p.Observed.Started.IsZero() {
		return 0
	}
	return p.Observed.Finished.Sub(p.Observed.Started)
}

// holdsSlot reports whether a live copy counts towards the wanted copies of a release.
func holdsSlot(p *api.Process, release api.ReleaseID) bool {
	return p.Release == release && p.Desired == api.DesiredRun && p.Displaced == api.NotDisplaced
}

// running returns the copies of a release that should keep running.
func (d *diff) running(release api.ReleaseID) []*api.Process {
	var out []*api.Process
	for _, p := range d.live {
		if holdsSlot(p, release) {
			out = append(out, p)
		}
	}
	return out
}

// repairsFirst returns the wanted releases in the order in which they get room. The newest comes last if an older one
// lacks copies. Otherwise, on a full node, a release that never becomes ready would inherit the room of each old copy
// that crashes.
func (d *diff) repairsFirst() []api.Want {
	want := d.svc.Want
	lacks := func(w api.Want) bool { return len(d.running(w.Release)) < w.Count }
	if len(want) > 1 && slices.ContainsFunc(want[1:], lacks) {
		return slices.Concat(want[1:], want[:1])
	}
	return want
}

// unwanted returns the copies of releases that are not in Want.
func (d *diff) unwanted() []*api.Process {
	var out []*api.Process
	for _, p := range d.live {
		named := slices.ContainsFunc(d.svc.Want, func(w api.Want) bool { return w.Release == p.Release })
		if p.Desired == api.DesiredRun && !named {
			out = append(out, p)
		}
	}
	oldestFirst(out)
	return out
}

// surplus returns the copies to stop if there are more than count: first those that a restart will replace, then those
// that are not ready, then those in the fullest zone and on the fullest node.
func (d *diff) surplus(s State, spec *api.ServiceSpec, running []*api.Process, count int) (stop []*api.Process) {
	if len(running) <= count {
		return nil
	}
	for _, c := range d.byCrowding(s, spec, running)[:len(running)-count] {
		stop = append(stop, c.copy)
	}
	return stop
}

// surplusCause returns why a release has more copies than are wanted.
func (d *diff) surplusCause(spec *api.ServiceSpec, w api.Want, p *api.Process) api.StopCause {
	switch {
	case p.Created.Before(d.svc.RestartAt):
		return api.StopRestart
	case len(d.svc.Want) > 1, !spec.Agent && w.Count < d.svc.Scaled(spec.Scale).Count:
		return api.StopDeployment
	}
	return api.StopScale
}

// worth ranks copies by how much their loss would matter.
func (d *diff) worth(spec *api.ServiceSpec, p *api.Process) int {
	stale := p.Created.Before(d.svc.RestartAt)
	switch {
	case p.Ready && !stale:
		return 5
	case p.Ready:
		return 4
	case p.Busy(spec):
		return 3
	case p.Observed.State == api.StateRunning && !stale:
		return 2
	case !stale:
		return 1
	}
	return 0
}

// freeSlots iterates over as many slots without a running copy as a release needs to reach its count, in ascending
// order. The slots of its displaced copies are among them, because that is how their successors are recognized. The
// others are the lowest free ones.
func (d *diff) freeSlots(running []*api.Process, w api.Want) iter.Seq[int] {
	return func(yield func(int) bool) {
		taken, vacated, missing := map[int]bool{}, map[int]bool{}, w.Count-len(running)
		for _, p := range running {
			taken[p.Slot] = true
		}
		for _, p := range d.live {
			if p.Release == w.Release && p.Displaced != api.NotDisplaced && p.Desired == api.DesiredRun && !taken[p.Slot] &&
				len(vacated) < missing {
				vacated[p.Slot] = true
			}
		}
		for slot := 1; missing > 0; slot++ {
			if taken[slot] || !vacated[slot] && missing == len(vacated) {
				continue
			}
			delete(vacated, slot)
			missing--
			if !yield(slot) {
				return
			}
		}
	}
}

// causeOf returns the reason why a copy is created.
func causeOf(h slotHistory) string {
	switch {
	case h.last == nil && h.restart:
		return "the service was restarted"
	case h.last == nil:
		return "a copy was missing"
	}
	o := h.last.Observed
	switch {
	case h.last.Reason != "":
		return fmt.Sprintf("replaces %s (%s)", h.last.ID, h.last.Reason)
	case h.last.Live() && h.last.Stranded():
		return fmt.Sprintf("replaces %s (its node is down)", h.last.ID)
	case h.last.Live() && h.last.Displaced == api.DisplacedMoving:
		return fmt.Sprintf("replaces %s (it moves to another node)", h.last.ID)
	case o.Message != "":
		return fmt.Sprintf("replaces %s (%s)", h.last.ID, o.Message)
	}
	return fmt.Sprintf("replaces %s (%s)", h.last.ID, o.State)
}
