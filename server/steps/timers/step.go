package timers

import (
	"fmt"
	"slices"
	"time"

	"slipway/api"
	"slipway/manifest/cron"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// lateMax is how late a run may start.
const lateMax = 24 * time.Hour

// Step handles the timers that are due, whatever has changed. It returns no wake-up time, because a timer that is due
// is no reason to check everything. Its caller uses state.View.NextTimer instead.
func Step(v *state.View, ch state.Changes, in steps.Input) (cmds []state.Command, _ time.Time) {
	for t := range v.TimersDue(in.Now) {
		if cmd, ok := decide(v, t, in); ok {
			cmds = append(cmds, dropStale(v, t)...)
			cmds = append(cmds, cmd)
		}
	}
	if !ch.All {
		return cmds, time.Time{}
	}
	for t := range v.TimersAfter(in.Now.Add(lateMax)) {
		if cmd, ok := reschedule(v, t, in); ok {
			cmds = append(cmds, cmd)
		}
	}
	return cmds, time.Time{}
}

// active returns the app of a timer, and the timer in its active release; each is nil if there is none.
func active(v *state.View, t *state.Timer) (*api.App, *api.Timer) {
	a, ok := v.App(t.App)
	if !ok {
		return nil, nil
	}
	spec, _ := v.TimerSpec(a.Release, t.Name)
	return a, spec
}

// reschedule corrects the next run of a timer that was set by a clock which ran ahead. Otherwise it would not run until
// then.
func reschedule(v *state.View, t *state.Timer, in steps.Input) (state.RunTimer, bool) {
	a, spec := active(v, t)
	if spec == nil {
		return state.RunTimer{}, false
	}
	schedule, err := cron.Parse(spec.Schedule, spec.Timezone)
	if err != nil {
		return state.RunTimer{}, false
	}
	next := schedule.Next(in.Now)
	return state.RunTimer{App: t.App, Timer: t.Name, Release: a.Release, Next: next}, !next.IsZero() && next.Before(t.Next)
}

// decide returns what to do with a timer that is due, or that is new.
func decide(v *state.View, t *state.Timer, in steps.Input) (state.RunTimer, bool) {
	a, spec := active(v, t)
	if spec == nil {
		return state.RunTimer{}, false
	}
	cmd := state.RunTimer{App: t.App, Timer: t.Name, Release: a.Release}
	schedule, err := cron.Parse(spec.Schedule, spec.Timezone)
	if err != nil { // an old release, from before the rules changed
		cmd.Note = err.Error()
		return cmd, true
	}
	cmd.Next = schedule.Next(in.Now)
	if t.Next.IsZero() {
		return cmd, true
	}
	if cmd.Due = schedule.Last(in.Now.Add(time.Nanosecond)); cmd.Due.Before(t.Next) {
		cmd.Due = t.Next
	}
	if !cmd.Due.After(t.Last) { // the clock was set back
		cmd.Due = time.Time{}
		return cmd, true
	}
	running := v.RunOf(t.App, spec) != ""
	switch late := in.Now.Sub(cmd.Due); {
	case late > lateMax:
		cmd.Note = fmt.Sprintf("nobody led the rack at %s, and now it is too late", cmd.Due.Format(time.RFC3339))
	case stopped(v, a, spec):
		cmd.Note = "the app is stopped"
	case running && spec.Concurrency == "forbid":
		cmd.Note = "the run before has not ended"
	case spec.Concurrency != "replace" && waits(v, a, spec):
		cmd.Note = "the previous run is still waiting to start"
	default:
		cmd.Replace = running && spec.Concurrency == "replace"
		cmd.Processes = v.TimerProcesses(a, spec, cmd.Due, "timer "+string(t.Name), in.IDs)
		if spec.Job != "" {
			cmd.Job = in.IDs.Job()
		}
	}
	return cmd, true
}

// stopped reports whether the service of a timer is stopped for a while.
func stopped(v *state.View, a *api.App, t *api.Timer) bool {
	spec, ok := v.Spec(a.Release, t.Service)
	return ok && spec.Scale.Stopped
}

// waits reports whether a run of a timer from the active release has not started yet.
func waits(v *state.View, a *api.App, t *api.Timer) bool {
	if t.Job != "" {
		for j := range v.JobsOpen() {
			if j.App == a.Name && j.Timer == t.Name && j.Release == a.Release && j.Active() && j.Started.IsZero() {
				return true
			}
		}
	}
	return slices.ContainsFunc(unplaced(v, a.Name, t.Name), func(p *api.Process) bool { return p.Release == a.Release })
}

// dropStale stops the waiting runs of a timer except the newest one of the active release. A run of an earlier release
// may never fit, and an older version of the rack may have left many.
func dropStale(v *state.View, t *state.Timer) (cmds []state.Command) {
	a, _ := active(v, t)
	all := unplaced(v, t.App, t.Name)
	var newest time.Time
	for _, p := range all {
		newest = steps.Later(newest, p.Run.Due)
	}
	for _, p := range all {
		if scheduled := !p.Run.Due.IsZero(); scheduled && (p.Release != a.Release || p.Run.Due.Before(newest)) {
			cmds = append(cmds,
				state.StopProcess{Process: p.ID, Cause: api.StopObsolete, Reason: "a later run of the timer replaces it"})
		}
	}
	return cmds
}

// unplaced returns the processes of a timer that have no node.
func unplaced(v *state.View, app api.AppName, timer api.TimerName) (all []*api.Process) {
	for p := range v.Pending() {
		if p.App == app && p.RunOf(timer) {
			all = append(all, p)
		}
	}
	return all
}
