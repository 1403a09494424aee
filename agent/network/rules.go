package network

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"strconv"
	"strings"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// rules returns the node's whole nft table as a script, which replaces the previous table in one transaction.
//
// Processes can reach one another on all nodes, and the outside, which sees the node's address. On a node itself, they
// can reach only published ports, the router and, on their own node, its DNS. If the reply of a published port could
// not find its way back, the connection is masqueraded: from a process on the same bridge, and from the node's loopback
// address. Link-local addresses are not part of the outside.
//
// For TCP connections that leave the bridge, the MSS is clamped to the MTU of the route. Hosts outside could not learn
// otherwise that a part of the path has a smaller MTU than the bridge.
//
// Addresses cannot be spoofed: the bridge accepts only packets from the node's subnet, and no other link accepts
// those. From other machines, the gateway address accepts only replies and the probes of routers. No process can write
// a packet of the overlay.
func (n *Network) rules() string {
	sets, input, forward, nat := n.peerRules()
	names, namesInput := n.dnsRules()
	router, routerInput := n.routerRules()
	words := strings.NewReplacer(
		"TABLE", n.table, "BRIDGE", strconv.Quote(n.bridge), "OVERLAY", strconv.Quote(n.overlay+"*"), // and the tunnel
		"SUBNET", n.cfg.Subnet.String(), "TUNNEL", strconv.Quote(n.tunnel.name),
		"GATEWAY", n.Gateway().String(), "CLUSTER", n.Cluster().String(), "UDPPORT", strconv.Itoa(int(n.cfg.Port)), "VNI",
		strconv.Itoa(vni(n.cfg.Rack)), "MARK", strconv.Itoa(mark),
	)
	return words.Replace(`table ip TABLE
delete table ip TABLE
table ip TABLE {
` + n.portRules() + names + router + sets + n.linkLocalRules() + `	chain sources {
		type filter hook prerouting priority raw; policy accept;
		iifname BRIDGE ip saddr != SUBNET drop
		iifname BRIDGE ip saddr GATEWAY drop
		iifname BRIDGE udp dport UDPPORT @th,96,24 VNI drop
		iifname != { "lo", BRIDGE } ip saddr SUBNET drop
	}
	chain sizes {
		type filter hook forward priority mangle; policy accept;
		iifname BRIDGE oifname != BRIDGE tcp flags syn tcp option maxseg size set rt mtu
	}
	chain input {
		type filter hook input priority filter; policy accept;
		iifname BRIDGE ct state established,related accept
		iifname BRIDGE meta l4proto { tcp, udp } th dport 53 ip daddr GATEWAY accept
` + namesInput + routerInput + `		iifname BRIDGE icmp type echo-request accept
		iifname BRIDGE drop
		iifname "lo" accept
` + input + `		ip daddr GATEWAY ct state established,related accept
		ip daddr GATEWAY drop
	}
	chain forward {
		type filter hook forward priority filter; policy accept;
		ct state established,related accept
` + forward + `		iifname BRIDGE accept
		oifname BRIDGE ct status dnat accept
		oifname BRIDGE iifname != BRIDGE drop
	}
	chain postrouting {
		type nat hook postrouting priority srcnat; policy accept;
` + nat + `		ip saddr SUBNET ip daddr != CLUSTER masquerade
		ip saddr SUBNET ip daddr SUBNET ct status dnat masquerade
		ip saddr 127.0.0.0/8 oifname BRIDGE masquerade
	}
}
`)
}

