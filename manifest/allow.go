package manifest

import (
	"slices"

	"slipway/api"
	"slipway/manifest/internal/tree"
)

// allowMax limits the apps in one list.
const allowMax = 256

// callers reads who may call the services and resources.
func (l *loader) callers(m *Manifest) {
	for i := range m.Services {
		s := &m.Services[i]
		l.allow(&s.Spec, s.node.Child("allow"))
		l.networks(&s.Spec, s.node)
		l.checkIsolated(m, s)
	}
	for _, r := range m.Resources {
		switch n := r.node.Child("allow"); {
		case r.Service != nil:
			l.allow(&r.Service.Spec, n)
			l.networks(&r.Service.Spec, r.node)
		case n != nil:
			l.Warn(n, "resource %s: allow has no effect, because the rack does not run it", tree.Short(string(r.Name))).
				Lost = true
		}
	}
}

// networks reads which services of its own app a service connects with, and whether it reaches anything else.
func (l *loader) networks(s *api.ServiceSpec, n *tree.Node) {
	for _, item := range l.atMost(n.Get("networks"), allowMax) {
		s.Networks = append(s.Networks, item.String(""))
	}
	slices.Sort(s.Networks)
	s.Networks, s.Isolated = slices.Compact(s.Networks), n.Get("isolated").Flag(false)
}

// checkIsolated refuses an isolated service that links to a resource which it could not reach.
func (l *loader) checkIsolated(m *Manifest, s *Service) {
	for _, r := range m.Resources {
		links := slices.ContainsFunc(s.Links, func(link Link) bool { return link.Resource == r.Name })
		if s.Spec.Isolated && links && (r.Given || r.Hidden || r.Managed != "") {
			l.Problem(s.node.Get("isolated"), "service %s is isolated, so it cannot reach resource %s, which is outside its app",
				s.Spec.Name, tree.Short(string(r.Name))).
				Hint("remove isolated; in a Compose file, add the service to a network that is not internal")
		}
	}
}

// allow closes a service to all apps but those of a list.
func (l *loader) allow(s *api.ServiceSpec, n *tree.Node) {
	if n == nil {
		return
	}
	if n.Is(tree.Nothing) { // as with other keys it would mean that there is none, and so the opposite
		l.Problem(n, "%s has no value", n.Path).Hint("write allow: [] to close it to all other apps")
	}
	s.Closed = true
	for _, item := range l.atMost(n, allowMax) {
		name := item.String("")
		if api.CheckName("app", name) != nil {
			l.Problem(item, "%s has %s, which is not the name of an app", n.Path, tree.Quote(tree.Source(item))).
				Hint("list whole apps, as in allow: [shop]")
			continue
		}
		s.Allow = append(s.Allow, api.AppName(name))
	}
	slices.Sort(s.Allow)
	s.Allow = slices.Compact(s.Allow)
}
