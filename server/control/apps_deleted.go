package control

import (
	"context"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/migrate"
	"slipway/server/steps/reap"
)

// ListDeleted lists the deleted apps that can be restored.
func (s *Server) ListDeleted(ctx context.Context, _ *pb.ListAppsRequest) ([]api.DeletedApp, error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	list := []api.DeletedApp{}
	for d := range v.DeletedApps() {
		if s.reaches(ctx, v, &d.App) {
			list = append(list,
				api.DeletedApp{ID: d.ID, Name: d.App.Name, Deleted: d.Deleted, Until: reap.KeptUntil(d)})
		}
	}
	return list, nil
}

// UndeleteApp restores a deleted app with its volumes, and deploys the release that was active.
func (s *Server) UndeleteApp(ctx context.Context, r *pb.AppRequest) (*api.AppInfo, error) {
	req := s.request(ctx, r.GetRequestId())
	ref, err := s.ownDeleted(ctx, r.GetApp())
	if err == nil {
		cmd := state.UndeleteApp{App: ref, Deployment: req.ids.Deployment(), Plan: undeletePlan(s.cfg.Store.View(), ref)}
		_, err = s.propose(ctx, req, "undelete", cmd)
	} else {
		err = s.repeated(req, "undelete", err)
	}
	if err != nil {
		return nil, err
	}
	if err := migrate.Run(ctx, s.migrations()); err != nil { // an older version may have deleted the app
		return nil, err
	}
	name, _, _ := strings.Cut(r.GetApp(), ".") // an ID begins with the name and a dot
	return s.GetApp(ctx, &pb.AppRequest{App: name})
}

// ownDeleted returns the ID of the deleted app that a token for some apps means with a name or an ID. The apps of
// others do not exist for it. For other callers, it returns ref.
func (s *Server) ownDeleted(ctx context.Context, ref string) (string, error) {
	v, err := s.read(ctx)
	if err != nil {
		return "", err
	}
	t, limited := s.limitedToken(ctx, v)
	if !limited {
		return ref, nil
	}
	if a, ok := v.App(api.AppName(ref)); ok && a.Deleting {
		return "", state.StillStopping(a.Name)
	}
	own := slices.DeleteFunc(slices.Collect(v.DeletedApps()), func(d *state.DeletedApp) bool {
		return !v.Reaches(t, &d.App) || d.ID != ref && string(d.App.Name) != ref
	})
	switch len(own) {
	case 0:
		return "", api.NotFoundSee("deleted app", ref, nil, "slipway apps undelete")
	case 1:
		return own[0].ID, nil
	}
	return "", state.SeveralDeleted(len(own), ref)
}
