package control

import (
	"bytes"
	"context"
	"slices"

	"google.golang.org/grpc"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/steps/certificates"
	"slipway/server/steps/ingress"
	"slipway/server/steps/managed"
)

// ListDeployments lists the deployments of an app, newest first.
func (s *Server) ListDeployments(ctx context.Context, r *pb.AppRequest) ([]api.Deployment, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	return copiesOf(slices.Collect(v.Deployments(a.Name))), nil
}

// GetDeployment describes one deployment; "" is the newest.
func (s *Server) GetDeployment(ctx context.Context, r *pb.ObjectRequest) (*api.Deployment, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	d, err := findDeployment(v, a, r.GetId())
	return d, err
}

// findDeployment returns a deployment of an app; "" is the newest.
func findDeployment(v *state.View, a *api.App, id string) (*api.Deployment, error) {
	if id == "" {
		if d, ok := v.Deployment(a.Deployment); ok {
			return d, nil
		}
		return nil, api.Errorf(api.CodeNotFound, "app %q was never deployed; run: slipway deploy -a %s", a.Name, a.Name)
	}
	if d, ok := v.Deployment(api.DeploymentID(id)); ok && d.App == a.Name {
		return d, nil
	}
	var known []string
	for d := range v.Deployments(a.Name) {
		known = append(known, string(d.ID))
	}
	return nil, api.NotFoundSee("deployment", id, known, "slipway why -a "+string(a.Name))
}

// WatchDeployment sends the deployment whenever it changes, until it ends. A slow client skips versions, but always
// gets the last one.
func (s *Server) WatchDeployment(r *pb.ObjectRequest, stream grpc.ServerStreamingServer[pb.Document]) error {
	ctx := stream.Context()
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return err
	}
	d, err := findDeployment(v, a, r.GetId())
	if err != nil {
		return err
	}
	var last []byte
	err = s.watchCanaries(ctx, v, d.ID, func(v *state.View) (bool, error) {
		now, ok := v.Deployment(d.ID)
		if !ok {
			return false, api.Errorf(api.CodeNotFound, "deployment %s was removed", d.ID)
		}
		update, err := s.deploymentUpdate(v, now)
		if err != nil {
			return false, err
		}
		if document := pb.Marshal(update); !bytes.Equal(document, last) {
			last = document
			if err := stream.Send(&pb.Document{Json: document}); err != nil {
				return false, err
			}
		}
		return !now.Status.Ended(), nil
	})
	return err
}

// deploymentUpdate returns the current state of a deployment: itself, the services of its release, and the processes
// that start and stop because of it.
func (s *Server) deploymentUpdate(v *state.View, d *api.Deployment) (api.DeploymentUpdate, error) {
	update := api.DeploymentUpdate{Deployment: *d, Services: []api.ServiceInfo{}, Processes: []api.ProcessInfo{},
		Canaries: s.canaries(v, d)}
	a, ok := v.App(d.App)
	if !ok {
		return update, api.NotFound("app", string(d.App), nil)
	}
	release, ok := v.Release(d.Release)
	if !ok {
		return update, api.NotFound("release", string(d.Release), nil)
	}
	update.Release = releaseInfo(v, a, release)
	update.Release.Manifest = ""
	if d.Status == api.DeploySucceeded && d.Release == a.Release {
		update.Unmet = managed.Unmet(v, a)
		plan := certificates.Next(v, s.cfg.Now())
		update.Uncertified = plan.Waits(v, a, s.cfg.Now())
	}
	for i := range release.Services {
		info := serviceInfo(v, a.Name, release, &release.Services[i])
		info.Domains = slices.DeleteFunc(slices.Clone(info.Domains), func(host string) bool {
			return v.AnotherAnswers(a.Name, host)
		})
		if info.Waiting == "" && d.Status == api.DeployRunning {
			info.Waiting = ingress.AwaitedRouter(v, a.Name, &release.Services[i])
		}
		update.Services = append(update.Services, info)
		update.AfterHook = update.AfterHook || slices.Contains(release.Services[i].Hooks, api.HookAfter)
	}
	for p := range v.ProcessesOfApp(a.Name) {
		hook := p.Run != nil && p.Run.Deployment == d.ID && p.Run.Hook != ""
		if hook || p.Kind == api.KindService && (p.Live() || p.Created.After(d.Created)) {
			info := processInfo(v, p)
			if hook {
				info.Command = string(p.Run.Hook)
			}
			update.Processes = append(update.Processes, info)
		}
	}
	return update, nil
}

// CancelDeployment asks the deployment in progress to roll back. If there is none, it cancels the build that would
// lead to one, and the answer has no deployment ID.
func (s *Server) CancelDeployment(ctx context.Context, r *pb.AppRequest) (*api.Deployment, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	if d, ok := v.Deployment(a.Deployment); !ok || d.Status.Ended() {
		if cancelled, ok, err := s.cancelBuild(ctx, v, a, s.request(ctx, r.GetRequestId())); ok ||
			err != nil {
			return cancelled, err
		}
	}
	if err := s.changeApp(ctx, r.GetApp(), r.GetRequestId(),
		state.CancelDeployment{App: api.AppName(r.GetApp())}); err != nil {
		return nil, err
	}
	if v, a, err = s.readApp(ctx, r.GetApp()); err != nil {
		return nil, err
	}
	d, err := findDeployment(v, a, "")
	return d, err
}
