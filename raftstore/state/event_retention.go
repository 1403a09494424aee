package state

import (
	"time"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// There are two kinds of events: the audit log has those that users have caused, the history has the others. Each event
// has an owner, which is its user in the audit log and its app in the history. The events of an owner with the same app
// and type are a series. Room is taken from those who have most, so a flood displaces only its own events.
const (
	// EventsKept is how many events a series keeps, and how many of each kind stay however old they are. Before
	// format 12, it is all that a kind keeps.
	EventsKept = 1000
	// eventsMax is the most events of each kind. Because of this limit, a rack of a million processes needs as little
	// space as one of ten.
	eventsMax = 10_000
	// auditAge is how long events of users are kept, and historyAge how long the others are.
	auditAge, historyAge = 400 * 24 * time.Hour, 90 * 24 * time.Hour
)

// eventGroups has the groups of both kinds.
type eventGroups struct{ audit, history eventGroup }

// groupEvents counts the events of a view.
func groupEvents(v *View) *eventGroups {
	s := &eventGroups{}
	for key, e := range table.All(v.audit, "") {
		s.audit.add(key, e, true)
	}
	for key, e := range table.All(v.history, "") {
		s.history.add(key, e, false)
	}
	return s
}

// eventKind is one kind of events in a change.
type eventKind struct {
	c      *change
	byUser bool
	age    time.Duration
	all    *table.Table[*api.Event]
	owners *eventGroup
}

func (c *change) eventsOf(byUser bool, groups *eventGroups) eventKind {
	if byUser {
		return eventKind{c, true, auditAge, &c.audit, &groups.audit}
	}
	return eventKind{c, false, historyAge, &c.history, &groups.history}
}

// keep stores an event, and removes those that it displaces.
func (k eventKind) keep(e api.Event) {
	if !k.c.older().eventsShareOneRing() {
		k.makeRoom(&e)
	} else if table.Len(*k.all) >= EventsKept {
		k.removeOldestOf(k.groupsOf(k.oldest()))
	}
	e.Message = cutMessage(e.Message)
	k.c.lastEvent++
	key := eventKey(k.c.lastEvent)
	put(k.c, k.all, key, &e)
	k.owners.add(key, &e, k.byUser)
}

// makeRoom removes what a new event displaces. It removes at most two for their age, so that one entry from a server
// whose clock is far ahead cannot empty the log.
func (k eventKind) makeRoom(e *api.Event) {
	if owner, series := k.groupsOf(e); series != nil && series.events >= EventsKept {
		k.removeOldestOf(owner, series)
	}
	for aged := 0; aged < 2 && table.Len(*k.all) >= EventsKept && e.At.Sub(k.oldest().At) > k.age; aged++ {
		k.removeOldestOf(k.groupsOf(k.oldest()))
	}
	if table.Len(*k.all) >= eventsMax {
		owner := k.richest()
		k.removeOldestOf(owner, owner.largest())
	}
}

// richest returns the owner with the most events. The rack may have half of the history, because those who can create
// apps could otherwise share it out among so many that it has most.
func (k eventKind) richest() *eventGroup {
	owner := k.owners.largest()
	if !k.byUser && owner.name == rackOwner && owner.events <= eventsMax/2 {
		return k.owners.second()
	}
	return owner
}

// groupsOf returns the owner and the series of an event; nil for one that has no events.
func (k eventKind) groupsOf(e *api.Event) (owner, series *eventGroup) {
	ownerName, seriesName := namesOf(e, k.byUser)
	if owner = k.owners.parts[ownerName]; owner == nil {
		return nil, nil
	}
	return owner, owner.parts[seriesName]
}

func (k eventKind) oldest() *api.Event {
	e, _ := table.First(*k.all)
	return e
}

func (k eventKind) removeOldestOf(owner, series *eventGroup) {
	table.Delete(k.all, k.c.tx, series.keys[0])
	series.keys = series.keys[1:]
	owner.shrink(series)
	k.owners.shrink(owner)
}
