package control

import (
	"context"
	"slices"

	"slipway/api"
	"slipway/api/pb"
	"slipway/manifest"
	"slipway/raftstore/state"
	"slipway/server/releases"
)

// ListReleases lists the releases of an app, newest first.
func (s *Server) ListReleases(ctx context.Context, r *pb.AppRequest) ([]api.ReleaseInfo, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	list := []api.ReleaseInfo{}
	for release := range v.Releases(a.Name) {
		info := releaseInfo(v, a, release)
		info.Manifest = "" // only GetRelease has it: a list of manifests is long
		list = append(list, info)
	}
	return list, nil
}

// previousRelease is what a caller names for the release that a rollback returns to by default.
const previousRelease = "previous"

// findRelease is releases.Find, and also knows previousRelease.
func (s *Server) findRelease(v *state.View, a *api.App, ref string) (*api.Release, error) {
	if ref == previousRelease {
		return s.releases.Previous(v, a)
	}
	return releases.Find(v, a, ref)
}

// GetRelease describes one release; "" is the newest, and "previous" is the one that Rollback would choose.
func (s *Server) GetRelease(ctx context.Context, r *pb.ObjectRequest) (*api.ReleaseInfo, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	release, err := s.findRelease(v, a, r.GetId())
	if err != nil {
		return nil, err
	}
	info := releaseInfo(v, a, release)
	info.Manifest = s.shownManifest(ctx, a.Name, info.Manifest)
	if run := v.FailedGitRun(a); run != nil {
		info.FailedCommit = &api.Commit{Hash: run.Commit, Title: run.Title, Author: run.Author}
	}
	if newest, _ := releases.Newest(v, a.Name); newest.ID == release.ID {
		if info.Next, err = s.releases.DescribeStart(v, a); err != nil {
			return nil, err
		}
	}
	if info.Notes, err = s.releases.Notes(release); err != nil || release.Manifest == "" {
		return document(info, err)
	}
	read, err := s.releases.Summarize(release)
	if err == nil {
		info.Unused = read.Unused
		info.Supplied = read.Supplied
		info.Rebuild, err = s.changedArguments(ctx, v, release)
	}
	return document(info, err)
}

// Promote deploys a release; "" is the newest. It refuses a release that is older than the active one. To go back, use
// Rollback, which creates a new release and so keeps the order. If a build argument has changed since the images were
// built, the error has the reason "rebuilding": the rack builds them again, and then deploys them by itself.
// If the newest release was saved with a build or variables that have failed since, a new one without them is deployed.
func (s *Server) Promote(ctx context.Context, r *pb.ObjectRequest) (*api.Deployment, error) {
	return s.promoteWith(ctx, r, false)
}

func (s *Server) promoteWith(ctx context.Context, r *pb.ObjectRequest, rehearse bool) (*api.Deployment, error) {
	req := s.request(ctx, r.GetRequestId())
	asked := api.Deployment{ID: req.ids.Deployment(), Author: req.actor, Rehearsal: releases.RehearsalIf(rehearse)}
	var d *api.Deployment
	err := s.retryConflicts(ctx, func(try string) (overtaken bool, err error) {
		d, overtaken, err = s.promote(ctx, r, req, asked, "deployment/"+try)
		return overtaken, err
	})
	return d, err
}

// promote is one attempt of Promote. step is the name of its command.
func (s *Server) promote(
	ctx context.Context, r *pb.ObjectRequest, req request, asked api.Deployment, step string,
) (d *api.Deployment, overtaken bool, err error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, false, err
	}
	if d, ok := v.Deployment(asked.ID); ok { // the call is a retry
		return d, false, nil
	}
	release, err := releases.Find(v, a, r.GetId())
	if err != nil {
		return nil, false, err
	}
	if release, err = s.withoutFailures(ctx, v, release); err != nil {
		return nil, false, err
	}
	v = s.cfg.Store.View()
	if active, ok := v.Release(a.Release); ok && release.Number < active.Number {
		return nil, false, api.Errorf(api.CodeConflict,
			"release %s (v%d) is older than the active release %s (v%d); to go back run: slipway rollback %s -a %s",
			release.ID, release.Number, active.ID, active.Number, release.ID, a.Name)
	}
	if err := s.releases.CheckLinks(v, a, release); err != nil {
		return nil, false, err
	}
	if err := releases.CheckPlaces(v, release, ""); err != nil {
		return nil, false, err
	}
	if asked.Rehearsal != nil {
		if err := releases.CheckRehearsable(release.Services); err != nil {
			return nil, false, err
		}
	}
	change := api.ProposedChange{Kind: api.ProposeRelease, Release: release.ID, Rehearse: asked.Rehearsal != nil}
	if err := s.hold(ctx, req, step, release, change); err != nil {
		return nil, false, err
	}
	judged := a.Release
	asked.App, asked.Release = a.Name, release.ID
	d, err = s.deploy(ctx, req, step, state.CreateDeployment{Deployment: asked, Active: &judged}, release)
	if api.CodeOf(err) == api.CodeConflict {
		_, now, err := s.readApp(ctx, r.GetApp())
		overtaken = err == nil && now.Release != judged
	}
	if err == nil && releases.HasFailed(v, release) {
		err = s.carryRetried(ctx, req, v, d)
	}
	return d, overtaken, err
}

