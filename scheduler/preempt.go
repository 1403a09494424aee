package scheduler

import (
	"cmp"
	"fmt"
	"slices"

	"slipway/api"
)

// preemptGap is how much higher the priority of a service must be to evict copies of another.
const preemptGap = 10

// exactMost is the most candidates on a node for which all sets are compared. With more, the cheapest are chosen
// first, and those that turn out not to be needed are kept.
const exactMost = 10

// eviction is the cheapest way to make room for one copy on a node.
type eviction struct {
	node    int32
	victims []*api.Process
	cost    cost
}

// cost is the cost of evicting copies, compared by priority, then number, then memory, which their replacements must
// fill again.
type cost struct {
	priority int
	copies   int
	memory   api.Bytes
}

func (c cost) plus(p *api.Process, priority int) cost {
	return cost{c.priority + priority + 1, c.copies + 1, c.memory + p.Ask.Memory}
}

func (c cost) compare(o cost) int {
	return cmp.Or(cmp.Compare(c.priority, o.priority), cmp.Compare(c.copies, o.copies), cmp.Compare(c.memory, o.memory))
}

// makeRoom finds room for copies that found no node: first where processes are about to end anyway, then by evicting
// copies of services with a lower priority. It returns how many copies still have no node. The others wait until their
// room is free.
func (r *run) makeRoom(nodes *search, missing int, waiting *reasons) int {
	mine := nodes.q.priority
	missing = r.awaitRoom(nodes, missing, waiting)
	if missing == 0 || mine <= 0 {
		return missing
	}
	var ways []eviction
	cheap := 0
	for _, i := range nodes.fullNodes() {
		if e, ok := r.evict(nodes, i, mine); ok {
			ways = append(ways, e)
			if e.cost.priority == 0 {
				cheap++
			}
		}
		if cheap >= missing+enoughWays {
			break
		}
	}
	for ; missing > 0 && len(ways) > 0; missing-- {
		best := 0
		for k := range ways {
			if c := ways[k].cost.compare(ways[best].cost); c < 0 || c == 0 &&
				nodes.c.nodes[ways[k].node].ID < nodes.c.nodes[ways[best].node].ID {
				best = k
			}
		}
		e := ways[best]
		for _, v := range e.victims {
			r.stop(v, api.StopEviction, fmt.Sprintf("makes room for %s (priority %d)", nodes.q.key, mine))
			r.victims[v.ID] = true
		}
		r.promise(nodes, e.node, waiting)
		again, ok := r.evict(nodes, e.node, mine)
		ways[best] = again
		if !ok || nodes.hosts {
			ways = slices.Delete(ways, best, best+1)
		}
	}
	return missing
}

// awaitRoom reserves room that is still held by processes of any service that are about to end.
func (r *run) awaitRoom(nodes *search, missing int, waiting *reasons) int {
	for _, i := range nodes.fullNodes() {
		if missing == 0 {
			break
		}
		for missing > 0 && r.fitsWithout(nodes, i, r.ending(i)) {
			r.promise(nodes, i, waiting)
			missing--
			if nodes.hosts {
				break
			}
		}
	}
	return missing
}

// promise reserves room on a node for one copy that waits for it.
func (r *run) promise(nodes *search, i int32, waiting *reasons) {
	r.promised[i] = true
	r.cluster.take(i, nodes.sh, nil) // or services with a lower priority would take the free part
	r.cluster.ledger.note(i, nodes.q.process)
	nodes.dirty = append(nodes.dirty, i)
	nodes.addCopies(i, 1)
	if slices.ContainsFunc(r.ending(i), isTask) {
		waiting.hold(1, "tasks give way on node %s", nodes.c.ids[i])
		waiting.reason = api.ReasonTasksGiveWay
		return
	}
	waiting.hold(1, "room is being made on node %s", nodes.c.nodes[i].Name)
}

// fullNodes returns the nodes that lack only free resources, in ID order.
func (s *search) fullNodes() []int32 {
	var out []int32
	for _, i := range s.c.inOrder() {
		if why := s.sh.nodeResults[i].why; why >= 0 && s.sh.causes[why].kind.scarce() && s.serviceRefusal(i) == (refusal{}) &&
			(s.q.volumeNode == "" || s.q.volumeNode == s.c.ids[i]) && !s.minds(i) && !s.shuns(i) {
			out = append(out, i)
		}
	}
	return out
}

// scarce reports whether a node refuses because others use its resources.
func (k refusalKind) scarce() bool {
	return k == notEnough || k == portTaken || k == devicesTaken || k == addressesTaken
}

// ending returns the processes of a node that are about to end, including those that this plan evicts.
func (r *run) ending(i int32) []*api.Process {
	var out []*api.Process
	on := r.state.TransientOn
	if r.promised[i] { // only such a node has victims
		on = r.state.ProcessesOn
	}
	for p := range on(r.cluster.ids[i]) {
		if p.Desired != api.DesiredRun || r.victims[p.ID] {
			out = append(out, p)
		}
	}
	return out
}

