package proposals

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/releases"
	"slipway/server/term"
)

// The change of a proposal is worked out twice by the same code: to describe it, and to carry it out.

// plan returns the command that makes the change of a proposal, and the release that it deploys, if any.
func (rn *Runner) plan(
	ctx context.Context, v *state.View, a *api.App, p *state.Proposal,
) (cmd state.CarryOut, r *api.Release, err error) {
	cmd.Proposal = p.Key()
	ids := api.NewIDs(rn.cfg.Rand())
	switch p.Change.Kind {
	case api.ProposeScale:
		cmd.Scale, err = rn.cfg.Calls.PlanScale(v, a, p)
		return cmd, nil, cmp.Or(err, rn.checkDiscards(v, a, p))
	case api.ProposeRestart:
		cmd.Restarts, err = rn.cfg.Calls.PlanRestart(v, a, p.Change.Service)
		return cmd, nil, cmp.Or(err, rn.checkDiscards(v, a, p))
	case api.ProposeRestore:
		err = planRestore(v, a, p.Change.Backup, ids, &cmd)
		return cmd, nil, err
	}
	if r, cmd.Build, err = rn.proposedRelease(ctx, v, a, p, ids); err != nil {
		return cmd, nil, err
	}
	if p.Change.Kind != api.ProposeRelease {
		cmd.Release = r
	}
	back := p.Change.Kind == api.ProposeRollback
	skips := back && releases.HasHooks(r) || releases.SkipsHooks(v, r)
	cmd.Deployment = &state.CreateDeployment{AtOnce: back, Deployment: api.Deployment{
		ID: ids.Deployment(), App: a.Name, Release: r.ID, Author: p.Author, Hooked: skips,
		Rehearsal: releases.RehearsalIf(p.Change.Rehearse && !skips),
	}}
	if back {
		cmd.Deployment.Repeats = releases.Repeated(v, p.Change, r)
	}
	return cmd, r, rn.checkProposed(ctx, v, a, &cmd, r)
}

// checkProposed returns an error if the release of a proposal cannot be deployed.
func (rn *Runner) checkProposed(
	ctx context.Context, v *state.View, a *api.App, cmd *state.CarryOut, r *api.Release,
) error {
	images := releases.Images(v, r)
	if cmd.Build != nil { // compile has checked the rest
		images = cmd.Build.Images
	} else if err := cmp.Or(rn.cfg.Releases.CheckDeployable(r), rn.cfg.Releases.CheckLinks(v, a, r),
		releases.CheckPlaces(v, r, "")); err != nil {
		return err
	}
	if !cmd.Deployment.AtOnce {
		if err := releases.CheckWriters(v, a.Name, r.Services); err != nil {
			return err
		}
	}
	if cmd.Deployment.Deployment.Rehearsal != nil {
		if err := releases.CheckRehearsable(r.Services); err != nil {
			return err
		}
	}
	return cmp.Or(rn.cfg.Calls.CheckHosts(ctx, v, a.Name, r.Services), releases.CheckPrivileges(v, r.Services),
		rn.cfg.Releases.CheckVersions(ctx, v, a.Name, r.Services, images))
}

// proposedRelease returns the release that a proposal deploys, and its build if that is new.
func (rn *Runner) proposedRelease(
	ctx context.Context, v *state.View, a *api.App, p *state.Proposal, ids *api.IDs,
) (*api.Release, *api.Build, error) {
	switch p.Change.Kind {
	case api.ProposePromotion:
		return rn.promotedRelease(ctx, v, a, p, ids)
	case api.ProposeUpdate:
		return rn.updatedRelease(v, a, p, ids)
	case api.ProposeVariables:
		r, err := rn.releaseWithVariables(v, a, p, ids)
		return r, nil, err
	}
	r, err := releases.Find(v, a, string(p.Change.Release))
	if err != nil {
		return nil, nil, err
	}
	if p.Change.Kind == api.ProposeRollback {
		r, err = rn.cfg.Releases.RolledBack(v, a, r, p.Change.CodeOnly, ids.Release(), p.Author)
	} else if active, ok := v.Release(a.Release); ok && r.Number < active.Number {
		err = api.Errorf(api.CodeConflict,
			"release %s (v%d) is older than the active one; to go back run: slipway pipeline propose rollback %[1]s -a %[3]s",
			r.ID, r.Number, a.Name)
	}
	return r, nil, err
}

