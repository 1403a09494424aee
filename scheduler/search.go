package scheduler

import (
	"math"
	"strconv"

	"slipway/api"
)

// request describes copies that need nodes.
type request struct {
	key      api.ServiceKey
	spec     *api.ServiceSpec
	ask      api.Amount
	priority int
	// own lists the node of each copy of the same release, others of each other copy of the service, failed of each
	// failure.
	own, others, failed []api.NodeID
	// volumeNode is the only node where the copy can run, because its data is there; "" for any.
	volumeNode api.NodeID
	// returns means that volumeNode may be cordoned or draining.
	returns bool
	// urgent is how many more of the copies may go to a sick node if no healthy one can take them.
	urgent int
	// barred returns why a node cannot take this copy, for reasons that are not in its shape. It can be nil.
	barred func(api.NodeID) string

	// process is the pending process, or what each copy will be like. If it is nil, the request needs room in full.
	process *api.Process
	state   State
	// home is the node with the data in use, for a separate database. bound means that no other node will do.
	home  api.NodeID
	bound bool
	// compiles is set for a build that does more than copy images. For the others, see run.overlaps and run.enlarged.
	compiles, overlaps, enlarged bool
	// byUse is set while barred is asked about a node on which default sizes count by measured use.
	byUse bool
}

// search finds nodes for copies of one kind, one after the other. Most nodes are ordered by the heaps of the shape,
// which services share. Nodes where the service already has copies or failures are special: each bucket has a second
// heap for them.
type search struct {
	c             *Cluster
	sh            *shape
	q             *request
	specials      []int32
	dirty         []int32    // nodes that left the shared heap or got a copy
	ranked        [][]ranked // by bucket: special candidates, best first
	hosts         bool       // distinct_hosts
	limits        []int64    // of distinct_property, by keyed attribute; 0 for none
	ids           [][]int32  // by bucket: a number for the value of each keyed attribute
	copiesByValue [][]int64  // by keyed attribute and value: copies of the release
	level         []int64    // by bucket: see levelOf
	queue         []int32    // heap of buckets, if there are many
	// spacious caches hasDiskSpace; nil until it is needed.
	spacious map[api.PoolName]bool
	// placed is told of each node that is chosen, before it is ranked again. It can be nil.
	placed func(api.NodeID)
	// portion is how many copies in a row a node gets, if it has room for them; 0 means one.
	portion int32
	use     *byUse // see countsByUse
	// behind is what has the turn on a node that could take the process afterwards.
	behind purpose
	// guesses means that a node has refused on which copies have not been measured yet.
	guesses bool
}

// ranked is a special candidate with its full score.
type ranked struct {
	score int64
	entry
}

// manyBuckets is the number of buckets from which on they are kept in a heap instead of being scanned.
const manyBuckets = 48

func newSearch(c *Cluster, sh *shape, q *request) *search {
	s := &search{c: c, sh: sh, q: q, ranked: c.emptyHeaps(len(sh.buckets)), specials: c.specials[:0], dirty: c.dirty[:0]}
	s.limits = make([]int64, len(sh.keyed))
	j := len(q.spec.Spreads)
	for _, con := range q.spec.Constraints {
		switch con.Operator {
		case api.DistinctHosts:
			s.hosts = true
		case api.DistinctProperty:
			n, err := strconv.ParseInt(con.Value, 10, 64)
			if err != nil || n < 1 {
				n = 1
			}
			s.limits[j], j = n, j+1
		}
	}
	s.countValues()
	s.note(q.own, func(m *mark) { m.own++ })
	s.note(q.others, func(m *mark) { m.others++ })
	s.note(q.failed, func(m *mark) { m.failed++ })
	for _, i := range s.specials {
		s.addCopies(i, int64(c.marks[i].own))
		s.rank(i)
	}
	s.levels()
	return s
}

// note marks nodes as special and counts the copies or failures there.
func (s *search) note(nodes []api.NodeID, count func(*mark)) {
	for _, id := range nodes {
		if i, ok := s.c.index[id]; ok {
			count(&s.c.marks[i])
			s.mark(i)
		}
	}
}

