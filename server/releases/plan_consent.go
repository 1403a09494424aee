package releases

import (
	"fmt"
	"slices"
	"strings"

	"slipway/api"
	"slipway/raftstore/state"
)

// Review plans a deployment, and decides whether it may begin with a consent. hold means that it must wait for approval
// in a proposal. The error refuses it, and has api.ReasonNeedsConsent.
func Review(v *state.View, next Candidate, consent api.Consent) (plan *api.DeploymentPlan, hold bool, err error) {
	plan = Plan(v, next)
	a, ok := v.App(next.Release.App)
	switch {
	case !ok || !plan.Destructive():
		plan.Confirmed = consent == api.ConsentAll && next.Release.ID == plan.From // see View.LeftBehind
	case consent == api.ConsentAll, consent == plan.Consent(), a.Disposable():
		plan.Confirmed = true
	case consent == api.ConsentHold:
		hold = true
	case consent != api.ConsentNone:
		err = needsConsent(v, a, next, plan, "")
	case a.DataLocked:
		err = needsConsent(v, a, next, plan, "; the app's data is locked, so nothing was deployed; "+
			"to confirm, use a terminal, the flag --yes, or the HTTP header Slipway-Consent: "+string(plan.Consent()))
	}
	return plan, hold, err
}

// consentMax is longer than any valid consent.
const consentMax = 64

// StoredConsent returns the consent that a build or a proposal keeps for its deployment.
func StoredConsent(c api.Consent) api.Consent {
	if len(c) > consentMax {
		return api.ConsentAsk
	}
	return c
}

func needsConsent(v *state.View, a *api.App, next Candidate, plan *api.DeploymentPlan, more string) error {
	parts := []string{fmt.Sprintf("this deployment of %s %s", a.Name, plan.Losses()), effectOnData(plan)}
	parts = append(parts, advice(v, plan, next)...)
	err := api.Errorf(api.CodeConflict, "%s%s", strings.Join(parts, "; "), more).Because(api.ReasonNeedsConsent)
	err.Object = string(plan.Consent())
	return err
}

// effectOnData says what is at stake in a destructive plan.
func effectOnData(plan *api.DeploymentPlan) string {
	if len(plan.UntriedHooks()) > 0 {
		return "that command can change the app's data, and a rollback does not undo that"
	}
	return "no data is deleted"
}

// advice says how to avoid what makes a plan destructive.
func advice(v *state.View, plan *api.DeploymentPlan, next Candidate) []string {
	all, build := dataAdvice(plan), next.build(v)
	lacksSomething := len(plan.Detached())+len(plan.LostTimers()) > 0
	from, ok := v.Release(plan.From)
	switch origin, promoted := v.Build(build.Promoted); {
	case promoted && len(plan.LostTimers()) > 0:
		all = append(all, fmt.Sprintf("to keep a cron job, add it to %s before you promote", origin.App))
	case lacksSomething && ok && (Candidate{Release: from}).build(v).Held && !build.Held:
		all = append(all, "the manifest in the source replaces the one that the rack holds; to start from that one, "+
			"move yours aside and run: slipway init -a "+string(from.App))
	}
	if len(plan.UntriedHooks()) > 0 {
		all = append(all, "to choose the command yourself, or none, run slipway init and edit the hook in slipway.yml")
	}
	return all
}

// dataAdvice says what takes the place of the data that a plan detaches, and how to keep that data in use.
func dataAdvice(plan *api.DeploymentPlan) (all []string) {
	if len(plan.Detached()) == 0 {
		return nil
	}
	for _, d := range plan.Data {
		switch d.Action {
		case api.PlanCreate:
			all = append(all, d.Name+" starts empty")
		case api.PlanReattach:
			all = append(all, d.Name+" goes back to its older data")
		}
	}
	for _, d := range plan.Detached() {
		if d.Advice != "" && !slices.Contains(all, d.Advice) {
			all = append(all, d.Advice)
		}
	}
	return all
}

// planNotes warns about a release whose deployment is destructive and unconfirmed. Notes reach every client, including
// those that know nothing about plans.
func planNotes(v *state.View, r *api.Release) []string {
	a, ok := v.App(r.App)
	if !ok || a.Disposable() {
		return nil
	}
	var plan *api.DeploymentPlan
	if d, ok := v.Deployment(a.Deployment); ok && d.Release == r.ID && d.Plan != nil {
		plan = d.Plan
	} else if active, ok := v.Release(a.Release); ok && r.Number > active.Number {
		plan = Plan(v, Candidate{Release: r})
	}
	if !plan.Destructive() || plan.Confirmed {
		return nil
	}
	warning := "this release " + plan.Losses() + "; " + effectOnData(plan)
	if plan.From != "" && len(plan.UntriedHooks()) == 0 {
		warning += "; to undo its deployment, run: " + api.RollbackCommand(a.Name, plan.From)
	}
	return append([]string{warning}, advice(v, plan, Candidate{Release: r})...)
}
