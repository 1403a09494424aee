package dispatch

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"slipway/api"
	"slipway/raftstore/state"
)

// nameAliases writes the aliases and the steady addresses of an app, and returns their keys. During a deployment, those
// of both releases resolve.
func (d *sharedDocs) nameAliases(v *state.View, app api.AppName) (keys []string) {
	all := map[string][]netip.AddrPort{}
	if a, ok := v.App(app); ok {
		for _, id := range slices.Compact([]api.ReleaseID{a.Release, v.TargetRelease(a)}) {
			if r, ok := v.Release(id); ok {
				addAliases(all, v, r)
			}
		}
		addSteady(all, v, a)
	}
	for key, addresses := range all {
		slices.SortFunc(addresses, netip.AddrPort.Compare)
		d.names.set(key, slices.Compact(addresses))
		keys = append(keys, key)
	}
	for _, key := range d.aliases[app] {
		if _, stays := all[key]; !stays {
			d.names.set(key, nil)
		}
	}
	delete(d.aliases, app)
	if keys != nil {
		if d.aliases == nil {
			d.aliases = map[api.AppName][]string{}
		}
		d.aliases[app] = keys
	}
	return keys
}

func addAliases(all map[string][]netip.AddrPort, v *state.View, r *api.Release) {
	for i := range r.Services {
		spec := &r.Services[i]
		if len(spec.Aliases) == 0 {
			continue
		}
		addresses := endpoints(v, api.ServiceKey{App: r.App, Service: spec.Name})
		for _, alias := range spec.Aliases {
			key := api.AliasKey(r.App, alias)
			all[key] = append(all[key], addresses...)
		}
	}
}

// linkVariables returns the variables with the URLs of the services that one links to.
func linkVariables(rack state.Rack, app api.AppName, links []api.ServiceLink) map[string]string {
	env := map[string]string{}
	for _, l := range links {
		url := fmt.Sprintf("%s://%s.%s.%s.local:%d", l.Port.Scheme, l.Service, app, rack.Name, l.Port.Number)
		if l.Routed {
			url = rack.URL(fmt.Sprintf("%s.%s.%s", l.Service, app, rack.Domain))
		}
		env[strings.ToUpper(strings.ReplaceAll(string(l.Service), "-", "_"))+"_URL"] = url
	}
	return env
}
