package manifest

import (
	"slices"

	"slipway/api"
	"slipway/manifest/internal/tree"
)

// allowMax limits the apps in one list.
const allowMax = 256

// callers reads which other apps may call the services and resources.
func (l *loader) callers(m *Manifest) {
	for i := range m.Services {
		l.allow(&m.Services[i].Spec, m.Services[i].node.Child("allow"))
	}
	for _, r := range m.Resources {
		switch n := r.node.Child("allow"); {
		case r.Service != nil:
			l.allow(&r.Service.Spec, n)
		case n != nil:
			l.Warn(n, "resource %s: allow has no effect, because the rack does not run it", tree.Short(string(r.Name))).
				Lost = true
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
				Hint("list whole apps, as in allow: [shop]; without allow, all apps may call")
			continue
		}
		s.Allow = append(s.Allow, api.AppName(name))
	}
	slices.Sort(s.Allow)
	s.Allow = slices.Compact(s.Allow)
}
