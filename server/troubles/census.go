package troubles

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// A slot is in a crash loop after loopCrashes crashes, each at most loopGap after the one before. The loop is over when
// the next crash is overdue: after twice the longer of the last gaps, and loopSlack for the back-off and the start.
const (
	loopCrashes = 3
	loopGap     = time.Hour
	loopSlack   = 2 * time.Minute
)

// census is what troubles need to know about the processes of a service. It does not depend on the time.
type census struct {
	ready, live int // copies
	// unwell counts the copies that were ready and are not any more, and busy those of them whose checks time out.
	unwell, busy int
	// starting is the oldest copy that was never ready, and sick the oldest that was and is not any more.
	starting, sick *api.Process
	leaving        time.Time    // when a live copy was last taken out of service
	last           *api.Process // the copy that ended last
	loops          []loop       // the newest first
	// runs has a process of the newest run of each timer that has ended, a failed one if there is any. unplaced has the
	// oldest one that waits for a node.
	runs, unplaced map[api.TimerName]*api.Process
	hook           *api.Process // the newest hook after a deployment
}

// loop is a series of crashes in one slot.
type loop struct {
	crashes     int
	more        bool // earlier records may be deleted
	first, over time.Time
	last        *api.Process
}

// Memo keeps the census of each service until its processes change. The zero value is ready to use.
type Memo struct {
	entries map[api.ServiceKey]*memoEntry
	logins  map[api.AppName]knownLogins
}

type memoEntry struct {
	stamp state.Stamp
	used  bool
	census

	// These are set in the entry for a whole app, whose key has no service.
	release     api.ReleaseID
	unprotected []string
}

// census returns the census of a service.
func (s *search) census(k api.ServiceKey) *census {
	stamp, e := s.v.StampOf(k), s.Memo.entries[k]
	if e == nil || e.stamp != stamp {
		if s.Memo.entries == nil {
			s.Memo.entries = map[api.ServiceKey]*memoEntry{}
		}
		e = &memoEntry{stamp: stamp, census: count(s.v, k)}
		s.Memo.entries[k] = e
	}
	e.used = true
	return &e.census
}

// sweep forgets the services that nobody has asked for since the last sweep, and the apps that are gone.
func (m *Memo) sweep(v *state.View) {
	maps.DeleteFunc(m.logins, func(app api.AppName, _ knownLogins) bool {
		_, exists := v.App(app)
		return !exists
	})
	maps.DeleteFunc(m.entries, func(_ api.ServiceKey, e *memoEntry) bool {
		unused := !e.used
		e.used = false
		return unused
	})
}

func count(v *state.View, k api.ServiceKey) (c census) {
	var crashed, served []*api.Process
	for p := range v.ProcessesOf(k) {
		if p.Kind == api.KindService && !p.ReadyAt.IsZero() {
			served = append(served, p)
		}
		switch {
		case p.Live() && p.Stranded(): // see noteStranded
		case p.Kind == api.KindService && p.Live():
			c.addLive(p)
			if steps.Busy(v, p) {
				c.busy++
			}
		case p.Kind == api.KindService:
			if c.last == nil || ended(p).After(ended(c.last)) {
				c.last = p
			}
			if p.Failed() && !isDone(v, p) {
				crashed = append(crashed, p)
			}
		case p.Run == nil, v.LastAttempt(p) != p:
		case p.Kind == api.KindTimer:
			c.addRun(p)
		case p.Run.Hook == api.HookAfter && (c.hook == nil || p.Created.After(c.hook.Created)):
			c.hook = p
		}
	}
	c.loops = loopsOf(slices.DeleteFunc(crashed, func(p *api.Process) bool { return startsAgain(p, served) }))
	return c
}

// startsAgain reports whether a copy could not be started at all, and a later one in its slot became ready. Then the
// obstacle, such as a missing volume, is gone, and the program has not crashed.
func startsAgain(p *api.Process, served []*api.Process) bool {
	return p.Observed.Started.IsZero() && slices.ContainsFunc(served, func(later *api.Process) bool {
		return later.Release == p.Release && later.Slot == p.Slot && later.Created.After(p.Created)
	})
}

func (c *census) addLive(p *api.Process) {
	c.live++
	switch {
	case p.Ready:
		c.ready++
	case p.Desired != api.DesiredRun:
		c.leaving = latest(c.leaving, p.DrainSince)
	case p.ReadyAt.IsZero():
		c.starting = older(c.starting, p)
	default:
		c.unwell++
		c.sick = older(c.sick, p)
	}
}

func (c *census) addRun(p *api.Process) {
	if c.runs == nil {
		c.runs, c.unplaced = map[api.TimerName]*api.Process{}, map[api.TimerName]*api.Process{}
	}
	name := p.Run.Timer
	switch known := c.runs[name]; {
	case p.Live() && p.Node == "":
		c.unplaced[name] = older(c.unplaced[name], p)
	case p.Live() || p.Desired != api.DesiredRun: // it has no result yet, or was stopped on purpose
	case known == nil || p.Created.After(known.Created) || p.Created.Equal(known.Created) && hasFailed(p):
		c.runs[name] = p
	}
}

// older returns the process that was created first. a may be nil.
func older(a, b *api.Process) *api.Process {
	if a == nil || b.Created.Before(a.Created) {
		return b
	}
	return a
}

// ended returns when a process ended. The clock of its node may be behind.
func ended(p *api.Process) time.Time { return latest(p.Observed.Finished, p.Created) }

// isDone reports whether a copy has ended because it had done its work.
func isDone(v *state.View, p *api.Process) bool {
	spec, ok := v.Spec(p.Release, p.Service)
	return ok && spec.MayEnd() && steps.Completed(p)
}

// hasFailed reports whether a command that runs once has ended without success. One that was ended at its time limit
// may exit with 0.
func hasFailed(p *api.Process) bool {
	o := &p.Observed
	cut := p.Run.Timeout > 0 && !o.Started.IsZero() && o.Finished.Sub(o.Started) >= p.Run.Timeout
	return !p.Live() && (o.State != api.StateExited || o.ExitCode != 0 || cut)
}

// loopsOf finds the crash loops, at most one for each slot of a release.
func loopsOf(crashed []*api.Process) (loops []loop) {
	slices.SortFunc(crashed, func(a, b *api.Process) int {
		return cmp.Or(cmp.Compare(a.Release, b.Release), cmp.Compare(a.Slot, b.Slot), ended(b).Compare(ended(a)),
			cmp.Compare(a.ID, b.ID))
	})
	for len(crashed) > 0 {
		n := 1
		for n < len(crashed) && crashed[n].Release == crashed[0].Release && crashed[n].Slot == crashed[0].Slot {
			n++
		}
		if l := loopOf(crashed[:n]); l.crashes >= loopCrashes {
			loops = append(loops, l)
		}
		crashed = crashed[n:]
	}
	slices.SortStableFunc(loops, func(a, b loop) int { return ended(b.last).Compare(ended(a.last)) })
	return loops
}

// loopOf returns the last series in the crashes of a slot, which are sorted from new to old.
func loopOf(slot []*api.Process) loop {
	n, longest := 1, time.Duration(0)
	for ; n < len(slot); n++ {
		gap := ended(slot[n-1]).Sub(ended(slot[n]))
		if gap > loopGap {
			break
		}
		if n < loopCrashes {
			longest = max(longest, gap)
		}
	}
	return loop{
		crashes: n, more: n == len(slot) && slot[n-1].Attempt > 0, last: slot[0],
		first: ended(slot[n-1]), over: ended(slot[0]).Add(2*longest + loopSlack),
	}
}
