package service

import (
	"slices"

	"slipway/api"
	"slipway/manifest/internal/tree"
)

// replacement reads whether a new copy may start beside the old one, and what it must prove before it is ready.
func (l *Loader) replacement(spec *api.ServiceSpec, n *tree.Node) {
	overlap, watch := n.Get("deployment", "overlap"), n.Get("deployment", "watch")
	if overlap.Flag(false) && (spec.Singleton || n.Get("stateful").Flag(false)) {
		l.Problem(overlap, "service %s asks for an overlap, but a singleton or stateful copy never runs beside the old one",
			spec.Name).Hint("remove one of the two")
	}
	if policy := n.Get("podManagementPolicy"); policy.String("") == "OrderedReady" {
		l.NotActing(policy.Path)
		l.Instead(policy.Path, "new copies start at the same time, as with Parallel")
	}
	lease := n.Get("lease")
	if lease != nil && !spec.Singleton {
		l.Problem(lease, "service %s sets lease, but only a singleton has one", spec.Name).
			Hint("add singleton: true, or remove lease")
	}
	spec.NoLease = !lease.Flag(true)
	spec.Overlap, spec.Watch = overlap.Flag(false), watch.Seconds(0)
	spec.Health.Ports = n.Get("health", "ports").Flag(true) && !spec.Health.Disabled &&
		slices.ContainsFunc(spec.Ports, func(p api.Port) bool { return p.Scheme == api.SchemeTCP })
}
