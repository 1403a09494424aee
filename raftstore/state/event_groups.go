package state

import (
	"container/heap"

	"slipway/api"
)

// eventGroup has the events of a kind, of an owner or of a series. Groups form a tree in which the largest part of each
// is known without a search, so an event costs as little among ten thousand series as in one.
//
// Only Apply reads groups. So they belong to the State and change in place, unlike the indexes of a View.
type eventGroup struct {
	name   groupName
	events int
	place  int // in the ranking of the group above

	parts  map[groupName]*eventGroup
	ranked ranking
	keys   []string // of the events of a series, oldest first
}

// groupName is the name of an owner, or the app and the type of a series.
type groupName struct{ name, eventType string }

// rackOwner owns the events of the history that are about no app.
var rackOwner = groupName{}

// namesOf returns the owner and the series of an event.
func namesOf(e *api.Event, byUser bool) (owner, series groupName) {
	owner.name = string(e.App)
	if byUser {
		owner.name = e.Actor
	}
	return owner, groupName{string(e.App), e.Type}
}

// add counts the newest event of a kind.
func (g *eventGroup) add(key string, e *api.Event, byUser bool) {
	ownerName, seriesName := namesOf(e, byUser)
	series := g.grow(ownerName).grow(seriesName)
	series.keys = append(series.keys, key)
}

// grow counts one more event in a part, and returns the part.
func (g *eventGroup) grow(name groupName) *eventGroup {
	part := g.parts[name]
	if part == nil {
		part = &eventGroup{name: name}
		store(&g.parts, name, part)
		heap.Push(&g.ranked, part)
	}
	part.events++
	heap.Fix(&g.ranked, part.place)
	return part
}

// shrink counts one event less in a part, and removes the part with its last.
func (g *eventGroup) shrink(part *eventGroup) {
	if part.events--; part.events > 0 {
		heap.Fix(&g.ranked, part.place)
		return
	}
	heap.Remove(&g.ranked, part.place)
	delete(g.parts, part.name)
}

// largest returns the part with the most events.
func (g *eventGroup) largest() *eventGroup { return g.ranked[0] }

// second returns the part that follows the largest.
func (g *eventGroup) second() *eventGroup {
	if len(g.ranked) > 2 && g.ranked.Less(2, 1) {
		return g.ranked[2]
	}
	return g.ranked[1]
}

// ranking is a heap of groups, the largest first. Names decide between equal ones, so all replicas choose the same,
// in whatever order they have built it.
type ranking []*eventGroup

// Len, Less, Swap, Push and Pop implement heap.Interface.
func (r ranking) Len() int { return len(r) }

func (r ranking) Less(i, j int) bool {
	a, b := r[i], r[j]
	switch {
	case a.events != b.events:
		return a.events > b.events
	case a.name.name != b.name.name:
		return a.name.name < b.name.name
	}
	return a.name.eventType < b.name.eventType
}

func (r ranking) Swap(i, j int) {
	r[i], r[j] = r[j], r[i]
	r[i].place, r[j].place = i, j
}

func (r *ranking) Push(x any) {
	g := x.(*eventGroup)
	g.place, *r = len(*r), append(*r, g)
}

func (r *ranking) Pop() any {
	last := (*r)[len(*r)-1]
	*r = (*r)[:len(*r)-1]
	return last
}
