package releases

import (
	"maps"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
)

// A build can bring variables, such as those in the env files of a Compose project. The app gets them only with the
// build's release, so a build that fails to build or to deploy changes nothing.

// recordVariables records the variables that a new build brings, and what they replace.
func (mk *Maker) recordVariables(v *state.View, app api.AppName, set map[string]string, in *api.BuildSecrets) error {
	in.Set, in.Was = manifest.WithoutFileValues(set), map[string]string{}
	if len(in.Set) == 0 {
		return nil
	}
	start, err := mk.Start(v, app)
	for name := range in.Set {
		if value, has := start.Env[name]; has {
			in.Was[name] = value
		}
	}
	return err
}

// EnvAfterBuild returns the variables that the next release starts from, with those that a build brings. A variable
// that was changed during the build keeps its value, unless an earlier build or a failed deployment has changed it.
func (mk *Maker) EnvAfterBuild(start Start, built api.BuildSecrets) (map[string]string, error) {
	if len(built.Set) == 0 {
		return start.Env, nil
	}
	old, err := mk.Env(start.Newest)
	if err != nil {
		return nil, err
	}
	var earlier api.BuildSecrets
	if b, ok := mk.cfg.Store.View().Build(start.Newest.Build); ok {
		if earlier, err = mk.cfg.Secrets.Build(b); err != nil {
			return nil, err
		}
	}
	env := map[string]string{}
	maps.Copy(env, start.Env)
	for name, value := range built.Set {
		if was := built.Was[name]; start.Env[name] == was || old[name] == was || old[name] == earlier.Set[name] {
			env[name] = value
		}
	}
	return env, nil
}
