package machines

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/idna"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/pattern"
	"slipway/cmd/slipway/shell"
)

// skewMax is how far the clock of a new machine may be from ours. slipwayd check then compares it with the servers.
const skewMax = 30 * time.Second

// Joining has the flags of machines that come into a rack.
type Joining struct {
	Hosts   []string
	Network string // the network in which the machines reach each other; "" to find out
	Encrypt string // on or off, from scripts for earlier versions; "" and auto leave it to the rack
	Dir     string // where the data go on each machine; "" for /var/lib/slipway itself
	// Accept has the names of checks that may fail.
	Accept []string
	// Approve gets the plan before anything changes. If it returns false, nothing does.
	Approve func(Plan) (bool, error)
}

// The unit of the server hides some directories, and others do not outlast a reboot.
var (
	plainDir = pattern.New(`^(/[\w.-]+)+$`)
	unfitDir = pattern.New(`^/(home|root|tmp|var/tmp|run|var/lib/slipway)(/|$)`)
)

// parse checks the flags.
func (j Joining) parse() (hosts []Host, network netip.Prefix, err error) {
	for _, text := range j.Hosts {
		host, err := parseHost(text)
		if err != nil {
			return nil, network, err
		}
		if slices.Contains(hosts, host) {
			return nil, network, shell.Usage("you have named %s twice", host)
		}
		hosts = append(hosts, host)
	}
	if !slices.Contains([]string{"", "auto", "on", "off"}, j.Encrypt) {
		return nil, network, shell.Usage("--encrypt takes on or off, got %q", j.Encrypt)
	}
	if j.Dir != "" && (!plainDir.MatchString(j.Dir) || path.Clean(j.Dir) != j.Dir || unfitDir.MatchString(j.Dir)) {
		return nil, network, shell.Usage("--dir %.80q is not an absolute path such as /mnt/volume/slipway, outside of /home, "+
			"/root, /tmp, /run and /var/lib/slipway", j.Dir)
	}
	if j.Network != "" {
		if network, err = netip.ParsePrefix(j.Network); err != nil || !network.Addr().Is4() {
			return nil, network, shell.Usage("--private-network %q is not a network of IPv4, such as 10.0.0.0/24", j.Network)
		}
	}
	return hosts, network, nil
}

func parseDomain(text string) (string, error) {
	if text == "" {
		return "", shell.Usage("name the domain of your apps, such as: --domain apps.example.com")
	}
	domain, err := idna.Lookup.ToASCII(strings.TrimSuffix(text, "."))
	if err != nil || slices.Contains(strings.Split(domain, "."), "") {
		return "", shell.Usage("--domain %q is not a domain, such as apps.example.com", text)
	}
	return domain, nil
}

// serverCount returns how many of some machines become servers. asked is 0 if the user has not said it.
func serverCount(machines, asked int) (int, error) {
	switch {
	case asked == 0 && machines < 3:
		return 1, nil
	case asked == 0:
		return 3, nil
	case asked != 1 && asked != 3 && asked != 5:
		return 0, shell.Usage("--servers takes 1, 3 or 5, got %d", asked)
	case asked > machines:
		return 0, shell.Usage("%d servers need %[1]d machines, and you have named %d", asked, machines)
	}
	return asked, nil
}

// newcomer is a machine on its way into a rack. Each becomes a node.
type newcomer struct {
	*facts
	addr   netip.Addr
	serves bool // it becomes a server too
	// outside means that its server also answers clients at the address that ssh has reached.
	outside bool
}

// bare reports whether the machine needs the package. One with an identity has kept its data when it was uninstalled.
func (n newcomer) bare() bool { return !n.member() || n.version == "" }

// addressFlags returns the addresses of the machine, for slipwayd setup and join.
func (n newcomer) addressFlags(role string) string {
	if role == "server" && n.outside {
		return fmt.Sprintf("--address %s --client-address %s", n.addr, n.reached)
	}
	return "--address " + n.addr.String()
}

