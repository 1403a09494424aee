package machines

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// Add lets machines join the rack as nodes, and if asked also as servers.
func (o *Operator) Add(ctx context.Context, j Joining, servers bool) (Installed, error) {
	hosts, network, err := j.parse()
	if err == nil {
		err = o.connect(ctx)
	}
	if err != nil {
		return Installed{}, err
	}
	rack, err := o.members(ctx)
	if err != nil {
		return Installed{}, err
	}
	leader, err := leaderOf(rack)
	if err != nil {
		return Installed{}, err
	}
	info, err := o.rack.Rack(ctx)
	if err != nil {
		return Installed{}, err
	}
	o.checks, o.accept = checkFlags(info), j.Accept
	var all []newcomer
	err = o.step("Checking "+shell.Count(len(hosts), "machine"), func() error {
		toward, _ := netip.ParseAddr(hostOf(leader.Addr)) // if it is a name, the default route decides
		if all, err = o.meet(ctx, hosts, network, toward, o.rack.CA()); err != nil {
			return err
		}
		for i := range all {
			all[i].serves = servers || all[i].server.ID != ""
		}
		return checkDistinct(all, rack)
	})
	if err != nil {
		return Installed{}, err
	}
	if o.comesFromOutside(rack) {
		faceOutside(ctx, all)
	}
	in := newcomers{Joining: j, all: all, version: leader.Version}
	parcels, goOn, err := o.approve(ctx, in)
	if err == nil && goOn {
		err = o.prepare(ctx, in, parcels)
	}
	if err != nil || !goOn {
		return Installed{}, err
	}
	done, err := o.admit(ctx, all, j.Encrypt)
	if err == nil {
		o.keep(ctx, parcels)
		err = o.rememberOutside(ctx, all)
	}
	return done, err
}

// comesFromOutside reports whether this computer reaches the rack at an address that no server has in it.
func (o *Operator) comesFromOutside(rack fleet) bool {
	conf, _ := o.LoadConfig() // it has connected with that
	_, login, _ := o.ChooseRack(conf)
	host := hostOf(login.Addr)
	addr, _ := netip.ParseAddr(host)
	inside := func(m member) bool { return m.server != nil && hostOf(m.server.Addr) == host }
	return host != "localhost" && !addr.IsLoopback() && !slices.ContainsFunc(rack, inside)
}

// rememberOutside adds the second addresses of new servers to the login. The rack tells only the first ones.
func (o *Operator) rememberOutside(ctx context.Context, all []newcomer) error {
	outside := slices.DeleteFunc(slices.Clone(all), func(n newcomer) bool { return !n.outside })
	if len(outside) == 0 {
		return nil
	}
	conf, err := o.LoadConfig()
	name, login, _ := o.ChooseRack(conf)
	if err != nil || name == "" {
		return err
	}
	ways, err := o.ways(ctx, outside, "")
	if err != nil {
		return err
	}
	for _, addr := range ways[0] {
		if addr != login.Addr && !slices.Contains(login.Others, addr) {
			login.Others = append(login.Others, addr)
		}
	}
	saved := conf.Racks[name]
	saved.Others = login.Others
	conf.Racks[name] = saved
	return o.SaveConfig(conf)
}

// leaderOf returns the leader of a rack that other machines can join.
func leaderOf(rack fleet) (*api.Server, error) {
	i := slices.IndexFunc(rack, func(m member) bool { return m.server != nil && m.server.Leader })
	if i < 0 {
		return nil, api.Errorf(api.CodeUnavailable, "the rack has no leader now; see: slipway rack servers")
	}
	if addr, err := netip.ParseAddr(hostOf(rack[i].server.Addr)); err == nil && addr.IsLoopback() {
		return nil, api.Errorf(api.CodeConflict, "this rack is for one machine: its server listens only at %s; "+
			"for several, create one with: slipway rack install", addr)
	}
	return rack[i].server, nil
}

// meet gets the facts of new machines, and checks that they can come into the rack with the CAs in trust.
func (o *Operator) meet(
	ctx context.Context, hosts []Host, network netip.Prefix, toward netip.Addr, trust string,
) ([]newcomer, error) {
	all := make([]newcomer, len(hosts))
	return all, each(len(hosts), func(i int) error {
		f, err := o.probe(ctx, hosts[i], toward)
		if err == nil {
			err = checkFit(&f, trust)
		}
		if err == nil {
			all[i].facts = &f
			all[i].addr, err = address(&f, network, false)
		}
		return err
	})
}