// deploy creates the deployment of a release. step is the name of the command.
func (s *Server) deploy(
	ctx context.Context, req request, step string, cmd state.CreateDeployment, release *api.Release,
) (*api.Deployment, error) {
	if err := s.releases.CheckDeployable(release); err != nil {
		return nil, err
	}
	v := s.cfg.Store.View()
	if d, ok := v.Deployment(cmd.Deployment.ID); ok { // the call is a retry
		return d, nil
	}
	if err := s.checkHosts(ctx, v, release.App, release.Services); err != nil {
		return nil, err
	}
	if err := s.releases.CheckVersions(ctx, v, release.App, release.Services, releases.Images(v, release)); err != nil {
		return nil, err
	}
	secrets, err := s.secrets.Release(release)
	if err == nil {
		err = s.releases.CheckLogins(v, release, secrets)
	}
	if err == nil && !cmd.AtOnce {
		err = releases.CheckWriters(v, release.App, release.Services)
	}
	if err != nil {
		return nil, err
	}
	if req.consent == api.ConsentHold { // it is too late for a proposal
		req.consent = api.ConsentAsk
	}
	v = s.cfg.Store.View()
	cmd.Deployment.Hooked = cmd.Deployment.Hooked || releases.SkipsHooks(v, release)
	if cmd.Deployment.Hooked {
		cmd.Deployment.Rehearsal = nil // there is nothing to rehearse
	}
	next := s.releases.WithSwitches(ctx, v, releases.Candidate{Release: release, Back: cmd.AtOnce})
	if cmd.Deployment.Plan, _, err = releases.Review(v, next, req.consent); err != nil {
		return nil, err
	}
	if plan := cmd.Deployment.Plan; plan != nil { // a plan that was refused as outdated is made again
		step += "/" + string(plan.From)
	}
	if _, err := s.propose(ctx, req, step, cmd); err != nil {
		return nil, err
	}
	if v, err = s.read(ctx); err != nil {
		return nil, err
	}
	d, ok := v.Deployment(cmd.Deployment.ID)
	if !ok {
		return nil, api.NotFound("deployment", string(cmd.Deployment.ID), nil)
	}
	return d, nil
}

// releaseInfo describes a release.
func releaseInfo(v *state.View, a *api.App, r *api.Release) api.ReleaseInfo {
	info := api.ReleaseInfo{
		ID: r.ID, Number: r.Number, Build: r.Build, Created: r.Created, Author: r.Author,
		Description: r.Description, Manifest: r.Manifest, Stopped: r.Stopped,
		EnvNames: slices.DeleteFunc(slices.Clone(r.EnvNames), manifest.IsFileValue),
	}
	d, ok := v.Deployment(a.Deployment)
	switch {
	case ok && d.Release == r.ID && d.Status == api.DeployRunning:
		info.Status = "promoting"
	case a.Release == r.ID:
		info.Status = "active"
	}
	return info
}

// DiffReleases returns what differs between two releases of an app. By default, this is what promoting the newest one
// would change. It shows values of the environment only on request.
func (s *Server) DiffReleases(ctx context.Context, r *pb.DiffReleasesRequest) (*api.ReleaseDiff, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	to, err := releases.Find(v, a, r.GetTo())
	if err != nil {
		return nil, err
	}
	from := &api.Release{App: a.Name} // before the first promotion, everything is new
	if ref := r.GetFrom(); ref != "" || a.Release != "" {
		if ref == "" {
			ref = string(a.Release)
		}
		if from, err = releases.Find(v, a, ref); err != nil {
			return nil, err
		}
	}
	diff := api.ReleaseDiff{
		From: from.ID, To: to.ID, Builds: [2]api.BuildID{from.Build, to.Build},
		Manifest: releases.DiffText(s.shownManifest(ctx, a.Name, from.Manifest), s.shownManifest(ctx, a.Name, to.Manifest)),
	}
	before, err := s.releases.Values(from)
	if err != nil {
		return nil, err
	}
	after, err := s.releases.Values(to)
	if err != nil {
		return nil, err
	}
	diff.Services = releases.DiffServices(s.releases.SealedServices(from, before), s.releases.SealedServices(to, after))
	diff.Env = releases.DiffValues(before, after, r.GetReveal())
	if !s.cfg.Callers.CanExec(ctx, a.Name) {
		diff.Services = hiddenFields(diff.Services)
	}
	if r.GetReveal() {
		err = s.noteRead(ctx, a.Name, string(to.ID))
	}
	return document(diff, err)
}

// Rollback creates a new release with the build of an old one, and deploys it. It gets the environment of the old one
// too, unless the request is for the code alone. The ID "previous" names the last release that was live and has
// another build or other variables than the active one.
func (s *Server) Rollback(ctx context.Context, r *pb.ObjectRequest) (*api.Deployment, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	if r.GetId() == "" { // such as a script's empty variable
		return nil, api.Errorf(api.CodeInvalid, "no release is named; name one, or %q for the one that was live before; "+
			"list them with: slipway releases -a %s", previousRelease, a.Name)
	}
	req := s.request(ctx, r.GetRequestId())
	id := req.ids.Release()
	for d := range v.Deployments(a.Name) {
		if d.Release == id { // the call is a retry, and the previous release may be another one by now
			return d, nil
		}
	}
	old, err := s.findRelease(v, a, r.GetId())
	if err != nil {
		return nil, err
	}
	if err := releases.CheckPlaces(v, old, ""); err != nil {
		return nil, err
	}
	back := api.ProposedChange{Kind: api.ProposeRollback, Release: old.ID, CodeOnly: r.GetCodeOnly()}
	release, err := s.releases.RolledBack(v, a, old, back.CodeOnly, id, req.actor)
	if err != nil {
		return nil, err
	}
	return s.deployBack(ctx, release, req, back)
}
