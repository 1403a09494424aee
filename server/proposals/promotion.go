package proposals

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
	"slipway/server/releases"
)

// promotable returns the build that an app runs, if another app can have it.
func promotable(v *state.View, name api.AppName) (*api.Build, error) {
	if from, ok := v.App(name); ok && !from.Deleting {
		b, ok := v.Build(v.ActiveBuild(from))
		if _, verified := v.VerifiedSince(from); ok && verified && !b.Options.Development {
			return b, nil
		}
	}
	return nil, api.Errorf(api.CodeConflict,
		"app %s runs no build with a verified receipt, or one for development; deploy it first: slipway deploy -a %[1]s", name)
}

// runsPromoted reports whether an app runs the images of a build of another one, or is moving to them.
func runsPromoted(v *state.View, a *api.App, origin *api.Build) bool {
	r, ok := releases.Target(v, a)
	if !ok {
		return false
	}
	b, ok := v.Build(r.Build)
	return ok && b.Promoted == origin.ID
}

// promotedBuild returns a build for an app with the images of origin, which is a build of another app.
func (rn *Runner) promotedBuild(v *state.View, a *api.App, origin *api.Build, id api.BuildID) (*api.Build, error) {
	secrets, err := rn.cfg.Secrets.Build(origin)
	if err != nil {
		return nil, err
	}
	b := &api.Build{
		ID: id, App: a.Name, Promoted: origin.ID, Description: origin.Description, GitSHA: origin.GitSHA,
		Manifest: origin.Manifest, ManifestFile: origin.ManifestFile, Services: origin.Services,
		Platform: origin.Platform, Project: origin.Project, Images: map[api.ServiceName]api.Image{},
	}
	for name, image := range origin.Images {
		image.Repository = string(a.Name)
		b.Images[name] = image
	}
	for _, pull := range origin.Pulls { // so that a later build knows which image the app has for a tag
		if slices.Contains(slices.Collect(maps.Values(origin.Images)), pull.Image) {
			pull.Image.Repository = string(a.Name)
			b.Pulls = append(b.Pulls, pull)
		}
	}
	if err := releases.AdoptResources(v, b); err != nil {
		return nil, err
	}
	b = rn.keepKind(v, a, origin, b, secrets.Files)
	b.Images = releases.PinResourceImages(v, b, b.Images)
	values := manifest.FileValues(origin.Manifest, secrets.Env)
	return b, rn.cfg.Secrets.SealBuild(b, api.BuildSecrets{Env: values, Files: secrets.Files})
}

// promotedRelease returns a build with the images of another app, and its release with the app's newest variables.
func (rn *Runner) promotedRelease(
	ctx context.Context, v *state.View, a *api.App, p *state.Proposal, ids *api.IDs,
) (*api.Release, *api.Build, error) {
	origin, ok := v.Build(p.Build)
	if !ok {
		return nil, nil, api.NotFound("build", string(p.Build), nil)
	}
	start, err := rn.cfg.Releases.Start(v, a.Name)
	if err != nil {
		return nil, nil, err
	}
	b, err := rn.promotedBuild(v, a, origin, ids.Build())
	if err != nil {
		return nil, nil, err
	}
	b.Author, b.Reason, b.Authors = p.Author, p.Reason, p.Authors
	if err := rn.cfg.Releases.RecordRecipe(ctx, v, rn.cfg.Content, b, origin); err != nil {
		return nil, nil, err
	}
	files, err := rn.cfg.Releases.FilesOf(origin.ID, origin.Manifest, b.Images)
	if err != nil {
		return nil, nil, err
	}
	built, err := rn.cfg.Secrets.Build(b)
	if err != nil {
		return nil, nil, err
	}
	env := map[string]string{}
	maps.Copy(env, start.Env)
	maps.Copy(env, built.Env) // the values of a Compose file
	r, err := rn.cfg.Releases.Compile(releases.Draft{
		ID: ids.Release(), App: a.Name, Build: b.ID, Manifest: b.Manifest, Author: p.Author,
		Description: p.Summary, Images: b.Images, Files: files, Built: b.Services, Places: b.Places,
	}, env)
	if err != nil {
		return nil, nil, fmt.Errorf("build %s of %s cannot run with the variables of %s: %w", origin.ID, origin.App, a.Name, err)
	}
	return r, b, nil
}
