package manifest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"slipway/api"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// validate checks the rules between objects, in the order of Convox.
func (l *loader) validate(m *Manifest) {
	for _, b := range m.Balancers {
		l.checkBalancer(m, b)
	}
	l.checkBudget(m)
	l.checkResourceNames(m)
	l.required(m)
	for i := range m.Services {
		l.checkService(m, &m.Services[i])
		l.checkForwardAuth(m, &m.Services[i])
	}
	l.annotations(m) // after checkForwardAuth: what it converts must not keep an existing release from loading
	l.checkNLB(m)
	for _, t := range m.Timers {
		if t.Service != "" && m.service(t.Service) == nil {
			at := t.node.Get("service")
			l.Problem(at, "timer %s references a service that does not exist: %s", tree.Short(string(t.Name)), tree.Short(at.Source)).
				Hint(m.nearService(at))
		}
	}
	l.checkDomains(m)
	l.checkPaths(m)
	l.balance(m)
	l.restrictHostPorts(m)
	l.checkRedirects(m)
}

// checkResourceNames refuses two resources that would share one service and one set of variables. Existing builds are
// not checked, so that they still work.
func (l *loader) checkResourceNames(m *Manifest) {
	owners := map[api.ServiceName]api.ResourceName{}
	for i := range m.Resources {
		r := &m.Resources[i]
		if r.Service == nil || l.options.Outside != nil {
			continue
		}
		name := r.Service.Spec.Name
		if owner, taken := owners[name]; taken {
			l.Problem(r.node, "resources %s and %s have the same name for the rack, which treats _ and - as equal",
				tree.Short(string(owner)), tree.Short(string(r.Name))).
				Hint("rename one of them")
		}
		owners[name] = r.Name
	}
}

// checkService checks a service against the rest of the manifest.
func (l *loader) checkService(m *Manifest, s *Service) {
	n, name := s.node, s.Spec.Name
	for _, r := range m.Resources {
		if r.Service != nil && r.Service.Spec.Name == name {
			l.Problem(n, "service %s has the name that the rack gives to resource %s", name,
				tree.Short(string(r.Name))).Hint("rename one of them")
		}
	}
	if n.Get("internal").Flag(false) && n.Get("internalRouter").Flag(false) {
		l.Problem(n.Get("internalRouter"), "service %s can not have both internal and internalRouter set as true", name).
			Hint("remove one of them")
	} else if n.Get("internalRouter").Flag(false) {
		l.Warn(n.Get("internalRouter"),
			"service %s is internal: it can be reached inside the rack only, there is no router for internal names yet", name)
	}
	for _, item := range n.Get("resources").Elements() {
		resource, custom, hasCustom := strings.Cut(item.String(""), ":")
		if !slices.ContainsFunc(m.Resources, func(r Resource) bool { return string(r.Name) == resource }) {
			l.Problem(item, "service %s references a resource that does not exist: %s", name, tree.Short(item.Source)).
				Hint(m.nearResource(item, resource))
		}
		if hasCustom && !values.EnvName(custom) {
			l.Problem(item, "service %s: resource %s must name a variable after the colon", name, tree.Quote(item.Source)).
				Hint("write it as db:MAIN_URL")
		}
	}
	for _, item := range n.Get("imagePullSecrets").Elements() {
		if item.Get("registry") == nil || item.Get("username") == nil ||
			(item.Get("password") == nil) == (item.Get("passwordEnv") == nil) {
			l.Problem(item, "%s must have a registry, a username, and either passwordEnv or password", item.Path).
				Hint("write it as {registry: registry.example.org, username: u, passwordEnv: NAME}")
		}
	}
	for _, item := range n.Get("links").Elements() {
		if !m.has(item.String("")) {
			l.Problem(item, "service %s links to a service that does not exist: %s", name,
				tree.Short(item.Source)).Hint(m.nearService(item))
		}
	}
	if s.Spec.Singleton && s.Spec.Scale.Max > 1 {
		l.Problem(n.Get("scale"), "service %s: a singleton has one copy, its scale asks for more", name).
			Hint("remove singleton; to stop old copies before new ones start, write deployment: {minimum: 0, maximum: 100}")
	}
	if s.Spec.Port.Number == 0 {
		l.checkPortless(s)
	}
	l.checkOwnVariables(s)
}

