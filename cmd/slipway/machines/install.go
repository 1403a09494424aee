package machines

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/mail"
	"net/netip"
	"slices"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// Installing has the flags of an installation.
type Installing struct {
	Joining
	Domain    string
	Processes string // the network of the processes
	Servers   int    // 0 for the usual number
	API       string // HOST:PORT at which this computer reaches the first server; "" to find out
	// Certifier is the CA for the certificates of apps; it has no Email if the user has named none.
	Certifier api.CertificateAuthority
}

// Installed describes a new rack, or the machines that were added to one.
type Installed struct {
	Rack     string    `json:"rack"` // its name on this computer
	Domain   string    `json:"domain"`
	Machines []Machine `json:"machines"`
	// Certifier is the directory of the CA that issues the certificates of apps; "" for none.
	Certifier string `json:"certifier,omitempty"`
}

// Machine is a machine that has come into a rack.
type Machine struct {
	Host   Host   `json:"host"`
	Addr   string `json:"addr"`   // in the rack
	Public string `json:"public"` // for the DNS record; Addr if no public address is known
	Server bool   `json:"server"`
}

// Install creates a rack on the first host, logs in, and lets the others join.
func (o *Operator) Install(ctx context.Context, in Installing) (Installed, error) {
	all, domain, err := o.survey(ctx, in)
	if err != nil {
		return Installed{}, err
	}
	if in.API == "" {
		faceOutside(ctx, all)
	}
	first, machines := all[0], newcomers{Joining: in.Joining, all: all, first: true, api: in.API}
	if first.member() {
		machines.version = first.version
	}
	parcels, goOn, err := o.approve(ctx, machines)
	if err == nil && goOn {
		err = o.prepare(ctx, machines, parcels)
	}
	if err == nil && goOn {
		err = o.create(ctx, first, domain, in.Processes)
	}
	if err != nil || !goOn {
		return Installed{}, err
	}
	name, err := o.login(ctx, all, in.API)
	if err != nil {
		return Installed{}, err
	}
	if err := o.chooseEncryption(ctx, in.Encrypt, !first.member()); err != nil {
		return Installed{}, err
	}
	first.server.active, first.node.active, first.server.settings, first.node.settings = true, true, "", ""
	done, err := o.admit(ctx, all, in.Encrypt)
	done.Rack = name
	if err != nil {
		return done, err
	}
	if len(parcels) == 0 { // an earlier run has installed them
		parcels, _ = o.parcels([]*facts{first.facts})
	}
	o.keep(ctx, parcels)
	done.Certifier, err = o.certify(ctx, in.Certifier)
	return done, err
}

// create creates the rack on its first machine, unless that has it.
func (o *Operator) create(ctx context.Context, first newcomer, domain, network string) error {
	if len(first.roles()) == 0 {
		return nil
	}
	return o.step(fmt.Sprintf("Creating the rack on %s", first.host), func() error {
		setup := setupScript.with("domain", domain).with("addresses", first.addressFlags("server")).with("network", network)
		_, err := o.ssh.run(ctx, first.host, setup, nil)
		return o.journal(ctx, first.host, err)
	})
}

// certify gives the rack its CA for the certificates of apps, unless it has one, and returns the directory of that.
func (o *Operator) certify(ctx context.Context, want api.CertificateAuthority) (string, error) {
	has, err := o.rack.CertificateAuthority(ctx)
	if err == nil || want.Email == "" {
		return has.Directory, nil
	}
	err = o.Step("Setting the ACME CA, whose terms you accept", func() (string, error) {
		has, err = o.rack.SetCertificateAuthority(ctx, want, "")
		return has.Directory, err
	})
	if err != nil {
		return "", fmt.Errorf("the rack runs, but without certificates: %w; see: slipway rack certs authority set --help", err)
	}
	return has.Directory, nil
}