// releaseWithVariables returns a release with the build that runs, and the saved variables with those of a proposal.
func (rn *Runner) releaseWithVariables(
	v *state.View, a *api.App, p *state.Proposal, ids *api.IDs,
) (*api.Release, error) {
	running, ok := releases.Target(v, a)
	if !ok {
		return nil, api.Errorf(api.CodeConflict, "app %q has no active release; a deployer can deploy it", a.Name)
	}
	set, err := rn.cfg.Secrets.Proposal(p)
	if err != nil {
		return nil, err
	}
	start, err := rn.cfg.Releases.Start(v, a.Name)
	if err != nil {
		return nil, err
	}
	written := start.Env // with the references to shared values, which the app must go on following
	env, err := releases.ChangedEnv(written, &pb.SetEnvRequest{App: string(a.Name), Set: set, Unset: p.Change.Unset})
	if err == nil {
		err = releases.KeepGenerated(running.Manifest, written, env, p.Change.Unset)
	}
	if err != nil {
		return nil, err
	}
	return rn.cfg.Releases.Compile(releases.Draft{
		ID: ids.Release(), App: a.Name, Build: running.Build, Manifest: running.Manifest,
		Author: p.Author, Description: p.Summary,
	}, env)
}

func planRestore(v *state.View, a *api.App, id api.BackupID, ids *api.IDs, cmd *state.CarryOut) error {
	if b, err := v.AppBackup(a.Name, string(id)); err == nil && b.Status.Kept() && b.ID == id {
		cmd.RestoreApp = &state.BeginAppRestore{App: a.Name, From: a.Name, Backup: b.ID}
		for range b.Members {
			cmd.RestoreApp.Suffixes = append(cmd.RestoreApp.Suffixes, ids.Suffix())
		}
		return nil
	}
	for _, b := range v.Backups(a.Name, "") {
		spec, ok := v.Spec(a.Release, b.Resource.Service())
		if b.ID == id && b.Status.Kept() && b.Status != api.BackupDamaged && ok && spec.Resource == b.Type {
			cmd.Restore = &state.BeginRestore{Key: api.ServiceKey{App: a.Name, Service: spec.Name}, Backup: id,
				Suffix: ids.Suffix()}
			return nil
		}
	}
	return api.Errorf(api.CodeNotFound,
		"app %s has no backup with the ID %.80q that can be restored; see: slipway backups -a %[1]s", a.Name, id)
}

// checkDiscards refuses a restart or a scale that discards files outside of volumes which its proposal does not show.
func (rn *Runner) checkDiscards(v *state.View, a *api.App, p *state.Proposal) error {
	now := rn.cfg.Calls.PlanDiscards(v, a, &p.Change)
	for _, files := range now.Discarded() {
		if !slices.ContainsFunc(p.Plan.Discarded(), files.SameData) {
			return api.Errorf(api.CodeConflict, "it now %s, and nobody has confirmed that; propose it again", now.Losses())
		}
	}
	return nil
}

