package state

import (
	"fmt"
	"time"

	"slipway/api"
)

// Every deployment begins in CreateDeployment. It asks Held, unless it comes from a proposal, whose Gates are open.

// Held reports whether the deployment of a release must wait in a proposal. The error says that it can never pass.
func (v *View) Held(a *api.App, r *api.Release, now time.Time) (bool, *api.Error) {
	if a.Pipeline == nil || v.changesNothing(a, r) {
		return false, nil
	}
	if !v.hasRun(a, r.Build) {
		if err := OnlyPromoted(a); err != nil {
			return false, err
		}
	}
	return a.Pipeline.Approval || a.Pipeline.Freeze.Holds(now), nil
}

// OnlyPromoted returns an error if an app takes new builds only from another one.
func OnlyPromoted(a *api.App) *api.Error {
	if a.Pipeline == nil || a.Pipeline.From == "" {
		return nil
	}
	return api.Errorf(api.CodeConflict,
		"app %s takes only builds that run in %s; deploy there, and then run: slipway promote --from %[2]s -a %[1]s",
		a.Name, a.Pipeline.From)
}

// changesNothing reports whether a release has the build and the variables of the active one, or of the one that was
// active before. So no gate delays the way back from a bad deployment. The build with which the rack moves a database
// has the images of the active one.
func (v *View) changesNothing(a *api.App, r *api.Release) bool {
	active, ok := v.Release(a.Release)
	if !ok {
		return false
	}
	same := func(x, y *api.Release) bool { return x.Build == y.Build && x.EnvDigest == y.EnvDigest }
	if b, ok := v.Build(r.Build); same(r, active) || ok && b.Options.Moves != "" && r.EnvDigest == active.EnvDigest &&
		!b.Status.Ended() {
		return true
	}
	for d := range v.Deployments(a.Name) {
		if before, ok := v.Release(d.Previous); d.Status == api.DeploySucceeded && (!ok || !same(before, active)) {
			return ok && same(r, before)
		}
	}
	return false
}

// hasRun reports whether an app runs a build or is moving to it, or has a receipt for it on record.
func (v *View) hasRun(a *api.App, build api.BuildID) bool {
	has := func(id api.ReleaseID) bool {
		r, ok := v.Release(id)
		return ok && r.Build == build
	}
	for d := range v.Deployments(a.Name) {
		if d.Status == api.DeploySucceeded && (has(d.Release) || has(d.Previous)) {
			return true
		}
	}
	return has(a.Release) || has(v.TargetRelease(a))
}

// VerifiedSince returns since when an app has run its active build with a verified receipt; false if no such
// receipt is on record.
func (v *View) VerifiedSince(a *api.App) (since time.Time, ok bool) {
	build := v.ActiveBuild(a)
	has := func(id api.ReleaseID) bool {
		r, ok := v.Release(id)
		return ok && r.Build == build
	}
	for d := range v.Deployments(a.Name) {
		if d.Status != api.DeploySucceeded {
			continue
		}
		if !has(d.Release) || d.Receipt == nil || !d.Receipt.Verified {
			break
		}
		since, ok = d.Ended, true
	}
	return since, ok
}

// wellSince returns the later of a time and the last moment at which a copy of the active release of an app has
// crashed, could not start or was unhealthy.
func (v *View) wellSince(a *api.App, since, now time.Time) time.Time {
	for p := range v.ProcessesOfApp(a.Name) {
		o := &p.Observed
		crashed := p.Desired == api.DesiredRun && (o.State == api.StateExited || o.State == api.StateFailed)
		if p.Kind != api.KindService || !crashed && o.Health != api.HealthUnhealthy ||
			!v.SameProcesses(p.Release, a.Release, p.Service) {
			continue
		}
		if p.Live() {
			return now
		}
		if o.Finished.After(since) {
			since = o.Finished
		}
	}
	return since
}

