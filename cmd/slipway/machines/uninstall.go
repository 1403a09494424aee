package machines

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

// keeping says what becomes of the data of a machine; see uninstallScript.
type keeping string

const keepAll, keepAside, keepNone keeping = "all", "aside", "none"

// Uninstall takes Slipway off machines. It needs no rack. confirm gets a line for each machine before any is changed.
func (o *Operator) Uninstall(ctx context.Context, texts []string, deleteData bool, confirm func([]string) error) error {
	hosts, _, err := Joining{Hosts: texts}.parse()
	if err != nil {
		return err
	}
	found := make([]facts, len(hosts))
	err = o.step("Checking "+shell.Count(len(hosts), "machine"), func() error {
		return each(len(hosts), func(i int) (err error) {
			found[i], err = o.probe(ctx, hosts[i], netip.Addr{})
			return err
		})
	})
	if err != nil {
		return err
	}
	lines, err := describeLeaving(found)
	if err == nil {
		err = confirm(lines)
	}
	if err != nil {
		return err
	}
	if deleteData {
		return o.uninstall(ctx, hosts, keepNone)
	}
	return o.uninstall(ctx, hosts, keepAll)
}

// describeLeaving says what each machine is. Machines of two racks are more likely a slip than meant.
func describeLeaving(all []facts) (lines []string, err error) {
	first := slices.IndexFunc(all, func(f facts) bool { return f.member() })
	for _, f := range all {
		what := "is in no rack"
		switch {
		case f.member() && !sameRack(f.trust, all[first].trust):
			return nil, api.Errorf(api.CodeConflict, "%s and %s belong to different racks; nothing was changed: name the "+
				"machines of one", all[first].host, f.host)
		case f.server.ID != "":
			what = "is a server of the rack for " + shell.OneLine(f.server.flag("domain"))
		case f.node.ID != "":
			what = "is the node " + f.node.ID
		}
		lines = append(lines, fmt.Sprint(f.host, " ", what))
	}
	return lines, nil
}

func (o *Operator) uninstall(ctx context.Context, hosts []Host, keep keeping) error {
	everywhere := func(s script) error {
		return each(len(hosts), func(i int) error {
			_, err := o.ssh.run(ctx, hosts[i], s, nil)
			return err
		})
	}
	return o.step("Uninstalling Slipway from "+shell.Count(len(hosts), "machine"), func() error {
		if err := everywhere(stopServerScript); err != nil {
			return err
		}
		return everywhere(uninstallScript.with("keep", string(keep)))
	})
}

// Clean takes a machine out of the rack, and Slipway off the machine. removeNode is called when ssh has reached it.
func (o *Operator) Clean(ctx context.Context, name string, reach Reach, deleteData bool,
	removeNode func() error) error {
	m, host, err := o.findLeaving(ctx, name, reach)
	if err == nil {
		err = removeNode()
	}
	if err != nil {
		return err
	}
	if m.server != nil {
		o.LearnServers(ctx) // first too, because the login may know only this server
		err = o.step("Removing its server", func() error { return o.rack.RemoveServer(ctx, m.server.ID) })
		if err != nil {
			return fmt.Errorf("%w; then clean it with: slipway rack uninstall %s", err, host)
		}
	}
	keep := keepAside
	if deleteData {
		keep = keepNone
	}
	if err := o.uninstall(ctx, []Host{host}, keep); err != nil {
		return fmt.Errorf("%w\n%s has left the rack, so continue with: slipway rack uninstall %s", err, m.name(), host)
	}
	o.LearnServers(ctx)
	return nil
}

// findLeaving returns a machine that the rack can do without, and that ssh reaches.
func (o *Operator) findLeaving(ctx context.Context, name string, reach Reach) (m member, host Host, err error) {
	if err := o.connect(ctx); err != nil {
		return m, "", err
	}
	all, err := o.members(ctx)
	if err == nil {
		m, err = all.find(name)
	}
	if err != nil {
		return m, "", err
	}
	if m.server != nil && count(all, func(other member) bool { return other.server != nil }) == 1 {
		return m, "", api.Errorf(api.CodeConflict, "%s has the only server of the rack; to end the rack, use: slipway rack "+
			"uninstall HOST...", m.name())
	}
	hosts, err := o.hostsOf(ctx, reach, all)
	if err == nil {
		err = all.mayStop(m)
	}
	if err == nil {
		_, err = o.visit(ctx, fleet{m}, hosts)
	}
	return m, hosts[m.id()], err
}
