package scheduler

import (
	"cmp"
	"slices"
	"strings"

	"slipway/api"
)

// Cluster is a cache of the nodes of a State, with search structures for the shapes in use. If it is kept between
// calls, the cost of a plan depends on what has changed, not on the size of the rack. An updated Cluster gives the
// same plans as a new one. It is not safe for concurrent use.
type Cluster struct {
	index map[api.NodeID]int32
	nodes []*api.Node // nil if removed
	ids   []api.NodeID
	held  []api.Grant
	table []nodeRow
	marks []mark
	// sick has the nodes that work avoids, with a description of their worst condition.
	sick map[int32]string

	classes map[string]int32 // by pool, labels and attributes
	samples []*api.Node      // one node of each class
	byID    []int32          // nodes in ID order; nil if outdated

	// log lists the nodes that changed, oldest first. A shape applies the new entries when it is used.
	log     []int32
	cut     int     // number of entries removed from its front
	touched []int32 // nodes that the last plan changed; it may not have been applied
	shapes  map[string]*shape
	uses    int // counts uses of shapes, to find the least recently used
	many    int // manyBuckets, except in tests

	balancers func() []api.HostPort // see Input

	ledger ledger

	// Buffers of searches, kept for reuse.
	ranked          [][]ranked
	specials, dirty []int32
}

// nodeRow is what a search reads of a node. It fits in one cache line.
type nodeRow struct {
	avail, free api.Amount // the free amount is negative if a full node got smaller
	class       int32
	tie         uint32
	status      status
	diskFull    bool  // or nearly
	sick        bool  // see Cluster.sick
	addresses   int16 // that are free
}

// status says whether a node accepts processes.
type status int32

// The statuses, in the order in which they are reported as a reason.
const (
	ready status = iota
	gone
	down
	unusable
	draining
	cordoned
)

func statusOf(n *api.Node) status {
	switch {
	case n.Status != api.NodeReady:
		return down
	case n.Conditions.With(api.NodeEffectUnusable) != nil:
		return unusable
	case n.Draining:
		return draining
	case n.Cordoned:
		return cordoned
	}
	return ready
}

// mark is what one search stores about a node. It is zero outside of searches.
type mark struct {
	special             bool
	own, others, failed int32
}

// shapesMax is the most shapes that are cached. Each takes about 20 bytes per node.
const shapesMax = 256

// NewCluster returns a Cluster with all nodes of a state.
func NewCluster(s State) *Cluster {
	c := &Cluster{index: map[api.NodeID]int32{}, classes: map[string]int32{},
		shapes: map[string]*shape{}, many: manyBuckets, sick: map[int32]string{}}
	c.ledger = ledger{slack: map[int32]slack{}, read: map[api.ServiceKey]sizing{}}
	for n := range s.Nodes() {
		c.load(s, n)
	}
	return c
}

// Update reloads nodes that were added, changed or removed, or whose usage changed.
func (c *Cluster) Update(s State, nodes []api.NodeID) {
	for _, id := range nodes {
		if n, ok := s.Node(id); ok {
			c.load(s, n)
		} else if i, known := c.index[id]; known && c.nodes[i] != nil {
			c.nodes[i], c.byID, c.table[i].status = nil, nil, gone
			delete(c.sick, i)
			c.changed(i)
		}
	}
}

// load adds a node to the table, or updates it.
func (c *Cluster) load(s State, n *api.Node) {
	i, known := c.index[n.ID]
	if !known {
		i = int32(len(c.nodes))
		c.index[n.ID] = i
		c.nodes, c.ids, c.held = append(c.nodes, nil), append(c.ids, n.ID), append(c.held, api.Grant{})
		c.table, c.marks = append(c.table, nodeRow{tie: tieOf(n.ID)}), append(c.marks, mark{})
	}
	if c.nodes[i] == nil {
		c.byID = nil
	}
	if c.nodes[i] != n {
		m := &c.table[i]
		c.nodes[i], m.class, m.avail, m.status = n, c.classOf(n), n.Available(), statusOf(n)
		c.loadConditions(i, n)
	}
	delete(c.ledger.slack, i)
	used := s.Used(n.ID)
	c.table[i].free, c.held[i] = c.table[i].avail.Sub(used.Amount), used.Grant
	c.table[i].addresses = freeAddresses(n, used)
	c.changed(i)
}