// peerRules returns what a rack of several nodes adds: sets, and lines for three chains. Packets from other nodes'
// processes may only go to processes. Packets over the overlay must come from the host of a peer. Packets from
// processes to the host of a peer are not masqueraded, so that the peer can distinguish them from packets of this
// node.
func (n *Network) peerRules() (sets, input, forward, nat string) {
	if !n.cfg.Cluster.IsValid() {
		return "", "", "", ""
	}
	var hosts, subnets []string
	for _, p := range n.peers {
		hosts, subnets = append(hosts, p.Addr.String()), append(subnets, p.Subnet.String())
	}
	elements := func(all []string) string {
		if len(all) == 0 {
			return ""
		}
		return "elements = { " + strings.Join(all, ", ") + " }"
	}
	plain := ""
	if n.cfg.Direct == DirectNever {
		// Drop them this early, because the kernel would otherwise answer the test packets of probePeers.
		plain = "		iifname != OVERLAY ip saddr @subnets ip daddr SUBNET ct state new drop\n"
	}
	encryption, relay := n.encryptionRules()
	sets = `	set hosts {
		type ipv4_addr
		` + elements(hosts) + `
	}
	set subnets {
		type ipv4_addr
		flags interval
		` + elements(subnets) + `
	}
	chain marks {
		type filter hook prerouting priority mangle; policy accept;
		iifname BRIDGE ip daddr @hosts ct direction original meta mark set meta mark or MARK
` + plain + `	}
` + encryption
	// Overlay packets are recognised by their VNI, 12 bytes after the start of the UDP header.
	input = `		udp dport UDPPORT @th,96,24 VNI ip saddr != @hosts drop
` + n.probeRules() + `		iifname OVERLAY ct state established,related accept
		iifname OVERLAY drop
		ip saddr CLUSTER ct state established,related accept
		ip saddr CLUSTER drop
`
	forward = relay + `		iifname BRIDGE oifname OVERLAY ip daddr CLUSTER accept
		iifname BRIDGE oifname OVERLAY ip daddr @hosts accept
		oifname OVERLAY drop
		iifname OVERLAY oifname BRIDGE ip saddr @subnets accept
		iifname OVERLAY drop
`
	if n.cfg.Direct != DirectNever {
		forward += "		oifname BRIDGE ip saddr @subnets accept\n"
	}
	return sets, input, forward, "		ip saddr SUBNET ip daddr @hosts accept\n"
}

func (n *Network) applyRules(ctx context.Context) error {
	n.listed = ""
	_, err := nft(ctx, n.rules(), "-f", "-")
	if err == nil {
		n.tunnel.ruled = n.tunnel.Phase
	}
	return err
}

// rulesIntact reports whether the table is as it was last listed. It starts no program while nobody has changed any
// rules of the machine. But the firewall does that for each process, so nft runs without the lock, which starts need.
func (n *Network) rulesIntact(ctx context.Context) bool {
	generation := rulesGeneration() // first: the next check sees what changes from now on
	n.mu.Lock()
	listed, unchanged := n.listed, generation != "" && n.generation == generation
	n.mu.Unlock()
	if listed == "" || unchanged {
		return listed != ""
	}
	if now, err := nft(ctx, "", "list", "table", "ip", n.table); err != nil || now != listed {
		return false
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.generation = generation
	return true
}

// repairRules writes the table again if it is missing, or differs from its first listing after the last write.
func (n *Network) repairRules(ctx context.Context) (repaired bool, err error) {
	if n.rulesIntact(ctx) {
		return false, nil
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	generation := rulesGeneration()
	now, gone := nft(ctx, "", "list", "table", "ip", n.table)
	if gone == nil && (n.listed == "" || n.listed == now) {
		n.listed, n.generation = now, generation
		return false, nil
	}
	return true, n.applyRules(ctx)
}

// rulesGeneration returns a number that changes with each change of nft rules; "" if the kernel does not tell it.
func rulesGeneration() string {
	ask := nl.NewNetlinkRequest(unix.NFNL_SUBSYS_NFTABLES<<8|unix.NFT_MSG_GETGEN, 0)
	ask.AddData(&nl.Nfgenmsg{Version: nl.NFNETLINK_V0})
	answers, _ := ask.Execute(unix.NETLINK_NETFILTER, 0) // nft tells more about an error
	for _, answer := range answers {
		attributes, _ := nl.ParseRouteAttr(answer[min(nl.SizeofNfgenmsg, len(answer)):])
		for _, a := range attributes {
			if a.Attr.Type == unix.NFTA_GEN_ID {
				return string(a.Value)
			}
		}
	}
	return ""
}

func (n *Network) dropRules(ctx context.Context) error {
	_, err := nft(ctx, fmt.Sprintf("table ip %[1]s\ndelete table ip %[1]s\n", n.table), "-f", "-")
	return err
}

// nft runs the nft program. A script on its standard input is one transaction.
func nft(ctx context.Context, script string, args ...string) (string, error) {
	return runFirewall(ctx, "nft", script, args...)
}

// runFirewall runs nft or iptables, and returns its output.
func runFirewall(ctx context.Context, program, script string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stdin = strings.NewReader(script)
	var out, wrong bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &wrong
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("%s %s: %w: %s", program, strings.Join(args, " "), err, strings.TrimSpace(wrong.String()))
	}
	return out.String(), nil
}
