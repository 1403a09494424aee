package control

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// Rollback creates a new release with the build of an old one, and deploys it. It gets the environment of the old one
// too, unless the request is for the code alone.
func (s *Server) Rollback(ctx context.Context, r *pb.ObjectRequest) (*api.Deployment, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	if r.GetId() == "" {
		return nil, api.Errorf(api.CodeInvalid, "no release is named; list them with: slipway releases -a %s",
			a.Name)
	}
	old, err := findRelease(v, a, r.GetId())
	if err != nil {
		return nil, err
	}
	if err := checkPlaces(v, old, ""); err != nil {
		return nil, err
	}
	req := s.request(ctx, r.GetRequestId())
	back := api.ProposedChange{Kind: api.ProposeRollback, Release: old.ID, CodeOnly: r.GetCodeOnly()}
	release, err := s.rolledBack(v, a, old, back.CodeOnly, req)
	if err != nil {
		return nil, err
	}
	return s.deployBack(ctx, release, req, back)
}

// rolledBack returns the release that a rollback to an old one creates.
func (s *Server) rolledBack(
	v *state.View, a *api.App, old *api.Release, codeOnly bool, req request,
) (*api.Release, error) {
	description := fmt.Sprintf("rollback to %s (v%d)", old.ID, old.Number)
	switch {
	case !codeOnly && len(v.NewerShared(a, old.ID)) > 0: // shared values never go back
		return s.compileAgain(old, req, description)
	case !codeOnly:
		return s.releaseAgain(old, req, description, old.Services)
	}
	active, ok := v.Release(a.Release)
	if !ok {
		return nil, api.Errorf(api.CodeConflict,
			"app %q has no active release whose variables could stay; run: slipway releases rollback v%d -a %s",
			a.Name, old.Number, a.Name)
	}
	env, err := s.releaseEnv(active)
	if err != nil {
		return nil, err
	}
	generated, err := s.releaseEnv(old)
	if err != nil {
		return nil, err
	}
	r, err := s.compile(release{
		id: req.ids.Release(), app: a.Name, build: old.Build, manifest: old.Manifest, author: req.actor, made: generated,
		description: fmt.Sprintf("%s, with the variables of v%d", description, active.Number),
	}, env)
	if err != nil {
		return nil, fmt.Errorf("the code of v%d is not valid with the variables of v%d, so nothing was changed: %w",
			old.Number, active.Number, err)
	}
	if err := s.checkDeployable(r); err != nil {
		return nil, err
	}
	return r, s.checkLinks(v, a, r)
}

// repeated returns the release that a rollback repeats, and whose room it may take whatever the quota says. It returns
// "" if other variables make the old manifest ask for other room.
func repeated(v *state.View, back api.ProposedChange, r *api.Release) api.ReleaseID {
	if !back.CodeOnly {
		return back.Release
	}
	if old, ok := v.Release(back.Release); ok && slices.EqualFunc(old.Services, r.Services, sameRoom) {
		return old.ID
	}
	return ""
}

// sameRoom reports whether two services count the same for a quota.
func sameRoom(a, b api.ServiceSpec) bool {
	a.Scale.Defaults = b.Scale.Defaults // quotas count default sizes in full
	return a.Name == b.Name && a.Agent == b.Agent && a.Copies == b.Copies && reflect.DeepEqual(a.Scale, b.Scale) &&
		reflect.DeepEqual(a.Devices, b.Devices)
}
