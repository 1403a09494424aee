package machines

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"slipway/api"
	"slipway/cmd/slipway/shell"
	"slipway/internal/lease"
)

// warnOfLeases says what would stop if one of the servers that are about to restart stayed away for too long.
func (o *Operator) warnOfLeases(ctx context.Context, due func(member) bool) error {
	u, err := o.rack.PlanUpgrade(ctx)
	if err != nil {
		return err
	}
	all := group(u.Servers, u.Nodes)
	if len(u.Nodes) < 2 || !all.losesLeader(due) {
		return nil
	}
	risks, err := o.rack.Risks(ctx)
	if err != nil {
		return err
	}
	if text := leaseWarning(all, risks); text != "" {
		o.Say("%s", shell.OneLine(text))
	}
	return nil
}

func (all fleet) voters() int {
	return count(all, func(m member) bool { return m.server != nil && m.server.Voter })
}

// losesLeader reports whether the rack has no leader while one of the machines that are due restarts.
func (all fleet) losesLeader(due func(member) bool) bool {
	return all.voters() <= 2 && slices.ContainsFunc(all, func(m member) bool { return m.votes() && due(m) })
}

// leaseWarning names what stops if a rack has no leader for too long; "" for nothing.
func leaseWarning(all fleet, risks []api.Risk) string {
	var names []string
	for _, r := range risks {
		names = append(names, r.Leased...)
	}
	slices.Sort(names)
	what, limit := strings.Join(slices.Compact(names), ", "), "a minute"
	if what == "" {
		return ""
	}
	if all.voters() == 1 {
		limit = fmt.Sprintf("%.0f minutes", lease.Extended.Minutes())
	}
	return fmt.Sprintf("The rack has no leader while a server restarts. If that takes longer than %s, these will stop: %s.",
		limit, what)
}
