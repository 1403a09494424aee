package releases

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/source/edit"
)

// authored is a release together with what tells who wrote its hooks and cron jobs.
type authored struct {
	*api.Release
	// values are those of its manifest. Plans take commands from there, because variables may be secret.
	values edit.Values
	build  *api.Build
	// held is what the rack held for the source of its images, also in another app; nil if that source has a manifest.
	held    *api.Held
	derived edit.Values
}

func authoredBy(v *state.View, c Candidate) authored {
	a := authored{Release: c.Release, values: edit.ValuesOf(c.Release.Manifest), build: c.build(v)}
	source := a.build
	for source.Promoted != "" {
		origin, ok := v.Build(source.Promoted)
		if !ok {
			break
		}
		source = origin
	}
	if source.Held || source.Stored != nil {
		a.held = cmp.Or(source.Stored, &api.Held{})
		a.derived = edit.ValuesOf(a.held.Derived)
	}
	return a
}

// planCommands adds cron jobs, hooks and guesses to a plan.
func planCommands(v *state.View, plan *api.DeploymentPlan, running []*api.Release, c Candidate) {
	next := authoredBy(v, c)
	var before []authored
	for _, r := range running {
		before = append(before, authoredBy(v, Candidate{Release: r}))
	}
	live := authored{Release: &api.Release{}}
	if len(before) > 0 && before[0].ID == plan.From {
		live = before[0]
	}
	asks := live.ID != "" && !c.Back

	plan.Timers = planTimers(live, next)
	for _, old := range before {
		for _, t := range old.Timers {
			if !slices.ContainsFunc(plan.Timers, func(p api.PlannedTimer) bool { return p.Name == t.Name }) {
				gone := old.plannedTimer(t, api.PlanRemove)
				gone.NeedsConsent = asks && !removedByUser(v, t.Name, old, next)
				plan.Timers = append(plan.Timers, gone)
			}
		}
	}
	plan.Hooks = planHooks(live, next)
	for i := range plan.Hooks {
		if h := &plan.Hooks[i]; h.Action != api.PlanRemove {
			h.Skipped = h.Hook == api.HookBefore && (c.Back || SkipsHooks(v, c.Release))
			h.NeedsConsent = asks && h.Guessed && isUntried(*h, before, next)
		}
	}
	if live.held != nil && next.held != nil {
		plan.Guesses = planGuesses(live.held.Decisions, next.held.Decisions)
	}
}

// commandMax limits the commands in a plan, which is stored with every deployment.
const commandMax = 300

func shortened(command string) string {
	command = strings.TrimSpace(command)
	if short := fmt.Sprintf("%.*s", commandMax, command); short != command {
		return short + "…"
	}
	return command
}

// planTimers describes the cron jobs of the next release.
func planTimers(live, next authored) (all []api.PlannedTimer) {
	for _, t := range next.Timers {
		planned := next.plannedTimer(t, api.PlanAdd)
		if old, ok := live.timer(t.Name); ok {
			planned.Action = api.PlanKeep
			if planned.Changes = timerChanges(old, t, live, next); len(planned.Changes) > 0 {
				planned.Action = api.PlanChange
			}
		}
		all = append(all, planned)
	}
	return all
}

func (a authored) timer(name api.TimerName) (api.Timer, bool) {
	if i := slices.IndexFunc(a.Timers, func(t api.Timer) bool { return t.Name == name }); i >= 0 {
		return a.Timers[i], true
	}
	return api.Timer{}, false
}

func (a authored) plannedTimer(t api.Timer, action api.PlanAction) api.PlannedTimer {
	return api.PlannedTimer{
		Name: t.Name, Action: action, Schedule: strings.TrimSpace(t.Schedule + " " + t.Timezone), Job: t.Job,
		Command: shortened(a.values.Text("timers", string(t.Name), "command")),
	}
}

func timerChanges(old, t api.Timer, live, next authored) (names []string) {
	differs := func(key string) bool { return !live.values.Same(next.values, "timers", string(t.Name), key) }
	if old.Schedule != t.Schedule || old.Timezone != t.Timezone {
		names = append(names, "schedule")
	}
	if old.Job != t.Job || differs("command") || differs("parameters") {
		names = append(names, "command")
	}
	if old.Service != t.Service {
		names = append(names, "service")
	}
	if old.Concurrency != t.Concurrency || old.NoLease != t.NoLease || old.Parallel != t.Parallel {
		names = append(names, "concurrency")
	}
	return names
}

