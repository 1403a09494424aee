package check

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"slipway/agent/hostprobe"
	"slipway/agent/network"
)

// The rules with which other firewalls leave the traffic of processes to the rules of the agent. slw+ are its bridges.
// Only the rack's network may open connections to processes, or every host port would be open to all.
const (
	allowUFW       = "ufw allow in on slw+ && ufw route allow in on slw+ && ufw route allow out on slw+ from %s"
	narrowUFW      = "ufw route allow out on slw+ from %s && ufw route delete allow out on slw+"
	allowFirewalld = "firewall-cmd --permanent --zone=trusted --add-interface=slw+ && " +
		"firewall-cmd --permanent --zone=trusted --add-source=%s && firewall-cmd --reload"
	openPorts = "this chain drops traffic that no rule allows; open the rack's ports between its machines " +
		"(see the table of ports in docs/rack/install.md)"
)

// hooks says which chains the packets of each step of the probe pass.
var hooks = map[hostprobe.Step]string{
	hostprobe.DNS: "input", hostprobe.Router: "input", hostprobe.Peer: "forward", hostprobe.Outside: "forward",
	hostprobe.Inbound: "output",
}

// firewall reports what became of the packets of the probe. The rules are read to explain a failure, and to warn about
// traffic from other machines, which this one cannot send.
func (out *findings) firewall(o *checkOptions, f *facts) {
	switch fix := fmt.Sprintf(persistModules, "br_netfilter"); {
	case f.noBridgeFilter && o.role == roleAgent:
		out.fail("kernel", "br_netfilter", fix, "not found; a rack refuses a new node that cannot keep apps apart")
	case f.noBridgeFilter && o.role == roleDev:
		out.warn("kernel", "br_netfilter", fix, "not found; apps can reach each other here, and will not on a real rack")
	}
	before := len(*out)
	blamed := map[chainFact]bool{}
	for _, r := range f.container.results {
		if hooks[r.Step] != "" {
			out.packets(o, f, r, blamed)
		}
	}
	if f.chainsError != "" {
		out.warn("firewall", "", "", "its rules could not be read: %s", f.chainsError)
	}
	for _, c := range f.chains {
		switch {
		case blamed[c] || !c.drops() || c.hook == "output":
		case c.hook == "input":
			out.warn("firewall", c.String(), "", "%s", openPorts)
		case c.ufw && c.opensHostPorts && o.role.hasNode():
			out.warn("firewall", c.String(), fmt.Sprintf(narrowUFW, o.processes()),
				"a rule opens the hostPorts of all services to everybody, even ports that ufw denies")
		case o.role == roleAgent && !c.toBridge && !c.exempt():
			out.warn("firewall", c.String(), c.fix(o, f), "this chain may drop traffic from processes on other nodes")
		}
	}
	if len(*out) == before && !o.role.hasNode() {
		out.ok("firewall", "", "no chain drops packets by default")
	}
}

// packets reports one step of the probe. It names each chain only once, because one fix covers all steps.
func (out *findings) packets(o *checkOptions, f *facts, r hostprobe.Result, blamed map[chainFact]bool) {
	if r.Err == nil {
		out.ok("firewall", string(r.Step), "%s", r)
		return
	}
	suspects := suspectChains(f.chains, hooks[r.Step])
	if len(suspects) == 0 {
		out.fail("firewall", string(r.Step), "nft list ruleset; iptables-legacy-save; ip rule (look for what stops it)", "%s", r)
	}
	for _, c := range suspects {
		if !blamed[c] {
			out.fail("firewall", c.String(), c.fix(o, f), "%s; this chain drops packets%s", r, c.cause())
		}
		blamed[c] = true
	}
}

// suspectChains returns the chains of a hook that drop processes' packets by default, or else those that drop any.
func suspectChains(all []chainFact, hook string) []chainFact {
	some := slices.DeleteFunc(slices.Clone(all), func(c chainFact) bool {
		return c.hook != hook || !c.filtersIPv4() || !c.drops() && !c.dropsSome
	})
	likely := slices.DeleteFunc(slices.Clone(some), func(c chainFact) bool {
		return !c.drops() || c.fromBridge || c.exempt()
	})
	if len(likely) > 0 {
		return likely
	}
	return slices.DeleteFunc(some, func(c chainFact) bool { return !c.dropsSome })
}

