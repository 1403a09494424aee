package network

import (
	"strings"
	"testing"

	"slipway/e2e/need"
)

const dockerRules = `-P INPUT ACCEPT
-P FORWARD DROP
-N DOCKER
-N DOCKER-USER
-A FORWARD -j DOCKER-USER
-A FORWARD -o docker0 -j DOCKER
-A FORWARD -i docker0 ! -o docker0 -j ACCEPT
`

func TestOnlyDockersPolicyIsOverridden(t *testing.T) {
	for listing, want := range map[string]bool{
		dockerRules:                                          true,
		dockerRules + "-N ufw-before-forward\n":              true, // ufw leaves it when it is disabled
		dockerRules + "-N ufw-user-forward\n":                false,
		"-P FORWARD DROP\n":                                  false,
		"-P INPUT DROP\n-P FORWARD ACCEPT\n-N DOCKER-USER\n": false,
	} {
		if got := ExemptsItself(listing); got != want {
			t.Errorf("%v for:\n%s", got, listing)
		}
	}
}

func FuzzFilterTable(f *testing.F) {
	f.Add(dockerRules)
	f.Add(dockerRules + "-A DOCKER-BRIDGE -o br-0123 -j DOCKER\n")
	f.Fuzz(func(t *testing.T, listing string) {
		for _, r := range parseFilter(listing).exemption("slw1", "slx1w") {
			if r.target != "RETURN" && r.in != "slw1" && r.out != "slw1" && r.in != "slx1w" {
				t.Errorf("%+v lets other traffic pass", r)
			}
		}
	})
}

// TestDockersPolicyKeepsDroppingOtherTraffic sends real packets through a table like Docker's.
func TestDockersPolicyKeepsDroppingOtherTraffic(t *testing.T) {
	need.Time(t)
	t.Parallel()
	hosts, _ := rack(t, 2, DirectNever)
	h := hosts[0]
	web := h.process("web").NetNS
	database := hosts[1].process("db").Addr.String()
	container := namespace(t, t.TempDir()+"/container")
	commands(t, h.ns, "ip link add docker0 type veth peer name eth0 netns "+container,
		"ip addr add 172.17.0.1/16 dev docker0", "ip link set docker0 up")
	commands(t, container, "ip addr add 172.17.0.2/16 dev eth0", "ip link set eth0 up", "ip route add default via 172.17.0.1")
	answer(t, Endpoint{NetNS: container}, 80, "container")
	commands(t, hosts[1].ns, "ip route add 172.17.0.0/16 via "+h.cfg.Underlay.String())
	expect := func(what, from, to string, want bool) {
		t.Helper()
		if _, _, err := ask(t, from, "tcp", to+":80"); (err == nil) != want {
			t.Errorf("%s: %v", what, err)
		}
	}
	repair := func() string {
		h.do(func() error { return h.repairExemption(t.Context()) })
		return commands(t, h.ns, "nft -a -s list table ip filter")
	}
	expect("a container without a firewall", web, "172.17.0.2", true)
	expect("a container from outside without a firewall", hosts[1].ns, "172.17.0.2", true)

	commands(t, h.ns, "nft add table ip filter", "nft add chain ip filter DOCKER", "nft add chain ip filter DOCKER-USER",
		"nft add chain ip filter FORWARD { type filter hook forward priority 0; policy drop; }",
		"nft add rule ip filter FORWARD oifname docker0 jump DOCKER", "nft add rule ip filter FORWARD iifname docker0 accept")
	if first, second := repair(), repair(); first != second {
		t.Errorf("rules that were right were written again:\n%s%s", first, second)
	}
	expect("another process", web, database, true)
	expect("a container", web, "172.17.0.2", false)
	expect("a container from outside", hosts[1].ns, "172.17.0.2", false)

	commands(t, h.ns, "nft add rule ip filter FORWARD tcp dport 80 reject")
	repair()
	expect("a port that the admin has closed since", web, database, false)
	commands(t, h.ns, "nft add chain ip filter ufw-user-forward")
	if rules := repair(); strings.Contains(rules, exemptionPrefix) {
		t.Errorf("the policy of ufw is overridden:\n%s", rules)
	}
}
