package control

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
)

// The change of a proposal is worked out twice by the same code: to describe it, and to carry it out.

// plan returns the command that makes the change of a proposal, and the release that it deploys, if any.
func (s *Server) plan(
	ctx context.Context, v *state.View, a *api.App, p *state.Proposal,
) (cmd state.CarryOut, r *api.Release, err error) {
	cmd.Proposal = p.Key()
	req := request{actor: p.Author, reason: p.Reason, ids: api.NewIDs(s.cfg.Rand())}
	switch p.Change.Kind {
	case api.ProposeScale:
		cmd.Scale, err = s.planScale(v, a, p)
		return cmd, nil, err
	case api.ProposeRestart:
		cmd.Restarts, err = planRestart(v, a, p.Change.Service)
		return cmd, nil, err
	case api.ProposeRestore:
		err = planRestore(v, a, p.Change.Backup, req.ids, &cmd)
		return cmd, nil, err
	}
	if r, cmd.Build, err = s.proposedRelease(v, a, p, req); err != nil {
		return cmd, nil, err
	}
	if p.Change.Kind != api.ProposeRelease {
		cmd.Release = r
	}
	back := p.Change.Kind == api.ProposeRollback
	cmd.Deployment = &state.CreateDeployment{AtOnce: back, Deployment: api.Deployment{
		ID: req.ids.Deployment(), App: a.Name, Release: r.ID, Author: p.Author, Hooked: back && hasHooks(r),
		Rehearsal: rehearsalIf(p.Change.Rehearse),
	}}
	if back {
		cmd.Deployment.Repeats = repeated(v, p.Change, r)
	}
	return cmd, r, s.checkProposed(ctx, v, a, &cmd, r)
}

// checkProposed returns an error if the release of a proposal cannot be deployed.
func (s *Server) checkProposed(
	ctx context.Context, v *state.View, a *api.App, cmd *state.CarryOut, r *api.Release,
) error {
	images := releaseImages(v, r)
	if cmd.Build != nil { // compile has checked the rest
		images = cmd.Build.Images
	} else if err := cmp.Or(s.checkDeployable(r), s.checkLinks(v, a, r), checkPlaces(v, r, "")); err != nil {
		return err
	}
	if cmd.Deployment.Deployment.Rehearsal != nil {
		if err := checkRehearsable(v, r.Services); err != nil {
			return err
		}
	}
	return cmp.Or(s.checkHosts(ctx, v, a.Name, r.Services), checkPrivileges(v, r.Services),
		s.checkVersions(ctx, v, a.Name, r.Services, images))
}

// proposedRelease returns the release that a proposal deploys, and its build if that is new.
func (s *Server) proposedRelease(
	v *state.View, a *api.App, p *state.Proposal, req request,
) (*api.Release, *api.Build, error) {
	switch p.Change.Kind {
	case api.ProposePromotion:
		return s.promotedRelease(v, a, p, req)
	case api.ProposeUpdate:
		return s.updatedRelease(v, a, p, req)
	case api.ProposeVariables:
		r, err := s.releaseWithVariables(v, a, p, req)
		return r, nil, err
	}
	r, err := findRelease(v, a, string(p.Change.Release))
	if err != nil {
		return nil, nil, err
	}
	if p.Change.Kind == api.ProposeRollback {
		r, err = s.rolledBack(v, a, r, p.Change.CodeOnly, req)
	} else if active, ok := v.Release(a.Release); ok && r.Number < active.Number {
		err = api.Errorf(api.CodeConflict,
			"release %s (v%d) is older than the active one; to go back run: slipway propose rollback %[1]s -a %[3]s",
			r.ID, r.Number, a.Name)
	}
	return r, nil, err
}

// releaseWithVariables returns a release with the build that runs, and the newest variables with those of a proposal.
func (s *Server) releaseWithVariables(
	v *state.View, a *api.App, p *state.Proposal, req request,
) (*api.Release, error) {
	running, ok := targetRelease(v, a)
	if !ok {
		return nil, api.Errorf(api.CodeConflict, "app %q has no active release; a deployer can deploy it", a.Name)
	}
	set, err := s.proposedValues(p)
	if err != nil {
		return nil, err
	}
	newest, err := s.newestSecrets(a.Name)
	if err != nil {
		return nil, err
	}
	env, err := changedEnv(newest.Env, &pb.SetEnvRequest{App: string(a.Name), Set: set, Unset: p.Change.Unset})
	if err == nil {
		err = keepGenerated(running.Manifest, newest.Env, env, p.Change.Unset)
	}
	if err != nil {
		return nil, err
	}
	return s.compile(release{id: req.ids.Release(), app: a.Name, build: running.Build, manifest: running.Manifest,
		author: p.Author, description: p.Summary}, env)
}

func (s *Server) planScale(v *state.View, a *api.App, p *state.Proposal) (*state.SetScale, error) {
	_, spec, err := findService(v, a, string(p.Change.Service))
	if err != nil {
		return nil, err
	}
	override, err := newOverride(spec, &pb.ScaleRequest{Count: new(int32(*p.Change.Count))})
	if err != nil {
		return nil, err
	}
	override.Author, override.At = p.Author, s.cfg.Now()
	return &state.SetScale{Key: api.ServiceKey{App: a.Name, Service: spec.Name}, Override: override, Keep: true}, nil
}

