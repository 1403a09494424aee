package manifest

import (
	"iter"
	"maps"
	"slices"

	"slipway/api"
	"slipway/manifest/internal/grammar"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// Manifest is a parsed manifest, with all defaults filled in.
type Manifest struct {
	// Dialect is the dialect whose defaults apply, Evidence the reason.
	Dialect  Dialect  `json:"dialect"`
	Evidence Evidence `json:"evidence,omitzero"`

	Environment []EnvEntry        `json:"environment,omitempty"`
	Generate    []Generated       `json:"generate,omitempty"`
	Services    []Service         `json:"services,omitempty"`
	Resources   []Resource        `json:"resources,omitempty"`
	Timers      []Timer           `json:"timers,omitempty"`
	Jobs        []Job             `json:"jobs,omitempty"`
	Alerts      []api.Alert       `json:"alerts,omitempty"`
	Balancers   []Balancer        `json:"balancers,omitempty"`
	Configs     []Config          `json:"configs,omitempty"`
	Budget      *Budget           `json:"budget,omitempty"`
	Logs        *Logs             `json:"logs,omitempty"`
	Updates     *api.Updates      `json:"updates,omitempty"`
	Labels      map[string]string `json:"labels,omitempty"`
	Params      map[string]string `json:"params,omitempty"`

	Warnings []Warning `json:"warnings,omitempty"`
	// NotActing lists the attributes that are valid and stored, but have no effect yet.
	NotActing []string `json:"not_acting,omitempty"`
	// Missing lists the required variables without a value, sorted. It is empty unless
	// Options.SkipRequired is set.
	Missing []string `json:"missing,omitempty"`

	platforms map[string]string // by path in NotActing, the only platform it is for
	instead   map[string]string // by path in NotActing, what to write instead, or what happens anyway

	texts        map[string]string // of the configs that are mounted, by api.File.Config
	placeholders bool              // see api.ReleaseSecrets
	supplied     []api.SuppliedVariable
	leads        string // see LeadsToData

	volumeNotes []string           // what may surprise about valid volumes
	refusals    []tree.Finding     // see CheckNew
	exposures   []Exposure         // see Exposures
	undurable   []Problem          // see CheckDurable
	unaddressed map[string]Problem // by variable; see CheckAddresses

	unused []string // variables of the environment that nothing here uses, sorted
}

// Dialect is a variant of the manifest format.
type Dialect string

// The dialects. Slipway only marks attributes that Convox does not have.
const (
	V2      = Dialect(grammar.V2)
	V3      = Dialect(grammar.V3)
	Slipway = Dialect(grammar.Slipway)
)

// Evidence lists the paths of attributes that exist in only one dialect.
type Evidence struct {
	V2      []string `json:"v2,omitempty"`
	V3      []string `json:"v3,omitempty"`
	Slipway []string `json:"slipway,omitempty"`
}

// Service is one service of the app, or the service that runs a resource.
type Service struct {
	Spec api.ServiceSpec `json:"spec"`
	// Env is what the service receives. It is secret and never printed.
	Env map[string]string `json:"-"`
	// Command is the command as words. If it is empty, the image's runs. It can contain values of the environment and
	// is never printed. Source is the same as written in the manifest.
	Command []string `json:"-"`
	Source  string   `json:"command,omitempty"`
	// Entrypoint replaces the image's ENTRYPOINT. It may be secret as well. Moments has it too.
	Entrypoint []string `json:"-"`
	// Hooks are the commands that run once in a deployment. They may be secret as well.
	Hooks map[api.Hook][]string `json:"-"`
	// Moments are the commands that run beside the main one in each copy. They may be secret as well.
	Moments map[api.Moment][]string `json:"-"`
	// Inputs is what the build of the service gets. It is secret as well.
	Inputs api.BuildInputs `json:"-"`
	// Test is the command that tests the service; empty for none.
	Test string `json:"-"`
	// Restart is for developers: each change of a file starts new processes.
	Restart bool `json:"-"`
	// Declared lists the variables that the service declares, after those of the whole app.
	Declared []EnvEntry `json:"environment,omitempty"`
	// Links lists the resources that the service uses, with the variables that each one fills.
	Links []Link `json:"links,omitempty"`
	// Extra holds the attributes that have no effect yet, as written.
	Extra map[string]any `json:"extra,omitempty"`

	missing []EnvEntry
	pulls   []api.PullLogin
	node    *tree.Node
}

// Specs returns the services in the form of package api: those of the manifest in order, then those of the resources
// that the rack runs.
func (m *Manifest) Specs() []api.ServiceSpec {
	specs := make([]api.ServiceSpec, 0, len(m.Services)+len(m.Resources))
	for s := range m.all() {
		specs = append(specs, s.Spec)
	}
	return specs
}

// Schedules returns the timers in the form of package api.
func (m *Manifest) Schedules() (out []api.Timer) {
	for _, t := range m.Timers {
		out = append(out, api.Timer{
			Name: t.Name, Service: t.Service, Schedule: t.Schedule, Timezone: t.Timezone,
			Concurrency: t.Concurrency, Parallel: t.Parallel, Job: t.Job, NoLease: t.NoLease,
		})
	}
	return out
}

// all iterates over the services, then those of resources.
func (m *Manifest) all() iter.Seq[*Service] {
	return func(yield func(*Service) bool) {
		for i := range m.Services {
			if !yield(&m.Services[i]) {
				return
			}
		}
		for _, r := range m.Resources {
			if r.Service != nil && !yield(r.Service) || r.pooler != nil && !yield(r.pooler) {
				return
			}
		}
	}
}

// Secrets returns the part of a release that must be encrypted. env must be the environment that was passed to Load.
func (m *Manifest) Secrets(env map[string]string) api.ReleaseSecrets {
	secrets := api.ReleaseSecrets{
		Env: maps.Clone(env), Configs: maps.Clone(m.texts), Placeholders: m.placeholders, Logins: m.logins(),
		Imports: m.imports(), Inputs: m.inputs(),
		Services: make(map[api.ServiceName]api.ServiceSecrets, len(m.Services)),
	}
	for s := range m.all() {
		secrets.Services[s.Spec.Name] = api.ServiceSecrets{
			Env:     maps.Clone(s.Env),
			Command: slices.Clone(s.Command),
			Hooks:   maps.Clone(s.Hooks),
			Moments: maps.Clone(s.Moments),
		}
	}
	for _, t := range m.Timers {
		if secrets.Timers == nil {
			secrets.Timers = map[api.TimerName][]string{}
		}
		secrets.Timers[t.Name] = slices.Clone(t.Command)
	}
	for i := range m.Jobs {
		secrets.Jobs = values.With(secrets.Jobs, m.Jobs[i].Spec.Name, m.Jobs[i].Secrets)
	}
	return secrets
}

// RequiredEnv returns the names of all variables that need a value before a release can be created, sorted.
func (m *Manifest) RequiredEnv() []string {
	names := map[string]bool{}
	for _, s := range m.Services {
		for _, e := range s.Declared {
			if e.Required {
				names[e.Name] = true
			}
		}
		for _, f := range s.Spec.Files {
			if _, given := s.Env[f.Secret]; f.Secret != "" && !given {
				names[f.Secret] = true
			}
		}
	}
	for _, g := range m.Generate {
		delete(names, g.Name)
	}
	return sortedKeys(names)
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