// roles returns the roles in which the machine has yet to join, or to finish that.
func (n newcomer) roles() (left []string) {
	if n.serves && !n.server.done() {
		left = append(left, "server")
	}
	if !n.node.done() {
		left = append(left, "agent")
	}
	return left
}

// address returns the address at which the others reach a machine: the one that it has in the rack, the one in the
// network that the user names, or the one from which it reaches the rack. The first machine takes the one at which ssh
// has reached it.
func address(f *facts, network netip.Prefix, first bool) (netip.Addr, error) {
	if addr, err := netip.ParseAddr(cmp.Or(f.server.flag("advertise"), f.node.flag("node-addr"))); err == nil {
		return addr, nil
	}
	candidates := []netip.Addr{f.source, f.reached}
	if first {
		slices.Reverse(candidates)
	}
	if network.IsValid() {
		candidates = append(candidates, f.addresses...)
	}
	for _, addr := range candidates {
		if addr.Is4() && addr.IsGlobalUnicast() && (!network.IsValid() || network.Contains(addr)) {
			return addr, nil
		}
	}
	if network.IsValid() {
		return netip.Addr{}, api.Errorf(api.CodeInvalid, "%s has no address in %s (ip addr shows %v); correct --private-network",
			f.host, network, f.addresses)
	}
	return netip.Addr{}, api.Errorf(api.CodeInvalid, "%s has no route with an address of IPv4, which a rack needs; if it "+
		"has only IPv6, give it a private network, and name that with --private-network", f.host)
}

// checkFit returns an error if a machine cannot come into a rack. trust has the CAs of that rack; "" if it is new.
func checkFit(f *facts, trust string) error {
	switch {
	case f.system != "Linux":
		return api.Errorf(api.CodeInvalid, "%s runs %s; a rack needs Linux, see docs/rack/install.md", f.host, f.system)
	case f.member() && !sameRack(f.trust, trust):
		return api.Errorf(api.CodeConflict, "%s belongs to another rack; leave it out, or take it out of that rack with "+
			"slipway nodes remove --clean, see docs/rack/operate.md", f.host)
	case !f.systemd:
		return api.Errorf(api.CodeInvalid, "%s does not run systemd; install it by hand, see docs/reference/install.md", f.host)
	case f.skew.Abs() > skewMax:
		way := "ahead of"
		if f.skew < 0 {
			way = "behind"
		}
		return api.Errorf(api.CodeConflict, "%s: its clock is %s %s that of this computer, and certificates need the right "+
			"time; correct the one that is wrong, there with: timedatectl set-ntp true", f.host, f.skew.Abs().Round(time.Second), way)
	}
	return nil
}

// checkFirst returns an error if a machine can neither begin a rack with a domain, nor has begun one.
func checkFirst(f *facts, domain string) error {
	if has := f.server.flag("domain"); f.server.ID != "" && has != domain {
		return api.Errorf(api.CodeConflict, "%s belongs to another rack, with the domain %s; to continue with that rack, "+
			"use its domain; to clean the machine, see docs/rack/operate.md", f.host, cmp.Or(has, "localhost"))
	}
	if f.server.ID == "" {
		return checkFit(f, "")
	}
	return checkFit(f, f.trust)
}

// checkDistinct returns an error if two hosts are one machine, or if two machines have one address.
func checkDistinct(all []newcomer, rack fleet) error {
	for i, n := range all {
		for _, o := range all[:i] {
			switch {
			case o.boot == n.boot:
				return shell.Usage("%s and %s are the same machine; name it once", o.host, n.host)
			case o.addr == n.addr:
				return api.Errorf(api.CodeConflict, "%s and %s both have the address %s; name the network in which they reach "+
					"each other with --private-network", o.host, n.host, n.addr)
			}
		}
		for _, m := range rack {
			if m.node != nil && m.node.Addr == n.addr.String() && string(m.node.ID) != n.node.ID {
				return api.Errorf(api.CodeConflict, "%s has the address %s, like node %s of the rack; if it takes the place of "+
					"that one, first run: slipway nodes remove %s", n.host, n.addr, m.name(), m.id())
			}
		}
	}
	return nil
}

