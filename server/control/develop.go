package control

import (
	"context"
	"slices"

	"google.golang.org/grpc"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/develop"
	"slipway/server/releases"
)

// developSession serves the session of a client that works on an app. It first sends the arguments for the builds of
// the client. If the client closes its input, the app returns to what it was.
func (s *Server) developSession(stream grpc.BidiStreamingServer[pb.Frame, pb.Frame], open *pb.Open) error {
	ctx := stream.Context()
	v, a, err := s.readApp(ctx, open.App)
	if err != nil {
		return err
	}
	created, err := pb.Unmarshal[bool](open.Query)
	if err != nil {
		return err
	}
	to := s.develop.Before(v, a, created)
	leave := s.develop.Clients.Enter(a.Name, to, s.cfg.Now)
	defer leave()
	if open.Path == api.SyncGatePath {
		defer s.develop.Syncers.Forget(a.Name)
		defer s.develop.Syncers.Enter(a.Name, to, s.cfg.Now)()
	}
	args := map[string]string{develop.Argument: to}
	if err := stream.Send(&pb.Frame{Kind: &pb.Frame_Answer{Answer: pb.Marshal(args)}}); err != nil {
		return err
	}
	for {
		f, err := stream.Recv()
		if err != nil {
			return err // the client has gone, and may come back
		}
		if !f.GetStdinClose() {
			continue
		}
		leave()
		if _, _, here := s.develop.Clients.Of(a.Name); !here { // the last one ends it
			err = s.endDevelop(ctx, a.Name, s.request(ctx, ""))
			if err == nil {
				err = s.developSettled(ctx, a.Name)
			}
		}
		if err != nil {
			return err
		}
		return stream.Send(&pb.Frame{Kind: &pb.Frame_Exit{Exit: &pb.Exit{}}})
	}
}

// developSettled waits until an app is gone, or its deployment has ended.
func (s *Server) developSettled(ctx context.Context, app api.AppName) error {
	return s.follow(ctx, s.cfg.Store.View(), func(v *state.View) (bool, error) {
		a, ok := v.App(app)
		if !ok || a.Deleting {
			return ok, nil
		}
		d, ok := v.Deployment(a.Deployment)
		return ok && !d.Status.Ended(), nil
	})
}

// proposeDevelop proposes a command of a request.
func (s *Server) proposeDevelop(ctx context.Context, req request, cmd state.Command) error {
	_, err := s.propose(ctx, req, cmd.Type(), cmd)
	return err
}

// endAbandoned ends a session whose client did not come back.
func (s *Server) endAbandoned(ctx context.Context, app api.AppName) error {
	req := request{actor: "slipway start", reason: "its client did not come back", ids: api.NewIDs(s.cfg.Rand())}
	return s.endDevelop(ctx, app, req)
}

// endDevelop cancels what is in progress, and returns an app to what it was.
func (s *Server) endDevelop(ctx context.Context, app api.AppName, req request) error {
	v, err := s.read(ctx)
	if err != nil {
		return err
	}
	a, ok := v.App(app)
	if !ok || a.Deleting { // somebody has deleted it
		return nil
	}
	for b := range v.Builds(app) {
		if _, started := s.develop.ArgumentOf(b, !b.Status.Ended()); !started {
			continue
		}
		if err := s.stopBuild(ctx, v, b, req); err != nil {
			return err
		}
		break
	}
	to, started := s.develop.ReturnsTo(v, a)
	old, exists := v.Release(api.ReleaseID(to))
	exists = exists && old.App == app // the argument could come from anyone
	active, runs := v.Release(a.Release)
	switch {
	case to == develop.ToDeleted && !hasEnv(v, app) && !a.Locked:
		s.develop.Clients.Forget(app)
		return s.proposeDevelop(ctx, req, state.DeleteApp{App: app})
	case started && exists:
		return s.undoDevelop(ctx, old, req)
	case started && runs:
		return s.deployStopped(ctx, active, req)
	case s.develop.Deploys(v, a):
		return s.proposeDevelop(ctx, req, state.CancelDeployment{App: app})
	}
	return nil
}

// undoDevelop deploys the release that was active before. Processes that the session has kept may have files of the
// developer, so they are replaced.
func (s *Server) undoDevelop(ctx context.Context, old *api.Release, req request) error {
	for service := range s.cfg.Store.View().Services(old.App) {
		if len(service.Want) == 0 || isResource(old, service.Key.Service) {
			continue
		}
		if err := s.proposeDevelop(ctx, req, state.RestartService{Key: service.Key}); err != nil {
			return err
		}
	}
	return s.goBack(ctx, old, req)
}

// isResource reports whether a service of a release is a database or the like, which gets no files.
func isResource(r *api.Release, name api.ServiceName) bool {
	return slices.ContainsFunc(r.Services, func(s api.ServiceSpec) bool { return s.Name == name && s.Resource != "" })
}

// hasEnv reports whether somebody has given an app an environment, which must not be lost.
func hasEnv(v *state.View, app api.AppName) bool {
	newest, ok := releases.Newest(v, app)
	return ok && len(newest.EnvNames) > 0
}
