package resolve

import (
	"maps"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/raftstore/state"
)

// hostName matches a whole name with several labels.
var hostName = pattern.New(`[\w-]+(?:\.[\w-]+)+`)

// eachHost returns a rewrite that passes the names which may be those of resources through a function.
func eachHost(replace func(host string) string) rewrite {
	prefix := string(api.ResourceName("").Service())
	return func(text string) string {
		if !strings.Contains(text, prefix) {
			return text
		}
		return hostName.ReplaceAllStringFunc(text, replace)
	}
}

// Hosts returns the stored secrets of a release with the host names that its links have now. Whoever decrypts a release
// gets this result, so processes, later releases, network rules and the checks of clones agree on where a link leads.
func Hosts(r *api.Release, stored api.ReleaseSecrets) api.ReleaseSecrets {
	if len(r.Links) == 0 {
		return stored
	}
	return eachHost(func(host string) string {
		if i := slices.IndexFunc(r.Links, func(l api.ResourceLink) bool { return l.Host == host }); i >= 0 {
			return r.Links[i].CurrentHost()
		}
		return host
	}).release(stored)
}

// Users returns the apps that have a host name of one of an owner's resources in any release. These include the owner
// itself, and deleted apps that can still be restored.
func Users(v *state.View, open Secrets, owner api.AppName) (users []state.ResourceUser) {
	search := userSearch{view: v, open: open, hosts: hostsOf(v, owner)}
	if len(search.hosts) == 0 {
		return nil
	}
	for a := range v.Apps() {
		users = append(users, search.user(a, slices.Collect(v.Releases(a.Name))))
	}
	for d := range v.DeletedApps() {
		var releases []*api.Release
		for i := range d.Releases {
			releases = append(releases, &d.Releases[i])
		}
		if d.App.Name != owner { // an earlier app with this name means its own resources
			users = append(users, search.user(&d.App, releases))
		}
	}
	return slices.DeleteFunc(users, func(u state.ResourceUser) bool { return len(u.Hosts) == 0 })
}

// hostsOf returns the host names of an app's resources that contain the name of the app.
func hostsOf(v *state.View, app api.AppName) map[string]bool {
	rack := v.Rack()
	domains := append([]string{"", rack.Name + ".local", rack.Domain}, rack.Former.All()...)
	hosts := map[string]bool{}
	for r := range v.Releases(app) {
		for i := range r.Services {
			spec := &r.Services[i]
			if spec.Resource == "" {
				continue
			}
			for _, name := range []api.ServiceName{spec.Name, spec.Name.Reads(), spec.Name.Pooler()} {
				for _, domain := range domains {
					hosts[strings.TrimSuffix(string(name)+"."+string(app)+"."+domain, ".")] = true
				}
			}
		}
	}
	return hosts
}

// userSearch looks for some host names in releases.
type userSearch struct {
	view  *state.View
	open  Secrets
	hosts map[string]bool
}

func (s userSearch) user(a *api.App, releases []*api.Release) state.ResourceUser {
	hosts := map[string]bool{}
	services := map[api.ServiceName]bool{}
	for _, r := range releases {
		secrets, err := s.open.Release(r)
		if err != nil {
			continue // no process can start from it, and it must not block the rename of another app
		}
		maps.Copy(hosts, s.hostsIn(secrets))
		if r.ID != a.Release && r.ID != s.view.TargetRelease(a) {
			continue
		}
		for i := range r.Services {
			if spec := &r.Services[i]; len(s.hostsIn(partFor(spec, &secrets))) > 0 {
				services[spec.Name] = true
			}
		}
	}
	return state.ResourceUser{
		App: state.AppID(a), Hosts: slices.Sorted(maps.Keys(hosts)), Services: slices.Sorted(maps.Keys(services)),
	}
}

func (s userSearch) hostsIn(secrets api.ReleaseSecrets) map[string]bool {
	found := map[string]bool{}
	eachHost(func(host string) string {
		if s.hosts[host] {
			found[host] = true
		}
		return host
	}).release(secrets)
	return found
}

// partFor returns the part of a release's secrets that the copies of a service get.
func partFor(spec *api.ServiceSpec, secrets *api.ReleaseSecrets) api.ReleaseSecrets {
	service := secrets.Services[spec.Name]
	service.Hooks = nil
	part := api.ReleaseSecrets{Services: map[api.ServiceName]api.ServiceSecrets{spec.Name: service}}
	part.Configs, part.Env = secrets.FilesOf(spec)
	return part
}
