package troubles

import (
	"fmt"

	"slipway/api"
)

// undo says how to undo a deployment, for programs and in words. There is no way if nothing ran before it, and once
// another release has replaced it or is about to. A rollback across a migration gets only words, because it is the data
// that may have to go back.
func (s *search) undo(a *api.App, d *api.Deployment) (u *api.TroubleUndo, advice string) {
	const caveat = "Only the timing points to this release. If the app's logs confirm it, "
	previous, ok := s.v.Release(d.Previous)
	switch {
	case !ok || previous.Stopped || s.v.TargetRelease(a) != d.Release:
		return nil, ""
	case d.Plan != nil && d.Plan.Migration != nil:
		return nil, "The old code may not work with the migrated database: " + d.Plan.Migration.String()
	}
	u = &api.TroubleUndo{Release: previous.ID, Number: previous.Number, Cancel: !d.Status.Ended()}
	if u.Cancel {
		return u, caveat + "cancel the deployment with: " + command("", "apps", "cancel", string(a.Name))
	}
	return u, caveat + "roll back with: " + command(a.Name, "rollback", fmt.Sprintf("v%d", previous.Number))
}

// blameDeployment sets the Undo of a service whose copies began to fail soon after a deployment changed them.
func (s *search) blameDeployment(t *api.Trouble, a *api.App) {
	failing := t.Reason == api.ReasonCrashed || t.Reason == api.ReasonUnhealthy || t.Reason == api.ReasonOutOfMemory
	d, ok := s.v.Deployment(a.Deployment)
	if !ok || !failing || t.Kind != api.TroubleService || t.Cause != "" || d.Status != api.DeploySucceeded {
		return
	}
	if t.Since.Before(d.Created) || t.Since.After(d.Ended.Add(suspectFor)) {
		return
	}
	service := api.ServiceName(t.Object)
	if _, existed := s.v.Spec(d.Previous, service); existed && !s.v.SameProcesses(d.Previous, d.Release, service) {
		t.Undo, _ = s.undo(a, d) // its advice stays about the copies
	}
}