// String returns the name of the chain, as nft takes it.
func (c *chainFact) String() string { return c.family + " " + c.table + " " + c.name }

// exempt reports whether only Docker's policy drops packets, from which a node exempts itself.
func (c *chainFact) exempt() bool { return c.docker && !c.refuses }

func (c *chainFact) filtersIPv4() bool { return c.family == "ip" || c.family == "inet" }

func (c *chainFact) firewalld() bool { return c.table == "firewalld" }

// drops reports whether a chain drops what none of its rules accepts: by its policy, or by its last rule.
func (c *chainFact) drops() bool {
	return (c.policy == "drop" || c.refuses || c.firewalld()) && c.filtersIPv4()
}

func (c *chainFact) cause() string {
	if c.refuses {
		return " in its last rule"
	}
	return ""
}

// fix returns the command that makes a chain accept the traffic of processes, and no other.
func (c *chainFact) fix(o *checkOptions, f *facts) string {
	switch {
	case c.ufw && c.hook == "output":
		return "ufw allow out on slw+"
	case c.ufw:
		return fmt.Sprintf(allowUFW, o.processes())
	case c.firewalld():
		return fmt.Sprintf(allowFirewalld, o.processes())
	}
	insert, separator := "insert rule "+c.String()+" ", "; "
	rules := []string{"iifname slw* accept", "oifname slw* ip saddr " + o.processes() + " accept",
		"oifname slw* ct state established,related accept"}
	if c.legacy {
		insert, separator = "iptables-legacy -I "+c.name+" ", " && "
		rules = []string{"-i slw+ -j ACCEPT", "-o slw+ -s " + o.processes() + " -j ACCEPT",
			"-o slw+ -m conntrack --ctstate ESTABLISHED,RELATED -j ACCEPT"}
	}
	switch {
	case c.hook == "input":
		rules = rules[:1]
	case c.hook == "output" && c.legacy:
		rules = []string{"-o slw+ -j ACCEPT"}
	case c.hook == "output":
		rules = []string{"oifname slw* accept"}
	}
	script := insert + strings.Join(rules, separator+insert)
	if !c.legacy {
		script = `nft "` + script + `"`
	}
	return f.boot.always(script)
}

// These match the parts of rules, as nft and iptables list them.
var (
	chainBegins = regexp.MustCompile(`^(?:\tchain|-A) (\S+)`)
	jumps       = regexp.MustCompile(`(?:jump|goto|-j|-g) (\S+)`)
	accepts     = regexp.MustCompile(`(?i)\baccept\b|_trusted$`)
	refusesAll  = regexp.MustCompile(`^(counter packets \d+ bytes \d+ )?(drop|reject|xt target "?REJECT)|^-A \S+ -j (DROP|REJECT)`)
	jumpsAlways = regexp.MustCompile(`^(counter packets \d+ bytes \d+ )?(jump|goto) |^-A \S+ -[jg] `)
	refusesSome = regexp.MustCompile(`(?i)\b(drop|reject)\b`)
	narrowed    = regexp.MustCompile(`saddr|dport|ct state|conntrack| -s `)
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
	always := map[string]bool{c.name: true} // the chains that every undecided packet reaches
	for next := []string{c.name}; len(next) > 0; next = next[1:] {
		for _, rule := range rules[next[0]] {
			c.readRule(rule)
			if refusesAll.MatchString(rule) { // no packet reaches the rules after it
				c.refuses = c.refuses || always[next[0]]
				break
			}
			if m := jumps.FindStringSubmatch(rule); m != nil {
				next = append(next, m[1])
				always[m[1]] = always[m[1]] || always[next[0]] && jumpsAlways.MatchString(rule)
			}
		}
		delete(rules, next[0])
	}
}

func (c *chainFact) readRule(rule string) {
	switch {
	case strings.HasPrefix(rule, "type "), strings.HasPrefix(rule, "chain "), strings.HasPrefix(rule, "-P "):
	case accepts.MatchString(rule):
		c.fromBridge = c.fromBridge || fromBridge.MatchString(rule)
		c.toBridge = c.toBridge || toBridge.MatchString(rule)
		c.opensHostPorts = c.opensHostPorts || toBridge.MatchString(rule) && !narrowed.MatchString(rule)
	case refusesSome.MatchString(rule):
		c.dropsSome = true
	}
}
