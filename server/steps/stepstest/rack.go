package stepstest

import (
	"fmt"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// tick is the step of the virtual clock. Agents act once per tick; the leader acts until it
// has nothing more to decide.
const tick = 100 * time.Millisecond

// passesMax limits the passes of one tick: a leader that never finishes is broken.
const passesMax = 50

// Decide is one pass of the leader.
type Decide func(v *state.View, ch state.Changes, in steps.Input) ([]state.Entry, time.Time)

// Rack is a rack in virtual time.
type Rack struct {
	State *state.State

	decide     Decide
	usual      bool // see NewUsual
	start      time.Time
	now        time.Time
	leader     time.Time
	due        time.Time // when the leader looks at everything; zero for never
	index      uint64
	ids        *api.IDs
	changes    state.Changes
	beats      map[api.NodeID]time.Time
	up         map[api.NodeID]bool
	reached    map[api.NodeID]bool
	scripts    map[api.ReleaseID]script
	names      map[string]string // of releases and deployments: ID → what the transcript calls it
	releases   map[string]api.ReleaseID
	transcript strings.Builder
	requests   [2]api.CanaryTally // of the old and the new release, in a second
	counts     map[api.CanaryID]api.CanaryCount
}

// New returns an empty rack led by decide.
func New(decide Decide) *Rack {
	r := &Rack{
		State: state.New(), decide: decide, start: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), ids: api.NewIDs(1),
		beats: map[api.NodeID]time.Time{}, up: map[api.NodeID]bool{}, scripts: map[api.ReleaseID]script{},
		names: map[string]string{}, releases: map[string]api.ReleaseID{},
		counts: map[api.CanaryID]api.CanaryCount{}, reached: map[api.NodeID]bool{},
	}
	r.now, r.leader = r.start, r.start
	r.apply("setup", state.ConfigureRack{Rack: state.Rack{Name: "test", Domain: "rack.test"}})
	r.apply("setup", state.RaiseFormat{To: state.FormatNewest})
	return r
}

// apply applies a command to the state, and writes its events to the transcript.
func (r *Rack) apply(actor string, c state.Command) {
	r.index++
	res := r.State.Apply(r.index, state.Entry{At: r.now, Actor: actor, Command: c})
	r.changes.Merge(res.Changes)
	if res.Err != nil {
		r.writeLine("%s by %s is rejected: %v", c.Type(), actor, res.Err)
	}
	for _, e := range res.Events {
		r.writeEvent(e)
	}
	for _, broken := range r.State.View().Check() {
		r.writeLine("BROKEN: %s", broken)
	}
}

// run lets time pass.
func (r *Rack) run(d time.Duration) {
	for end := r.now.Add(d); r.now.Before(end); {
		r.now = r.now.Add(tick)
		r.agents()
		r.count()
		r.lead()
	}
}

// lead lets the leader decide until it has nothing more to do.
func (r *Rack) lead() {
	for range passesMax {
		r.hurry()
		ch := r.changes
		if !r.due.IsZero() && !r.due.After(r.now) {
			ch, r.due = state.Everything(), time.Time{}
		}
		if ch.Empty() {
			return
		}
		r.changes = state.Changes{}
		entries, wake := r.decide(r.State.View(), ch, steps.Input{
			Now: r.now, IDs: api.NewIDs(r.ids.Uint64()), Leader: r.leader, Heartbeats: r.beats, Canaries: r.counts,
			Reached: r.reached,
		})
		r.due = steps.Sooner(r.due, wake)
		if ch.All {
			r.due = wake
		}
		for _, e := range entries {
			r.apply(e.Actor, e.Command)
		}
	}
	r.writeLine("BROKEN: the leader does not come to rest")
}

// writeLine writes a line of the transcript.
func (r *Rack) writeLine(format string, args ...any) {
	fmt.Fprintf(&r.transcript, "%7.1fs %s\n", r.now.Sub(r.start).Seconds(), fmt.Sprintf(format, args...))
}

// eventVerbs has the process events that a transcript shows. The others only lead to them.
var eventVerbs = map[string]string{
	"process.assigned": "start", "process.ready": "ready", "process.unready": "unready", "process.retired": "drain",
	"process.exited": "end", "process.failed": "end", "process.lost": "lost", "process.unhealthy": "unhealthy",
	"process.moving": "move",
}

// writeEvent writes an event.
func (r *Rack) writeEvent(e api.Event) {
	verb, process := eventVerbs[e.Type]
	switch {
	case isUsualEvent(r.State.View(), e):
	case process:
		if e.Type == "process.assigned" {
			_, e.Message, _ = strings.Cut(e.Message, ": ")
		}
		r.writeLine("%s",
			strings.TrimRight(fmt.Sprintf("  %-9s %s  %s", verb, r.name(api.ProcessID(e.Object)), r.rename(e.Message)), " "))
	case strings.HasPrefix(e.Type, "deployment."), strings.HasPrefix(e.Type, "node."), strings.HasPrefix(e.Type, "app."),
		strings.HasPrefix(e.Type, "build."), strings.HasPrefix(e.Type, "timer."):
		r.writeLine("%s", strings.TrimRight(strings.ToUpper(e.Type)+" "+r.rename(e.Object)+" "+r.rename(e.Message), " "))
	}
}

// name calls a process by its service, slot, release and node.
func (r *Rack) name(id api.ProcessID) string {
	p, ok := r.State.View().Process(id)
	if !ok {
		return string(id)
	}
	switch {
	case p.Kind == api.KindTimer:
		return fmt.Sprintf("timer/%s@%s", r.names[string(p.Release)], p.Node)
	case p.Run != nil && p.Run.Hook != "":
		return fmt.Sprintf("%s/%s@%s", p.Run.Hook, r.names[string(p.Release)], p.Node)
	case p.Kind != api.KindService:
		return fmt.Sprintf("%s@%s", p.Kind, p.Node)
	}
	return fmt.Sprintf("%s.%d/%s@%s", p.Service, p.Slot, r.names[string(p.Release)], p.Node)
}

// rename replaces IDs by names.
func (r *Rack) rename(text string) string {
	words := strings.Split(text, " ")
	for i, w := range words {
		if name, ok := r.names[strings.TrimRight(w, ":;,")]; ok {
			words[i] = strings.Replace(w, strings.TrimRight(w, ":;,"), name, 1)
		} else if p, ok := r.State.View().Process(api.ProcessID(w)); ok {
			words[i] = r.name(p.ID)
		}
	}
	return strings.Join(words, " ")
}
