package scheduler

import (
	"encoding/binary"
	"slices"
	"strings"

	"slipway/api"
)

// shape is everything about a copy that affects the choice of a node, except the service it belongs to. Services with
// equal shapes share it. It divides the nodes into those that cannot take a copy, with the reason, and candidates.
// Candidates with equal spread values are in the same bucket, a heap with the best node at the top.
type shape struct {
	spec     *api.ServiceSpec // of the first service; only fields in the key are used
	ask      api.Amount
	pool     api.PoolName
	strategy api.Strategy
	keyed    []string // attributes that define the buckets: of spreads, then of distinct_property
	named    bool     // depends on names or IDs, which differ within a class
	// addresses is how many addresses of its node a process takes.
	addresses int

	classResults []classResult // by class
	causes       []refusal
	causeOf      map[refusal]int32
	nodeResults  []nodeResult // by node
	buckets      []*bucket
	byValues     map[string]int32

	seen    int // position in the cluster's log
	used    int // time of its last use, as in Cluster.uses
	reasons *reasons
}

// nodeResult is the result for one node.
type nodeResult struct {
	why    int32 // index of the reason for a refusal, candidate or absent
	pos    int32 // position in the heap of its bucket, -1 for none
	bucket int32 // the bucket
}

// Values of why that are not a reason.
const (
	candidate int32 = -1
	absent    int32 = -2
)

// classResult is the result for a class of nodes.
type classResult struct {
	known    bool
	why      int32 // index of a reason, or candidate
	affinity int32 // points
	bucket   int32
}

// bucket holds the candidates with the same values of the keyed attributes.
type bucket struct {
	values []string
	heap   []entry
}

// entry is a node in a heap. Its key is the part of its score that is the same for all services, followed by a hash of
// its ID.
type entry struct {
	key  uint64
	node int32
}

// shapeOf returns the up-to-date shape of a request for copies of a service.
func (c *Cluster) shapeOf(s State, spec *api.ServiceSpec, ask api.Amount) *shape {
	return c.shapeOfKind(s, spec, ask, api.KindService)
}

// shapeOfKind is shapeOf for any kind of process.
func (c *Cluster) shapeOfKind(s State, spec *api.ServiceSpec, ask api.Amount, kind api.Kind) *shape {
	strategy := api.BinPack
	if p, ok := s.Pool(spec.PoolName()); ok {
		strategy = p.Strategy
	}
	var room [256]byte
	key := append(shapeKey(room[:0], spec, ask, strategy), byte(kind.Addresses()))
	sh := c.shapes[string(key)]
	if sh == nil {
		if len(c.shapes) >= shapesMax {
			c.forget()
		}
		sh = newShape(spec, ask, strategy)
		sh.addresses = kind.Addresses()
		c.shapes[string(key)] = sh
		sh.build(c)
	}
	c.uses++
	sh.used = c.uses
	sh.catchUp(c)
	return sh
}

// forget removes the least recently used shape.
func (c *Cluster) forget() {
	oldest, at := "", 0
	for key, sh := range c.shapes {
		if oldest == "" || sh.used < at {
			oldest, at = key, sh.used
		}
	}
	delete(c.shapes, oldest)
}

// shapeKey appends everything that distinguishes shapes to b.
func shapeKey(b []byte, spec *api.ServiceSpec, ask api.Amount, strategy api.Strategy) []byte {
	text := func(parts ...string) {
		for _, p := range parts {
			b = binary.AppendUvarint(b, uint64(len(p)))
			b = append(b, p...)
		}
	}
	number := func(ns ...int) {
		for _, n := range ns {
			b = binary.AppendVarint(b, int64(n))
		}
	}
	constraints := func(cs []api.Constraint) {
		number(len(cs))
		for _, c := range cs {
			text(c.Attribute, c.Operator, c.Value)
		}
	}
	number(int(ask.CPU), int(ask.Memory), int(ask.Disk))
	text(string(spec.PoolName()), string(strategy), spec.Platforms)
	constraints(spec.Constraints)
	number(len(spec.Affinities))
	for _, a := range spec.Affinities {
		text(a.Attribute, a.Operator, a.Value)
		number(a.Weight)
	}
	number(len(spec.Spreads))
	for _, s := range spec.Spreads {
		text(s.Attribute)
	}
	number(len(spec.Devices))
	for i := range spec.Devices {
		d := &spec.Devices[i]
		text(d.Kind, d.Vendor, d.Model)
		number(d.Count)
		constraints(d.Constraints)
	}
	number(len(spec.HostPorts))
	for _, p := range spec.HostPorts {
		text(string(p.Protocol))
		number(p.Host, p.Port)
	}
	return b
}

func newShape(spec *api.ServiceSpec, ask api.Amount, strategy api.Strategy) *shape {
	sh := &shape{spec: spec, ask: ask, pool: spec.PoolName(), strategy: strategy, causeOf: map[refusal]int32{}}
	for _, s := range spec.Spreads {
		sh.keyed = append(sh.keyed, s.Attribute)
	}
	for _, c := range spec.Constraints {
		if c.Operator == api.DistinctProperty {
			sh.keyed = append(sh.keyed, c.Attribute)
		}
		sh.named = sh.named || isName(c.Attribute)
	}
	for _, a := range spec.Affinities {
		sh.named = sh.named || isName(a.Attribute)
	}
	sh.named = sh.named || slices.ContainsFunc(sh.keyed, isName)
	return sh
}