// survey checks the flags and the machines, and changes nothing.
func (o *Operator) survey(ctx context.Context, in Installing) (all []newcomer, domain string, err error) {
	hosts, network, err := in.parse()
	if err != nil {
		return nil, "", err
	}
	if domain, err = parseDomain(in.Domain); err != nil {
		return nil, "", err
	}
	servers, err := serverCount(len(hosts), in.Servers)
	if err != nil {
		return nil, "", err
	}
	if _, _, err := net.SplitHostPort(in.API); in.API != "" && err != nil {
		return nil, "", shell.Usage("--api %q is not HOST:PORT, such as rack.example.com:7420", in.API)
	}
	if p, err := netip.ParsePrefix(in.Processes); err != nil || !p.Addr().Is4() || p.Bits() > 23 {
		return nil, "", shell.Usage("--network %q is not a network of IPv4 with room for a /24 for each node, such as "+
			"172.20.0.0/14", in.Processes)
	}
	if to, err := mail.ParseAddress(in.Certifier.Email); in.Certifier.Email != "" &&
		(err != nil || to.Address != in.Certifier.Email) {
		return nil, "", shell.Usage("--email %.80q is not an address, such as ops@example.com", in.Certifier.Email)
	}
	o.checks, o.accept = " --network "+in.Processes, in.Accept
	if _, err := o.LoadConfig(); err != nil { // the login has to go there
		return nil, "", err
	}
	err = o.step("Checking "+shell.Count(len(hosts), "machine"), func() error {
		f, err := o.probe(ctx, hosts[0], netip.Addr{})
		first := newcomer{facts: &f}
		if err == nil {
			err = checkFirst(&f, domain)
		}
		if err == nil {
			first.addr, err = address(&f, network, true)
		}
		if err != nil {
			return err
		}
		others, err := o.meet(ctx, hosts[1:], network, first.addr, f.trust)
		if err != nil {
			return err
		}
		all = append([]newcomer{first}, others...)
		for i := range all {
			all[i].serves = i < servers || all[i].server.ID != ""
		}
		return checkDistinct(all, nil)
	})
	return all, domain, err
}

const (
	apiPort  = "7420"
	reachMax = 20 * time.Second // for the first answer of a new rack
)

// login logs in with the first token of a new rack, and returns the name of the rack on this computer.
func (o *Operator) login(ctx context.Context, all []newcomer, named string) (name string, err error) {
	first := all[0]
	err = o.Step("Logging in", func() (string, error) {
		a, err := o.ssh.run(ctx, first.host, accessScript, nil)
		if err != nil {
			return "", err
		}
		ways, err := o.ways(ctx, all, named)
		if err != nil {
			return "", err
		}
		var failures error
		for _, way := range ways {
			target := client.Context{Addr: way[0], CA: a.text("trust") + "\n", Token: a.text("token")}
			info, err := o.try(ctx, target)
			if err != nil {
				failures = errors.Join(failures, err)
				continue
			}
			target.Others = way[1:]
			name, err = o.remember(target, info)
			return "as rack " + name, err
		}
		if api.CodeOf(failures) == api.CodeDenied {
			return "", fmt.Errorf("%s: %w\nIf the first token was revoked, log in with yours, and use: slipway nodes add",
				first.host, failures)
		}
		return "", api.Errorf(api.CodeUnavailable, "the rack runs on %s, but this computer does not reach it:\n%w\nOpen port %s "+
			"to this computer, or name a tunnel with --api HOST:PORT; then run the command again", first.host, failures, apiPort)
	})
	return name, err
}

// ways returns the ways by which this computer may reach the servers, each with an address for every server: under the
// names that ssh uses, which a cloud may translate, and at their addresses in the rack.
func (o *Operator) ways(ctx context.Context, all []newcomer, named string) ([][]string, error) {
	var outer, inner []string
	for _, n := range all {
		r, err := o.ssh.route(ctx, n.host)
		if err != nil {
			return nil, err
		}
		if n.serves {
			outer = append(outer, net.JoinHostPort(r.hostname, apiPort))
			inner = append(inner, net.JoinHostPort(n.addr.String(), apiPort))
		}
	}
	if named != "" {
		return [][]string{append([]string{named}, inner[1:]...)}, nil
	}
	return slices.CompactFunc([][]string{outer, inner}, func(a, b []string) bool { return a[0] == b[0] }), nil
}

// try makes a rack that of the operator, if it answers.
func (o *Operator) try(ctx context.Context, target client.Context) (api.RackInfo, error) {
	rack, err := client.Dial(ctx, target)
	if err != nil {
		return api.RackInfo{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, reachMax)
	defer cancel()
	info, err := rack.Rack(ctx)
	if err != nil {
		return info, errors.Join(err, rack.Close())
	}
	o.rack, o.Rack = rack, rack
	return info, nil
}

// remember makes a rack the current one. A token that the user has for it stays.
func (o *Operator) remember(target client.Context, info api.RackInfo) (name string, err error) {
	conf, err := o.LoadConfig()
	if err != nil {
		return "", err
	}
	name = loginName(conf.Racks, target.CA, info.Name, info.Domain)
	target.Token = cmp.Or(conf.Racks[name].Token, target.Token)
	conf.Racks[name], conf.Current = target, name
	return name, o.SaveConfig(conf)
}
