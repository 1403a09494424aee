package releases

import (
	"context"
	"maps"
	"slices"
	"strings"

	"slipway/api"
	"slipway/raftstore/state"
)

// Sources reads the stored sources of builds.
type Sources interface {
	HasSource(digest string) bool
	WalkSource(ctx context.Context, digest string, see SeeEntry) error
}

// Recipe returns how the images of a build were made, and the digest of their source. The recipe is nil if the build
// runs no Dockerfile, or if the rack has never seen its source.
func (mk *Maker) Recipe(
	ctx context.Context, v *state.View, sources Sources, b *api.Build,
) (recipe *api.BuildRecipe, source string, err error) {
	secrets, err := mk.cfg.Secrets.Build(b)
	if err != nil {
		return nil, "", err
	}
	if recipe = secrets.Recipe; recipe == nil { // the build is new, or is from version 0.6.0
		if origin, ok := v.Build(b.Promoted); ok {
			return mk.Recipe(ctx, v, sources, origin)
		}
		if b.Promoted != "" || b.Source == "" || b.OnlyCopies() || !sources.HasSource(b.Source) {
			return nil, "", nil
		}
		dockerfiles, err := Dockerfiles(ctx, sources.WalkSource, b)
		if api.CodeOf(err) == api.CodeInvalid { // its builder reports that
			return nil, "", nil
		} else if err != nil {
			return nil, "", err
		}
		recipe = mk.newRecipe(b, secrets, dockerfiles)
	}
	if recipe.Bases == nil {
		recipe.Bases = b.Pulls
	}
	return recipe, b.Source, nil
}

// newRecipe returns the recipe of a build that runs some Dockerfiles.
func (mk *Maker) newRecipe(b *api.Build, secrets api.BuildSecrets, dockerfiles string) *api.BuildRecipe {
	names := Arguments(dockerfiles, b.Manifest)
	if listed, only := mk.onlyListed(b, secrets.Inputs); only {
		listed = slices.DeleteFunc(listed, func(name string) bool { return !slices.Contains(names, name) })
		names = Arguments("ARG "+strings.Join(listed, " "), b.Manifest)
	}
	names = slices.DeleteFunc(names, func(name string) bool { _, given := secrets.Args[name]; return given })
	return &api.BuildRecipe{
		Given: secrets.Args, Arguments: names, WithInputs: secrets.Inputs != nil,
		Values: mk.argumentValues(names, b.Services, secrets),
	}
}

// onlyListed returns the arguments that the manifest of a build lists, if none of its services gets any others.
func (mk *Maker) onlyListed(b *api.Build, inputs api.ServiceInputs) (names []string, only bool) {
	for i := range b.Services {
		spec := &b.Services[i]
		if spec.Build == nil {
			continue
		}
		if !inputs[spec.Name].Exclusive {
			return nil, false
		}
		for _, arg := range spec.Build.Args {
			name, _, _ := strings.Cut(mk.cfg.Secrets.OpenText(arg), "=")
			names = append(names, name)
		}
	}
	return names, true
}

// RecordRecipe gives a new build the recipe and the source of another one, or of itself. The recipe outlives the
// source, so the rack can still tell when the images do not fit a release.
func (mk *Maker) RecordRecipe(ctx context.Context, v *state.View, sources Sources, b, of *api.Build) error {
	recipe, source, err := mk.Recipe(ctx, v, sources, of)
	if recipe == nil {
		return err
	}
	secrets, err := mk.cfg.Secrets.Build(b)
	if err != nil {
		return err
	}
	live, err := mk.liveRecipe(ctx, v, sources, b.App, secrets.Inputs)
	if err != nil {
		return err
	}
	acceptUnknown(secrets, live)
	secrets.Recipe, b.Source, b.Options.Args = recipe, source, secrets.Args
	return mk.cfg.Secrets.SealBuild(b, secrets)
}

// liveRecipe returns the recipe of the images that an app runs, if acceptUnknown needs it for some inputs.
func (mk *Maker) liveRecipe(
	ctx context.Context, v *state.View, sources Sources, app api.AppName, inputs api.ServiceInputs,
) (*api.BuildRecipe, error) {
	a, exists := v.App(app)
	hasUnknown := func(in api.BuildInputs) bool { return len(in.Unknown) > 0 }
	if !exists || !slices.ContainsFunc(slices.Collect(maps.Values(inputs)), hasUnknown) {
		return nil, nil
	}
	b, ok := v.Build(v.ActiveBuild(a))
	if !ok {
		return nil, nil
	}
	recipe, _, err := mk.Recipe(ctx, v, sources, b)
	return recipe, err
}