// prepare installs the package on the machines that lack it, and checks them. Those that have kept their data start
// at once, because a server needs the others for that.
func (o *Operator) prepare(ctx context.Context, in newcomers, parcels []parcel) error {
	bare, version := slices.DeleteFunc(slices.Clone(in.all), func(n newcomer) bool { return !n.bare() }), in.version
	if len(bare) == 0 {
		return nil
	}
	has, err := o.deliver(ctx, parcels)
	if err != nil {
		return err
	}
	if version != "" && has != version {
		return api.Errorf(api.CodeConflict, "the package has version %s, and the rack runs %s; name the package of the rack "+
			"with --package, or first upgrade it: slipway rack upgrade --package FILE", has, version)
	}
	err = o.step("Installing it", func() error {
		return each(len(parcels), func(i int) error {
			p := parcels[i]
			install := installScript.with("name", p.remoteName()).with("version", has).with("dir", in.dirOf(p.to))
			_, err := o.ssh.run(ctx, p.to.host, install, nil)
			return err
		})
	})
	if err != nil {
		return err
	}
	if err := o.checkAll(ctx, bare); err != nil {
		return err
	}
	return each(len(bare), func(i int) (err error) {
		if bare[i].member() {
			_, err = o.ssh.run(ctx, bare[i].host, reviveScript, nil)
		}
		return err
	})
}

// checkAll runs slipwayd check on machines, and prints each warning once.
func (o *Operator) checkAll(ctx context.Context, all []newcomer) error {
	found := make([][]string, len(all))
	err := o.step("Checking kernels, disks, ports and firewalls", func() error {
		return each(len(all), func(i int) error {
			for _, role := range all[i].roles() {
				warnings, err := o.check(ctx, all[i], "--role "+role)
				found[i] = append(warnings, found[i]...) // a node needs more of a firewall than a server
				if err != nil {
					return err
				}
			}
			return nil
		})
	})
	o.warn(all, found)
	return err
}

// warn prints what the checks of some machines have found, unless this command has warned of that before.
func (o *Operator) warn(all []newcomer, found [][]string) {
	if o.warned == nil {
		o.warned = map[string]bool{}
	}
	for _, line := range mergeWarnings(all, found, o.warned) {
		o.Say("WARNING: %s", shell.OneLine(line))
	}
}

func (o *Operator) check(ctx context.Context, n newcomer, flags string) (warnings []string, err error) {
	a, err := o.ssh.run(ctx, n.host, checkScript.with("flags", flags+o.checks), nil)
	if err != nil {
		return nil, err
	}
	return judgeReport(n.facts, a.text("report"), o.accept)
}

// admit lets machines join, one after the other, and waits for each.
func (o *Operator) admit(ctx context.Context, all []newcomer, encrypt string) (Installed, error) {
	info, err := o.rack.Rack(ctx)
	if err != nil {
		return Installed{}, err
	}
	if encrypt == "on" {
		if err := o.encrypt(ctx); err != nil {
			return Installed{}, err
		}
	}
	done := Installed{Rack: info.Name, Domain: info.Domain}
	for _, n := range all {
		what := "a node"
		if n.serves {
			what = "a server and a node"
		}
		var warnings []string
		err := o.Step(fmt.Sprintf("Making %s %s", n.host, what), func() (_ string, err error) {
			if warnings, err = o.joinAll(ctx, n, info); err != nil {
				return "", err
			}
			return "at " + n.addr.String(), o.welcome(ctx, n)
		})
		o.warn([]newcomer{n}, [][]string{warnings})
		if err != nil {
			return done, err
		}
		done.Machines = append(done.Machines, o.describe(ctx, n))
	}
	o.warnOfFlags(ctx)
	o.LearnServers(ctx)
	if err := o.checkPaths(ctx, done.Machines); err != nil {
		return done, err
	}
	return done, o.checkEncryption(ctx)
}

