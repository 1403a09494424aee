package manifest

import (
	"slipway/api"
	"slipway/manifest/internal/tree"
)

// hostUsers reads whether a service runs in a user namespace. One that asks for it goes only to nodes that have them.
func (l *loader) hostUsers(spec *api.ServiceSpec, n *tree.Node) {
	if n == nil {
		return
	}
	own := n.Flag(false)
	if why := spec.NeedsHostUsers(); own && why != "" {
		l.Problem(n, "service %s cannot run in a user namespace, because %s", spec.Name, why).
			Hint("remove disableHostUsers")
	}
	spec.Security.DisableHostUsers = &own
	if own {
		spec.Constraints = append(spec.Constraints,
			api.Constraint{Attribute: "node." + api.AttributeUserNamespaces, Operator: "=", Value: "true"})
	}
}
