package control

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/releases"
)

// ListApps lists the apps that the caller may see.
func (s *Server) ListApps(ctx context.Context, _ *pb.ListAppsRequest) ([]api.AppInfo, error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	all, err := s.visibleTroubles(ctx, v, "")
	if err != nil {
		return nil, err
	}
	troubles := map[api.AppName][]api.Trouble{}
	for _, t := range all {
		troubles[t.App] = append(troubles[t.App], t)
	}
	apps := []api.AppInfo{}
	for a := range v.Apps() {
		if s.cfg.Callers.Visible(ctx, a.Name) {
			apps = append(apps, appInfo(v, a, troubles[a.Name]))
		}
	}
	return apps, nil
}

// GetApp describes one app.
func (s *Server) GetApp(ctx context.Context, r *pb.AppRequest) (*api.AppInfo, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	info, err := s.describeApp(ctx, v, a)
	id, _, _ := s.cfg.Callers.Pass(ctx)
	if t, ok := v.Token(id); ok && len(t.Also) > 0 {
		info.Role = v.RoleIn(t, a)
	}
	return &info, err
}

// CreateApp creates an app.
func (s *Server) CreateApp(ctx context.Context, r *pb.AppRequest) (*api.AppInfo, error) {
	if err := api.CheckName("app", r.GetApp()); err != nil {
		return nil, err
	}
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	app := api.App{Name: api.AppName(r.GetApp())}
	if app.Team, err = s.teamFor(ctx, v, app.Name, api.TeamName(r.GetTeam()), ""); err != nil {
		return nil, err
	}
	if _, err := s.propose(ctx, s.request(ctx, r.GetRequestId()), "app", state.CreateApp{App: app}); err != nil {
		return nil, err
	}
	return s.GetApp(ctx, r)
}

// DeleteApp starts to delete an app: first its processes stop, then its records are removed.
func (s *Server) DeleteApp(ctx context.Context, r *pb.AppRequest) error {
	if v, a, err := s.readApp(ctx, r.GetApp()); err == nil {
		if err := s.checkUnused(ctx, v, a); err != nil {
			return err
		}
	}
	return s.changeApp(ctx, r.GetApp(), r.GetRequestId(), state.DeleteApp{App: api.AppName(r.GetApp())})
}

// LockApp sets or clears the lock that keeps an app from being deleted.
func (s *Server) LockApp(ctx context.Context, r *pb.LockAppRequest) error {
	cmd := state.LockApp{App: api.AppName(r.GetApp()), Locked: r.GetLocked()}
	return s.changeApp(ctx, r.GetApp(), r.GetRequestId(), cmd)
}

// changeApp proposes one command for an existing app.
func (s *Server) changeApp(ctx context.Context, app, id string, cmd state.Command) error {
	req := s.request(ctx, id)
	if _, _, err := s.readApp(ctx, app); err != nil {
		return s.repeated(req, cmd.Type(), err)
	}
	_, err := s.propose(ctx, req, cmd.Type(), cmd)
	return err
}

// describeApp describes an app with its troubles.
func (s *Server) describeApp(ctx context.Context, v *state.View, a *api.App) (api.AppInfo, error) {
	troubles, err := s.visibleTroubles(ctx, v, a.Name)
	return appInfo(v, a, troubles), err
}

func appInfo(v *state.View, a *api.App, troubles []api.Trouble) api.AppInfo {
	info := api.AppInfo{
		Name: a.Name, Status: appStatus(v, a), Release: a.Release, Deployment: a.Deployment,
		Locked: a.Locked, Created: a.Created, Pauses: a.Pauses, Origin: a.Origin, Expires: a.Expires,
		Preview: a.Preview, Closed: a.Closed, Confined: a.Confined, Team: a.Team,
	}
	if r, ok := v.Release(a.Release); ok {
		info.ReleaseNumber = r.Number
	}
	if from, ok := v.Staging(a); ok {
		info.PromotesFrom = from.Name
	}
	if spec := sharedResource(v, a); spec != nil {
		info.Resource = spec.Resource
	}
	var summaries, down []string
	for _, t := range troubles {
		summaries = append(summaries, t.Summary)
		if service, ok := serviceOf(&t); ok && t.State == api.TroubleDown && info.Status == "running" {
			down = append(down, string(service))
		}
	}
	info.Troubles, info.Down = api.TextsOf(summaries), api.TextsOf(down)
	info.EndOfSupport = api.TextsOf(releases.EndsOfSupport(v, a))
	return info
}

// serviceOf returns the service whose copies have a trouble; false for other troubles.
func serviceOf(t *api.Trouble) (api.ServiceName, bool) {
	if t.Kind == api.TroubleDatabase {
		return api.ResourceName(t.Object).Service(), true
	}
	return api.ServiceName(t.Object), t.Kind == api.TroubleService || t.Kind == api.TroubleRequests
}

// appStatus returns the status of an app as users see it.
func appStatus(v *state.View, a *api.App) string {
	d, deployed := v.Deployment(a.Deployment)
	active, _ := v.Release(a.Release)
	switch {
	case a.Deleting:
		return "deleting"
	case a.Rename != nil:
		return "renaming"
	case deployed && d.Status == api.DeployRunning:
		return "updating"
	case deployed && d.Status == api.DeployRollingBack:
		return "rolling-back"
	case active != nil && active.Stopped:
		return "stopped"
	case a.Release != "":
		return "running"
	case openBuild(v, a.Name) != nil:
		return "building"
	case deployed && d.Status == api.DeployFailed:
		return "failed"
	}
	return "created"
}
