package state

import (
	"encoding/binary"
	"iter"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// Timer is the state of a timer of an app. There is one for each timer of the active release.
type Timer struct {
	App  api.AppName   `json:"app"`
	Name api.TimerName `json:"name"`
	// Next is when it is due; zero until the leader has calculated it.
	Next time.Time `json:"next,omitzero"`
	// Last is when it was last due, and Note is why it did not run then.
	Last      time.Time `json:"last,omitzero"`
	Note      string    `json:"note,omitempty"`
	Suspended bool      `json:"suspended,omitempty"`
}

// SetTimer suspends or resumes a timer.
type SetTimer struct {
	App       api.AppName
	Timer     api.TimerName
	Suspended bool
}

// RunTimer is the leader's decision about a timer that is due. The run and the fact that it began are one entry, so
// each due time has one run, even if the leader changes. A decision that was based on another release, or is for a
// time that was already handled, is refused.
type RunTimer struct {
	App     api.AppName
	Timer   api.TimerName
	Release api.ReleaseID
	// Due is the time that is handled; zero if the leader only calculated Next. Note says why there are no Processes.
	Due       time.Time `json:",omitzero"`
	Next      time.Time `json:",omitzero"` // zero for never
	Note      string    `json:",omitempty"`
	Processes []api.Process
	// Replace stops the runs that have not ended.
	Replace bool `json:",omitempty"`
	// Asked means that a user wants a run now. The times of the timer do not change.
	Asked bool `json:",omitempty"`
	// Job is the ID for the job of a timer that starts one.
	Job api.JobID `json:",omitzero" since:"12"`
}

// Type names of the commands in the log.
func (SetTimer) Type() string { return "set_timer" }
func (RunTimer) Type() string { return "run_timer" }

// Never is the due time of a timer that will not run again.
var Never = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)

// Timer returns the state of a timer.
func (v *View) Timer(app api.AppName, name api.TimerName) (*Timer, bool) {
	return table.Get(v.timers, timerKey(app, name))
}

// Timers iterates over the timers of an app.
func (v *View) Timers(app api.AppName) iter.Seq[*Timer] {
	return table.Values(v.timers, string(app)+"/")
}

// TimerSpec returns a timer as a release describes it.
func (v *View) TimerSpec(release api.ReleaseID, name api.TimerName) (*api.Timer, bool) {
	r, ok := v.Release(release)
	if !ok {
		return nil, false
	}
	i := slices.IndexFunc(r.Timers, func(t api.Timer) bool { return t.Name == name })
	if i < 0 {
		return nil, false
	}
	return &r.Timers[i], true
}

// RunOf returns the ID of a process or a job of a timer that has not ended; "" for none.
func (v *View) RunOf(app api.AppName, t *api.Timer) string {
	for p := range v.LiveOf(api.ServiceKey{App: app, Service: t.Service}) {
		if p.RunOf(t.Name) {
			return string(p.ID)
		}
	}
	if t.Job == "" {
		return ""
	}
	for j := range v.JobsOpen() {
		if j.App == app && j.Timer == t.Name {
			return string(j.ID)
		}
	}
	return ""
}

// runMax is the time limit for a run of a timer.
const runMax = 24 * time.Hour

// TimerProcesses returns the processes for a run of a timer of the active release. due is zero if a user starts it.
func (v *View) TimerProcesses(a *api.App, t *api.Timer, due time.Time, cause string, ids *api.IDs) (out []api.Process) {
	spec, ok := v.Spec(a.Release, t.Service)
	if !ok || t.Job != "" {
		return nil
	}
	for i := range max(1, t.Parallel) {
		out = append(out, api.Process{
			ID: ids.Process(), App: a.Name, Service: t.Service, Kind: api.KindTimer, Release: a.Release,
			Ask: spec.Scale.Ask, Cause: cause, Run: &api.RunSpec{Timer: t.Name, Due: due, Index: i, Timeout: runMax},
		})
	}
	return out
}

// TimersDue iterates over the timers that are due at a moment. Those whose Next is not calculated yet come first.
func (v *View) TimersDue(now time.Time) iter.Seq[*Timer] {
	return func(yield func(*Timer) bool) {
		for t := range table.Joined(v.timersDue, "", v.timers) {
			if t.Next.After(now) || !yield(t) {
				return
			}
		}
	}
}

// TimersAfter iterates over the timers that are due after a moment.
func (v *View) TimersAfter(at time.Time) iter.Seq[*Timer] {
	return func(yield func(*Timer) bool) {
		for t := range table.Joined(v.timersDue, "", v.timers) {
			if t.Next.After(at) && !yield(t) {
				return
			}
		}
	}
}

// NextTimer is when the next timer is due; false if none will ever run.
func (v *View) NextTimer() (time.Time, bool) {
	for t := range table.Joined(v.timersDue, "", v.timers) {
		return t.Next, t.Next.Before(Never)
	}
	return time.Time{}, false
}

func timerKey(app api.AppName, name api.TimerName) string { return string(app) + "/" + string(name) }

// dueKey sorts timers by due time.
func dueKey(t *Timer) string {
	var at [8]byte
	if !t.Next.IsZero() {
		binary.BigEndian.PutUint64(at[:], uint64(max(0, t.Next.Unix())))
	}
	return string(at[:]) + timerKey(t.App, t.Name)
}

