package unplaced

import (
	"fmt"
	"slices"
	"time"

	"slipway/api"
	"slipway/internal/waiting"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// BuildsMax is how many builds of one app's source may wait. The oldest give way, so the newest commit is built.
const BuildsMax = 20

// Watch remembers how long each process has been held up. The state cannot tell: a build whose turn has just come
// looks like one that has been stuck since it was created. A new leader counts from the start.
type Watch struct {
	clocks map[api.ProcessID]waiting.Clock
}

// Step looks at the processes that the scheduler could not place.
func (w *Watch) Step(v *state.View, _ state.Changes, in steps.Input) (cmds []state.Command, wake time.Time) {
	before, pending := w.clocks, newestFirst(v)
	w.clocks = nil
	if len(pending) == 0 {
		return nil, time.Time{}
	}
	w.clocks = map[api.ProcessID]waiting.Clock{}
	builds, nodes := map[api.AppName]int{}, slices.Collect(v.Nodes())
	for _, p := range pending {
		if b, ok := v.Build(p.Build); ok && !b.Options.OnlyImages() {
			builds[p.App]++
			if builds[p.App] > BuildsMax {
				why := fmt.Sprintf("%d newer builds of the app are waiting", BuildsMax)
				cmds = append(cmds, state.StopProcess{Process: p.ID, Cause: api.StopObsolete, Reason: why})
				continue
			}
		}
		o, clock := waiting.Judge(factsOf(v, p, nodes), in.Now), before[p.ID]
		if !o.Since.IsZero() {
			o.Since = in.Since(o.Since)
		}
		deadline := steps.Sooner(clock.Deadline(o, in.Now), in.Since(in.Past(p.Created)).Add(limitOf(p)))
		w.clocks[p.ID] = clock
		if in.Now.Before(deadline) {
			wake = steps.Sooner(wake, deadline)
		} else {
			cmds = append(cmds, giveUp(v, p, o, in.Now.Sub(in.Past(p.Created)))...)
		}
	}
	return cmds, wake
}

// newestFirst returns the builds and the users' one-offs that the scheduler has tried to place.
func newestFirst(v *state.View) (all []*api.Process) {
	for p := range v.Pending() {
		oneOff := p.Kind == api.KindRun && p.Run != nil && p.Run.Hook == "" && !p.Helps()
		if p.Waiting != "" && (oneOff || p.Kind == api.KindBuild) {
			all = append(all, p)
		}
	}
	slices.SortStableFunc(all, func(a, b *api.Process) int { return b.Created.Compare(a.Created) })
	return all
}

// limitOf returns how long a process may wait in total, whatever it waits for.
func limitOf(p *api.Process) time.Duration {
	if p.Run != nil && p.Run.Timeout > 0 {
		return min(p.Run.Timeout, waiting.QueueMax)
	}
	return waiting.QueueMax
}

// giveUp ends a process. Its build ends first, so that it counts as failed and not as cancelled.
func giveUp(v *state.View, p *api.Process, o waiting.Obstacle, waited time.Duration) (cmds []state.Command) {
	why := fmt.Sprintf("gave up waiting for a node after %s: %s", waited.Round(time.Second), o.Text)
	if b, ok := v.Build(p.Build); ok && !b.Status.Ended() {
		failure := why + "; the build will not start later, so fix the cause and build again"
		cmds = append(cmds, state.EndBuild{Build: b.ID, Failure: failure})
	}
	return append(cmds, state.StopProcess{Process: p.ID, Cause: api.StopTimeLimit, Reason: why})
}