// acceptUnknown lets a build do without the arguments that no build can know, if earlier images were built in the same
// way. earlier may be nil.
func acceptUnknown(secrets api.BuildSecrets, earlier *api.BuildRecipe) {
	if earlier == nil {
		return
	}
	for service, in := range secrets.Inputs {
		had, built := earlier.Values[service]
		maps.DeleteFunc(in.Unknown, func(name, _ string) bool {
			return built && slices.Contains(earlier.Arguments, name) && had[name] == secrets.Env[name]
		})
	}
}

// ForRebuild returns the secrets of a build that makes the images of a recipe again, for a release.
func (mk *Maker) ForRebuild(old *api.BuildRecipe, r *api.Release) (api.BuildSecrets, error) {
	secrets, err := mk.forBuilder(r)
	if err != nil {
		return secrets, err
	}
	acceptUnknown(secrets, old)
	recipe := *old
	recipe.Values, recipe.WithInputs = mk.argumentValues(old.Arguments, r.Services, secrets), true
	secrets.Recipe = &recipe
	return secrets, nil
}

// argumentValues returns the values that a builder gives to some arguments, for each service that is built.
func (mk *Maker) argumentValues(names []string, services []api.ServiceSpec, given api.BuildSecrets) api.ArgumentValues {
	all := api.ArgumentValues{}
	for i := range services {
		if services[i].Build == nil {
			continue
		}
		spec := services[i].WithTexts(mk.cfg.Secrets.OpenText)
		values := given.Inputs[spec.Name].Arguments(given.Env, spec.Build.Args)
		maps.DeleteFunc(values, func(name, _ string) bool { return !slices.Contains(names, name) })
		all[spec.Name] = values
	}
	return all
}

// ChangedArguments returns the build arguments that have other values in a release than in the images of a recipe.
func (mk *Maker) ChangedArguments(recipe *api.BuildRecipe, r *api.Release) ([]string, error) {
	values, err := mk.argumentsIn(recipe, r)
	if err != nil {
		return nil, err
	}
	return differing(recipe.Values, values), nil
}

// WasLive reports whether an app runs, or has run, the build of a release with the same values of its arguments. Such
// a release is a way back or changes something else, and neither has to wait for a build. Images from before a rename
// do not count: the app has only run them with its new address because it had to start again at once.
func (mk *Maker) WasLive(v *state.View, a *api.App, recipe *api.BuildRecipe, r *api.Release) (bool, error) {
	if b, ok := v.Build(r.Build); ok && recipe.WithInputs && b.Created.Before(a.Returned) {
		return false, nil
	}
	values, err := mk.argumentsIn(recipe, r)
	if err != nil {
		return false, err
	}
	live := []api.ReleaseID{a.Release}
	for d := range v.Deployments(a.Name) {
		if d.Status == api.DeploySucceeded {
			live = append(live, d.Release)
		}
	}
	for _, id := range live {
		if old, ok := v.Release(id); ok && old.Build == r.Build {
			had, err := mk.argumentsIn(recipe, old)
			if err != nil || len(differing(had, values)) == 0 {
				return err == nil, err
			}
		}
	}
	return false, nil
}

// argumentsIn returns the values that the arguments of a recipe have in a release. Images that were built without
// inputs are compared without them, so that an upgrade of the rack does not make them outdated.
func (mk *Maker) argumentsIn(recipe *api.BuildRecipe, r *api.Release) (api.ArgumentValues, error) {
	given, err := mk.forBuilder(r)
	if !recipe.WithInputs {
		given.Inputs = nil
	}
	return mk.argumentValues(recipe.Arguments, r.Services, given), err
}

// forBuilder returns the inputs and the variables of a release as a build gets them. The variables do not have the
// replacements of a developer's session or a clone.
func (mk *Maker) forBuilder(r *api.Release) (api.BuildSecrets, error) {
	secrets, err := mk.cfg.Secrets.Release(r)
	if err != nil {
		return api.BuildSecrets{}, err
	}
	given := api.BuildSecrets{Env: maps.Clone(secrets.Env), Inputs: api.ServiceInputs{}}
	for name, value := range secrets.Replaced {
		delete(given.Env, name)
		if value != nil {
			given.Env[name] = *value
		}
	}
	maps.Copy(given.Inputs, secrets.Inputs)
	return given, nil
}

// differing returns the arguments whose values differ for a service that both sides have.
func differing(before, after api.ArgumentValues) (names []string) {
	for service, old := range before {
		if now, ok := after[service]; ok {
			for _, d := range DiffValues(old, now, false) {
				names = append(names, d.Name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
