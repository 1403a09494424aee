package manifest

import (
	"slices"
	"strings"

	"slipway/api"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// The limits of the names of one service.
const (
	aliasesMax     = 32
	hostsMax       = 256
	searchesMax    = 5 // older resolvers read six, and the first is the app's
	nameserversMax = 2 // resolvers read three, and the first is the rack's
)

// names reads by which names the services reach each other, and how they resolve others. It needs all services and
// resources.
func (l *loader) names(m *Manifest) {
	for i := range m.Services {
		s := &m.Services[i]
		n := s.node
		l.aliases(m, s, l.atMost(n.Get("aliases"), aliasesMax))
		l.hostLines(s, n.Get("hosts"))
		l.dnsConfig(s, n.Get("dnsConfig"))
		s.Spec.Hostname = n.Get("hostname").String("")
		l.serviceLinks(m, s)
	}
	for _, r := range m.Resources {
		if r.Service != nil {
			l.aliases(m, r.Service, l.atMost(r.node.Get("aliases"), aliasesMax))
		}
	}
	searchAliases(m)
}

// atMost returns the items of a list, and refuses more than a limit.
func (l *loader) atMost(n *tree.Node, limit int) []*tree.Node {
	items := n.Elements()
	if len(items) > limit {
		l.Problem(n, "%s has %d entries, the limit is %d", n.Path, len(items), limit)
		return items[:limit]
	}
	return items
}

// aliases reads more names of a service. Several services may have the same one, as in Compose.
func (l *loader) aliases(m *Manifest, s *Service, items []*tree.Node) {
	for _, item := range items {
		switch name := strings.ToLower(item.String("")); {
		case name == string(s.Spec.Name) || slices.Contains(s.Spec.Aliases, name):
		case m.has(name),
			slices.ContainsFunc(m.Resources, func(r Resource) bool { return string(r.StoredName().Service()) == name }):
			l.Problem(item, "service %s: alias %s is the name of another service", s.Spec.Name, tree.Quote(item.Source)).
				Hint("choose another one")
		default:
			s.Spec.Aliases = append(s.Spec.Aliases, name)
		}
	}
}

// hostLines reads the lines of /etc/hosts.
func (l *loader) hostLines(s *Service, n *tree.Node) {
	if len(n.Entries()) > hostsMax {
		l.Problem(n, "%s has %d entries, the limit is %d", n.Path, len(n.Entries()), hostsMax)
		return
	}
	for _, f := range n.Entries() {
		if !values.LooseHost(f.Name) || !f.Value.Is(tree.Scalar) {
			l.Problem(f.Value, "service %s: %s under hosts must be a host name with an address", s.Spec.Name,
				tree.Quote(f.Name)).Hint("write it as db.example: 10.0.0.1")
		}
	}
	s.Spec.Hosts = n.Texts()
}

func (l *loader) dnsConfig(s *Service, n *tree.Node) {
	var c api.DNSConfig
	if ndots := n.Get("ndots").Number(-1); ndots >= 0 {
		c.Ndots = &ndots
	}
	for _, item := range l.atMost(n.Get("searches"), searchesMax) {
		c.Searches = append(c.Searches, item.String(""))
	}
	for _, item := range l.atMost(n.Get("nameservers"), nameserversMax) {
		c.Nameservers = append(c.Nameservers, item.String(""))
	}
	if c.Ndots != nil || c.Searches != nil || c.Nameservers != nil {
		s.Spec.DNS = &c
	}
}

// serviceLinks reads the services whose URL a service gets.
func (l *loader) serviceLinks(m *Manifest, s *Service) {
	for _, item := range s.node.Get("links").Elements() {
		switch to := m.service(api.ServiceName(item.String(""))); {
		case to == nil: // see checkService
		case to.Spec.Port.Number == 0:
			l.Warn(item, "service %s links to %s, which has no port, and so no URL", s.Spec.Name, to.Spec.Name).
				Hint("give it a port, or remove the link")
		default:
			s.Spec.Links = append(s.Spec.Links, api.ServiceLink{Service: to.Spec.Name, Port: to.Spec.Port,
				Routed: to.Spec.Routed()})
		}
	}
}

// searchAliases makes sure that aliases with several dots resolve: a resolver looks for a name in the domain of the app
// first only if it has fewer dots than ndots.
func searchAliases(m *Manifest) {
	dots := 0
	for s := range m.all() {
		for _, alias := range s.Spec.Aliases {
			dots = max(dots, strings.Count(alias, "."))
		}
	}
	if dots < api.NdotsDefault {
		return
	}
	for i := range m.Services {
		spec := &m.Services[i].Spec
		if spec.DNS == nil {
			spec.DNS = &api.DNSConfig{}
		}
		if spec.DNS.Ndots == nil {
			spec.DNS.Ndots = new(dots + 1)
		}
	}
}