// Describe gives a new proposal its summary, its difference and its what-if. What does not depend on the values of
// variables comes first, so that it is the same whether or not there is an error.
func (rn *Runner) Describe(ctx context.Context, v *state.View, a *api.App, p *state.Proposal) error {
	c := &p.Change
	var outline *api.Release
	switch c.Kind {
	case api.ProposeScale:
		p.Summary = fmt.Sprintf("scale %s to %d", c.Service, *c.Count)
		if _, err := rn.cfg.Calls.PlanScale(v, a, p); err != nil {
			return err
		}
		change := api.Change{Scale: map[api.ServiceKey]int{{App: a.Name, Service: c.Service}: *c.Count}}
		p.WhatIf = rn.whatIf(v, change, releases.QuotaRefusal(v, a.Name, change))
		p.Plan = rn.cfg.Calls.PlanDiscards(v, a, c)
	case api.ProposeRestart:
		p.Summary = "restart " + cmp.Or(string(c.Service), "all services")
		p.Plan = rn.cfg.Calls.PlanDiscards(v, a, c)
	case api.ProposeRestore:
		p.Summary, p.Irreversible = "restore backup "+string(c.Backup), true
	default:
		var err error
		if outline, err = rn.outline(v, a, p); err != nil {
			return err
		}
		if err := rn.describeOutline(v, a, p, outline); err != nil {
			return err
		}
	}
	cmd, r, err := rn.plan(ctx, v, a, p)
	if err != nil || r == nil {
		return err
	}
	rb, err := rn.findRebuild(ctx, v, a, p, cmd.Build, r)
	if err != nil {
		return err
	}
	rn.describeServices(v, a, p, r)
	next := rn.cfg.Releases.WithSwitches(ctx, v, rb.expected(candidate(&cmd, r)))
	p.Plan, p.Unconfirmed, err = releases.Review(v, next, p.Consent)
	rb.announce(p)
	return err
}

// outline returns a release with the build and the manifest that a proposal deploys, and with the variables that it
// starts from.
func (rn *Runner) outline(v *state.View, a *api.App, p *state.Proposal) (*api.Release, error) {
	if p.Change.Release != "" {
		return releases.Find(v, a, string(p.Change.Release))
	}
	var r api.Release
	if newest, ok := releases.Newest(v, a.Name); ok {
		r = *newest
	}
	runs := a
	if p.Change.Kind == api.ProposePromotion {
		b, err := promotable(v, p.Change.From)
		if err != nil {
			return nil, err
		}
		if runsPromoted(v, a, b) {
			return nil, api.Errorf(api.CodeConflict,
				"app %s has build %s of %s already; to deploy changed variables, run: slipway promote -a %[1]s", a.Name, b.ID, b.App)
		}
		promoted, err := rn.promotedBuild(v, a, b, api.NewIDs(rn.cfg.Rand()).Build())
		if err != nil {
			promoted = &api.Build{Manifest: b.Manifest} // the plan reports the error
		}
		p.Warnings = promoted.Notes
		runs, _ = v.App(p.Change.From)
		r.Build, r.Manifest, r.Services = b.ID, promoted.Manifest, b.Services
		if active, ok := v.Release(runs.Release); ok {
			r.Services = active.Services
		}
	} else if running, ok := releases.Target(v, runs); ok {
		r.Build, r.Manifest, r.Services = running.Build, running.Manifest, running.Services
	}
	return &r, nil
}

