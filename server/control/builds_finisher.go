package control

import (
	"context"
	"errors"
	"strings"
	"syscall"

	"slipway/api"
	"slipway/internal/panics"
	"slipway/manifest"
	"slipway/raftstore/state"
	"slipway/server/term"
)

// RunFinisher turns every build whose process succeeded, or that was imported, into a release, until ctx ends. It
// promotes the release if the build asks for that. The builds of one app end one after the other.
func (s *Server) RunFinisher(ctx context.Context) error {
	term.Each(ctx, s.cfg.Store, term.Work[api.AppName, *api.Build]{
		Wanted: func(v *state.View) map[api.AppName]*api.Build {
			next := map[api.AppName]*api.Build{}
			for b := range v.BuildsOpen() {
				if _, built := imagesOf(v, b); built && next[b.App] == nil {
					next[b.App] = b
				}
			}
			return next
		},
		Do: func(ctx context.Context, b *api.Build) error {
			if images, built := imagesOf(s.cfg.Store.View(), b); built {
				return s.finishOrFail(ctx, b, images)
			}
			return nil
		},
		Failed: "build not ended yet", Log: s.cfg.Log,
	})
	return nil
}

// imagesOf returns the images of an open build, and whether it has made them.
func imagesOf(v *state.View, b *api.Build) (images map[api.ServiceName]api.Image, built bool) {
	if b.Imported() {
		return b.Images, true
	}
	p, ok := v.Process(b.Process)
	if !ok || p.Observed.State != api.StateExited || p.Observed.ExitCode != 0 {
		return nil, false
	}
	return p.Observed.Images, true
}

// finishOrFail fails a build if finishBuild panics. Another attempt would panic too, and hold up the app's next builds.
func (s *Server) finishOrFail(ctx context.Context, b *api.Build, images map[api.ServiceName]api.Image) error {
	err := panics.Catch(ctx, func() error { return s.finishBuild(ctx, b, images) })
	if errors.Is(err, panics.ErrRecovered) {
		return s.endBuild(ctx, b, "panicked", state.EndBuild{Build: b.ID, Images: images, Failure: err.Error()})
	}
	return err
}

// finishBuild ends one build. If another release was created in the meantime, the next attempt uses its environment. If
// the build cannot become a release, it fails with a message for its user. finish returns an error only if another
// attempt may succeed.
func (s *Server) finishBuild(ctx context.Context, b *api.Build, images map[api.ServiceName]api.Image) error {
	images, err := s.withConfigs(ctx, b, images)
	if isTemporary(err) {
		return err
	} else if err != nil {
		return s.endBuild(ctx, b, "configs", state.EndBuild{Build: b.ID, Images: images, Failure: clipped(err.Error())})
	}
	s.spread(ctx, b, images)
	if ctx.Err() != nil { // the next leader spreads them again
		return context.Cause(ctx)
	}
	if b.Options.OnlyImages() {
		return s.finishFetch(ctx, b, images)
	}
	base := &api.Release{App: b.App}
	if newest, ok := newestRelease(s.cfg.Store.View(), b.App); ok {
		base = newest
	}
	images = pinResourceImages(s.cfg.Store.View(), b, images)
	release, err := s.buildRelease(b, images, base)
	if err == nil && b.Options.Promote {
		err = s.checkVersions(ctx, s.cfg.Store.View(), b.App, release.Services, images)
	}
	if err == nil {
		end := state.EndBuild{Build: b.ID, Images: images, Release: release, Base: &base.ID,
			Deployment: s.buildDeployment(b, release)}
		err = s.endBuild(ctx, b, string(base.ID), end)
	}
	switch {
	case err == nil || isTemporary(err):
		return err
	case s.superseded(b, base.ID):
		return nil
	}
	return s.endBuild(ctx, b, "failed/"+string(base.ID),
		state.EndBuild{Build: b.ID, Images: images, Failure: clipped(err.Error())})
}

