package agent

import (
	"net/netip"
	"slices"

	"slipway/agent/network"
	"slipway/api"
)

// caller is a process that reaches the services of its app at their steady addresses.
type caller struct {
	app      api.AppName
	resolver bool
	has      network.Translation // in its namespace, as far as this agent knows
}

// callerOf returns nil for a process that gets real addresses: a database, and one that may change its own firewall.
func callerOf(a *api.Assignment) *caller {
	if a.Spec.Resource != "" || a.Spec.Privileged || slices.ContainsFunc(a.Spec.Security.CapabilitiesAdd,
		func(name string) bool { return name == "NET_ADMIN" || name == "CAP_NET_ADMIN" || name == "ALL" }) {
		return nil
	}
	return &caller{app: a.App, resolver: a.Spec.Docker != ""}
}

// steadyNames has the processes behind each steady address of an app.
type steadyNames map[netip.Addr][]netip.AddrPort

// steadyByApp returns the steady addresses among the names of a rack, for some apps.
func steadyByApp(names map[string][]netip.AddrPort, apps map[api.AppName]steadyNames) {
	for key, value := range names {
		if k, ok := api.SteadyOf(key); ok && len(value) == 1 && apps[k.App] != nil {
			apps[k.App][value[0].Addr()] = names[string(k.Service)+"."+string(k.App)]
		}
	}
}

func steadyOf(names map[string][]netip.AddrPort, app api.AppName) steadyNames {
	one := map[api.AppName]steadyNames{app: {}}
	steadyByApp(names, one)
	return one[app]
}

// translationFor returns where the steady addresses lead for a caller. Each stays with its process while that is
// listed.
func (c *caller) translationFor(names steadyNames) network.Translation {
	t := network.Translation{Resolver: c.resolver, Steady: map[netip.Addr]netip.Addr{}}
	for steady, copies := range names {
		to := c.has.Steady[steady]
		if !slices.ContainsFunc(copies, func(at netip.AddrPort) bool { return at.Addr() == to }) {
			to = netip.Addr{}
			if len(copies) > 0 {
				to = copies[0].Addr()
			}
		}
		t.Steady[steady] = to
	}
	return t
}

// steadyAll brings the translations of all processes up to the names of the rack. That comes before DNS answers these.
func (l *localNames) steadyAll() {
	apps := map[api.AppName]steadyNames{}
	for _, c := range l.callers {
		apps[c.app] = steadyNames{}
	}
	steadyByApp(l.rack, apps)
	for id, c := range l.callers {
		l.steady(id, apps[c.app], false)
	}
}

// steady brings the translation of one process up to date. If that fails, DNS gives it real addresses, until it works
// with the next change of names.
func (l *localNames) steady(id api.ProcessID, names steadyNames, first bool) {
	c, local := l.callers[id], l.processes[id]
	t := c.translationFor(names)
	if l.translate == nil || t.Equal(c.has) {
		return
	}
	c.has, local.Steady = t, c.app
	if err := l.translate(id, t, first); err != nil {
		l.log.Warn("steady addresses not set", "process", id, "err", err)
		c.has, local.Steady = network.Translation{}, ""
	}
	l.processes[id] = local
}
