package state

import (
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// There are two kinds of events: the audit log has those that users have caused, the history has the others. Each event
// has an owner, which is its user in the audit log and its app in the history. The events of an owner with the same app
// and type are a series. Room is taken from those who have most, so a flood displaces only its own events.
const (
	// EventsKept is how many events a series keeps, and how many of each kind stay however old they are. Before
	// FormatApart, it is all that a kind keeps.
	EventsKept = 1000
	// eventsMax is the most events of each kind. Because of this limit, a rack of a million processes needs as little
	// space as one of ten.
	eventsMax = 10_000
	// auditAge is how long events of users are kept, and historyAge how long the others are.
	auditAge, historyAge = 400 * 24 * time.Hour, 90 * 24 * time.Hour
)

// eventIndex has the events of one kind by owner and series. The parts of its keys end in NUL.
type eventIndex struct {
	members table.Table[string] // series, then the key of the event, which is also the value
	series  table.Table[int]    // owner, app, type: the number of events
	owners  table.Table[int]
}

// eventKind is one kind of events in a change.
type eventKind struct {
	c      *change
	byUser bool
	age    time.Duration
	all    *table.Table[*api.Event]
	*eventIndex
}

func (c *change) eventsOf(byUser bool) eventKind {
	if byUser {
		return eventKind{c, true, auditAge, &c.audit, &c.auditIndex}
	}
	return eventKind{c, false, historyAge, &c.history, &c.historyIndex}
}

// rackOwner owns the events of the history that are about no app.
const rackOwner = "\x00"

// keysOf returns the owner and the series of an event.
func (k eventKind) keysOf(e *api.Event) (owner, series string) {
	if owner = string(e.App) + "\x00"; k.byUser {
		owner = e.Actor + "\x00"
	}
	return owner, strings.Join([]string{owner + string(e.App), e.Type, ""}, "\x00")
}

func (k eventKind) add(key string, e *api.Event) {
	owner, series := k.keysOf(e)
	put(k.c, k.all, key, e)
	put(k.c, &k.members, series+key, key)
	k.count(owner, series, 1)
}

func (k eventKind) remove(key string) {
	e, ok := k.all.Get(key)
	if !ok {
		return
	}
	owner, series := k.keysOf(e)
	drop(k.c, k.all, key)
	drop(k.c, &k.members, series+key)
	k.count(owner, series, -1)
}

func (k eventKind) count(owner, series string, by int) {
	add := func(t *table.Table[int], key string) {
		if n, _ := t.Get(key); n+by > 0 {
			put(k.c, t, key, n+by)
		} else {
			drop(k.c, t, key)
		}
	}
	add(&k.owners, owner)
	add(&k.series, series)
}

// makeRoom removes what a new event displaces. It removes at most two for their age, so that one entry from a server
// whose clock is far ahead cannot empty the log.
func (k eventKind) makeRoom(e *api.Event) {
	_, series := k.keysOf(e)
	if n, _ := k.series.Get(series); n >= EventsKept {
		k.removeOldestOf(series)
	}
	for range 2 {
		key, _ := k.all.First()
		if oldest, ok := k.all.Get(key); ok && k.all.Len() >= EventsKept && e.At.Sub(oldest.At) > k.age {
			k.remove(key)
		}
	}
	if k.all.Len() >= eventsMax {
		k.removeOldestOf(largest(k.series, k.richest(), ""))
	}
}

// richest returns the owner with the most events. The rack may have half of the history, because those who can create
// apps could otherwise share it out among so many that it has most.
func (k eventKind) richest() string {
	if n, _ := k.owners.Get(rackOwner); !k.byUser && n <= eventsMax/2 {
		return largest(k.owners, "", rackOwner)
	}
	return largest(k.owners, "", "")
}

// largest returns the key with a prefix that has the highest count, except for one.
func largest(counts table.Table[int], prefix, except string) (key string) {
	most := 0
	for one, n := range counts.All(prefix) {
		if n > most && one != except {
			key, most = one, n
		}
	}
	return key
}

func (k eventKind) removeOldestOf(series string) {
	oldest := ""
	for oldest = range k.members.Values(series) {
		break
	}
	k.remove(oldest)
}