func planRestart(v *state.View, a *api.App, name api.ServiceName) (restarts []state.RestartService, err error) {
	services, err := restarted(v, a, string(name))
	for i := range services {
		restarts = append(restarts, state.RestartService{Key: api.ServiceKey{App: a.Name, Service: services[i].Name}})
	}
	return restarts, err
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
		"app %s has no backup with the ID %.80q that can be restored; see: slipway resources backups -a %[1]s", a.Name, id)
}

// describe gives a new proposal its summary, its difference and its what-if. What does not depend on the values of
// variables comes first, so that it is the same whether or not there is an error.
func (s *Server) describe(ctx context.Context, v *state.View, a *api.App, p *state.Proposal) error {
	c := &p.Change
	var outline *api.Release
	switch c.Kind {
	case api.ProposeScale:
		p.Summary = fmt.Sprintf("scale %s to %d", c.Service, *c.Count)
		if _, err := s.planScale(v, a, p); err != nil {
			return err
		}
		change := api.Change{Scale: map[api.ServiceKey]int{{App: a.Name, Service: c.Service}: *c.Count}}
		p.WhatIf = s.whatIf(v, change, quotaFor(v, a.Name, change))
	case api.ProposeRestart:
		p.Summary = "restart " + cmp.Or(string(c.Service), "all services")
	case api.ProposeRestore:
		p.Summary, p.Irreversible = "restore backup "+string(c.Backup), true
	default:
		var err error
		if outline, err = s.outline(ctx, v, a, p); err != nil {
			return err
		}
		if err := s.describeOutline(v, a, p, outline); err != nil {
			return err
		}
	}
	_, r, err := s.plan(ctx, v, a, p)
	if err == nil && r != nil {
		s.describeServices(v, a, p, r)
	}
	return err
}

// outline returns a release with the build and the manifest that a proposal deploys, and with the variables that it
// starts from.
func (s *Server) outline(ctx context.Context, v *state.View, a *api.App, p *state.Proposal) (*api.Release, error) {
	if p.Change.Release != "" {
		return findRelease(v, a, string(p.Change.Release))
	}
	var r api.Release
	if newest, ok := newestRelease(v, a.Name); ok {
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
		p.Warnings = s.readWarnings(ctx, b)
		runs, _ = v.App(p.Change.From)
		r.Build, r.Manifest, r.Services = b.ID, b.Manifest, b.Services
		if active, ok := v.Release(runs.Release); ok {
			r.Services = active.Services
		}
	} else if running, ok := targetRelease(v, runs); ok {
		r.Build, r.Manifest, r.Services = running.Build, running.Manifest, running.Services
	}
	return &r, nil
}

// describeOutline sets what everybody may know of a proposal that deploys.
func (s *Server) describeOutline(v *state.View, a *api.App, p *state.Proposal, r *api.Release) error {
	running, ok := v.Release(v.TargetRelease(a))
	if !ok {
		running = &api.Release{App: a.Name}
	}
	before, err := s.releaseValues(running)
	variables := r
	if active, ok := v.Release(a.Release); ok && p.Change.CodeOnly {
		variables = active
	}
	after, err2 := s.releaseValues(variables)
	set, err3 := s.proposedValues(p)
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
		Env: diffValues(before, after, false), Services: []api.ServiceDiff{}, Manifest: unified(running.Manifest, r.Manifest)}
	back := p.Change.Kind == api.ProposeRollback
	p.Irreversible = !back && r.Build != running.Build && slices.ContainsFunc(r.Services,
		func(spec api.ServiceSpec) bool { return len(spec.Hooks) > 0 || spec.Once || spec.InitContainer != nil })
	if b, ok := v.Build(r.Build); ok {
		p.Commit = b.GitSHA
		if !back && r.Build != running.Build {
			p.Authors = slices.Concat(p.Authors, []string{b.Author}, b.Authors)
		}
	}
	for pending := range v.Releases(a.Name) { // their variables go out with it
		if !back && pending.Number > running.Number && (r.Number == 0 || pending.Number <= r.Number) &&
			running.ID != "" && !slices.Contains(p.Authors, pending.Author) && pending.EnvDigest != previous(v, pending) {
			p.Authors = append(p.Authors, pending.Author)
		}
	}
	slices.Sort(p.Authors)
	p.Authors, p.Summary = slices.Compact(p.Authors), deploySummary(p, r, set)
	return nil
}

// previous returns the digest of the variables that were the newest when a release was made.
func previous(v *state.View, r *api.Release) string { return before(v, r).EnvDigest }

func deploySummary(p *state.Proposal, r *api.Release, set map[string]string) string {
	text := "deploy release " + string(r.ID)
	switch {
	case p.Change.Kind == api.ProposeVariables:
		return clipped("change the variables " +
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
func (s *Server) describeServices(v *state.View, a *api.App, p *state.Proposal, r *api.Release) {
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
		if hasCopies && p.Change.From != "" && v.Format() >= state.FormatV05 {
			p.Runs = append(p.Runs, specs[i].Name)
		}
	}
	p.Diff.Services = diffServices(before, r.Services)
	p.WhatIf = s.whatIf(v, api.Change{App: a.Name, Deploy: specs}, quotaForRelease(v, p, r))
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
func (s *Server) whatIf(v *state.View, c api.Change, quota string) *api.WhatIf {
	w, err := s.cfg.Scheduler.WhatIf(v, c, s.cfg.Now(), api.NewIDs(s.cfg.Rand()))
	if err != nil {
		return nil
	}
	w.Quota, w.Fits = quota, w.Fits && quota == ""
	for i := range w.Services {
		w.Services[i].Nodes = nil // one for each copy
	}
	return &w
}
