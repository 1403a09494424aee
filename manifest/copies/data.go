package copies

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/manifest/links"
)

// Copy is a release as a clone, a preview or a test would run it.
type Copy struct {
	// Release has the copy's app and all its services.
	Release *api.Release
	Secrets api.ReleaseSecrets
	// Values are what references to secrets at AWS stand for.
	Values map[string]string
	// Chosen are the variables that somebody has set for this copy. They may lead anywhere.
	Chosen map[string]string
	// Inside means that the copy runs inside the original app, as a test does, so the app's services are not its own.
	Inside bool
	// Service returns a service of another app in the rack.
	Service func(api.ServiceKey) (*api.ServiceSpec, bool)
}

// Route is a setting that leads a copy to data that is not its own.
type Route struct {
	// Setting names it without its value, such as "MAIN_URL" or "the config app.ini".
	Setting string
	// InRack means that the data is in an app of the rack, which a confined copy cannot call.
	InRack bool

	to address
}

// Settings lists the settings of some routes for a message.
func Settings(routes []Route) string {
	var names []string
	for _, r := range routes {
		names = append(names, r.Setting)
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), ", ")
}

// Common returns the routes that lead where one of some others does.
func Common(routes, others []Route) []Route {
	return slices.DeleteFunc(slices.Clone(routes), func(r Route) bool {
		return !slices.ContainsFunc(others, func(other Route) bool { return other.to == r.to })
	})
}

// Routes returns the routes of all services, hooks, timers and jobs.
func (c *Copy) Routes() (all []Route) {
	for i := range c.Release.Services {
		spec := &c.Release.Services[i]
		if spec.Resource != "" {
			continue
		}
		own := c.Secrets.Services[spec.Name]
		commands := slices.Concat(own.Command, own.Hooks[api.HookBefore], own.Hooks[api.HookAfter])
		for _, moment := range slices.Sorted(maps.Keys(own.Moments)) {
			commands = append(commands, own.Moments[moment]...)
		}
		all = slices.Concat(all, c.RoutesOf(spec, commands), c.mountRoutes(spec))
	}
	for _, name := range slices.Sorted(maps.Keys(c.Secrets.Timers)) {
		all = append(all, c.textRoutes("the timer "+string(name), "", strings.Join(c.Secrets.Timers[name], " "))...)
	}
	for _, name := range slices.Sorted(maps.Keys(c.Secrets.Jobs)) {
		all = append(all, c.textRoutes("the job "+string(name), "", strings.Join(c.Secrets.Jobs[name].Command, " "))...)
	}
	return all
}

// RoutesOf returns the routes in the variables and files of a service, and in a command that it runs.
func (c *Copy) RoutesOf(spec *api.ServiceSpec, command []string) []Route {
	env := links.Resolve(c.Secrets.Services[spec.Name].Env, spec.Resources, c.Secrets.Env, c.Values)
	all, parts := c.linkRoutes(spec)
	ownBuckets := c.hasOwnEndpoint(env)
	for _, name := range slices.Sorted(maps.Keys(env)) {
		chosen := c.getsChosen(spec, name) || c.getsChosenDatabase(spec, name)
		if !chosen && !slices.Contains(parts, name) && !(ownBuckets && bucketVariable.MatchString(name)) {
			all = append(all, c.textRoutes(name, name, env[name])...)
		}
	}
	configs, secrets := c.Secrets.FilesOf(spec)
	for _, id := range slices.Sorted(maps.Keys(configs)) {
		all = append(all, c.textRoutes("the config "+id, "", configs[id])...)
	}
	for _, name := range slices.Sorted(maps.Keys(secrets)) {
		all = append(all, c.textRoutes("the secret file "+name, name, cmp.Or(c.Values[secrets[name]], secrets[name]))...)
	}
	return append(all, c.textRoutes("a command of "+string(spec.Name), "", strings.Join(command, " "))...)
}

// getsChosen reports whether a service gets the value that was chosen for a variable. A manifest can fix another one.
func (c *Copy) getsChosen(spec *api.ServiceSpec, name string) bool {
	value, chosen := c.Chosen[name]
	return chosen && (c.Inside || value == c.Secrets.Services[spec.Name].Env[name])
}

// getsChosenDatabase reports whether a variable such as DB_HOST names a server on which the user has chosen a database.
func (c *Copy) getsChosenDatabase(spec *api.ServiceSpec, name string) bool {
	group, isHost := strings.CutSuffix(name, "HOST")
	var names []string
	for _, part := range []string{"DATABASE", "NAME", "DB"} {
		if c.Secrets.Services[spec.Name].Env[group+part] != "" {
			names = append(names, group+part)
		}
	}
	inherited := func(name string) bool { return !c.getsChosen(spec, name) }
	return isHost && len(names) > 0 && !slices.ContainsFunc(names, inherited)
}