// isTemporary reports whether another attempt may succeed without any change of what was asked for. A quota or a limit
// is a refusal, which its user must hear.
func isTemporary(err error) bool {
	switch api.CodeOf(err) {
	case api.CodeUnavailable, api.CodeNotLeader:
		return true
	case api.CodeExhausted: // a full disk may have room later
		return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
	}
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

// clipped limits the length of a failure message.
func clipped(text string) string {
	if len(text) <= remarkMax {
		return text
	}
	return strings.ToValidUTF8(text[:remarkMax], "") + "…"
}

// superseded reports whether base is no longer the newest release of the build's app, or the build has ended or is
// gone.
func (s *Server) superseded(b *api.Build, base api.ReleaseID) bool {
	v := s.cfg.Store.View()
	newest, _ := newestRelease(v, b.App)
	now, exists := v.Build(b.ID)
	return newest != nil && newest.ID != base || !exists || now.Status.Ended()
}

// endBuild proposes the end of a build. try is the part of the request ID that identifies the command.
func (s *Server) endBuild(ctx context.Context, b *api.Build, try string, end state.EndBuild) error {
	cmd, err := s.holdBuild(b, end)
	if err != nil {
		return err
	}
	_, err = term.Propose(ctx, s.cfg.Store, state.Entry{
		Request: api.RequestID("finish/" + string(b.ID) + "/" + try), At: s.cfg.Now(), Actor: b.Author,
		Reason: b.Reason, Command: cmd,
	})
	if err != nil {
		return err
	}
	s.cfg.Log.Info("build ended", "app", b.App, "build", b.ID, "failure", end.Failure)
	return nil
}

// spread waits until most servers have the images of a build, so that the rack does not lose them with one server. A
// slow server gets them later.
func (s *Server) spread(ctx context.Context, b *api.Build, images map[api.ServiceName]api.Image) {
	if s.cfg.SpreadImage == nil {
		return
	}
	for _, image := range images {
		if image.Digest == "" {
			continue
		}
		if err := s.cfg.SpreadImage(ctx, b.App, image.Digest); err != nil {
			s.cfg.Log.Warn("image not on most servers yet", "app", b.App, "build", b.ID, "err", err)
		}
	}
}

// buildDeployment returns the deployment of a build's release, or nil if it is not to be promoted.
func (s *Server) buildDeployment(b *api.Build, release *api.Release) *api.Deployment {
	a, ok := s.cfg.Store.View().App(b.App)
	if !b.Options.Promote || !ok || a.Deleting {
		return nil
	}
	return &api.Deployment{
		ID: api.NewIDs(s.cfg.Rand()).Deployment(), App: b.App, Release: release.ID, Author: b.Author,
		Rehearsal: rehearsalIf(b.Options.Rehearse),
	}
}

// buildRelease creates the release of a build. It has the environment of base, the newest release, so that a change
// during the build is not lost. The first release of an app has the environment of the build.
func (s *Server) buildRelease(
	b *api.Build, images map[api.ServiceName]api.Image, base *api.Release,
) (*api.Release, error) {
	for _, spec := range b.Services {
		if images[spec.Name].Digest == "" && !strings.HasSuffix(string(spec.Name), api.ClientImage) {
			return nil, api.Errorf(api.CodeInvalid, "the builder reported no image for service %q", spec.Name)
		}
	}
	secrets, err := s.secrets.Build(b)
	if err != nil {
		return nil, err
	}
	env := secrets.Env
	if base.ID != "" {
		if env, err = s.releaseEnv(base); err != nil {
			return nil, err
		}
	}
	r, err := s.compile(release{
		id: api.NewIDs(s.cfg.Rand()).Release(), app: b.App, build: b.ID, manifest: b.Manifest,
		author: b.Author, description: b.Description, lenient: b.Imported(), images: images,
		moves: b.Options.Moves, made: secrets.Env,
	}, env)
	if _, invalid := errors.AsType[*manifest.Problems](err); invalid {
		return nil, api.Errorf(api.CodeInvalid, "the manifest is not valid with this environment: %w", err)
	}
	return r, err
}
