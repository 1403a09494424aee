package releases

import (
	"strings"
	"sync"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
)

// sealer returns the function that seals the settings in which a manifest has put values of an environment. Until an
// upgrade is finished it changes nothing, because a server of the previous version could not open them.
func (mk *Maker) sealer(text string, env map[string]string) api.TextFunc {
	if mk.cfg.Store.View().Format() < state.FormatV07 {
		return func(setting string) string { return setting }
	}
	return mk.sealerOf(text, env)
}

func (mk *Maker) sealerOf(text string, env map[string]string) api.TextFunc {
	substituted := sync.OnceValue(func() manifest.Substitutions { return manifest.Substituted(text, env) })
	plain := !hasVariables(text)
	return func(setting string) string {
		if plain || setting == "" || api.HasSealed(setting) {
			return setting
		}
		all := substituted()
		if written, private := all.Written(setting); private {
			return mk.cfg.Secrets.SealText(setting, written)
		}
		return setting
	}
}

func hasVariables(manifest string) bool { return strings.Contains(manifest, "${") }

// UnsealedTexts returns the sealed text for each setting that an earlier version stored for an app with the value of a
// variable in it.
func (mk *Maker) UnsealedTexts(v *state.View, app api.AppName) (map[string]string, error) {
	found := map[string]string{}
	collect := func(text string, env map[string]string) api.TextFunc {
		seal := mk.sealerOf(text, env)
		return func(setting string) string {
			if sealed := seal(setting); sealed != setting && found[setting] == "" {
				found[setting] = sealed
			}
			return setting
		}
	}
	for r := range v.Releases(app) {
		if !hasVariables(r.Manifest) {
			continue
		}
		env, err := mk.Values(r)
		if err != nil {
			return nil, err
		}
		r.WithTexts(collect(r.Manifest, env))
	}
	for b := range v.Builds(app) {
		if !hasVariables(b.Manifest) {
			continue
		}
		secrets, err := mk.cfg.Secrets.Build(b)
		if err != nil {
			return nil, err
		}
		api.ServicesWithTexts(b.Services, collect(b.Manifest, secrets.Env))
	}
	return found, nil
}

// SealedServices returns the services of a release with their settings sealed, even if an earlier version stored them.
func (mk *Maker) SealedServices(r *api.Release, env map[string]string) []api.ServiceSpec {
	return api.ServicesWithTexts(r.Services, mk.sealerOf(r.Manifest, env))
}