// describeOutline sets what everybody may know of a proposal that deploys.
func (rn *Runner) describeOutline(v *state.View, a *api.App, p *state.Proposal, r *api.Release) error {
	running, ok := v.Release(v.TargetRelease(a))
	if !ok {
		running = &api.Release{App: a.Name}
	}
	before, err := rn.cfg.Releases.Values(running)
	variables := r
	if active, ok := v.Release(a.Release); ok && p.Change.CodeOnly {
		variables = active
	}
	after, err2 := rn.cfg.Releases.Values(variables)
	set, err3 := rn.cfg.Secrets.Proposal(p)
	if err := cmp.Or(err, err2, err3); err != nil {
		return err
	}
	for name := range set {
		after[name] = "\x00" // equals no value: the difference must not confirm a guess
	}
	for _, name := range p.Change.Unset {
		delete(after, name)
	}
	p.Build, p.Private = r.Build, strings.Contains(r.Manifest, "$")
	p.Diff = &api.ReleaseDiff{From: running.ID, To: p.Change.Release, Builds: [2]api.BuildID{running.Build, r.Build},
		Env: releases.DiffValues(before, after, false), Services: []api.ServiceDiff{},
		Manifest: releases.DiffText(running.Manifest, r.Manifest)}
	back := p.Change.Kind == api.ProposeRollback
	p.Irreversible = !back && r.Build != running.Build && slices.ContainsFunc(r.Services,
		func(spec api.ServiceSpec) bool { return len(spec.Hooks) > 0 || spec.Once || spec.InitContainer != nil })
	if b, ok := v.Build(r.Build); ok {
		p.Commit = b.GitSHA
	}
	p.Summary = deploySummary(p, r, set)
	p.Authors, err = rn.involved(v, a, p, running, r)
	return err
}

func deploySummary(p *state.Proposal, r *api.Release, set map[string]string) string {
	text := "deploy release " + string(r.ID)
	switch {
	case p.Change.Kind == api.ProposeVariables:
		return term.Clipped("change the variables " +
			strings.Join(slices.Concat(slices.Sorted(maps.Keys(set)), p.Change.Unset), ", "))
	case p.Change.CodeOnly:
		return fmt.Sprintf("roll back to the code of %s (v%d)", r.ID, r.Number)
	case p.Change.Kind == api.ProposeRollback:
		return fmt.Sprintf("roll back to %s (v%d)", r.ID, r.Number)
	case p.Change.Kind == api.ProposePromotion:
		text = fmt.Sprintf("promote build %s from %s", p.Build, p.Change.From)
	}
	if p.Commit != "" {
		text += fmt.Sprintf(", commit %.12s", p.Commit)
	}
	return text
}

// describeServices sets what depends on the values that the manifest of a proposal reads.
func (rn *Runner) describeServices(v *state.View, a *api.App, p *state.Proposal, r *api.Release) {
	var before []api.ServiceSpec
	if running, ok := v.Release(v.TargetRelease(a)); ok {
		before = running.Services
	}
	specs := slices.Clone(r.Services)
	for i := range specs {
		if service, ok := v.Service(api.ServiceKey{App: a.Name, Service: specs[i].Name}); ok {
			specs[i].Scale = service.Scaled(specs[i].Scale)
		}
		hasCopies := r.Services[i].Scale.Count > 0 || specs[i].Scale.Count > 0 || specs[i].Scale.Idle > 0
		if hasCopies && p.Change.From != "" {
			p.Runs = append(p.Runs, specs[i].Name)
		}
	}
	p.Diff.Services = releases.DiffServices(before, r.Services)
	p.WhatIf = rn.whatIf(v, api.Change{App: a.Name, Deploy: specs}, quotaForRelease(v, p, r))
}

// quotaForRelease says why the team of an app would refuse the release of a proposal; "" if it would not.
func quotaForRelease(v *state.View, p *state.Proposal, r *api.Release) string {
	var repeats api.ReleaseID
	if p.Change.Kind == api.ProposeRollback {
		repeats = p.Change.Release
	}
	if err := v.CheckRollback(r, repeats); err != nil {
		return err.Message
	}
	return ""
}

// whatIf returns the effects of a change; nil if the scheduler cannot tell them. quota is why its team would refuse it.
func (rn *Runner) whatIf(v *state.View, c api.Change, quota string) *api.WhatIf {
	w, err := rn.cfg.Scheduler.WhatIf(v, c, rn.cfg.Now(), api.NewIDs(rn.cfg.Rand()))
	if err != nil {
		return nil
	}
	w.Quota, w.Fits = quota, w.Fits && quota == ""
	for i := range w.Services {
		w.Services[i].Nodes = nil // one for each copy
	}
	return &w
}
