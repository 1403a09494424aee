package machines

import (
	"context"

	"slipway/api"
)

// traffic says which floating address or DNS name still leads clients to a machine; "" for none. With downtime, those
// that cannot lead elsewhere do not count.
func (r *round) traffic(ctx context.Context, m member) (string, error) {
	info, err := r.rack.Node(ctx, m.id())
	return firstTraffic(info.Traffic, func(t api.NodeTraffic) bool { return !t.Stays || !r.Downtime }), err
}

// checkTraffic returns an error if clients would keep coming to a machine while it reboots.
func (r *round) checkTraffic(ctx context.Context, m member) error {
	info, err := r.rack.Node(ctx, m.id())
	if why := firstTraffic(info.Traffic, func(t api.NodeTraffic) bool { return t.Stays }); why != "" {
		return api.Errorf(api.CodeConflict, "clients would keep coming to %s while it reboots, by %s; see: slipway rack addresses, "+
			"or accept that with --allow-downtime", m.name(), why)
	}
	return err
}

func firstTraffic(list []api.NodeTraffic, counts func(api.NodeTraffic) bool) string {
	for _, t := range list {
		if counts(t) {
			return t.Address + ": " + t.Reason
		}
	}
	return ""
}
