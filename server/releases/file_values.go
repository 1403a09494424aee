package releases

import (
	"maps"
	"slices"

	"slipway/api"
	"slipway/api/managed"
	"slipway/api/pb"
	"slipway/manifest"
	"slipway/manifest/copies"
	"slipway/raftstore/state"
)

// The values of a Compose file reach the rack with a build, and belong to it. Each release of that build stores them
// among its variables, where users neither see nor change them.

// withFileValues returns an environment with the values of a draft's build, and none that its manifest does not use.
func (mk *Maker) withFileValues(r Draft, env map[string]string) (map[string]string, error) {
	if r.Build == "" { // they wait for the first build
		return env, nil
	}
	built := r.BuildEnv
	if b, stored := mk.cfg.Store.View().Build(r.Build); stored {
		secrets, err := mk.cfg.Secrets.Build(b)
		if err != nil {
			return nil, err
		}
		built = secrets.Env
	}
	all := manifest.WithoutFileValues(env)
	maps.Copy(all, manifest.FileValues(r.Manifest, env))
	maps.Copy(all, manifest.FileValues(r.Manifest, built))
	return all, nil
}

// lastFileValues returns the values of an app's newest build. If that has failed, no release has them, but the manifest
// that the rack holds may refer to them.
func (mk *Maker) lastFileValues(v *state.View, app api.AppName, text string) (map[string]string, error) {
	for b := range v.SourceBuilds(app) {
		secrets, err := mk.cfg.Secrets.Build(b)
		return manifest.FileValues(text, secrets.Env), err
	}
	return map[string]string{}, nil
}

// checkFileValues refuses a value of a Compose file that would fetch a secret of the rack.
func checkFileValues(given map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if manifest.IsFileValue(name) && IsReference(given[name]) {
			return api.Errorf(api.CodeInvalid, "%.255s is a value of a Compose file, so it cannot refer to a shared "+
				"variable or a secret; use a variable of the app instead", name)
		}
	}
	return nil
}

// mailPlaceholders returns what a clone's release has instead of the mail settings in a Compose file. As with its
// variables, the clone keeps the placeholders that it got at first. The build has the real values, for a promotion.
func (mk *Maker) mailPlaceholders(r Draft, env map[string]string) (map[string]string, error) {
	v, instead := mk.cfg.Store.View(), map[string]string{}
	a, ok := v.App(r.App)
	if !ok || a.Origin == "" || a.Mail == api.MailAllowed || len(manifest.FileValues(r.Manifest, env)) == 0 {
		return instead, nil
	}
	maps.Copy(instead, manifest.FileValues(r.Manifest, copies.Mail{}.Redirect(r.Manifest, env)))
	maps.Copy(instead, manifest.FileValues(r.Manifest, copies.WithholdKeys(env)))
	newest, ok := Newest(v, r.App)
	if !ok || newest.Build == "" {
		return instead, nil
	}
	secrets, err := mk.cfg.Secrets.Release(newest)
	maps.DeleteFunc(instead, func(name, _ string) bool { return secrets.Replaced[name] == nil })
	return instead, err
}

// IsReference reports whether a variable's value stands for one that the rack looks up.
func IsReference(value string) bool { return api.IsShared(value) || managed.IsReference(value) }

// CheckOwnVariables refuses a change to a value of a Compose file.
func CheckOwnVariables(r *pb.SetEnvRequest) error {
	for _, name := range append(slices.Sorted(maps.Keys(r.GetSet())), r.GetUnset()...) {
		if manifest.IsFileValue(name) {
			return api.Errorf(api.CodeInvalid,
				"%.255s belongs to the app's build; change it in the Compose file, and run: slipway deploy", name)
		}
	}
	return nil
}
