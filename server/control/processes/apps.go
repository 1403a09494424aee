package processes

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/control/core"
	"slipway/server/control/releases"
)

// ListApps lists the apps that the caller may see.
func (s Processes) ListApps(ctx context.Context, _ *pb.ListAppsRequest) (*pb.Documents, error) {
	v, err := s.Read(ctx)
	if err != nil {
		return nil, pb.Error(err)
	}
	all, err := s.VisibleTroubles(ctx, v, "")
	if err != nil {
		return nil, pb.Error(err)
	}
	troubles := map[api.AppName][]api.Trouble{}
	for _, t := range all {
		troubles[t.App] = append(troubles[t.App], t)
	}
	apps := []api.AppInfo{}
	for a := range v.Apps() {
		if s.Cfg.Callers.Visible(ctx, a.Name) {
			apps = append(apps, appInfo(v, a, troubles[a.Name]))
		}
	}
	return core.Docs(apps, nil)
}

// GetApp describes one app.
func (s Processes) GetApp(ctx context.Context, r *pb.AppRequest) (*pb.Document, error) {
	v, a, err := s.ReadApp(ctx, r.GetApp())
	if err != nil {
		return nil, pb.Error(err)
	}
	return core.Doc(s.describeApp(ctx, v, a))
}

// CreateApp creates an app.
func (s Processes) CreateApp(ctx context.Context, r *pb.AppRequest) (*pb.Document, error) {
	if err := api.CheckName("app", r.GetApp()); err != nil {
		return nil, pb.Error(err)
	}
	req := s.Request(ctx, r.GetRequestId())
	if _, err := s.Propose(ctx, req, "app", state.CreateApp{App: api.App{Name: api.AppName(r.GetApp())}}); err != nil {
		return nil, pb.Error(err)
	}
	return s.GetApp(ctx, r)
}

// DeleteApp starts to delete an app: first its processes stop, then its records are removed.
func (s Processes) DeleteApp(ctx context.Context, r *pb.AppRequest) (*pb.Empty, error) {
	if v, a, err := s.ReadApp(ctx, r.GetApp()); err == nil {
		if err := s.checkUnused(ctx, v, a); err != nil {
			return nil, pb.Error(err)
		}
	}
	return s.change(ctx, r.GetApp(), r.GetRequestId(), state.DeleteApp{App: api.AppName(r.GetApp())})
}

// LockApp sets or clears the lock that keeps an app from being deleted.
func (s Processes) LockApp(ctx context.Context, r *pb.LockAppRequest) (*pb.Empty, error) {
	cmd := state.LockApp{App: api.AppName(r.GetApp()), Locked: r.GetLocked()}
	return s.change(ctx, r.GetApp(), r.GetRequestId(), cmd)
}

// change proposes one command for an existing app.
func (s Processes) change(ctx context.Context, app, id string, cmd state.Command) (*pb.Empty, error) {
	req := s.Request(ctx, id)
	if _, _, err := s.ReadApp(ctx, app); err != nil {
		return core.Done(s.Repeated(req, cmd.Type(), err))
	}
	_, err := s.Propose(ctx, req, cmd.Type(), cmd)
	return core.Done(err)
}

// CancelDeployment asks the deployment in progress to roll back. If there is none, it cancels the build that would
// lead to one, and the answer has no deployment ID.
func (s Processes) CancelDeployment(ctx context.Context, r *pb.AppRequest) (*pb.Document, error) {
	v, a, err := s.ReadApp(ctx, r.GetApp())
	if err != nil {
		return nil, pb.Error(err)
	}
	if d, ok := v.Deployment(a.Deployment); !ok || d.Status.Ended() {
		if cancelled, ok, err := releases.Of(s.Server).CancelBuild(ctx, v, a, s.Request(ctx, r.GetRequestId())); ok ||
			err != nil {
			return core.Doc(cancelled, err)
		}
	}
	if _, err := s.change(ctx, r.GetApp(), r.GetRequestId(),
		state.CancelDeployment{App: api.AppName(r.GetApp())}); err != nil {
		return nil, err
	}
	if v, a, err = s.ReadApp(ctx, r.GetApp()); err != nil {
		return nil, pb.Error(err)
	}
	d, err := findDeployment(v, a, "")
	return core.Doc(d, err)
}

// describeApp describes an app with its troubles.
func (s Processes) describeApp(ctx context.Context, v *state.View, a *api.App) (api.AppInfo, error) {
	troubles, err := s.VisibleTroubles(ctx, v, a.Name)
	return appInfo(v, a, troubles), err
}

func appInfo(v *state.View, a *api.App, troubles []api.Trouble) api.AppInfo {
	info := api.AppInfo{
		Name: a.Name, Status: appStatus(v, a), Release: a.Release, Deployment: a.Deployment,
		Locked: a.Locked, Created: a.Created, Pauses: a.Pauses, Origin: a.Origin, Expires: a.Expires,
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
	return info
}

// serviceOf returns the service whose copies have a trouble; false for other troubles.
func serviceOf(t *api.Trouble) (api.ServiceName, bool) {
	if t.Kind == api.TroubleDatabase {
		return api.ResourceName(t.Object).Service(), true
	}
	return api.ServiceName(t.Object), t.Kind == api.TroubleService
}

// appStatus returns the status of an app as users see it.
func appStatus(v *state.View, a *api.App) string {
	d, deployed := v.Deployment(a.Deployment)
	switch {
	case a.Deleting:
		return "deleting"
	case deployed && d.Status == api.DeployRunning:
		return "updating"
	case deployed && d.Status == api.DeployRollingBack:
		return "rolling-back"
	case a.Release != "":
		return "running"
	case deployed && d.Status == api.DeployFailed:
		return "failed"
	}
	return "created"
}