// linkRoutes returns the routes to a service's resources that are elsewhere, and the variables that only repeat them.
func (c *Copy) linkRoutes(spec *api.ServiceSpec) (all []Route, parts []string) {
	for _, link := range spec.Resources {
		resource, names := links.Read(link)
		variable := links.Prefix(resource) + "_URL"
		given := cmp.Or(c.Values[c.Secrets.Env[variable]], c.Secrets.Env[variable])
		_, chosen := c.Chosen[variable]
		_, isDrain := c.Secrets.Drains[api.ResourceName(resource)]
		at, _ := addressOf(given)
		if found := addressesIn("", given); len(found) > 0 {
			at = found[0]
		}
		switch {
		case chosen, isDrain, mailURL.MatchString(given), strings.HasPrefix(given, "syslog"):
		case c.Inside && c.Release.Managed[api.ResourceName(resource)] != nil:
			all = append(all, Route{Setting: variable})
		case given != "" && !c.owns(at.host):
			all = append(all, c.route(variable, at))
			parts = append(parts, slices.DeleteFunc(names, func(name string) bool { return c.Secrets.Env[name] != "" })...)
		}
	}
	return all, parts
}

// mountRoutes returns a service's writable NFS mounts, except for the file systems that AWS holds for the copy.
func (c *Copy) mountRoutes(spec *api.ServiceSpec) (all []Route) {
	for _, m := range slices.Concat(spec.Mounts, cmp.Or(spec.InitContainer, &api.InitContainer{}).Mounts) {
		server, dir, _ := strings.Cut(m.Share, ":")
		if m.Share != "" && !m.ReadOnly && c.Release.Managed[api.ResourceName(server)] == nil {
			all = append(all, Route{Setting: "the NFS mount " + m.Share, to: address{server, dir}})
		}
	}
	return all
}

// resourceHost matches what may be the host name of a resource in the rack.
var resourceHost = pattern.New(`(?:^|[^a-z0-9.-])(resource-[a-z0-9.-]+)`)

// textRoutes returns the routes in a text. name is that of its variable, if it has one.
func (c *Copy) textRoutes(setting, name, text string) (all []Route) {
	found := addressesIn(name, text)
	for _, m := range resourceHost.FindAllStringSubmatch(text, -1) {
		known := slices.ContainsFunc(found, func(at address) bool { return at.host == m[1] })
		if spec := c.serviceAt(m[1]); !known && spec != nil && spec.Resource != api.TypeMailbox {
			found = append(found, address{host: m[1]})
		}
	}
	_, chosen := c.Chosen[name]
	inherited := !chosen && c.Secrets.Env[name] != ""
	for _, at := range found {
		if !c.owns(at.host) && (inherited || !c.isChosen(at)) {
			all = append(all, c.route(setting, at))
		}
	}
	return all
}

func (c *Copy) route(setting string, to address) Route {
	// The public address of a bucket may lead through a load balancer, which confinement does not cover.
	spec := c.serviceAt(to.host)
	return Route{Setting: setting, InRack: spec != nil && !spec.Routed(), to: to}
}

// isChosen reports whether an address comes from a chosen variable, which the manifest may have filled in.
func (c *Copy) isChosen(at address) bool {
	for name, value := range c.Chosen {
		for _, chosen := range addressesIn(name, cmp.Or(c.Values[value], value)) {
			if chosen.host == at.host && (at.rest == "" || chosen.rest == "" || chosen.rest == at.rest) {
				return true
			}
		}
	}
	return false
}

// hasOwnEndpoint reports whether a service's variables name an S3 server of the copy.
func (c *Copy) hasOwnEndpoint(env map[string]string) bool {
	for name, value := range env {
		_, chosen := c.Chosen[name]
		if at, _ := addressOf(value); endpointVariable.MatchString(name) && (chosen || c.owns(at.host)) {
			return true
		}
	}
	return false
}

var endpointVariable = pattern.New(`(?i)(?:S3|AWS|STORAGE|MINIO)\w*_ENDPOINT`)

// owns reports whether a host belongs to the copy.
func (c *Copy) owns(host string) bool {
	if isLoopback(host) {
		return true
	}
	return !c.Inside && (isShortName(host) || c.keyOf(host).App == c.Release.App && c.serviceAt(host) != nil)
}

// keyOf reads a host as SERVICE, or as SERVICE.APP with any domain.
func (c *Copy) keyOf(host string) api.ServiceKey {
	service, domain, _ := strings.Cut(host, ".")
	app, _, _ := strings.Cut(domain, ".")
	return api.ServiceKey{App: cmp.Or(api.AppName(app), c.Release.App), Service: api.ServiceName(service)}
}

// serviceAt returns the service in the rack that a host names; nil if there is none. db.shop.com is not one.
func (c *Copy) serviceAt(host string) *api.ServiceSpec {
	if strings.Count(host, ".") > 1 && !strings.HasSuffix(host, ".local") && !strings.HasPrefix(host, "resource-") {
		return nil
	}
	key := c.keyOf(host)
	if key.App != c.Release.App {
		spec, _ := c.Service(key)
		return spec
	}
	for i := range c.Release.Services {
		if c.Release.Services[i].Name == key.Service {
			return &c.Release.Services[i]
		}
	}
	return nil
}