// emptyHeaps returns an empty heap of special candidates for each bucket. Only one search can use them at a time.
func (c *Cluster) emptyHeaps(buckets int) [][]ranked {
	if len(c.ranked) < buckets {
		c.ranked = append(c.ranked, make([][]ranked, buckets-len(c.ranked))...)
	}
	lent := c.ranked[:buckets]
	for b := range lent {
		lent[b] = lent[b][:0]
	}
	return lent
}

// changed adds a node to the log. If the log is much longer than the table, its older half is dropped. A shape that
// needs those entries is rebuilt.
func (c *Cluster) changed(i int32) {
	if most := 4*len(c.nodes) + 1024; len(c.log) >= most {
		c.log, c.cut = slices.Clone(c.log[most/2:]), c.cut+most/2
	}
	c.log = append(c.log, i)
}

// classOf returns the class of a node. Nodes of a class differ only in names and IDs, so that constraints are evaluated
// once per class.
func (c *Cluster) classOf(n *api.Node) int32 {
	var b strings.Builder
	b.WriteString(string(n.Pool))
	write := func(m map[string]string, without string) {
		b.WriteByte(0)
		keys := make([]string, 0, len(m))
		for k := range m {
			if k != without {
				keys = append(keys, k)
			}
		}
		slices.Sort(keys)
		for _, k := range keys {
			b.WriteString(k)
			b.WriteByte(1)
			b.WriteString(m[k])
			b.WriteByte(2)
		}
	}
	write(n.Labels, "")
	write(n.Attributes, api.AttributeInstance)
	id, ok := c.classes[b.String()]
	if !ok {
		id = int32(len(c.samples))
		c.classes[b.String()] = id
		c.samples = append(c.samples, n)
	}
	return id
}

// inOrder returns the existing nodes in ID order.
func (c *Cluster) inOrder() []int32 {
	if c.byID == nil {
		c.byID = make([]int32, 0, len(c.nodes))
		for i, n := range c.nodes {
			if n != nil {
				c.byID = append(c.byID, int32(i))
			}
		}
		slices.SortFunc(c.byID, func(a, b int32) int { return cmp.Compare(c.ids[a], c.ids[b]) })
	}
	return c.byID
}

// take reserves resources on a node for the rest of the plan.
func (c *Cluster) take(i int32, sh *shape, g *api.Grant) {
	c.table[i].free = c.table[i].free.Sub(sh.ask)
	c.table[i].addresses -= int16(sh.addresses)
	if g != nil {
		u := api.Usage{Grant: c.held[i]}
		c.held[i] = u.Add(api.Amount{}, g).Grant
	}
	c.touched = append(c.touched, i)
	c.changed(i)
}

// dropReservations drops those of the last plan. They count only if the plan was applied, and are then part of the
// state.
func (c *Cluster) dropReservations(s State) {
	c.ledger.dropPlan()
	touched := c.touched
	c.touched = nil
	slices.Sort(touched)
	for _, i := range slices.Compact(touched) {
		if c.nodes[i] != nil {
			c.Update(s, []api.NodeID{c.ids[i]})
		}
	}
}

// tieOf returns the FNV-1a hash of a node's ID. It breaks ties, so that names do not decide which of several equal
// nodes comes first.
func tieOf(node api.NodeID) uint32 {
	h := uint32(2166136261)
	for i := range len(node) {
		h = (h ^ uint32(node[i])) * 16777619
	}
	return h
}
