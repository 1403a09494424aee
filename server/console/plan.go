package console

import (
	"cmp"

	"slipway/api"
)

// planTones has the actions that add something or have a cost. All others are routine, and have the tone "info".
var planTones = map[api.PlanAction]string{
	api.PlanStart: "ok", api.PlanCreate: "ok", api.PlanStop: "warn", api.PlanRemove: "warn", api.PlanDetach: "bad",
	api.PlanAdd: "ok", api.PlanDowntime: "warn", api.PlanNote: "warn", api.PlanUnmount: "bad", api.PlanDiscard: "bad",
}

// shownPlan is the plan of a deployment or a proposal on a page.
type shownPlan struct {
	Items    []item
	Warnings []string
	// Same means that there is a plan, and that it changes nothing.
	Same bool
}

// showPlan describes what a plan changes, and the backup of the data that it detaches. Both may be nil.
func showPlan(plan *api.DeploymentPlan, backup *api.FinalBackup) (shown shownPlan) {
	for _, line := range plan.Lines() {
		if line.Action != api.PlanKeep {
			tone := cmp.Or(planTones[line.Action], "info")
			shown.Items = append(shown.Items, item{tone, string(line.Action), line.Name, line.Detail})
		}
	}
	shown.Same = plan != nil && len(shown.Items) == 0
	if plan.Destructive() {
		shown.Warnings = append(shown.Warnings, "This deployment "+plan.Losses()+".")
	}
	if warning := backup.Warning(); warning != "" {
		shown.Warnings = append(shown.Warnings, warning)
	}
	return shown
}

// consent returns what the user has accepted in a form that can lead to a deployment.
func (l *call) consent() api.Consent {
	if !l.checked("accept") {
		return api.ConsentAsk
	}
	return cmp.Or(api.Consent(l.r.PostForm.Get("consent")), api.ConsentAsk)
}

// askConsent adds an unchecked box to a form if err has refused its change as destructive. The box accepts only the
// losses that err names.
func (f *form) askConsent(err error) {
	if api.ReasonOf(err) != api.ReasonNeedsConsent {
		return
	}
	f.Danger = true
	f.Fields = append([]field{
		{Name: "accept", Kind: "checkbox", Label: cmp.Or(f.Anyway, "Go ahead anyway")},
		{Name: "consent", Kind: "hidden", Value: api.ObjectOf(err)},
	}, f.Fields...)
}