// fitsWithout reports whether a copy fits on a node after the processes in gone have ended, beside what is reserved
// for others.
func (r *run) fitsWithout(nodes *search, i int32, gone []*api.Process) bool {
	c := r.cluster
	free, held := c.table[i].free, api.Usage{Grant: c.held[i]}
	addresses := int(c.table[i].addresses)
	for _, p := range gone {
		free, addresses = free.Add(p.Ask), addresses+p.Kind.Addresses()
		held = held.Sub(api.Amount{}, p.Grant)
	}
	fits := nodes.q.ask.Fits(free) || nodes.fitsByUseWithout(i, gone)
	if !fits || addresses < nodes.sh.addresses || nodes.serviceRefusal(i) != (refusal{}) {
		return false
	}
	if spec := nodes.q.spec; len(spec.Devices)+len(spec.HostPorts) > 0 {
		if r.promised[i] {
			return false // ports and devices are promised to one copy at a time
		}
		_, no := c.grant(spec, i, held, 0)
		return no == (refusal{})
	}
	return true
}

// evict returns the cheapest eviction that makes room on a node.
func (r *run) evict(nodes *search, i int32, mine int) (eviction, bool) {
	ending := r.ending(i)
	victims, priority := r.evictable(i, mine, nodes.q.key)
	if !r.fitsWithout(nodes, i, append(slices.Clone(ending), victims...)) {
		return eviction{}, false
	}
	fits := func(set []*api.Process) bool {
		return r.fitsWithout(nodes, i, append(slices.Clone(ending), set...))
	}
	if len(victims) <= exactMost && !slices.ContainsFunc(victims, isTask) {
		return exact(i, victims, priority, fits)
	}
	return greedy(i, victims, priority, fits), true
}

// evictable returns the copies on a node that a service with priority mine can evict, lowest priority first, with
// their priorities. Tasks give way to all. One-offs and builds are never evicted, because they would lose their work.
// Nor are singletons, agents and copies with data on the node, because they could not run elsewhere. Outside its team,
// a service has no higher priority than the quota allows now.
func (r *run) evictable(i int32, mine int, me api.ServiceKey) ([]*api.Process, map[api.ProcessID]int) {
	var out []*api.Process
	priority, team := map[api.ProcessID]int{}, r.state.TeamOf(me.App)
	for p := range r.state.ProcessesOn(r.cluster.ids[i]) {
		if isTask(p) && p.Desired == api.DesiredRun && !r.victims[p.ID] &&
			(!p.Run.Task.AtMostOnce || mine > oneOffPriority) {
			priority[p.ID] = taskPriority
			if p.Run.Task.AtMostOnce {
				priority[p.ID]++ // it would fail for good
			}
			out = append(out, p)
		}
		if p.Kind != api.KindService || p.Desired != api.DesiredRun || r.victims[p.ID] || p.Key() == me {
			continue
		}
		spec, ok := r.state.Spec(p.Release, p.Service)
		svc, inForce := r.state.Service(p.Key())
		if !ok || !inForce || !mayBeEvicted(spec) {
			continue
		}
		mine := mine
		if team != nil && r.state.TeamOf(p.App) != team {
			mine = min(mine, team.Quota.PriorityMax())
		}
		if n := priorityOf(r.state, svc); n <= mine-preemptGap {
			priority[p.ID] = n
			out = append(out, p)
		}
	}
	slices.SortFunc(out, func(a, b *api.Process) int {
		return cmp.Or(cmp.Compare(priority[a.ID], priority[b.ID]), b.Created.Compare(a.Created), cmp.Compare(a.ID, b.ID))
	})
	return out, priority
}

func mayBeEvicted(spec *api.ServiceSpec) bool {
	return !spec.Singleton && !spec.Agent && !keepsData(spec)
}

// exact compares all sets of victims and returns the cheapest.
func exact(
	node int32, victims []*api.Process, priority map[api.ProcessID]int, fits func([]*api.Process) bool,
) (eviction, bool) {
	best, found := eviction{node: node}, false
	for bits := 1; bits < 1<<len(victims); bits++ {
		var set []*api.Process
		var sum cost
		for k, v := range victims {
			if bits&(1<<k) != 0 {
				set, sum = append(set, v), sum.plus(v, priority[v.ID])
			}
		}
		if (!found || sum.compare(best.cost) < 0) && fits(set) {
			best.victims, best.cost, found = set, sum, true
		}
	}
	return best, found
}

// greedy adds victims in order until there is room, and then removes those that are not needed.
func greedy(
	node int32, victims []*api.Process, priority map[api.ProcessID]int, fits func([]*api.Process) bool,
) eviction {
	n := 0
	for n < len(victims) && !fits(victims[:n]) {
		n++
	}
	set := slices.Clone(victims[:n])
	for k := len(set) - 1; k >= 0; k-- {
		if without := slices.Delete(slices.Clone(set), k, k+1); fits(without) {
			set = without
		}
	}
	e := eviction{node: node, victims: set}
	for _, v := range set {
		e.cost = e.cost.plus(v, priority[v.ID])
	}
	return e
}
