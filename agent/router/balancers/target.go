package balancers

import (
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"slipway/api"
)

// targetID identifies a process across tables, so that it keeps its connections.
type targetID struct {
	process api.ProcessID
	addr    netip.AddrPort
}

// member is a connection or session of a target. End closes it, and does not wait.
type member interface{ end() }

// target is a process behind one port.
type target struct {
	id       targetID
	sockaddr []byte // nil if it has a zone
	port     *port
	// suspect is the time (Unix nanoseconds) until which other targets are preferred.
	suspect atomic.Int64
	// standing is a peers.Standing.
	standing atomic.Int32
	// load is the number of open members, to be read without the lock.
	load atomic.Int64

	mu sync.Mutex

	open    map[member]struct{}
	retired bool
	limit   *time.Timer // closes what is still open; nil unless retired
}

// add records a connection or session. It returns false if the target is retired.
func (t *target) add(m member) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.retired {
		return false
	}
	t.open[m] = struct{}{}
	t.load.Store(int64(len(t.open)))
	return true
}

// remove forgets a member. When a retired target has no more, the agent can stop its process.
func (t *target) remove(m member) {
	t.mu.Lock()
	delete(t.open, m)
	t.load.Store(int64(len(t.open)))
	drained := t.retired && len(t.open) == 0
	t.mu.Unlock()
	if drained {
		select {
		case t.port.set.drained <- struct{}{}:
		default: // a wake-up is already pending
		}
	}
}

func (t *target) count() int      { return int(t.load.Load()) }
func (t *target) suspected() bool { return time.Now().UnixNano() < t.suspect.Load() }
func (t *target) setSuspect()     { t.suspect.Store(time.Now().Add(suspectFor).UnixNano()) }

// retire lets a target have no new members. The open ones end after limit, or at once. It reports whether there are
// any.
func (t *target) retire(limit time.Duration, keeps bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.open) == 0 {
		t.retired = true
		return false
	}
	if !keeps {
		limit = 0
	}
	if !t.retired || limit == 0 {
		t.stopLocked()
		t.limit = time.AfterFunc(limit, t.closeAll)
	}
	t.retired = true
	return true
}

// revive lets a target have new members again.
func (t *target) revive() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stopLocked()
	t.retired = false
}

func (t *target) stopLocked() {
	if t.limit != nil {
		t.limit.Stop()
		t.limit = nil
	}
}

// closeAll ends every member.
func (t *target) closeAll() {
	t.mu.Lock()
	all := make([]member, 0, len(t.open))
	for m := range t.open {
		all = append(all, m)
	}
	t.mu.Unlock()
	for _, m := range all {
		m.end()
	}
}