// shared is the network of carriers and of VPNs such as Tailscale (RFC 6598).
var shared = netip.MustParsePrefix("100.64.0.0/10")

func public(addr netip.Addr) bool {
	return addr.IsGlobalUnicast() && !addr.IsPrivate() && !shared.Contains(addr)
}

// loginName returns the name under which to remember a rack. It never takes that of another rack, whose token would be
// lost.
func loginName(known map[string]client.Context, trust, rack, domain string) string {
	var same []string
	for name, c := range known {
		if sameRack(c.CA, trust) {
			same = append(same, name)
		}
	}
	if len(same) > 0 {
		return slices.Min(same)
	}
	for i, name := 1, rack; ; i++ {
		if _, taken := known[name]; !taken {
			return name
		}
		name = domain
		if i > 1 {
			name = fmt.Sprint(domain, "-", i)
		}
	}
}

// checkFlags describes a rack to slipwayd check, whose fixes for firewalls admit the network that it is given.
func checkFlags(info api.RackInfo) string {
	flags := fmt.Sprintf(" --http %d --https %d", info.HTTPPort, info.HTTPSPort)
	if network, err := netip.ParsePrefix(info.Network); err == nil {
		return flags + " --network " + network.String()
	}
	return flags
}

// judgeReport reads the output of slipwayd check --json. It returns the warnings, and an error if a check has failed
// that is not accepted.
func judgeReport(of *facts, text string, accepted []string) (warnings []string, err error) {
	var report struct {
		Findings []struct{ Check, Object, Status, Message, Fix string }
	}
	if err := json.Unmarshal([]byte(text), &report); err != nil || len(report.Findings) == 0 {
		return nil, fmt.Errorf("%s: slipwayd check gives no report; run it there to see why", of.host)
	}
	var failed []error
	var names []string
	for _, f := range report.Findings {
		line := strings.TrimSpace(f.Check+" "+f.Object) + ": " + f.Message
		if f.Fix != "" {
			line += "; fix: " + f.Fix
		}
		switch {
		case f.Check == "network" && of.node.ID != "": // a node has routes into the network of the processes
		case f.Status == "warning" && f.Check != "limit": // of this login; the units set their own
			warnings = append(warnings, line)
		case f.Status == "failed" && slices.Contains(accepted, f.Check):
			warnings = append(warnings, line)
		case f.Status == "failed":
			failed, names = append(failed, errors.New("  "+line)), append(names, f.Check)
		}
	}
	if len(failed) > 0 {
		return warnings, api.Errorf(api.CodeConflict, "%s is not ready. Fix the following on that machine, and run the command again:\n%w\n"+
			"If you are sure that the machine works anyway, add: --accept %s",
			of.host, errors.Join(failed...), strings.Join(slices.Compact(names), ","))
	}
	return warnings, nil
}

// mergeWarnings returns one line for each check that warns of some machines, with the text of the first. It leaves out
// the checks in said, and adds the others there.
func mergeWarnings(all []newcomer, found [][]string, said map[string]bool) (lines []string) {
	subject := func(warning string) string { return strings.SplitN(warning, ": ", 2)[0] }
	for _, warning := range slices.Concat(found...) {
		if said[subject(warning)] {
			continue
		}
		said[subject(warning)] = true
		var hosts []string
		for i, n := range all {
			if slices.ContainsFunc(found[i], func(w string) bool { return subject(w) == subject(warning) }) {
				hosts = append(hosts, string(n.host))
			}
		}
		if len(hosts) > 1 {
			hosts[0] += fmt.Sprintf(" and %d more", len(hosts)-1)
		}
		lines = append(lines, hosts[0]+": "+warning)
	}
	return lines
}
