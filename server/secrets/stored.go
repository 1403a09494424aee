package secrets

import (
	"maps"
	"slices"

	"slipway/api"
)

// storedSecrets are the secrets of a release as they are sealed. A value that many services receive is stored once.
// Version 0.1 sealed an api.ReleaseSecrets, which is the same without shared values.
type storedSecrets struct {
	Env      map[string]string                 `json:"env"`
	Services map[api.ServiceName]storedService `json:"services,omitempty"`
	// Resources is the same as in api.ReleaseSecrets.
	Resources map[api.ResourceName]string `json:"resources,omitempty"`
	// Timers is the same as in api.ReleaseSecrets.
	Timers map[api.TimerName][]string `json:"timers,omitempty"`
	// Jobs is the same as in api.ReleaseSecrets.
	Jobs map[api.JobName]api.JobSecrets `json:"jobs,omitempty"`
	// Configs is the same as in api.ReleaseSecrets.
	Configs map[string]string `json:"configs,omitempty"`
	// These are the same as in api.ReleaseSecrets, too.
	Drains       map[api.ResourceName]api.DrainTarget  `json:"drains,omitempty"`
	Imports      map[api.ResourceName]string           `json:"imports,omitempty"`
	Generated    map[string]string                     `json:"generated,omitempty"`
	Logins       map[api.ServiceName]api.DatabaseLogin `json:"logins,omitempty"`
	Placeholders bool                                  `json:"placeholders,omitempty"`
	References   map[string]string                     `json:"references,omitempty"`
	Replaced     map[string]*string                    `json:"replaced,omitempty"`
	Mailless     *api.ReleaseSecrets                   `json:"mailless,omitempty"`
	Inputs       api.ServiceInputs                     `json:"inputs,omitempty"`
}

// storedService is what a service receives: some or all variables of the app's environment, unchanged, and its own
// ones.
type storedService struct {
	api.ServiceSecrets
	Same []string `json:"same,omitempty"`
	All  bool     `json:"all,omitempty"`
}

// share removes from services what is the same in the app's environment.
func share(secrets api.ReleaseSecrets) storedSecrets {
	out := storedSecrets{
		Env: secrets.Env, Resources: secrets.Resources, Timers: secrets.Timers, Jobs: secrets.Jobs, Configs: secrets.Configs,
		Drains: secrets.Drains, Generated: secrets.Generated, Logins: secrets.Logins, Placeholders: secrets.Placeholders,
		Imports: secrets.Imports, References: secrets.References, Replaced: secrets.Replaced, Mailless: secrets.Mailless,
		Inputs: secrets.Inputs, Services: make(map[api.ServiceName]storedService, len(secrets.Services)),
	}
	for name, service := range secrets.Services {
		one := storedService{ServiceSecrets: service, All: len(secrets.Env) > 0}
		one.Env = map[string]string{}
		for variable := range secrets.Env {
			if _, has := service.Env[variable]; !has {
				one.All = false
			}
		}
		for variable, value := range service.Env {
			if app, has := secrets.Env[variable]; !has || app != value {
				one.Env[variable] = value
			} else if !one.All {
				one.Same = append(one.Same, variable)
			}
		}
		slices.Sort(one.Same)
		out.Services[name] = one
	}
	return out
}

// whole restores the values of every service.
func (s storedSecrets) whole() api.ReleaseSecrets {
	out := api.ReleaseSecrets{
		Env: s.Env, Resources: s.Resources, Timers: s.Timers, Jobs: s.Jobs, Configs: s.Configs,
		Drains: s.Drains, Generated: s.Generated, Logins: s.Logins, Placeholders: s.Placeholders,
		Imports: s.Imports, References: s.References, Replaced: s.Replaced, Mailless: s.Mailless,
		Inputs: s.Inputs, Services: make(map[api.ServiceName]api.ServiceSecrets, len(s.Services)),
	}
	if out.Env == nil {
		out.Env = map[string]string{}
	}
	for name, stored := range s.Services {
		env := make(map[string]string, len(stored.Env)+len(stored.Same))
		if stored.All {
			maps.Copy(env, s.Env)
		}
		for _, variable := range stored.Same {
			env[variable] = s.Env[variable]
		}
		maps.Copy(env, stored.Env)
		service := stored.ServiceSecrets
		service.Env = env
		out.Services[name] = service
	}
	return out
}
