package manifest

import (
	"maps"
	"slices"
	"strings"

	"slipway/api"
	"slipway/manifest/links"
)

// keepsRunning reports whether the rack goes on running a resource although the environment has its URL. A mailbox
// stops, because it stores nothing, and setting its URL is how an app begins to deliver mail.
func (l *loader) keepsRunning(r *Resource) bool {
	o := &l.options
	if o.Running == nil || !Runs(r.Type) || r.Type == api.TypeMailbox {
		return false
	}
	return o.Running(r.Name) && l.hasImage(r)
}

// Supplied lists the variables that services get for the resources in the rack or at AWS, sorted by name.
func (m *Manifest) Supplied() []api.SuppliedVariable { return slices.Clone(m.supplied) }

// supplied computes Manifest.Supplied.
func (l *loader) supplied(m *Manifest) []api.SuppliedVariable {
	all := map[string]api.SuppliedVariable{}
	for i := range m.Resources {
		r := &m.Resources[i]
		if r.Given || r.Service == nil && r.Managed == "" {
			continue
		}
		for k := range m.Services {
			s := &m.Services[k]
			for name, value := range r.variablesFor(s) {
				set, isSet := l.env[name]
				hidden := isSet && s.Env[name] == set && set != value
				all[name] = api.SuppliedVariable{Name: name, Resource: r.Name, Hidden: hidden || all[name].Hidden}
			}
		}
		if r.Hidden {
			all[r.Variable()] = api.SuppliedVariable{Name: r.Variable(), Resource: r.Name, Hidden: true}
		}
	}
	return slices.SortedFunc(maps.Values(all), func(a, b api.SuppliedVariable) int {
		return strings.Compare(a.Name, b.Name)
	})
}

// variablesFor returns the variables that a service gets for a resource if the app sets none of them.
func (r *Resource) variablesFor(s *Service) map[string]string {
	env := map[string]string{}
	for _, link := range s.Links {
		if link.Resource == r.Name {
			links.Fill(env, link.Env, r.URL)
		}
	}
	if len(env) == 0 || r.Hidden {
		return env
	}
	if r.pooler != nil {
		env[directVariable(r.Name)] = r.URL
	}
	if r.ReadURL() != "" {
		env[envPrefix(string(r.Name))+"_READ_URL"] = r.ReadURL()
	}
	return env
}

// hiddenNotes has a sentence for each variable of the app that hides a resource from its services.
func (m *Manifest) hiddenNotes() (notes []string) {
	for _, v := range m.supplied {
		if warning := v.Warning(); warning != "" {
			notes = append(notes, warning)
		}
	}
	return notes
}
