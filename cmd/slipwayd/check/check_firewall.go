package check

import (
	"fmt"
	"regexp"
	"strings"

	"slipway/agent/network"
)

// The rules with which other firewalls leave the traffic of processes to the rules of the agent. slw+ are its bridges.
const (
	allowUFW       = "ufw allow in on slw+ && ufw route allow in on slw+ && ufw route allow out on slw+"
	allowFirewalld = "firewall-cmd --permanent --zone=trusted --add-interface=slw+ && " +
		"firewall-cmd --permanent --zone=trusted --add-source=%s && firewall-cmd --reload"
	openPorts = "it drops traffic without a rule: open the ports of the rack between its machines, " +
		"see the table of ports in docs/rack/install.md"
)

// firewall looks for chains that drop packets by default.
func (out *findings) firewall(o *checkOptions, f *facts) {
	if f.noBridgeFilter && o.role.hasNode() {
		out.warn("kernel", "br_netfilter", fmt.Sprintf(persistModules, "br_netfilter"),
			"not found: with this node, the rack cannot close apps to each other")
	}
	if f.chainsError != "" {
		out.warn("firewall", "", "", "its rules could not be read: %s", f.chainsError)
		return
	}
	before := len(*out)
	for _, c := range f.chains {
		object := strings.Join([]string{c.family, c.table, c.name}, " ")
		switch node := o.role.hasNode(); {
		case !c.drops():
		case c.docker && node && !c.refuses:
			out.ok("firewall", object, "Docker drops forwarded packets by default; the agent exempts the traffic of processes")
		case c.hook == "forward" && node && !(c.fromBridge && c.toBridge):
			out.fail("firewall", object, c.fix(o), "it drops the traffic of processes%s", c.cause())
		case c.hook == "input" && node && !c.fromBridge && (c.ufw || c.firewalld()):
			out.fail("firewall", object, c.fix(o), "it drops the DNS queries of processes")
		case c.hook == "input" && node && !c.fromBridge: // it may allow them in another way
			out.warn("firewall", object, c.fix(o), "%s; processes must reach DNS on the node, at any port", openPorts)
		case c.hook == "input":
			out.warn("firewall", object, "", "%s", openPorts)
		}
	}
	if len(*out) == before {
		out.ok("firewall", "", "no chain drops the traffic of the rack")
	}
}

func (c *chainFact) firewalld() bool { return c.table == "firewalld" }

// drops reports whether a chain drops what none of its rules accepts: by its policy, or by its last rule.
func (c *chainFact) drops() bool {
	return (c.policy == "drop" || c.refuses || c.firewalld()) && (c.family == "ip" || c.family == "inet")
}

// iptables reports whether the chain is one of iptables that no other program is known to manage.
func (c *chainFact) iptables() bool {
	return c.table == "filter" && c.name == strings.ToUpper(c.hook) && !c.ufw
}

func (c *chainFact) cause() string {
	if c.refuses {
		return "; its last rule refuses all"
	}
	return ""
}

// fix returns the command that makes a chain accept the traffic of processes, and no other.
func (c *chainFact) fix(o *checkOptions) string {
	iptables := "iptables"
	if c.legacy {
		iptables = "iptables-legacy"
	}
	switch {
	case c.ufw:
		return allowUFW
	case c.firewalld():
		return fmt.Sprintf(allowFirewalld, o.network)
	case c.hook == "forward" && c.legacy:
		return fmt.Sprintf("%[1]s -I FORWARD -i slw+ -j ACCEPT && %[1]s -I FORWARD -o slw+ -j ACCEPT", iptables)
	case (c.refuses || c.hook == "forward") && !c.legacy:
		insert := fmt.Sprintf("insert rule %s %s %s", c.family, c.table, c.name)
		if c.hook == "forward" {
			return fmt.Sprintf(`nft '%[1]s iifname "slw*" accept; %[1]s oifname "slw*" accept'`, insert)
		}
		return fmt.Sprintf(`nft '%s iifname "slw*" accept'`, insert)
	case c.iptables():
		return iptables + " -I INPUT -i slw+ -j ACCEPT"
	}
	return fmt.Sprintf(`nft 'insert rule %s %s %s iifname "slw*" accept'`, c.family, c.table, c.name)
}

// These match the parts of rules, as nft and iptables list them.
var (
	chainBegins = regexp.MustCompile(`^(?:\tchain|-A) (\S+)`)
	jumps       = regexp.MustCompile(`(?:jump|goto|-j|-g) (\S+)`)
	accepts     = regexp.MustCompile(`(?i)\baccept\b|_trusted$`)
	refusesAll  = regexp.MustCompile(`^(counter packets \d+ bytes \d+ )?(drop|reject|xt target "?REJECT)|^-A \S+ -j (DROP|REJECT)`)
	fromBridge  = regexp.MustCompile(`iifname "slw\*"|-i slw\+`)
	toBridge    = regexp.MustCompile(`oifname "slw\*"|-o slw\+|ip saddr \S+ goto \S+_trusted`)
)

// readRules notes whether the chain, or one that it leads to, accepts traffic from and to the bridges of racks. table
// is what "nft list table" or "iptables -S" prints.
func (c *chainFact) readRules(table string) {
	c.docker = c.family == "ip" && c.table == "filter" && c.name == "FORWARD" && network.ExemptsItself(table)
	rules, chain := map[string][]string{}, ""
	for line := range strings.Lines(table) {
		if m := chainBegins.FindStringSubmatch(line); m != nil {
			chain = m[1]
		}
		rules[chain] = append(rules[chain], strings.TrimSpace(line))
	}
	for next := []string{c.name}; len(next) > 0; next = next[1:] {
		for _, rule := range rules[next[0]] {
			if refusesAll.MatchString(rule) { // no packet reaches the rules after it
				c.refuses = c.refuses || next[0] == c.name
				break
			}
			if m := jumps.FindStringSubmatch(rule); m != nil {
				next = append(next, m[1])
			}
			if accepts.MatchString(rule) {
				c.fromBridge = c.fromBridge || fromBridge.MatchString(rule)
				c.toBridge = c.toBridge || toBridge.MatchString(rule)
			}
		}
		delete(rules, next[0])
	}
}