// warnOfFlags names a node whose router has flags of its own. New nodes get only the settings of the rack.
func (o *Operator) warnOfFlags(ctx context.Context) {
	nodes, _ := o.rack.Nodes(ctx) // the machines have joined all the same
	for _, n := range nodes {
		if flags := n.Attributes[api.AttributeRouterFlags]; flags != "" {
			o.Say("WARNING: node %s has %s, and a new node does not get that; to give it to all, write it under "+
				"settings in a file, see: slipway rack apply --help", n.Name, shell.OneLine(flags))
			return
		}
	}
}

// joinTokenLife is how long the token of a machine is valid if an interruption keeps it from being deleted.
const joinTokenLife = 30 * time.Minute

// joinAll lets a machine join in each of its roles. It returns the warnings of the checks, which now know the way to
// the servers.
func (o *Operator) joinAll(ctx context.Context, n newcomer, info api.RackInfo) (warnings []string, err error) {
	for _, role := range n.roles() {
		rack, err := o.current(ctx)
		if err != nil {
			return warnings, err
		}
		var servers []string
		checks := "--role " + role
		for _, m := range rack {
			if m.votes() {
				servers, checks = append(servers, m.server.Addr), checks+" --peer "+m.server.Addr
			}
		}
		found, err := o.check(ctx, n, checks)
		warnings = append(found, warnings...)
		if err == nil {
			err = o.join(ctx, n, role, info, servers)
		}
		if err != nil {
			return warnings, err
		}
	}
	return warnings, nil
}

// join runs slipwayd join with a token that is made for this. The tokens that others join with stay valid.
func (o *Operator) join(ctx context.Context, n newcomer, role string, info api.RackInfo, servers []string) error {
	flags := fmt.Sprintf("--role %s %s --http %d --https %d", role, n.addressFlags(role), info.HTTPPort, info.HTTPSPort)
	if role == "server" {
		flags += " --domain " + info.Domain
	}
	flags += " " + strings.Join(servers, " ")
	token, secret, err := o.rack.CreateToken(ctx, client.NewToken{
		Name: fmt.Sprintf("join-%s-%.6s", n.addr, strings.ToLower(rand.Text())), Role: "join-" + role, Life: joinTokenLife,
	})
	if err != nil {
		return fmt.Errorf("create a join token for %s: %w", n.host, err)
	}
	_, err = o.ssh.run(ctx, n.host, joinScript.with("flags", flags), strings.NewReader(secret+"\n"))
	if api.CodeOf(err) == api.CodeUnavailable || ctx.Err() != nil {
		return err // the machine may go on, and need the token
	}
	deleted := o.ask(ctx, func(ctx context.Context) error { return o.rack.DeleteToken(ctx, token.ID) })
	if api.CodeOf(deleted) == api.CodeNotFound {
		deleted = nil
	}
	return errors.Join(o.journal(ctx, n.host, err), deleted)
}

// welcome waits until the rack has a machine in all its roles, and notes how ssh reaches it.
func (o *Operator) welcome(ctx context.Context, n newcomer) error {
	f, err := o.probe(ctx, n.host, netip.Addr{})
	if err != nil {
		return err
	}
	err = o.await(ctx, func(ctx context.Context) (string, error) {
		rack, err := o.members(ctx)
		if err != nil {
			return "", err
		}
		for _, id := range []string{f.node.ID, f.server.ID} {
			if m, err := rack.find(id); id != "" && err != nil {
				return "the rack does not have it", nil
			} else if err == nil && m.missing() != "" {
				return m.missing(), nil
			}
		}
		return "", nil
	})
	if err != nil {
		return o.journal(ctx, n.host, late(err, string(n.host)+" has not joined",
			"if you have removed it from the rack before, clean it first, see docs/rack/operate.md"))
	}
	return o.change(ctx, api.NodeID(f.node.ID), client.NodeChange{Label: map[string]string{sshLabel: string(n.host)}})
}

func (o *Operator) describe(ctx context.Context, n newcomer) Machine {
	m := Machine{Host: n.host, Addr: n.addr.String(), Public: n.addr.String(), Server: n.serves}
	r, _ := o.ssh.route(ctx, n.host) // known since the first script
	outer, _ := netip.ParseAddr(r.hostname)
	for _, addr := range []netip.Addr{n.addr, n.reached, outer} {
		if addr.Is4() && public(addr) {
			m.Public = addr.String()
			break
		}
	}
	return m
}
