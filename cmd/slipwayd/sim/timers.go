package sim

import (
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// timersOf returns the timers of each app: one with a short run, and one whose run is not over when the next is due.
func timersOf(service api.ServiceName) []api.Timer {
	return []api.Timer{
		{Name: "short", Service: service, Schedule: "*/5 * * * *", Concurrency: "allow", Parallel: 2},
		{Name: "long", Service: service, Schedule: "*/10 * * * *", Concurrency: "forbid", Parallel: 1},
	}
}

// timerDuration returns how long a run of a timer takes.
func timerDuration(t api.TimerName) time.Duration {
	if t == "long" {
		return 13 * time.Minute
	}
	return 20 * time.Second
}

// timerRun identifies one process of a timer at one due time.
type timerRun struct {
	app   api.AppName
	timer api.TimerName
	due   time.Time
	index int
}

// checkTimers checks a decision about a timer against its schedule: for each due time, each number has at most one
// process, and each due time that has passed has a run or a reason.
func (w *World) checkTimers(before *state.View, c state.Command) {
	cmd, ok := c.(state.RunTimer)
	if !ok {
		return
	}
	if !cmd.Due.Equal(cmd.Due.Truncate(5 * time.Minute)) {
		w.fail("timer %s of %s runs for %s, which is no time of it", cmd.Timer, cmd.App, cmd.Due)
	}
	for _, p := range cmd.Processes {
		run := timerRun{cmd.App, cmd.Timer, cmd.Due, p.Run.Index}
		if w.runs[run] {
			w.fail("timer %s of %s runs twice for %s", cmd.Timer, cmd.App, cmd.Due)
		}
		w.runs[run] = true
	}
	was, known := before.Timer(cmd.App, cmd.Timer)
	is, still := w.State.View().Timer(cmd.App, cmd.Timer)
	if known && still && !was.Next.IsZero() && is.Next.After(was.Next) && is.Last.Before(was.Next) {
		w.fail("the time %s of timer %s of %s has neither a run nor a reason", was.Next, cmd.Timer, cmd.App)
	}
}

// checkDue: without faults, no timer is late.
func (w *World) checkDue() {
	v := w.State.View()
	for a := range v.Apps() {
		for t := range v.Timers(a.Name) {
			if !t.Suspended && w.Now.Sub(t.Next) > 10*time.Second {
				w.fail("timer %s of %s is due since %s", t.Name, a.Name, t.Next)
			}
		}
	}
}