// rackVariables are the variables that the rack sets for every process.
var rackVariables = []string{"APP", "BUILD", "BUILD_DESCRIPTION", "BUILD_GIT_SHA", "PROCESS",
	"RACK", "RELEASE", "SERVICE"}

// checkOwnVariables warns about defaults that replace variables of the rack. PORT is often declared with the same
// value, which is fine; only another value causes a warning.
func (l *loader) checkOwnVariables(s *Service) {
	for _, e := range s.Declared {
		switch port := strconv.Itoa(s.Spec.Port.Number); {
		case e.Required || e.Name == "*":
		case slices.Contains(rackVariables, e.Name):
			l.Warn(e.node, "%s hides the variable %s that the rack sets for every process", e.node.Path, e.Name)
		case e.Name == "PORT" && s.Spec.Port.Number != 0 && !e.node.Vars && e.Default != port:
			l.Warn(e.node, "service %s: PORT is %s by default, but the port is %s: the process may listen on the wrong one",
				s.Spec.Name, tree.Quote(e.Source), port)
		}
	}
}

// checkPortless warns about attributes that have no effect without a port, and refuses probes that need one.
func (l *loader) checkPortless(s *Service) {
	for _, probe := range []struct {
		at    *tree.Node
		probe *api.Probe
	}{{s.node.Get("liveness"), s.Spec.Liveness}, {s.node.Get("startupProbe"), s.Spec.Startup}} {
		if probe.probe != nil && probe.probe.Port == 0 && probe.at.Get("command") == nil {
			l.Problem(probe.at, "service %s: %s needs a port, and the service has none", s.Spec.Name,
				strings.TrimPrefix(probe.at.Path, s.node.Path+".")).
				Hint("add port: to the probe or to the service")
		}
	}
	h := &s.Spec.Health
	unchecked := h.Port == 0 && len(s.Spec.Ports) == 0 && !h.Command && !h.Image && !h.Disabled
	for _, key := range []string{"domain", "health"} {
		if at := s.node.Get(key); at != nil && (key != "health" || unchecked) {
			l.Warn(at, "service %s: %s has no effect without a port", s.Spec.Name, key)
		}
	}
}

// service returns the service of that name, or nil.
func (m *Manifest) service(name api.ServiceName) *Service {
	for i := range m.Services {
		if m.Services[i].Spec.Name == name {
			return &m.Services[i]
		}
	}
	return nil
}

// nearService suggests the service that the name at n may mean.
func (m *Manifest) nearService(n *tree.Node) string {
	known := make([]string, 0, len(m.Services))
	for i := range m.Services {
		known = append(known, string(m.Services[i].Spec.Name))
	}
	return near(n, n.String(""), known, "services")
}

// nearResource suggests the resource that a name at n may mean.
func (m *Manifest) nearResource(n *tree.Node, name string) string {
	known := make([]string, 0, len(m.Resources))
	for _, r := range m.Resources {
		known = append(known, string(r.Name))
	}
	return near(n, name, known, "resources")
}

// near returns a hint with the most similar known name. It does not compare values of the environment, because the
// similarity would reveal something about them.
func near(n *tree.Node, name string, known []string, under string) string {
	if !n.Vars && len(name) <= api.NameMax {
		if found := api.Nearest(name, known); found != "" {
			return fmt.Sprintf("did you mean %q?", found)
		}
	}
	return "add it under " + under
}

// has reports whether the manifest has a service of that name.
func (m *Manifest) has(name string) bool { return m.service(api.ServiceName(name)) != nil }