// removedByUser reports whether the next release lacks a cron job because somebody took it out of the place where it
// was written, and not because another manifest takes the place of the one that had it.
func removedByUser(v *state.View, name api.TimerName, old, next authored) bool {
	addedInRack := old.held != nil && !old.derived.Has("timers", string(name))
	if origin, ok := v.Build(next.build.Promoted); ok && next.build.ID != old.build.ID {
		return (!addedInRack || wasPromoted(v, old.build, name)) && hadTimer(v, origin.App, name)
	}
	if (old.held == nil) != (next.held == nil) {
		return false
	}
	// An edit in the rack keeps the derived manifest. A new source cannot remove what it never had.
	return !addedInRack || old.held.Derived == next.held.Derived
}

// wasPromoted reports whether a build got a cron job from the app that it was promoted from.
func wasPromoted(v *state.View, b *api.Build, name api.TimerName) bool {
	origin, ok := v.Build(b.Promoted)
	return ok && edit.ValuesOf(origin.Manifest).Has("timers", string(name))
}

// hadTimer reports whether any release of an app has a cron job.
func hadTimer(v *state.View, app api.AppName, name api.TimerName) bool {
	for r := range v.Releases(app) {
		if _, ok := (authored{Release: r}).timer(name); ok {
			return true
		}
	}
	return false
}

func hookKeys(h api.PlannedHook) []string {
	return []string{"services", string(h.Service), "hooks", string(h.Hook)}
}

// hooks returns the hooks of a release, without an action.
func (a authored) hooks() (all []api.PlannedHook) {
	for i := range a.Services {
		for _, hook := range a.Services[i].Hooks {
			h := api.PlannedHook{Service: a.Services[i].Name, Hook: hook}
			h.Command = shortened(a.values.Text(hookKeys(h)...))
			h.Guessed = h.Command != "" && a.derived.Same(a.values, hookKeys(h)...) && !a.held.HookDeclared
			all = append(all, h)
		}
	}
	return all
}

func planHooks(live, next authored) []api.PlannedHook {
	all, gone := next.hooks(), live.hooks()
	for i := range all {
		h := &all[i]
		at := slices.IndexFunc(gone, func(old api.PlannedHook) bool { return old.Service == h.Service && old.Hook == h.Hook })
		switch {
		case at < 0:
			h.Action = api.PlanAdd
			continue
		case live.values.Text(hookKeys(*h)...) == next.values.Text(hookKeys(*h)...):
			h.Action = api.PlanKeep
		default:
			h.Action, h.Was = api.PlanChange, gone[at].Command
		}
		gone = slices.Delete(gone, at, at+1)
	}
	for _, h := range gone {
		h.Action = api.PlanRemove
		all = append(all, h)
	}
	return all
}

// isUntried reports whether a guessed hook is new to an app. It is not if the app already runs the command, under any
// service's name. Nor is it if the app's source has led to the same guess before: then the user has overridden the
// guess until now, and has just chosen it.
func isUntried(h api.PlannedHook, before []authored, next authored) bool {
	command := next.values.Text(hookKeys(h)...)
	return !slices.ContainsFunc(before, func(old authored) bool {
		runsIt := func(o api.PlannedHook) bool { return o.Hook == h.Hook && old.values.Text(hookKeys(o)...) == command }
		chosen := next.build.Promoted == "" && old.derived.Text(hookKeys(h)...) == command
		return chosen || slices.ContainsFunc(old.hooks(), runsIt)
	})
}

// planGuesses returns the guesses that differ; none if those of either build are unknown.
func planGuesses(before, after []api.Guess) (all []api.PlannedGuess) {
	if len(before) == 0 || len(after) == 0 {
		return nil
	}
	add := func(action api.PlanAction, guesses, unless []api.Guess) {
		for _, g := range guesses {
			if !slices.ContainsFunc(unless, func(other api.Guess) bool { return other.What == g.What }) {
				g = api.Guess{What: shortened(g.What), From: shortened(g.From)}
				all = append(all, api.PlannedGuess{Action: action, Guess: g})
			}
		}
	}
	add(api.PlanRemove, before, after)
	add(api.PlanAdd, after, before)
	return all
}