// isName reports whether an attribute is different for every node.
func isName(attribute string) bool {
	switch strings.TrimPrefix(attribute, "node.") {
	case "name", "id", api.AttributeInstance:
		return true
	}
	return false
}

// build evaluates all nodes.
func (sh *shape) build(c *Cluster) {
	old := sh.buckets
	sh.classResults, sh.buckets, sh.byValues = sh.classResults[:0], nil, map[string]int32{}
	if len(sh.nodeResults) != len(c.nodes) {
		sh.nodeResults = make([]nodeResult, len(c.nodes))
	}
	for i := range c.nodes {
		n := int32(i)
		k := sh.classResultOf(c, n)
		sh.nodeResults[i].pos, sh.nodeResults[i].bucket, sh.nodeResults[i].why = -1, k.bucket, sh.check(c, n, k)
		if sh.nodeResults[i].why == candidate {
			b := sh.buckets[k.bucket]
			if b.heap == nil && int(k.bucket) < len(old) {
				b.heap = old[k.bucket].heap[:0]
			}
			b.heap = append(b.heap, entry{sh.key(c, n, k), n})
		}
	}
	for _, b := range sh.buckets {
		for at := len(b.heap)/2 - 1; at >= 0; at-- {
			sh.down(c, b, at)
		}
		for at := range b.heap {
			sh.nodeResults[b.heap[at].node].pos = int32(at)
		}
	}
	sh.seen, sh.reasons = c.cut+len(c.log), nil
}

// catchUp evaluates the nodes that changed since the last call.
func (sh *shape) catchUp(c *Cluster) {
	end := c.cut + len(c.log)
	if sh.seen == end {
		return
	}
	if sh.seen < c.cut || end-sh.seen > len(c.nodes)/4+64 {
		sh.build(c)
		return
	}
	for _, i := range c.log[sh.seen-c.cut:] {
		sh.refresh(c, i)
	}
	sh.seen = end
}

// refresh evaluates one node again.
func (sh *shape) refresh(c *Cluster, i int32) {
	for int(i) >= len(sh.nodeResults) {
		sh.nodeResults = append(sh.nodeResults, nodeResult{why: absent, pos: -1})
	}
	sh.reasons = nil
	k := sh.classResultOf(c, i)
	why := sh.check(c, i, k)
	sh.nodeResults[i].why = why
	if why != candidate || k.bucket != sh.nodeResults[i].bucket {
		sh.leave(c, i)
	}
	sh.nodeResults[i].bucket = k.bucket
	if why != candidate {
		return
	}
	e := entry{sh.key(c, i, k), i}
	b := sh.buckets[k.bucket]
	at := int(sh.nodeResults[i].pos)
	if at < 0 {
		at = len(b.heap)
		b.heap = append(b.heap, e)
	}
	b.heap[at] = e
	sh.nodeResults[i].pos = int32(at)
	sh.fix(c, b, at)
}

// leave removes a node from the heap of its bucket.
func (sh *shape) leave(c *Cluster, i int32) {
	at := sh.nodeResults[i].pos
	if at < 0 {
		return
	}
	b := sh.buckets[sh.nodeResults[i].bucket]
	last := len(b.heap) - 1
	moved := b.heap[last]
	b.heap = b.heap[:last]
	sh.nodeResults[i].pos = -1
	if int(at) < last {
		b.heap[at] = moved
		sh.nodeResults[moved.node].pos = at
		sh.fix(c, b, int(at))
	}
}

// fix moves an entry up or down to its place in the heap.
func (sh *shape) fix(c *Cluster, b *bucket, at int) {
	h, e := b.heap, b.heap[at]
	for at > 0 {
		parent := (at - 1) / 2
		if !c.before(e, h[parent]) {
			break
		}
		h[at] = h[parent]
		sh.nodeResults[h[at].node].pos = int32(at)
		at = parent
	}
	h[at] = e
	sh.nodeResults[e.node].pos = int32(at)
	sh.down(c, b, at)
}

// down moves an entry down to its place in the heap.
func (sh *shape) down(c *Cluster, b *bucket, at int) {
	h, e := b.heap, b.heap[at]
	for {
		child := 2*at + 1
		if child >= len(h) {
			break
		}
		if child+1 < len(h) && c.before(h[child+1], h[child]) {
			child++
		}
		if !c.before(h[child], e) {
			break
		}
		h[at] = h[child]
		sh.nodeResults[h[at].node].pos = int32(at)
		at = child
	}
	h[at] = e
	sh.nodeResults[e.node].pos = int32(at)
}

// before orders entries, the best first.
func (c *Cluster) before(a, b entry) bool {
	return a.key > b.key || a.key == b.key && c.ids[a.node] < c.ids[b.node]
}
