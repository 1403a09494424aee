package control

import (
	"cmp"
	"context"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/releases"
)

// reviewBuild refuses a build whose deployment needs consent, so that nobody waits for a build to be asked. The
// deployment is reviewed again when the build ends.
func (s *Server) reviewBuild(
	ctx context.Context, v *state.View, a *api.App, b *api.Build, r *pb.CreateBuildRequest,
) error {
	if a.Deployment == "" {
		return nil
	}
	next, err := s.unbuilt(v, a, *b, r)
	if err != nil {
		return err
	}
	_, _, err = releases.Review(v, s.releases.WithSwitches(ctx, v, next), b.Options.Consent)
	return err
}

// unbuilt returns the release that a request for a build would lead to. The build is not stored yet, so it lacks what
// the rack would hold with it.
func (s *Server) unbuilt(
	v *state.View, a *api.App, b api.Build, r *pb.CreateBuildRequest,
) (releases.Candidate, error) {
	held, err := heldOf(r)
	if err != nil {
		return releases.Candidate{}, err
	}
	b.Held, b.Stored = held != nil, v.StoredWithBuild(held)
	return s.releases.Unbuilt(v, a, &b)
}

// dryRun returns the plan for deploying a manifest. A plan tells whether variables have certain values, so it is nil
// for a caller who may not read them.
func (s *Server) dryRun(ctx context.Context, v *state.View, r *pb.WhatIfRequest) (*api.DeploymentPlan, error) {
	name := api.AppName(r.GetApp())
	a, exists := v.App(name)
	if !r.GetPlan() || r.GetDeploy() == "" || exists && !s.cfg.Callers.CanExec(ctx, name) {
		return nil, nil
	}
	a = cmp.Or(a, &api.App{Name: name})
	files, err := s.releases.RunningFiles(v, a, r.GetDeploy())
	if err != nil {
		return nil, err
	}
	asked := &pb.CreateBuildRequest{
		Manifest: r.GetDeploy(), Held: r.GetHeld(), Options: pb.Marshal(api.BuildOptions{Promote: true}),
	}
	id := api.NewIDs(s.cfg.Rand()).Build()
	b, err := s.releases.NewBuild(v, a, id, asked, releases.Draft{Files: files, More: r.GetSet()})
	if err != nil {
		return nil, err
	}
	if err := s.releases.CheckVersions(ctx, v, name, b.Services, nil); err != nil {
		return nil, err
	}
	if err := releases.CheckWriters(v, name, b.Services); err != nil {
		return nil, err
	}
	next, err := s.unbuilt(v, a, *b, asked)
	if err != nil {
		return nil, err
	}
	return releases.Plan(v, s.releases.WithSwitches(ctx, v, next)), nil
}

// undeletePlan returns the plan for starting a deleted app again; nil if it has no release to start.
func undeletePlan(v *state.View, ref string) *api.DeploymentPlan {
	for d := range v.DeletedApps() {
		for i := range d.Releases {
			r := &d.Releases[i]
			if (d.ID == ref || string(d.App.Name) == ref) && r.ID == d.App.Release {
				return releases.Plan(v, releases.Candidate{Release: r, Volumes: d.Volumes})
			}
		}
	}
	return nil
}
