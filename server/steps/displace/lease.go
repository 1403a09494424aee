package displace

import (
	"fmt"
	"slices"
	"time"

	"slipway/api"
	"slipway/internal/lease"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// leaseEnded reports whether an exclusive process has certainly ended.
func (p *pass) leaseEnded(n *api.Node, q *api.Process) bool {
	return !isUnleased(p.v, n, q) && p.v.Rack().LeasesExtended.IsZero() && p.silentFor(n, lease.Wait)
}

// isUnleased reports whether an exclusive process on a silent node has no lease that would end it. It is given up only
// if its app is deleted.
func isUnleased(v *state.View, n *api.Node, q *api.Process) bool {
	a, ok := v.App(q.App)
	return ok && !a.Deleting && slices.Contains(n.Outage.Unleased, q.ID)
}

// endLeaseExtension records that no node can hold an extended lease any more.
func (p *pass) endLeaseExtension() {
	if since := p.v.Rack().LeasesExtended; !since.IsZero() && p.reached(extensionEnd(p.in, since)) {
		p.cmds = append(p.cmds, state.EndLeaseExtension{Since: since})
	}
}

// extensionEnd returns when the extended leases have expired. The time for which the server was away does not count,
// because its clock may have been set in the meantime.
func extensionEnd(in steps.Input, since time.Time) time.Time {
	return in.Since(in.Past(since)).Add(lease.ExtendedWait)
}

// AwaitedLease says why a singleton on a silent node is not replaced yet, and until when; "" if it has no such copy.
func AwaitedLease(v *state.View, in steps.Input, key api.ServiceKey) string {
	for q := range v.LiveOf(key) {
		n, ok := v.Node(q.Node)
		if !ok || n.Outage == nil || q.Kind != api.KindService || !v.Exclusive(q) {
			continue
		}
		why := fmt.Sprintf("the previous copy of a singleton may still run on node %s, which does not answer", n.Name)
		if isUnleased(v, n, q) || n.Outdated() {
			return why + "; start the node, or remove it: slipway nodes remove " + string(n.ID)
		}
		end, kind := silentSince(in, n).Add(lease.Wait), "lease"
		if since := v.Rack().LeasesExtended; !since.IsZero() {
			end, kind = steps.Later(end, extensionEnd(in, since)), "lease was extended while the server was away, and"
		}
		return fmt.Sprintf("%s; its %s ends by %s", why, kind, api.FormatMoment(end.Truncate(time.Minute).Add(time.Minute)))
	}
	return ""
}
