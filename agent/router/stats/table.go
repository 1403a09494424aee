package stats

import (
	"bytes"
	"cmp"
	"hash/maphash"
	"maps"
	"slices"
	"strings"

	"slipway/internal/requests"
)

const (
	// A new pattern gets a route at once while the table has fewer than routesFree, and its prefix has fewer than
	// branchesFree branches and no group. After that it must recur recurMin times. Until then a group counts it:
	// "GET /blog/*".
	routesFree   = 100
	branchesFree = 16
	recurMin     = 5
	// Groups are added while the table has fewer than routesGrouped routes. It never has more than routesMax, besides
	// requests.NotFound, requests.Other and requests.Unrecorded.
	routesGrouped = 125
	routesMax     = 150
	// A group with groupShare times the hits of a pattern takes that pattern in, because their prefix is probably
	// followed by slugs. At the top level, where unrelated pages meet, that applies only to patterns after the first
	// branchesMany.
	groupShare   = 20
	branchesMany = 32
	// These count calls of Take: hits are halved every 5 minutes, and a route is removed after an hour without requests.
	halveEvery = 20
	idleMax    = 240
)

// route has the statistics of one pattern.
type route struct {
	pattern string
	counts  requests.Counts // since the last Take
	hits    uint64          // recent requests; for a group only the successful ones, so that scanners add none
	idle    int             // calls of Take since its last request
	group   bool            // it counts the patterns that have no route of their own
	worked  bool            // it has had a good response
	shared  *audience       // of its public name; nil until enough clients have used the whole pattern
	removed bool
	logged  logBudget
}

// table decides which patterns get a route of their own. It exists only in memory; see publicName for what is stored.
type table struct {
	routes map[string]*route
	// branches has each prefix of each route, with the number of different segments that follow it.
	branches   map[string]int
	audiences  map[string]*audience // of each prefix in branches
	candidates *[256]ballot         // nil until a pattern has to wait
	refused    bool                 // a recurring pattern found the table full
	takes      int
}

// ballot finds the frequent patterns among those that hash to it (the Misra-Gries algorithm). Patterns that occur once
// cancel out. It has several places, so that two frequent patterns do not cancel each other out.
type ballot [4]candidate

type candidate struct{ hash, hits uint32 }

var seed = maphash.MakeSeed()

// place returns the route that counts a pattern. exists is false if the app says that it has no such route.
func (t *table) place(pattern []byte, exists bool) *route {
	if r := t.routes[string(pattern)]; r != nil {
		return r
	}
	if !exists {
		return t.add(requests.NotFound)
	}
	prefix := t.knownPrefix(pattern)
	branches := t.branches[string(prefix)]
	group := t.group(prefix)
	switch {
	case len(t.routes) < routesFree && branches < branchesFree && group == nil, t.promotes(pattern, branches, group):
		return t.add(string(pattern))
	case group != nil:
		return group
	case len(t.routes) < routesGrouped:
		group = t.add(string(prefix) + "/*")
	default:
		group = t.add(requests.Other)
	}
	group.group = true
	return group
}

// promotes records an occurrence of a pattern, and reports whether the pattern now gets a route.
func (t *table) promotes(pattern []byte, branches int, group *route) bool {
	hits := t.vote(pattern)
	outweighed := group != nil && hits*groupShare < group.hits
	if hits < recurMin || outweighed && (!isTopLevel(group.pattern) || branches >= branchesMany) {
		return false
	}
	t.refused = len(t.routes) >= routesMax
	return !t.refused
}

// isTopLevel reports whether a pattern has at most one segment.
func isTopLevel(pattern string) bool { return strings.Count(pattern, "/") <= 1 }

// vote records an occurrence of a pattern, and returns a lower bound of its recent occurrences.
func (t *table) vote(pattern []byte) uint64 {
	if t.candidates == nil {
		t.candidates = new([256]ballot)
	}
	hash := maphash.Bytes(seed, pattern)
	b := &t.candidates[(hash>>32)%uint64(len(t.candidates))]
	place := slices.IndexFunc(b[:], func(c candidate) bool { return c.hash == uint32(hash) })
	if place < 0 {
		place = slices.IndexFunc(b[:], func(c candidate) bool { return c.hits == 0 })
	}
	if place < 0 {
		for i := range b {
			b[i].hits--
		}
		return 0
	}
	b[place].hash = uint32(hash)
	b[place].hits++
	return uint64(b[place].hits)
}

// knownPrefix returns the longest proper prefix that a pattern shares with a route. It has at least the method.
func (t *table) knownPrefix(pattern []byte) []byte {
	for {
		slash := bytes.LastIndexByte(pattern, '/')
		if slash < 0 {
			return pattern
		}
		pattern = pattern[:slash]
		if _, known := t.branches[string(pattern)]; known {
			return pattern
		}
	}
}

// group returns the route for the unlisted patterns below a prefix, or nil.
func (t *table) group(prefix []byte) *route {
	var buffer [patternMax + len("/*")]byte
	return t.routes[string(append(append(buffer[:0], prefix...), "/*"...))]
}

// add returns the route of a pattern, and creates it if necessary.
func (t *table) add(pattern string) *route {
	if t.routes == nil {
		t.routes = map[string]*route{}
		t.branches = map[string]int{}
		t.audiences = map[string]*audience{}
	}
	if t.routes[pattern] == nil {
		t.routes[pattern] = &route{pattern: pattern}
		t.link(pattern)
	}
	return t.routes[pattern]
}

// link adds a pattern and its prefixes to t.branches and t.audiences.
func (t *table) link(pattern string) {
	if _, known := t.branches[pattern]; known {
		return
	}
	t.branches[pattern] = 0
	if t.audiences[pattern] == nil {
		t.audiences[pattern] = &audience{}
	}
	if prefix := parent(pattern); prefix != "" {
		t.link(prefix)
		t.branches[prefix]++
	}
}

// age removes idle routes. If a pattern waits for room, it also removes the least used route, but only one: each new
// route makes new series in the node's store.
func (t *table) age() {
	if t.refused {
		least := slices.MinFunc(slices.Collect(maps.Values(t.routes)), func(a, b *route) int {
			return cmp.Or(cmp.Compare(a.hits, b.hits), cmp.Compare(b.idle, a.idle))
		})
		least.removed = true
		t.refused = false
	}
	t.takes++
	if t.takes%halveEvery == 0 {
		t.foldSiblings()
		t.halve()
	}
	clear(t.branches)
	for pattern, r := range t.routes {
		if r.removed = r.removed || r.idle >= idleMax; r.removed {
			delete(t.routes, pattern)
		} else {
			t.link(pattern)
		}
	}
	maps.DeleteFunc(t.audiences, func(prefix string, _ *audience) bool {
		_, used := t.branches[prefix]
		return !used
	})
}

// foldSiblings removes the routes that are only one of many in the group beside them, such as single products.
func (t *table) foldSiblings() {
	for _, r := range t.routes {
		group := t.routes[parent(r.pattern)+"/*"]
		if group != nil && !isTopLevel(r.pattern) && (r.hits+1)*groupShare < group.hits {
			r.removed = true
		}
	}
}

func (t *table) halve() {
	for _, r := range t.routes {
		r.hits /= 2
	}
	if t.candidates != nil {
		for i := range t.candidates {
			for j := range t.candidates[i] {
				t.candidates[i][j].hits /= 2
			}
		}
	}
}