// Gates returns the gates of a proposal that waits, as they are at a time.
func (v *View) Gates(p *Proposal, now time.Time) (gates []api.Gate) {
	a, ok := v.App(p.App)
	if !ok {
		return nil
	}
	var line api.Pipeline
	if a.Pipeline != nil && p.Change.Kind.Deploys() {
		line = *a.Pipeline
	}
	if from, ok := v.App(p.Change.From); ok {
		gates = v.stagingGates(p, from, &line, now)
	}
	if p.Trial != nil {
		gates = append(gates, api.Gate{Name: api.GateTrial, Open: !p.Trying(), Text: p.Trial.Doing()})
	}
	approval := p.Asked || line.Approval
	if approval || p.Unconfirmed {
		gate := api.Gate{Name: api.GateApproval, Text: "a second person must approve it"}
		if p.Trial != nil && !line.Approval {
			gate.Text = "a person must approve it"
		}
		if !approval {
			gate.Text = "a person must approve it, because it " + p.Plan.Losses()
		}
		if gate.Open = p.Approver != ""; gate.Open {
			gate.Text = "approved by " + p.Approver
		}
		gates = append(gates, gate)
	}
	if line.Freeze.Holds(now) {
		gates = append(gates, api.Gate{Name: api.GateFreeze, Text: freezeText(line.Freeze)})
	}
	if databases, volumes := v.DataOf(a); approval && p.Irreversible && len(databases)+len(volumes) > 0 {
		gate := api.Gate{Name: api.GateBackup, Text: "a backup of the app comes first"}
		if b, err := v.AppBackup(a.Name, string(p.Backup)); err == nil {
			gate.Open, gate.Text = b.Status.Kept(), fmt.Sprintf("backup %s is %s", b.ID, b.Status)
		}
		gates = append(gates, gate)
	}
	return gates
}

// stagingGates returns the gates that a build passes in the app from which it is promoted.
func (v *View) stagingGates(p *Proposal, from *api.App, line *api.Pipeline, now time.Time) []api.Gate {
	since, verified := v.VerifiedSince(from)
	gates := []api.Gate{{Name: api.GateReceipt, Open: true, Text: fmt.Sprintf("%s has a verified receipt", from.Name)}}
	if !verified {
		return []api.Gate{{Name: api.GateReceipt, Text: fmt.Sprintf("%s has no verified receipt", from.Name)}}
	}
	if line.Wait > 0 {
		gates = append(gates, v.waitGate(p, from, v.wellSince(from, since, now), line.Wait, now))
	}
	if len(line.Tests) > 0 {
		gates = append(gates, api.Gate{Name: api.GateTests, Open: p.Passed >= len(line.Tests),
			Text: fmt.Sprintf("%d of %d tests have passed in %s", p.Passed, len(line.Tests), from.Name)})
	}
	return gates
}

// ProposalLife is how long a proposal can wait.
const ProposalLife = 14 * 24 * time.Hour

// Basis returns what a proposal made now would depend on.
func (v *View) Basis(a *api.App, change *api.ProposedChange) (b ProposalBasis) {
	b.Target = v.TargetRelease(a)
	for r := range v.Releases(a.Name) {
		if change.Kind.Deploys() {
			b.Newest = r.ID
		}
		break
	}
	if s, ok := v.Service(api.ServiceKey{App: a.Name, Service: change.Service}); ok && s.Override != nil {
		b.Scaled = s.Override.At.UnixNano()
	}
	return b
}

// Stale returns why a proposal is no longer the change that it shows; "" if it still is.
func (v *View) Stale(p *Proposal, now time.Time) string {
	a, ok := v.App(p.App)
	if !ok || a.Deleting {
		return "the app was deleted"
	}
	from, exists := v.App(p.Change.From)
	switch basis := v.Basis(a, &p.Change); {
	case basis.Newest != p.Basis.Newest:
		return fmt.Sprintf("the app has a newer release, %s", basis.Newest)
	case basis.Target != p.Basis.Target:
		return "the app runs another release now"
	case basis != p.Basis:
		return fmt.Sprintf("%s was scaled meanwhile", p.Change.Service)
	case p.Change.From != "" && (!exists || from.Deleting || v.ActiveBuild(from) != p.Build):
		return fmt.Sprintf("%s does not run build %s any more", p.Change.From, p.Build)
	case now.Sub(p.Created) > ProposalLife:
		return "it has waited for 14 days"
	}
	return ""
}
