package builds

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
	"slipway/server/panics"
	"slipway/server/releases"
	"slipway/server/secrets"
	"slipway/server/term"
)

// Finisher is the leader's loop that ends builds.
type Finisher struct {
	Store    term.Store
	Secrets  *secrets.Box
	Releases *releases.Maker
	Content  *Content
	Rand     func() uint64
	Now      func() time.Time
	Log      *slog.Logger
	// Hold returns end, or a command with a proposal if the build's deployment must wait for gates.
	Hold func(ctx context.Context, b *api.Build, end state.EndBuild) (state.Command, error)
}

// Run turns every build whose process succeeded, or that was imported, into a release, until ctx ends. It
// promotes the release if the build asks for that. The builds of one app end one after the other.
func (f *Finisher) Run(ctx context.Context) error {
	term.Each(ctx, f.Store, term.Work[api.AppName, *api.Build]{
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
			if images, built := imagesOf(f.Store.View(), b); built {
				return f.finishOrFail(ctx, b, images)
			}
			return nil
		},
		Failed: "build not ended yet", Log: f.Log,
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
func (f *Finisher) finishOrFail(ctx context.Context, b *api.Build, images map[api.ServiceName]api.Image) error {
	err := panics.Catch(ctx, func() error { return f.finishBuild(ctx, b, images) })
	if errors.Is(err, panics.ErrRecovered) {
		return f.endBuild(ctx, b, "panicked", state.EndBuild{Build: b.ID, Images: images, Failure: err.Error()})
	}
	return err
}

// finishBuild ends one build. If another release was created in the meantime, the next attempt uses its environment. If
// the build cannot become a release, it fails with a message for its user. finish returns an error only if another
// attempt may succeed.
func (f *Finisher) finishBuild(ctx context.Context, b *api.Build, images map[api.ServiceName]api.Image) error {
	images, err := f.Content.withConfigs(ctx, b, images)
	if term.Temporary(err) {
		return err
	} else if err != nil {
		return f.endBuild(ctx, b, "configs", state.EndBuild{Build: b.ID, Images: images, Failure: term.Clipped(err.Error())})
	}
	f.Content.spread(ctx, b, images)
	if ctx.Err() != nil { // the next leader spreads them again
		return context.Cause(ctx)
	}
	if b.Options.OnlyImages() {
		return f.finishFetch(ctx, b, images)
	}
	start, err := f.Releases.Start(f.Store.View(), b.App)
	base := start.Newest
	var release *api.Release
	images = releases.WithKeptImages(f.Store.View(), b, images)
	if err == nil {
		release, err = f.buildRelease(b, images, start)
	}
	if err == nil && b.Options.Promote {
		err = f.Releases.CheckVersions(ctx, f.Store.View(), b.App, release.Services, images)
	}
	if err == nil && b.Options.Promote {
		err = releases.CheckWriters(f.Store.View(), b.App, release.Services)
	}
	if err == nil {
		end := state.EndBuild{Build: b.ID, Images: images, Release: release, Base: &base.ID,
			Deployment: f.buildDeployment(b, release)}
		err = f.endBuild(ctx, b, string(base.ID), end)
	}
	switch {
	case err == nil || term.Temporary(err):
		return err
	case f.superseded(b, base.ID):
		return nil
	}
	return f.endBuild(ctx, b, "failed/"+string(base.ID),
		state.EndBuild{Build: b.ID, Images: images, Failure: term.Clipped(err.Error())})
}

// superseded reports whether base is no longer the newest release of the build's app, or the build has ended or is
// gone.
func (f *Finisher) superseded(b *api.Build, base api.ReleaseID) bool {
	v := f.Store.View()
	newest, _ := releases.Newest(v, b.App)
	now, exists := v.Build(b.ID)
	return newest != nil && newest.ID != base || !exists || now.Status.Ended()
}

// endBuild proposes the end of a build. try is the part of the request ID that identifies the command.
func (f *Finisher) endBuild(ctx context.Context, b *api.Build, try string, end state.EndBuild) error {
	cmd, err := f.Hold(ctx, b, end)
	if err != nil {
		return err
	}
	if d := end.Deployment; d != nil && d.Plan != nil { // a plan that was refused as outdated is made again
		try += "/" + string(d.Plan.From)
	}
	_, err = term.Propose(ctx, f.Store, state.Entry{
		Request: api.RequestID("finish/" + string(b.ID) + "/" + try), At: f.Now(), Actor: b.Author,
		Reason: b.Reason, Command: cmd,
	})
	if err != nil {
		return err
	}
	f.Log.Info("build ended", "app", b.App, "build", b.ID, "failure", end.Failure)
	return nil
}

// buildDeployment returns the deployment of a build's release, or nil if it is not to be promoted.
func (f *Finisher) buildDeployment(b *api.Build, release *api.Release) *api.Deployment {
	a, ok := f.Store.View().App(b.App)
	if !b.Options.Promote || !ok || a.Deleting {
		return nil
	}
	return &api.Deployment{
		ID: api.NewIDs(f.Rand()).Deployment(), App: b.App, Release: release.ID, Author: b.Author,
		Rehearsal: releases.RehearsalIf(b.Options.Rehearse),
	}
}

// buildRelease creates the release of a build. It has the environment of start, so that a change during the build is
// not lost. The first release of an app has the environment of the build.
func (f *Finisher) buildRelease(
	b *api.Build, images map[api.ServiceName]api.Image, start releases.Start,
) (*api.Release, error) {
	for _, spec := range b.Services {
		if lacksImage(images, spec) && !b.Imported() { // its deployment pulls the rest
			return nil, api.Errorf(api.CodeInvalid, "the builder reported no image for service %q", spec.Name)
		}
	}
	secrets, err := f.Secrets.Build(b)
	if err != nil {
		return nil, err
	}
	env := secrets.Env
	if start.Newest.ID != "" {
		if env, err = f.Releases.EnvAfterBuild(start, secrets); err != nil {
			return nil, err
		}
	}
	r, err := f.Releases.Compile(releases.Draft{
		ID: api.NewIDs(f.Rand()).Release(), App: b.App, Build: b.ID, Manifest: b.Manifest,
		Author: b.Author, Description: b.Description, Lenient: b.Imported(), Images: images,
		Moves: b.Options.Moves, Made: secrets.Env,
	}, env)
	if _, invalid := errors.AsType[*manifest.Problems](err); invalid {
		return nil, api.Errorf(api.CodeInvalid, "the manifest is not valid with this environment: %w", err)
	} else if err != nil {
		return nil, err
	}
	r.AfterFailure = start.AfterFailure
	return r, nil
}

// lacksImage reports whether the image of a service is missing. The client programs of a database at AWS are optional.
func lacksImage(images map[api.ServiceName]api.Image, spec api.ServiceSpec) bool {
	return images[spec.Name].Digest == "" && !strings.HasSuffix(string(spec.Name), api.ClientImage)
}

// finishFetch ends a build that has only fetched images.
func (f *Finisher) finishFetch(ctx context.Context, b *api.Build, images map[api.ServiceName]api.Image) error {
	end := state.EndBuild{Build: b.ID, Images: images}
	if slices.ContainsFunc(b.Services, func(spec api.ServiceSpec) bool { return lacksImage(images, spec) }) {
		end.Failure = "the builder reported no image"
	}
	return f.endBuild(ctx, b, "fetched", end)
}
