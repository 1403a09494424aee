package network

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Docker sets the policy of the FORWARD chain of iptables to DROP, and no other table can accept what that chain drops.
// So the node adds a chain of its own there, and jumps to it from the very end of FORWARD. That overrides only the
// policy, and only for the node's own links: every rule of Docker or of the admin comes first.

// exemptionPrefix begins the name of that chain, for every rack on the machine.
const exemptionPrefix = "SLIPWAY-"

// filterTable is what matters here of the table "filter" of iptables.
type filterTable struct {
	drops  bool                    // the policy of FORWARD is DROP
	chains map[string][]filterRule // has empty chains too
}

// filterRule is a rule without its other conditions.
type filterRule struct {
	in, out string // links; "" for any
	target  string // ACCEPT, RETURN or a chain
	handle  string // in nftables
}

// These match the output of both "nft -a list table" and "iptables -S".
var (
	filterChain  = regexp.MustCompile(`^(?:\tchain|-N|-P|-A) (\S+)`)
	filterPolicy = regexp.MustCompile(`^(?:\t\ttype .* policy|-P \S+) (\w+)`)
	filterIn     = regexp.MustCompile(`(?:iifname "|[^!] -i )([^" ]+)`)
	filterOut    = regexp.MustCompile(`(?:oifname "|[^!] -o )([^" ]+)`)
	filterJump   = regexp.MustCompile(`\s(?:jump|-j) (\S+)`)
	filterEnd    = regexp.MustCompile(`\s(accept|return)\b`)
	filterHandle = regexp.MustCompile(`# handle (\d+)$`)
)

func parseFilter(listing string) filterTable {
	t := filterTable{chains: map[string][]filterRule{}}
	chain := ""
	for line := range strings.SplitSeq(listing, "\n") {
		find := func(part *regexp.Regexp) string {
			if m := part.FindStringSubmatch(line); m != nil {
				return m[1]
			}
			return ""
		}
		if name := find(filterChain); name != "" {
			chain = name
		}
		rules := t.chains[chain]
		switch policy := find(filterPolicy); {
		case policy != "":
			t.drops = t.drops || chain == "FORWARD" && strings.EqualFold(policy, "drop")
		case strings.HasPrefix(line, "\t\t"), strings.HasPrefix(line, "-A "):
			rules = append(rules, filterRule{in: find(filterIn), out: find(filterOut), handle: find(filterHandle),
				target: cmp.Or(find(filterJump), strings.ToUpper(find(filterEnd)))})
		}
		t.chains[chain] = rules
	}
	return t
}

func (t filterTable) has(chain string) bool {
	_, ok := t.chains[chain]
	return ok
}

// dockerDrops reports whether the policy is Docker's. While ufw is enabled, the policy is the admin's choice.
func (t filterTable) dockerDrops() bool {
	return t.drops && t.has("DOCKER-USER") && !t.has("ufw-user-forward")
}

// ExemptsItself reports whether a node exempts its traffic from the FORWARD policy of the table "filter", as nft or
// iptables lists it.
func ExemptsItself(listing string) bool { return parseFilter(listing).dockerDrops() }

// exemption returns the rules of the node's chain; nil if it needs none. Docker relies on the policy to protect the
// unpublished ports of its containers, so packets to its bridges are not exempt.
func (t filterTable) exemption(bridge, tunnel string) (rules []filterRule) {
	if !t.dockerDrops() {
		return nil
	}
	for _, r := range slices.Concat(t.chains["FORWARD"], t.chains["DOCKER-BRIDGE"]) {
		if r.target == "DOCKER" && r.out != "" {
			rules = append(rules, filterRule{out: r.out, target: "RETURN"})
		}
	}
	return append(rules,
		filterRule{in: bridge, target: "ACCEPT"},
		filterRule{out: bridge, target: "ACCEPT"},
		filterRule{in: tunnel, out: tunnel, target: "ACCEPT"}, // what the node relays for two others
	)
}

// holds reports whether the chain has these rules, and only other racks follow it. Without rules, it must not exist.
func (t filterTable) holds(chain string, rules []filterRule) bool {
	if rules == nil {
		return !t.has(chain)
	}
	same := func(a, b filterRule) bool { return a.in == b.in && a.out == b.out && a.target == b.target }
	foreign := func(r filterRule) bool { return !strings.HasPrefix(r.target, exemptionPrefix) }
	forward := t.chains["FORWARD"]
	jump := slices.IndexFunc(forward, func(r filterRule) bool { return r.target == chain })
	return jump >= 0 && !slices.ContainsFunc(forward[jump:], foreign) && slices.EqualFunc(t.chains[chain], rules, same)
}

// nftScript returns the transaction after which the table holds the rules. It uses only what iptables-nft can read.
func (t filterTable) nftScript(chain string, rules []filterRule) string {
	lines := []string{"add chain ip filter " + chain, "flush chain ip filter " + chain}
	for _, r := range t.chains["FORWARD"] {
		if r.target == chain {
			lines = append(lines, "delete rule ip filter FORWARD handle "+r.handle)
		}
	}
	for _, r := range rules {
		lines = append(lines, "add rule ip filter "+chain+r.links("iifname", "oifname")+" counter "+strings.ToLower(r.target))
	}
	last := "add rule ip filter FORWARD counter jump " + chain
	if rules == nil {
		last = "delete chain ip filter " + chain
	}
	return strings.Join(append(lines, last, ""), "\n")
}

// legacyScript is nftScript for "iptables-restore --noflush".
func (t filterTable) legacyScript(chain string, rules []filterRule) string {
	lines := []string{"*filter", ":" + chain + " - [0:0]"} // creates or flushes it
	for _, r := range t.chains["FORWARD"] {
		if r.target == chain {
			lines = append(lines, "-D FORWARD -j "+chain)
		}
	}
	for _, r := range rules {
		lines = append(lines, "-A "+chain+r.links("-i", "-o")+" -j "+r.target)
	}
	last := "-A FORWARD -j " + chain
	if rules == nil {
		last = "-X " + chain
	}
	return strings.Join(append(lines, last, "COMMIT", ""), "\n")
}

// links returns the rule's conditions, with the given keywords.
func (r filterRule) links(in, out string) (text string) {
	if r.in != "" {
		text += fmt.Sprintf(" %s %q", in, r.in)
	}
	if r.out != "" {
		text += fmt.Sprintf(" %s %q", out, r.out)
	}
	return text
}