// countValues assigns numbers to the values of the keyed attributes.
func (s *search) countValues() {
	if len(s.sh.keyed) == 0 {
		return
	}
	s.level = make([]int64, len(s.sh.buckets))
	s.copiesByValue = make([][]int64, len(s.sh.keyed))
	flat := make([]int32, len(s.sh.buckets)*len(s.sh.keyed))
	s.ids = make([][]int32, len(s.sh.buckets))
	for b := range s.sh.buckets {
		s.ids[b] = flat[b*len(s.sh.keyed) : (b+1)*len(s.sh.keyed)]
	}
	for j := range s.sh.keyed {
		known := map[string]int32{}
		for b, bucket := range s.sh.buckets {
			id, ok := known[bucket.values[j]]
			if !ok {
				id = int32(len(known))
				known[bucket.values[j]] = id
			}
			s.ids[b][j] = id
		}
		s.copiesByValue[j] = make([]int64, len(known))
	}
}

// mark marks a node as special.
func (s *search) mark(i int32) {
	if !s.c.marks[i].special {
		s.c.marks[i].special = true
		s.specials = append(s.specials, i)
	}
}

// addCopies adds copies to the counts for the values of a node.
func (s *search) addCopies(i int32, copies int64) {
	if s.c.nodes[i] == nil {
		return
	}
	for j := range s.copiesByValue {
		s.copiesByValue[j][s.ids[s.sh.nodeResults[i].bucket][j]] += copies
	}
}

// rank adds a special node with its full score to the candidates, if it can take a copy.
func (s *search) rank(i int32) {
	if s.sh.nodeResults[i].why != candidate || s.hosts && s.c.marks[i].own > 0 || s.isBarred(i) {
		return
	}
	b := s.sh.nodeResults[i].bucket
	key := s.sh.key(s.c, i, s.sh.classResultOf(s.c, i))
	score := shared(key) - s.c.penalty(i)
	if s.portion > 1 && s.c.marks[i].own%s.portion != 0 {
		score = math.MaxInt64
	}
	s.ranked[b] = push(s.ranked[b], ranked{score, entry{key, i}}, s.better)
}

// isBarred reports whether the request excludes a node.
func (s *search) isBarred(i int32) bool {
	return s.q.barred != nil && s.q.barred(s.c.ids[i]) != ""
}

// better orders candidates by score, then tie-breaker, then ID.
func (s *search) better(a, b ranked) bool {
	if a.score != b.score {
		return a.score > b.score
	}
	if x, y := uint32(a.key), uint32(b.key); x != y {
		return x > y
	}
	return s.c.ids[a.node] < s.c.ids[b.node]
}

// top returns the best candidate of a bucket. Special nodes at the top of the shared heap are removed from it until
// the search ends. Those further down can stay: they are worse than the top anyway, because copies and failures only
// lower a score.
func (s *search) top(b int32) (ranked, bool) {
	bucket := s.sh.buckets[b]
	for len(bucket.heap) > 0 {
		i := bucket.heap[0].node
		if !s.c.marks[i].special && s.isBarred(i) {
			s.mark(i)
		}
		if !s.c.marks[i].special {
			break
		}
		s.sh.leave(s.c, i)
		s.dirty = append(s.dirty, i)
	}
	special := s.ranked[b]
	if len(bucket.heap) == 0 {
		if len(special) == 0 {
			return ranked{}, false
		}
		return special[0], true
	}
	first := ranked{shared(bucket.heap[0].key), bucket.heap[0]}
	if len(special) > 0 && s.better(special[0], first) {
		return special[0], true
	}
	return first, true
}

// levels computes the level of each bucket, and builds a heap if there are many.
func (s *search) levels() {
	for b := range s.level {
		s.level[b] = s.levelOf(b)
	}
	if len(s.level) < s.c.many || len(s.q.spec.Spreads) > 1 || len(s.copiesByValue) > 1 {
		return
	}
	s.queue = make([]int32, len(s.level))
	for b := range s.queue {
		s.queue[b] = int32(b)
	}
	for at := len(s.queue)/2 - 1; at >= 0; at-- {
		sink(s.queue, at, s.sooner)
	}
}

// levelOf returns how crowded a bucket is: the number of copies with its spread values, relative to their target
// shares, weighted.
func (s *search) levelOf(b int) int64 {
	sum := int64(0)
	for j, spread := range s.q.spec.Spreads {
		n := s.copiesByValue[j][s.ids[b][j]] * 10_000
		sum += int64(max(1, spread.Weight)) * (n / share(spread, s.sh.buckets[b].values[j]))
	}
	return sum
}

// closed reports whether a value of the bucket has reached its limit of copies.
func (s *search) closed(b int32) bool {
	for j, most := range s.limits {
		if most > 0 && s.copiesByValue[j][s.ids[b][j]] >= most {
			return true
		}
	}
	return false
}

