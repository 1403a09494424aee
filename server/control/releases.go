package control

import (
	"context"
	"strconv"
	"strings"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// ListReleases lists the releases of an app, newest first.
func (s *Server) ListReleases(ctx context.Context, r *pb.AppRequest) ([]api.ReleaseInfo, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	releases := []api.ReleaseInfo{}
	for release := range v.Releases(a.Name) {
		info := releaseInfo(v, a, release)
		info.Manifest = "" // only GetRelease has it: a list of manifests is long
		releases = append(releases, info)
	}
	return releases, nil
}

// GetRelease describes one release; "" is the newest.
func (s *Server) GetRelease(ctx context.Context, r *pb.ObjectRequest) (*api.ReleaseInfo, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	release, err := findRelease(v, a, r.GetId())
	if err != nil {
		return nil, err
	}
	info := releaseInfo(v, a, release)
	if info.Notes, err = s.deployNotes(ctx, release); err != nil || release.Manifest == "" {
		return document(info, err)
	}
	read, err := s.summarize(release)
	if err == nil {
		info.Unused = read.Unused
		info.Supplied = read.Supplied
	}
	return document(info, err)
}

// Promote deploys a release; "" is the newest. It refuses a release that is older than the active one. To go back, use
// Rollback, which creates a new release and so keeps the order.
func (s *Server) Promote(ctx context.Context, r *pb.ObjectRequest) (*api.Deployment, error) {
	return s.promoteWith(ctx, r, false)
}

func (s *Server) promoteWith(ctx context.Context, r *pb.ObjectRequest, rehearse bool) (*api.Deployment, error) {
	req := s.request(ctx, r.GetRequestId())
	asked := api.Deployment{ID: req.ids.Deployment(), Author: req.actor, Rehearsal: rehearsalIf(rehearse)}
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
	release, err := findRelease(v, a, r.GetId())
	if err != nil {
		return nil, false, err
	}
	if active, ok := v.Release(a.Release); ok && release.Number < active.Number {
		return nil, false, api.Errorf(api.CodeConflict,
			"release %s (v%d) is older than the active release %s (v%d); to go back run: slipway releases rollback %s -a %s",
			release.ID, release.Number, active.ID, active.Number, release.ID, a.Name)
	}
	if err := s.checkLinks(v, a, release); err != nil {
		return nil, false, err
	}
	if err := checkPlaces(v, release, ""); err != nil {
		return nil, false, err
	}
	if asked.Rehearsal != nil {
		if err := checkRehearsable(v, release.Services); err != nil {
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
	return d, overtaken, err
}

// deploy creates the deployment of a release. step is the name of the command.
func (s *Server) deploy(
	ctx context.Context, req request, step string, cmd state.CreateDeployment, release *api.Release,
) (*api.Deployment, error) {
	if err := s.checkDeployable(release); err != nil {
		return nil, err
	}
	v := s.cfg.Store.View()
	if err := s.checkHosts(ctx, v, release.App, release.Services); err != nil {
		return nil, err
	}
	if err := s.checkVersions(ctx, v, release.App, release.Services, releaseImages(v, release)); err != nil {
		return nil, err
	}
	secrets, err := s.secrets.Release(release)
	if err == nil {
		err = s.checkLogins(v, release, secrets)
	}
	if err != nil {
		return nil, err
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

// checkDeployable returns an error if a release cannot be deployed.
func (s *Server) checkDeployable(r *api.Release) error {
	if r.Build == "" || len(r.Services) == 0 {
		return api.Errorf(api.CodeConflict, "release %s has no build; deploy the source: slipway deploy -a %s", r.ID, r.App)
	}
	read, err := s.summarize(r)
	if err != nil {
		return err
	}
	return read.Err
}

// newestRelease returns the newest release of an app, or false if there is none.
func newestRelease(v *state.View, app api.AppName) (*api.Release, bool) {
	for r := range v.Releases(app) {
		return r, true
	}
	return nil, false
}

// findRelease returns a release of an app by its ID or its number ("v3"); "" is the newest.
func findRelease(v *state.View, a *api.App, ref string) (*api.Release, error) {
	if ref == "" {
		if r, ok := newestRelease(v, a.Name); ok {
			return r, nil
		}
		return nil, api.Errorf(api.CodeNotFound, "app %q has no releases; make one with: slipway deploy -a %s", a.Name,
			a.Name)
	}
	if r, ok := v.Release(api.ReleaseID(ref)); ok && r.App == a.Name {
		return r, nil
	}
	number, err := strconv.Atoi(strings.TrimPrefix(ref, "v"))
	var known []string
	for r := range v.Releases(a.Name) {
		if err == nil && r.Number == number {
			return r, nil
		}
		known = append(known, string(r.ID))
	}
	if err == nil && number > 0 && number < a.NextRelease || wasPruned(v, a, ref) {
		return nil, api.Errorf(api.CodeNotFound, "release %s of app %q was deleted, because it was old or its disk "+
			"space was needed; deploy that code again, or choose another release: slipway releases -a %[2]s", ref, a.Name)
	}
	return nil, api.NotFoundSee("release", ref, known, "slipway releases -a "+string(a.Name))
}

// wasPruned reports whether an app had a release with an ID, and lost it for lack of disk space.
func wasPruned(v *state.View, a *api.App, id string) bool {
	e := v.LastEvent(state.EventReleasePruned, id)
	return e != nil && e.App == a.Name
}

// releaseInfo describes a release.
func releaseInfo(v *state.View, a *api.App, r *api.Release) api.ReleaseInfo {
	info := api.ReleaseInfo{
		ID: r.ID, Number: r.Number, Build: r.Build, Created: r.Created, Author: r.Author,
		Description: r.Description, Manifest: r.Manifest, EnvNames: r.EnvNames, Stopped: r.Stopped,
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
