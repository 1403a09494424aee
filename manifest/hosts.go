package manifest

import (
	"slipway/api"
	"slipway/api/hostname"
	"slipway/manifest/internal/tree"
)

// checkDomains warns about a host name that two services use.
func (l *loader) checkDomains(m *Manifest) {
	owners := map[string]api.ServiceName{}
	for i := range m.Services {
		s := &m.Services[i]
		if !s.Spec.Routed() {
			continue
		}
		for _, domain := range s.Spec.Domains {
			if owner, taken := owners[domain]; taken {
				at := s.node.Get("domain")
				l.Warn(at, "service %s: a domain in %s also belongs to service %s; give it to only one of them", s.Spec.Name,
					tree.Quote(tree.Written(at)), owner).Slip = owner != s.Spec.Name
			}
			owners[domain] = s.Spec.Name
		}
	}
}

// checkPaths refuses a path that two services want.
func (l *loader) checkPaths(m *Manifest) {
	owners := map[api.HostPath]api.ServiceName{}
	for i := range m.Services {
		spec, at := &m.Services[i].Spec, m.Services[i].node.Get("domain")
		switch {
		case len(spec.Paths) > 0 && !spec.Routed():
			l.Warn(at, "service %s: its paths have no effect, because the router sends nothing to the service", spec.Name)
			continue
		case len(spec.Paths) == 0 && spec.HTTP != nil && spec.HTTP.StripPrefix:
			l.Warn(m.Services[i].node.Get("http", "stripPrefix"),
				"service %s: http.stripPrefix has no effect, because no domain of the service has a path", spec.Name)
		}
		for _, p := range spec.Paths {
			if owner, taken := owners[p]; taken {
				l.Problem(at, "service %s: a path in %s also belongs to service %s", spec.Name, tree.Quote(tree.Written(at)),
					owner).Hint("give each service a path of its own")
			}
			owners[p] = spec.Name
		}
	}
}

// checkRedirects refuses redirects that lead in a circle.
func (l *loader) checkRedirects(m *Manifest) {
	specs := m.Specs()
	next := func(host string) string {
		to, _ := api.RedirectOf(specs, host)
		return to
	}
	for i := range m.Services {
		s := &m.Services[i]
		for _, r := range s.Spec.Redirects {
			way := hostname.Loop(r.From, next)
			if way != "" && l.services.HiddenHosts {
				way = "their names come from the environment"
			}
			if way != "" {
				l.Problem(s.node.Get("redirects"), "service %s: redirects lead in a circle: %s", s.Spec.Name,
					way).Hint("let one of the hosts answer: write it under domain")
				return
			}
		}
	}
}

// CheckHost returns why a name is not valid under domain in the form that the rack stores, or nil.
func CheckHost(name string) error {
	stored, err := hostname.Parse(name)
	switch {
	case err != nil:
		return api.Errorf(api.CodeInvalid, "%s is not a host name: %v", tree.Short(name), err)
	case stored != name:
		return api.Errorf(api.CodeInvalid, "%s is not a host name as the rack stores it; write %s", tree.Short(name), stored)
	}
	return nil
}
