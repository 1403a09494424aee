package releases

import (
	"maps"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
)

// A build can bring variables, such as those in the env files of a Compose project. The app gets them only with the
// build's release, so a build that fails changes nothing.

// recordVariables records the variables that a new build brings, and what they replace.
func (mk *Maker) recordVariables(v *state.View, app api.AppName, set map[string]string, in *api.BuildSecrets) error {
	in.Set, in.Was = manifest.WithoutFileValues(set), map[string]string{}
	newest, ok := Newest(v, app)
	if !ok || len(in.Set) == 0 {
		return nil
	}
	env, err := mk.Env(newest)
	for name := range in.Set {
		if value, has := env[name]; has {
			in.Was[name] = value
		}
	}
	return err
}

// EnvAfterBuild returns the variables of base, the app's newest release, with those that a build brings. A variable
// that was changed during the build keeps its value, unless an earlier build has changed it.
func (mk *Maker) EnvAfterBuild(base *api.Release, built api.BuildSecrets) (map[string]string, error) {
	old, err := mk.Env(base)
	if err != nil || len(built.Set) == 0 {
		return old, err
	}
	var earlier api.BuildSecrets
	if b, ok := mk.cfg.Store.View().Build(base.Build); ok {
		if earlier, err = mk.cfg.Secrets.Build(b); err != nil {
			return nil, err
		}
	}
	env := map[string]string{}
	maps.Copy(env, old)
	for name, value := range built.Set {
		if old[name] == built.Was[name] || old[name] == earlier.Set[name] {
			env[name] = value
		}
	}
	return env, nil
}