// choose returns the bucket with the best candidate. Of the buckets with candidates it prefers the least crowded, and
// of equally crowded ones that with the best candidate.
func (s *search) choose() (int32, ranked, bool) {
	if s.queue != nil {
		return s.first()
	}
	var best ranked
	from, found := int32(0), false
	for b := range s.sh.buckets {
		b := int32(b)
		if found && s.level != nil && s.level[b] > s.level[from] || s.closed(b) {
			continue
		}
		t, ok := s.top(b)
		if ok && (!found || s.level != nil && s.level[b] < s.level[from] || s.better(t, best)) {
			from, best, found = b, t, true
		}
	}
	return from, best, found
}

// first does the same as choose with the heap of buckets.
func (s *search) first() (int32, ranked, bool) {
	for len(s.queue) > 0 {
		b := s.queue[0]
		if t, ok := s.top(b); ok && !s.closed(b) {
			return b, t, true
		}
		// It is full, and stays so during this search.
		s.queue = pop(s.queue, s.sooner)
	}
	return 0, ranked{}, false
}

// sooner orders the heap of buckets.
func (s *search) sooner(a, b int32) bool {
	if s.level[a] != s.level[b] {
		return s.level[a] < s.level[b]
	}
	x, okX := s.top(a)
	y, okY := s.top(b)
	if okX != okY {
		return okX
	}
	return okX && s.better(x, y)
}

// next returns the best node for one more copy and reserves its resources. It returns false if no node can take it.
func (s *search) next(salt int) (int32, *api.Grant, bool) {
	if i, grant, ok := s.nextInFull(salt); ok {
		return i, grant, true
	}
	return s.nextByUse(salt)
}

// nextInFull is next among the nodes that have room for all sizes in full.
func (s *search) nextInFull(salt int) (int32, *api.Grant, bool) {
	if s.q.volumeNode != "" {
		return s.nextOn(s.q.volumeNode, salt)
	}
	b, best, ok := s.choose()
	if !ok {
		return s.nextSick(salt)
	}
	i := best.node
	if s.c.marks[i].special {
		s.ranked[b] = pop(s.ranked[b], s.better)
	} else {
		s.mark(i)
		s.sh.leave(s.c, i)
	}
	g := s.place(i, salt)
	s.rank(i)
	switch {
	case s.queue != nil:
		s.level[b] = s.levelOf(int(b))
		sink(s.queue, 0, s.sooner)
	case len(s.copiesByValue) > 1:
		for b := range s.level {
			s.level[b] = s.levelOf(b)
		}
	case s.level != nil:
		s.level[b] = s.levelOf(int(b))
	}
	return i, g, true
}

// place places one copy on a node.
func (s *search) place(i int32, salt int) *api.Grant {
	g, _ := s.c.grant(s.sh.spec, i, api.Usage{Grant: s.c.held[i]}, salt)
	s.c.take(i, s.sh, g)
	s.c.ledger.note(i, s.q.process)
	if s.placed != nil {
		s.placed(s.c.ids[i])
	}
	s.c.marks[i].own++
	s.q.urgent--
	s.dirty = append(s.dirty, i)
	s.addCopies(i, 1)
	s.reconsider(i)
	return g
}

// reconsider checks whether a special node can take another copy. The node stays out of the shared heap.
func (s *search) reconsider(i int32) {
	s.sh.nodeResults[i].why = s.sh.check(s.c, i, s.sh.classResultOf(s.c, i))
	s.sh.reasons = nil
}

// nextOn returns the node that has the data, if it can take the process.
func (s *search) nextOn(node api.NodeID, salt int) (int32, *api.Grant, bool) {
	i, ok := s.c.index[node]
	if !ok || !s.sh.suitsButForDisk(i) && (!s.q.returns || !s.suitsButForDrain(i)) ||
		s.hosts && s.c.marks[i].own > 0 || s.isBarred(i) {
		return 0, nil, false
	}
	s.mark(i)
	s.sh.leave(s.c, i)
	return i, s.place(i, salt), true
}

// done returns the special nodes to the shared heaps.
func (s *search) done() {
	for _, i := range s.specials {
		s.c.marks[i] = mark{}
	}
	for _, i := range s.dirty {
		s.sh.refresh(s.c, i)
	}
	s.sh.seen = s.c.cut + len(s.c.log)
	s.c.specials, s.c.dirty = s.specials, s.dirty
}