// saveTimer stores the state of a timer.
func (c *change) saveTimer(t Timer) {
	key := timerKey(t.App, t.Name)
	if old, ok := table.Get(c.timers, key); ok {
		drop(c, &c.timersDue, dueKey(old))
	}
	put(c, &c.timers, key, &t)
	if !t.Suspended {
		put(c, &c.timersDue, dueKey(&t), key)
	}
	c.changes.MarkApp(t.App)
}

// eraseTimer removes a timer.
func (c *change) eraseTimer(t *Timer) {
	drop(c, &c.timersDue, dueKey(t))
	drop(c, &c.timers, timerKey(t.App, t.Name))
}

// settleTimers replaces the timers of an app with those of a release. A timer with the same schedule continues. For a
// new or changed one, the leader calculates Next again.
func (c *change) settleTimers(app api.AppName, before, now api.ReleaseID) {
	var old, next []api.Timer
	if r, ok := c.Release(before); ok {
		old = r.Timers
	}
	if r, ok := c.Release(now); ok {
		next = r.Timers
	}
	for _, t := range slices.Collect(c.Timers(app)) {
		if !slices.ContainsFunc(next, func(n api.Timer) bool { return n.Name == t.Name }) {
			c.eraseTimer(t)
		}
	}
	for _, n := range next {
		t, ok := c.Timer(app, n.Name)
		if !ok {
			a, _ := c.app(app)
			t = &Timer{App: app, Name: n.Name, Suspended: a.Origin != "" || a.Preview != nil}
		}
		stays := slices.ContainsFunc(old, func(o api.Timer) bool {
			return o.Name == n.Name && o.Schedule == n.Schedule && o.Timezone == n.Timezone
		})
		if !ok || !stays {
			anew := *t
			anew.Next = time.Time{}
			c.saveTimer(anew)
		}
	}
}

func (cmd SetTimer) apply(c *change) *api.Error {
	t, ok := c.Timer(cmd.App, cmd.Timer)
	if !ok {
		return api.NotFound("timer", string(cmd.Timer), nil)
	}
	if t.Suspended == cmd.Suspended {
		return nil
	}
	next := *t
	next.Suspended, next.Next = cmd.Suspended, time.Time{} // what was due while it was suspended is skipped
	c.saveTimer(next)
	what := "timer.resumed"
	if next.Suspended {
		what = "timer.suspended"
	}
	c.event(what, t.App, string(t.Name), "")
	return nil
}

func (cmd RunTimer) apply(c *change) *api.Error {
	a, err := c.app(cmd.App)
	if err != nil {
		return err
	}
	t, ok := c.Timer(cmd.App, cmd.Timer)
	switch {
	case !ok || a.Deleting:
		return api.NotFound("timer", string(cmd.Timer), nil)
	case a.Release != cmd.Release || t.Suspended && !cmd.Asked:
		return api.Errorf(api.CodeConflict, "timer %s has changed meanwhile", t.Name)
	case !cmd.Due.IsZero() && !cmd.Due.After(t.Last):
		return api.Errorf(api.CodeConflict, "timer %s has had its time of %s", t.Name, cmd.Due)
	}
	if b := c.appHolders(a.Name, c.rule(api.OpTimer).refused); b != nil && cmd.starts() {
		if cmd.Asked {
			return c.busy(a.Name, b)
		}
		cmd = cmd.skipped(b.Text)
	}
	if cmd.Replace {
		for _, p := range slices.Collect(c.ProcessesOfApp(a.Name)) {
			if p.Live() && p.RunOf(t.Name) {
				c.retire(p, api.StopObsolete, "the next run of timer "+string(t.Name)+" replaces it")
			}
		}
	}
	if why := c.runLacks(a.Name, cmd.Processes); why != "" && !cmd.Asked {
		cmd.Processes, cmd.Note = nil, why
	}
	if cmd.Job != "" {
		if err := c.startTimedJob(cmd); err != nil && cmd.Asked {
			return err
		} else if err != nil {
			cmd.Note = c.storedMessage(err)
		}
	}
	next := *t
	next.Next = cmd.Next
	if cmd.Next.IsZero() {
		next.Next = Never
	}
	switch {
	case !cmd.Due.IsZero():
		next.Last, next.Note = cmd.Due, cmd.Note
	case !c.older().timersKeepFutureRuns() && next.Last.After(next.Next):
		next.Last = time.Time{} // set by a clock that was ahead
	}
	if !cmd.Asked {
		c.saveTimer(next)
	}
	for _, p := range cmd.Processes {
		if err := (CreateProcess{Process: p}).apply(c); err != nil {
			return err
		}
	}
	switch {
	case cmd.Note != "":
		c.event("timer.skipped", a.Name, string(t.Name), cmd.Note)
	case cmd.starts():
		c.event("timer.started", a.Name, string(t.Name), "")
	}
	return nil
}

// starts reports whether the decision is to run the timer.
func (cmd RunTimer) starts() bool { return len(cmd.Processes) > 0 || cmd.Job != "" }

// skipped returns the decision to let the due time pass without a run.
func (cmd RunTimer) skipped(why string) RunTimer {
	return RunTimer{App: cmd.App, Timer: cmd.Timer, Release: cmd.Release, Due: cmd.Due, Next: cmd.Next, Note: why}
}
