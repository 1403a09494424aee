package control

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/term"
)

// developArgument is the build argument that says what the app returns to: a release, or one of the words below.
const developArgument = "SLIPWAY_START"

const (
	// toNothing is for an app that existed, but had no active release: its processes stop.
	toNothing = "nothing"
	// toDeleted is for an app that was created for the session.
	toDeleted = "deleted"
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
	to := s.beforeDevelop(v, a, created)
	leave := s.developers.enter(a.Name, to, s.cfg.Now)
	defer leave()
	args := map[string]string{developArgument: to}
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
		if _, _, here := s.developers.of(a.Name); !here { // the last one ends it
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

// beforeDevelop returns what an app returns to after the session. If an earlier session has not been ended yet, it is
// what that one would have returned to.
func (s *Server) beforeDevelop(v *state.View, a *api.App, created bool) string {
	if to, ok := s.returnsTo(v, a); ok {
		return to
	}
	switch {
	case a.Release != "":
		return string(a.Release)
	case created:
		return toDeleted
	}
	return toNothing
}

// returnsTo returns what an app returns to, if a developer's build is active or would be the first.
func (s *Server) returnsTo(v *state.View, a *api.App) (to string, ok bool) {
	if r, ok := v.Release(a.Release); ok {
		if !runs(r) {
			return "", false
		}
		b, ok := v.Build(r.Build)
		return s.argumentOfDevelop(b, ok)
	}
	for b := range v.SourceBuilds(a.Name) {
		return s.argumentOfDevelop(b, true)
	}
	_, to, _ = s.developers.of(a.Name) // there was no time for a build
	return to, to == toDeleted
}

// runs reports whether a release has any processes.
func runs(r *api.Release) bool {
	for i := range r.Services {
		if s := &r.Services[i]; s.Agent || s.Scale.Count > 0 {
			return true
		}
	}
	return false
}

// argumentOfDevelop returns what a build says. The option for development comes first, because it needs no key to read.
func (s *Server) argumentOfDevelop(b *api.Build, ok bool) (to string, started bool) {
	if !ok || !b.Options.Development {
		return "", false
	}
	secrets, err := s.secrets.Build(b)
	to = secrets.Args[developArgument]
	return to, err == nil && to != ""
}

// proposeDevelop proposes a command of a request.
func (s *Server) proposeDevelop(ctx context.Context, req request, cmd state.Command) error {
	_, err := s.propose(ctx, req, cmd.Type(), cmd)
	return err
}

const (
	// developAway is how long a client may be away: a laptop changes its network, or a server restarts.
	developAway = 2 * time.Minute
	// developEvery is how often the leader looks for clients that did not come back.
	developEvery = 30 * time.Second
)

// endDevelopSessions ends sessions whose clients do not come back, until ctx ends. Only the leader runs it.
func (s *Server) endDevelopSessions(ctx context.Context) error {
	began := s.cfg.Now()
	for range term.Ticks(ctx, developEvery) {
		s.checkDevelop(ctx, began)
	}
	return nil
}

// checkDevelop ends the sessions whose clients have been away for too long. A new leader gives every client time to
// come back.
func (s *Server) checkDevelop(ctx context.Context, leader time.Time) {
	v, now := s.cfg.Store.View(), s.cfg.Now()
	for a := range v.Apps() {
		left, _, here := s.developers.of(a.Name)
		if left.Before(leader) {
			left = leader
		}
		if here || a.Deleting || now.Sub(left) < developAway {
			continue
		}
		if _, ok := s.returnsTo(v, a); !ok && !s.developDeploys(v, a) {
			s.developers.forget(a.Name)
			continue
		}
		req := request{actor: "slipway start", reason: "its client did not come back", ids: api.NewIDs(s.cfg.Rand())}
		if err := s.endDevelop(ctx, a.Name, req); err != nil && ctx.Err() == nil {
			s.cfg.Log.Warn("session of a developer not ended yet", "app", a.Name, "err", err)
		}
	}
}

// developDeploys reports whether the deployment in progress is one of a developer.
func (s *Server) developDeploys(v *state.View, a *api.App) bool {
	d, ok := v.Deployment(a.Deployment)
	if !ok || d.Status.Ended() {
		return false
	}
	r, ok := v.Release(d.Release)
	if !ok {
		return false
	}
	b, ok := v.Build(r.Build)
	_, started := s.argumentOfDevelop(b, ok)
	return started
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
		if _, started := s.argumentOfDevelop(b, !b.Status.Ended()); !started {
			continue
		}
		if err := s.stopBuild(ctx, v, b, req); err != nil {
			return err
		}
		break
	}
	to, started := s.returnsTo(v, a)
	old, exists := v.Release(api.ReleaseID(to))
	exists = exists && old.App == app // the argument could come from anyone
	active, runs := v.Release(a.Release)
	switch {
	case to == toDeleted && !hasEnv(v, app) && !a.Locked:
		s.developers.forget(app)
		return s.proposeDevelop(ctx, req, state.DeleteApp{App: app})
	case started && exists:
		return s.undoDevelop(ctx, old, req)
	case started && runs:
		return s.deployStopped(ctx, active, req)
	case s.developDeploys(v, a):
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
	newest, ok := newestRelease(v, app)
	return ok && len(newest.EnvNames) > 0
}
