package releases

import (
	"slipway/api"
	"slipway/manifest"
)

// SizedSpecs returns the services of a manifest, each with the sizes that nobody wrote.
func SizedSpecs(m *manifest.Manifest) []api.ServiceSpec {
	specs, defaults := m.Specs(), m.Defaults()
	for i := range specs {
		specs[i].Scale.Defaults = defaults[specs[i].Name]
	}
	return specs
}

// DefaultsOf reads the manifest of a release again, and returns the sizes that it leaves to their defaults.
func (mk *Maker) DefaultsOf(r *api.Release) (map[api.ServiceName]api.Defaults, error) {
	secrets, err := mk.cfg.Secrets.Release(r)
	if err != nil {
		return nil, err
	}
	m, err := manifest.Load(r.Manifest, mk.OptionsOf(r, manifest.Options{
		Env: secrets.Env, Passwords: secrets.Resources, SkipRequired: true,
	}))
	if err != nil {
		return nil, err
	}
	return m.Defaults(), nil
}
