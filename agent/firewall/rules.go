package firewall

import (
	"strconv"
	"strings"

	"slipway/internal/isolation"
)

// The sets that the agent fills. Only the first four are in the table of the bridge family.
const (
	setPorts    = "ports"    // the ports of the bridge that lead to processes
	setSources  = "sources"  // each with its hardware address and its address
	mapSenders  = "senders"  // each with the number of its process as a caller
	setHears    = "hears"    // such a number, with a port that gets its broadcasts
	setKnown    = "known"    // the addresses of all processes
	mapApps     = "apps"     // each with its number as a caller
	mapTeams    = "teams"    // those of the apps of teams, each with the number of its team
	setClosed   = "closed"   // those of closed or protected services
	setConfined = "confined" // those of confined apps and isolated services
	setOffline  = "offline"  // those of the node's processes that reach nothing outside
	setMailless = "mailless" // those of the node's processes that may send no mail
	setMay      = "may"      // the number of a caller or a team, with a process that it may call on all ports
	setDeclared = "declared" // the number of a team, 0 for none, with a port of a process that it may call
	setChecking = "checking" // the subnets of the nodes that check the calls of their own processes
	setProbes   = "probes"   // those of the node's probe container and its peer, while they exist
	setNodes    = "nodes"
	setAway     = "away"
	setStamp    = "stamp" // changes with each write, so that an old copy of the table is noticed
)

// The sets in which the kernel counts, by the addresses of both ends.
const setPassed, setRefused = "passed", "refused"

// mailPorts are the ports of SMTP, and the alternatives that large providers offer.
const mailPorts = "{ 25, 465, 587, 2465, 2525, 2587 }"

// groups has the multicast addresses, and the broadcast address of all networks.
const groups = "224.0.0.0/3"

// script returns what replaces both tables in one transaction. Their sets are empty.
//
// The chain runs after that of package network, and on one bridge too. It looks at each packet that a caller sends, so
// that a connection ends when it is no longer allowed. On the bridge, a reset would not get the address of a host port
// back, so those callers get an ICMP error.
//
// An NFS server trusts the address of the node, which processes have outside. So those of teams cannot call one.
//
// Only the bridge knows which port gets a copy of a broadcast, so its table decides about those.
func script(table, bridge string, t *isolation.Table) string {
	guard, first := "", "ct state != new accept"
	if t.Policy.Guards() {
		first = `ct direction reply accept
		ct state related accept`
		guard = `ip saddr @probes ip daddr @probes accept
		iifname BRIDGE oifname BRIDGE ip daddr GROUPS accept
		iifname BRIDGE oifname BRIDGE ip daddr & HOSTS == HOSTS accept
		ct status dnat ip saddr @nodes ip daddr @closed goto end
		ip saddr @offline ip daddr != NETWORK goto end
		ct state new ip daddr @away goto end
		iifname BRIDGE oifname BRIDGE ip daddr != @known goto end
		ip daddr != NETWORK tcp dport 2049 meta mark set ip saddr map @teams meta mark set 0 goto end`
	}
	return strings.NewReplacer("TABLE", table, "BRIDGE", strconv.Quote(bridge), "NETWORK", t.Network.String(),
		"MAIL", mailPorts, "MASK", t.ProcessMask().String(), "GROUPS", groups, "HOSTS", t.HostMask().String(),
		"SUBNETS", t.SubnetMask().String()).Replace(
		bridgeTable + when(t.Policy.Guards(), broadcastChains) + "}\n" + callsTable + `	chain guard {
		ct state != established ip daddr != @known goto end
		iifname != BRIDGE ip saddr != @known ct status & dnat == 0 ip saddr & SUBNETS @checking return
		ct state != established ip saddr != @known drop
		` + when(t.Policy.ByDefault, "ip saddr @known ip daddr @known goto check") + `
		ip daddr @closed ip saddr @known goto check
		ip saddr @confined ip daddr @known goto check
	}
	chain calls {
		ip saddr @mailless ip daddr != NETWORK tcp dport MAIL goto end
		` + guard + `
		ip saddr != NETWORK accept
		ip daddr != NETWORK accept
		ip saddr & MASK == 0.0.0.0 accept
		ip daddr & MASK == 0.0.0.0 accept
		` + when(t.Policy.Guards(), "jump guard") + `
		ct status confirmed accept
		tcp flags & syn == 0 accept
		iifname != BRIDGE ct status & dnat == 0 accept
		update @passed { ip saddr . ip daddr counter }
	}
	chain forward {
		type filter hook forward priority filter + 10; policy accept;
		` + first + `
		iifname BRIDGE goto calls
		oifname BRIDGE goto calls
	}
}
`)
}

// bridgeTable begins the table that keeps a process from sending with the address of another.
const bridgeTable = `table bridge TABLE
delete table bridge TABLE
table bridge TABLE {
	set ports { type ifname; }
	set sources { type ifname . ether_addr . ipv4_addr; }
	map senders { type ifname : mark; }
	set hears { type mark . ifname; }
	chain sources {
		type filter hook prerouting priority filter; policy accept;
		iifname != @ports accept
		ether type ip iifname . ether saddr . ip saddr @sources accept
		ether type arp iifname . ether saddr . arp saddr ip @sources accept
		drop
	}
`

// callsTable begins the table that decides about calls, with the parts that are the same for every policy.
const callsTable = `table ip TABLE
delete table ip TABLE
table ip TABLE {
	set known { type ipv4_addr; }
	map apps { type ipv4_addr : mark; }
	map teams { type ipv4_addr : mark; }
	set closed { type ipv4_addr; }
	set confined { type ipv4_addr; }
	set offline { type ipv4_addr; }
	set mailless { type ipv4_addr; }
	set may { type mark . ipv4_addr; }
	set declared { type mark . ipv4_addr . inet_proto . inet_service; }
	set checking { type ipv4_addr; }
	set probes { type ipv4_addr; }
	set nodes { type ipv4_addr; }
	set away { type ipv4_addr; }
	set stamp { type mark; }
	set passed { type ipv4_addr . ipv4_addr; flags dynamic,timeout; timeout 10m; size 262144; }
	set refused { type ipv4_addr . ipv4_addr; flags dynamic,timeout; timeout 10m; size 65536; }
	chain end {
		ct state invalid drop
		iifname BRIDGE ct status dnat reject
		meta l4proto tcp reject with tcp reset
		reject
	}
	chain check {
		meta mark set ip saddr map @apps
		meta mark . ip daddr @may meta mark set 0 return
		meta mark set 0
		meta mark set ip saddr map @teams
		meta mark . ip daddr @may meta mark set 0 return
		ip saddr != @confined meta mark . ip daddr . meta l4proto . th dport @declared meta mark set 0 return
		meta mark set 0
		update @refused { ip saddr . ip daddr counter }
		goto end
	}
`

// broadcastChains give a broadcast or multicast packet only to the processes that its sender may call on all ports.
const broadcastChains = `	chain listeners {
		meta mark set iifname map @senders
		meta mark . oifname @hears meta mark set 0 accept
		drop
	}
	chain broadcasts {
		type filter hook forward priority filter; policy accept;
		ip daddr GROUPS iifname @ports goto listeners
		ip daddr & HOSTS == HOSTS iifname @ports goto listeners
	}
`

func when(condition bool, rule string) string {
	if condition {
		return rule
	}
	return ""
}
