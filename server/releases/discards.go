package releases

import (
	"fmt"
	"slices"
	"strings"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// A command that stops a copy follows the same rule as a deployment: it needs consent, once for each path, before it
// discards the files that the copy has written outside its volumes.

// RunningCopies returns the copies of a service that nobody has asked to stop.
func RunningCopies(v *state.View, key api.ServiceKey) (all []*api.Process) {
	for p := range v.LiveOf(key) {
		if p.Kind == api.KindService && p.Desired == api.DesiredRun {
			all = append(all, p)
		}
	}
	return all
}

// CopiesOf returns the running copies of several services.
func CopiesOf(v *state.View, app api.AppName, services []api.ServiceSpec) (all []*api.Process) {
	for i := range services {
		all = append(all, RunningCopies(v, api.ServiceKey{App: app, Service: services[i].Name})...)
	}
	return all
}

// StoppedByScale returns the copies that a new override may stop. A nil override is a reset.
func StoppedByScale(v *state.View, app api.AppName, spec *api.ServiceSpec, override *api.ScaleOverride) []*api.Process {
	next := v.ServiceFor(app, spec)
	before, copies := next.Override, RunningCopies(v, next.Key)
	if next.Override = override.Over(before); state.Resized(before, next.Override) {
		return copies
	}
	return surplusCopies(copies, spec, next.Scaled(spec.Scale).Count)
}

// surplusCopies returns those of the running copies of a service that may stop when it gets a count. The scheduler
// chooses among them, unless they are numbered.
func surplusCopies(copies []*api.Process, spec *api.ServiceSpec, count int) []*api.Process {
	slots := map[int]bool{} // a copy and its replacement have the same one
	for _, p := range copies {
		slots[p.Slot] = true
	}
	switch {
	case spec.Stateful():
		return slices.DeleteFunc(slices.Clone(copies), func(p *api.Process) bool { return p.Slot <= count })
	case spec.Agent || len(slots) <= count:
		return nil
	}
	return copies
}

// PlanStop returns a plan with the files that stopping some copies of an app discards, and that nobody has agreed to
// lose. It is nil if there are none.
func PlanStop(v *state.View, a *api.App, copies []*api.Process) *api.DeploymentPlan {
	if a.Disposable() || v.Format() < state.FormatV07 {
		return nil
	}
	var all []api.PlannedData
	for _, p := range copies {
		spec, ok := v.Spec(p.Release, p.Service)
		strays := v.Seen(p).AllStrays()
		if !ok || spec.Resource != "" || !p.Live() || p.Desired != api.DesiredRun {
			continue
		}
		for _, stray := range strays {
			if d := discardOf(p.Service, stray); !slices.ContainsFunc(all, d.SameData) && !discardedBefore(v, a.Name, d) {
				d.Advice = steps.StrayAdvice(a.Name, spec, strays, steps.HoldsManifest(v, a.Release))
				all = append(all, d)
			}
		}
	}
	if len(all) == 0 {
		return nil
	}
	return &api.DeploymentPlan{From: a.Release, Data: all}
}

// ReviewStop decides whether a command may stop some copies of an app. It returns the commands that remember the
// consent, or an error with api.ReasonNeedsConsent. action names the command in a sentence, as in "this restart".
func ReviewStop(
	v *state.View, a *api.App, copies []*api.Process, action string, consent api.Consent,
) (agreed []state.AllowDiscard, err error) {
	plan := PlanStop(v, a, copies)
	if plan == nil {
		return nil, nil
	}
	if consent != api.ConsentAll && consent != plan.Consent() {
		return nil, stopNeedsConsent(plan, action, consent)
	}
	for _, d := range plan.Data {
		key := api.ServiceKey{App: a.Name, Service: d.Home}
		if last := len(agreed) - 1; last < 0 || agreed[last].Key != key {
			agreed = append(agreed, state.AllowDiscard{Key: key})
		}
		agreed[len(agreed)-1].Paths = append(agreed[len(agreed)-1].Paths, d.Directory)
	}
	return agreed, nil
}

func stopNeedsConsent(plan *api.DeploymentPlan, action string, consent api.Consent) error {
	parts := append([]string{action + " " + plan.Losses(), effectOnData(plan)}, discardAdvice(plan)...)
	if consent != api.ConsentAsk { // otherwise the client asks its user
		parts = append(parts, fmt.Sprintf(
			"nothing was changed; to confirm, pass --yes, or send the HTTP header Slipway-Consent: %s", plan.Consent()))
	}
	err := api.Errorf(api.CodeConflict, "%s", strings.Join(parts, "; ")).Because(api.ReasonNeedsConsent)
	err.Object = string(plan.Consent())
	return err
}

// discardAdvice says how to keep the files that a plan discards.
func discardAdvice(plan *api.DeploymentPlan) (all []string) {
	for _, d := range plan.Discarded() {
		if d.Advice != "" && !slices.Contains(all, d.Advice) {
			all = append(all, d.Advice)
		}
	}
	return all
}
