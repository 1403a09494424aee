package steps

import (
	"cmp"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// Input is what a step cannot read from the state.
type Input struct {
	Now time.Time
	IDs *api.IDs
	// Leader is when this server became the leader.
	Leader time.Time
	// Resumed is when it last woke from a pause of its process or its machine; zero for never.
	Resumed time.Time
	// Reached has the silent nodes that other nodes reach. It is nil if Heartbeats is.
	Reached map[api.NodeID]bool
	// Heartbeats is when this leader last received something from the agent of each node. It is nil in a pass that does
	// not look for silent nodes.
	Heartbeats map[api.NodeID]time.Time
	// Unanswered has the nodes with a session, and since when their machines have not answered this leader's machine;
	// zero if they answer. It is nil if Heartbeats is.
	Unanswered map[api.NodeID]time.Time
	// Canaries is what the routers counted of each canary during its current share.
	Canaries map[api.CanaryID]api.CanaryCount
	// Silence is how long a node may be silent before it counts as unreachable; 0 means the default.
	Silence time.Duration
	// AuthorityOverlap is how long the old CA stays trusted after every machine has a certificate of the
	// next one; 0 means the default.
	AuthorityOverlap time.Duration
	Releases         ReleaseLimits
}

// ReleaseLimits say which releases and builds of an app are kept, and so which images.
type ReleaseLimits struct {
	Count int           // 0 means that of the rack, or else the default of package reap
	Age   time.Duration // 0 means that of the rack, or else any
}

// Or returns the limits of a server's flags, with the settings of the rack where it has none.
func (l ReleaseLimits) Or(s api.RackSettings) ReleaseLimits {
	return ReleaseLimits{cmp.Or(l.Count, s.KeepReleases), cmp.Or(l.Age, time.Duration(s.KeepReleasesDays)*24*time.Hour)}
}

// Since returns when a wait started that began at one of the given times: the latest of them, but not before this
// leader began to listen. So no deadline passes while there is no leader.
func (in Input) Since(began ...time.Time) time.Time {
	at := in.Listening()
	for _, t := range began {
		if t.After(at) {
			at = t
		}
	}
	return at
}

// Listening returns since when this leader has been able to hear the nodes. It counts back from now by the monotonic
// clock, so the result can be compared with times from the state even if the wall clock has been set since.
func (in Input) Listening() time.Time {
	since := Later(in.Leader, in.Resumed)
	if since.IsZero() {
		return since
	}
	return in.Now.Add(since.Sub(in.Now))
}

// Past returns a time from the state. If a clock that was far ahead wrote it, it returns Listening instead.
func (in Input) Past(t time.Time) time.Time {
	if state.FromFuture(t, in.Now) {
		return in.Listening()
	}
	return t
}

// StartedBy reports whether a process had started before a time.
func StartedBy(p *api.Process, at time.Time) bool {
	return !p.Observed.Started.IsZero() && p.Observed.Started.Before(at) && p.Created.Before(at)
}

// Later returns the later of two times.
func Later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// Sooner returns the earlier of two wake-up times; zero means never.
func Sooner(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// Entries returns decisions of the leader as entries of the log.
func Entries(cmds []state.Command, now time.Time) (entries []state.Entry) {
	for _, c := range cmds {
		entries = append(entries, state.Entry{At: now, Actor: "rack", Command: c})
	}
	return entries
}

// Apps returns the apps that a change set affects, sorted by name.
func Apps(v *state.View, ch state.Changes) []*api.App {
	touched := map[api.AppName]bool{}
	for k := range ch.Services {
		touched[k.App] = true
	}
	var out []*api.App
	for a := range v.Apps() {
		if ch.All || touched[a.Name] || ch.Apps[a.Name] || ch.Routes[a.Name] {
			out = append(out, a)
		}
	}
	return out
}
