package releases

import (
	"maps"

	"slipway/manifest"
)

// The values of a Compose file reach the rack as variables of the app, but belong to the build that was made from the
// file. So a release has those of its build, whatever the app has been given for a later one.

// fileValuesOf returns the values of a draft's build.
func (mk *Maker) fileValuesOf(r Draft) (map[string]string, error) {
	b, stored := mk.cfg.Store.View().Build(r.Build)
	if !stored {
		return manifest.FileValues(r.Manifest, r.BuildEnv), nil
	}
	secrets, err := mk.cfg.Secrets.Build(b)
	return manifest.FileValues(r.Manifest, secrets.Env), err
}

// withoutOldFileValues removes the values that a manifest no longer uses from an environment.
func withoutOldFileValues(text string, env map[string]string) map[string]string {
	kept := manifest.WithoutFileValues(env)
	maps.Copy(kept, manifest.FileValues(text, env))
	return kept
}

// overlaid returns the variables that a release has instead of those in env: its session's, and its build's values.
func (mk *Maker) overlaid(r Draft, env map[string]string) (map[string]string, error) {
	instead, err := mk.fileValuesOf(r)
	maps.DeleteFunc(instead, func(name, value string) bool { return env[name] == value })
	maps.Copy(instead, r.session)
	return instead, err
}
