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
		recipe = &api.BuildRecipe{Given: secrets.Args, Arguments: slices.DeleteFunc(Arguments(dockerfiles, b.Manifest),
			func(name string) bool { _, given := secrets.Args[name]; return given })}
		recipe.Values = mk.ArgumentValues(recipe.Arguments, b.Services, secrets.Env)
	}
	if recipe.Bases == nil {
		recipe.Bases = b.Pulls
	}
	return recipe, b.Source, nil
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
	secrets.Recipe, b.Source, b.Options.Args = recipe, source, secrets.Args
	return mk.cfg.Secrets.SealBuild(b, secrets)
}

// ArgumentValues returns the values that a builder gives to some arguments, for each service that is built. An argument
// in the manifest takes precedence over the variable with the same name.
func (mk *Maker) ArgumentValues(names []string, services []api.ServiceSpec, env map[string]string) api.ArgumentValues {
	all := api.ArgumentValues{}
	for i := range services {
		build := services[i].Build
		if build == nil {
			continue
		}
		values := map[string]string{}
		for _, name := range names {
			if value, ok := env[name]; ok {
				values[name] = value
			}
		}
		for _, arg := range build.Args {
			if name, value, ok := strings.Cut(mk.cfg.Secrets.OpenText(arg), "="); ok && slices.Contains(names, name) {
				values[name] = value
			}
		}
		all[services[i].Name] = values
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
// a release is a way back or changes something else, and neither has to wait for a build.
func (mk *Maker) WasLive(v *state.View, a *api.App, recipe *api.BuildRecipe, r *api.Release) (bool, error) {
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

func (mk *Maker) argumentsIn(recipe *api.BuildRecipe, r *api.Release) (api.ArgumentValues, error) {
	env, err := mk.BuilderEnv(r)
	return mk.ArgumentValues(recipe.Arguments, r.Services, env), err
}

// BuilderEnv returns the variables of a release as a build gets them, without the replacements of a developer's
// session or a clone.
func (mk *Maker) BuilderEnv(r *api.Release) (map[string]string, error) {
	secrets, err := mk.cfg.Secrets.Release(r)
	if err != nil {
		return nil, err
	}
	env := maps.Clone(secrets.Env)
	for name, value := range secrets.Replaced {
		delete(env, name)
		if value != nil {
			env[name] = *value
		}
	}
	return env, nil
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
