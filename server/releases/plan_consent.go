package releases

import (
	"cmp"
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
	case !ok:
	case consent == api.ConsentAll, a.Disposable():
		AcceptAll(v, plan)
	case !plan.Destructive():
	case consent == plan.Consent(), isSafeRollback(v, a, next, plan):
		plan.Confirmed = true
	case consent == api.ConsentHold:
		hold = true
	case consent == api.ConsentAsk: // the client asks its user
		err = needsConsent(v, a, next, plan, "")
	default:
		err = needsConsent(v, a, next, plan, "; nothing was deployed; to confirm, pass --yes, "+
			"or send the HTTP header Slipway-Consent: "+string(plan.Consent()))
	}
	return plan, hold, err
}

// AcceptAll records that a plan has consent to any loss, even to one that its deployment has yet to find.
func AcceptAll(v *state.View, plan *api.DeploymentPlan) {
	plan.Confirmed, plan.AcceptsAll = true, v.Format() >= state.FormatV07
}

// isSafeRollback reports whether a deployment goes back to code that has been live, and keeps all the data that it can.
// It may be ending an outage, so it does not wait for consent.
func isSafeRollback(v *state.View, a *api.App, next Candidate, plan *api.DeploymentPlan) bool {
	back := next.Back || ReturnsToBuild(v, a, next.Release.Build) && len(plan.Breaks)+len(plan.UntriedHooks()) == 0
	return back && dataToKeep(v, a, next.Release).Empty()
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
	if len(plan.Breaks) > 0 {
		return "the app may fail until the new release is ready, and a rollback does not undo the migration"
	}
	if len(plan.Switches) > 0 {
		return "a rollback does not bring that back"
	}
	if len(plan.Discarded()) > 0 {
		return "the node keeps such files for at most a week"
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
	all = append(all, discardAdvice(plan)...)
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
			all = append(all, d.Name+" "+cmp.Or(d.Advice, "starts empty"))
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
