package machines

import (
	"context"
	"fmt"
	"slices"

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
	hosts, err := reach.hosts(all)
	if err != nil {
		return err
	}
	parcels, version, err := o.stage(ctx, all, hosts)
	if err != nil || len(parcels) == 0 {
		return err
	}
	if err := backUp(); err != nil {
		return err
	}
	for {
		if all, err = o.current(ctx); err != nil {
			return err
		}
		m, ok := all.nextUpgrade(parcels, version)
		if !ok {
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

// stage checks the machines, and sends the package to those that need it. It returns their packages by ID, and the
// version. It restarts nothing.
func (o *Operator) stage(ctx context.Context, all fleet, hosts map[string]Host) (map[string]parcel, string, error) {
	some := slices.DeleteFunc(slices.Clone(all), func(m member) bool { return hosts[m.id()] == "" })
	if len(some) == 0 {
		return nil, "", shell.Usage("--skip leaves no machine")
	}
	found, err := o.visit(ctx, some, hosts)
	if err != nil {
		return nil, "", err
	}
	parcels, err := o.parcels(found)
	if err != nil {
		return nil, "", err
	}
	version, err := o.deliver(ctx, parcels[:1]) // only the package knows its version, and it has to run for that
	if err == nil {
		err = all.checkVersion(version)
	}
	if err == nil && !some[0].awaitsUpgrade(version) {
		_, err = o.ssh.run(ctx, found[0].host, cleanScript, nil)
	}
	if err != nil {
		return nil, "", err
	}
	due, others := map[string]parcel{}, []parcel(nil)
	for i, m := range some {
		if !m.awaitsUpgrade(version) {
			o.Say("%s runs this version already.", shell.OneLine(m.name()))
			continue
		}
		due[m.id()] = parcels[i]
		if i > 0 {
			others = append(others, parcels[i])
		}
	}
	if len(others) == 0 {
		return due, version, nil
	}
	same, err := o.deliver(ctx, others)
	if err == nil && same != version {
		err = mixed(version, same)
	}
	return due, version, err
}

func (o *Operator) upgradeOne(ctx context.Context, m member, p parcel, version string) error {
	began := o.Now()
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
			"the upgrade stops here; repair the machine and type the command again, or go back, see docs/upgrade.md"))
	})
}
