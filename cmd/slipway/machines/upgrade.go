package machines

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

// Upgrade installs a package on one machine after the other, and stops at the first that does not work with it. It
// calls backUp before it changes any.
func (o *Operator) Upgrade(ctx context.Context, reach Reach, backUp func() error) error {
	if err := o.connect(ctx); err != nil {
		return err
	}
	all, err := o.members(ctx)
	if err != nil {
		return err
	}
	hosts, err := o.hostsOf(ctx, reach, all)
	if err != nil {
		return err
	}
	staged, err := o.stage(ctx, all, hosts)
	parcels, version := staged.due, staged.version
	if err == nil {
		err = o.warnOfLeases(ctx, func(m member) bool { return parcels[m.id()].to != nil })
	}
	if err == nil && len(parcels) > 0 {
		err = backUp()
	}
	if err != nil {
		return err
	}
	for {
		if all, err = o.current(ctx); err != nil {
			return err
		}
		m, ok := all.nextUpgrade(parcels, version)
		if !ok {
			if leader, err := leaderOf(all); err == nil && leader.Version == version {
				o.keep(ctx, staged.all)
			}
			return nil
		}
		if err := all.mayStop(m); err != nil {
			return err
		}
		if err := o.upgradeOne(ctx, m, parcels[m.id()], version); err != nil {
			return err
		}
		delete(parcels, m.id())
	}
}

// staged has the packages of an upgrade: for all machines, and by ID for those that need theirs.
type staged struct {
	version string
	all     []parcel
	due     map[string]parcel
}

// stage checks the machines, and sends the package to those that need it. It restarts nothing.
func (o *Operator) stage(ctx context.Context, all fleet, hosts map[string]Host) (s staged, err error) {
	some := slices.DeleteFunc(slices.Clone(all), func(m member) bool { return hosts[m.id()] == "" })
	if len(some) == 0 {
		return s, shell.Usage("--skip leaves no machine")
	}
	found, err := o.visit(ctx, some, hosts)
	if err == nil {
		s.all, err = o.parcels(found)
	}
	if err == nil {
		s.version, err = o.deliver(ctx, s.all[:1]) // only the package knows its version, and it has to run for that
	}
	if err == nil {
		err = all.checkVersion(s.version)
	}
	if err == nil && !some[0].awaitsUpgrade(s.version) {
		_, err = o.ssh.run(ctx, found[0].host, cleanScript, nil)
	}
	if err != nil {
		return s, err
	}
	s.due = map[string]parcel{}
	var others []parcel
	for i, m := range some {
		if !m.awaitsUpgrade(s.version) {
			o.Say("%s runs this version already.", shell.OneLine(m.name()))
			continue
		}
		s.due[m.id()] = s.all[i]
		if i > 0 {
			others = append(others, s.all[i])
		}
	}
	if len(others) == 0 {
		return s, nil
	}
	same, err := o.deliver(ctx, others)
	if err == nil && same != s.version {
		err = mixed(s.version, same)
	}
	return s, err
}

func (o *Operator) upgradeOne(ctx context.Context, m member, p parcel, version string) error {
	began, before := o.Now(), o.copiesOn(ctx, m)
	defer func() { o.nameLost(ctx, m, before) }()
	return o.Step(shell.OneLine("Upgrading "+m.name()), func() (string, error) {
		_, err := o.ssh.run(ctx, p.to.host, upgradeScript.with("name", p.remoteName()).with("version", version), nil)
		if err != nil {
			return "", err
		}
		err = o.awaitBack(ctx, m.id(), p.to.host, func(m member, _ *facts) string {
			if has, behind := m.other(version); behind {
				return "it still runs version " + has
			}
			return ""
		})
		return shell.Elapsed(began, o.Now()), o.journal(ctx, p.to.host, late(err,
			fmt.Sprintf("%s (%s) does not work with version %s", m.name(), p.to.host, version),
			"the upgrade stops here; repair the machine and run the command again, or go back, see docs/rack/upgrade.md"))
	})
}

// copiesOn returns the ready copies of services on a machine; none if the rack does not say.
func (o *Operator) copiesOn(ctx context.Context, m member) []api.ProcessInfo {
	if m.node == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, reachMax)
	defer cancel()
	info, _ := o.rack.Node(ctx, m.id())
	return slices.DeleteFunc(info.Processes, func(p api.ProcessInfo) bool { return p.Kind != api.KindService || !p.Ready })
}

// nameLost names the copies that a machine has had before its upgrade, if the rack has given its node up meanwhile.
func (o *Operator) nameLost(ctx context.Context, m member, before []api.ProcessInfo) {
	if len(before) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, reachMax)
	defer cancel()
	if now, err := o.rack.Node(ctx, m.id()); err != nil || now.Node.Since.Equal(m.node.Since) {
		return
	}
	var names []string
	for _, p := range before {
		names = append(names, fmt.Sprintf("%s/%s", p.App, p.Service))
	}
	slices.Sort(names)
	o.Say("WARNING: %s was away for too long, so the rack has restarted %s", shell.OneLine(m.name()),
		strings.Join(slices.Compact(names), ", "))
}
