package check

import (
	"net/netip"
	"strings"
	"time"

	"slipway/agent/hostprobe"
	"slipway/api"
)

// fault is one problem of a machine, and the finding that the check must report for it.
type fault struct {
	name   string
	role   checkRole
	change func(*facts)
	check  string
	object string
	status outcome
	says   string
	fix    string
}

func hostFaults() []fault {
	slow := func(last time.Duration) func(*facts) {
		return func(f *facts) { f.dir.syncs[syncCount-1] = last }
	}
	on := func(filesystem string) func(*facts) { return func(f *facts) { f.dir.filesystem = filesystem } }
	swap := func(bounded bool) func(*facts) {
		return func(f *facts) {
			f.swap, f.cgroup.boundsSwap = swapFacts{size: api.GiB, devices: []string{"/dev/sda2"}}, bounded
		}
	}
	return []fault{
		{"old kernel", roleServer, func(f *facts) { f.kernel = "4.19.0-27" }, "kernel", "", statusFailed, "4.19.0-27 is older than 5.3", "apt-get install -y linux-image"},
		{"kernel not run", roleAgent, func(f *facts) { f.kernel = "5.4.0" }, "kernel", "", statusWarning, "5.10", ""},
		{"user", roleAgent, func(f *facts) { f.root = false }, "root", "", statusFailed, "needs root", "sudo slipwayd check --role agent"},
		{"no vxlan", roleAgent, func(f *facts) { f.features[3].err = "operation not supported" }, "kernel", "vxlan", statusFailed, "operation not supported", "modprobe vxlan"},
		{"no WireGuard", roleAgent, func(f *facts) { f.features[5].err = "neither WireGuard nor TUN" }, "kernel", "wireguard", statusFailed, "nor TUN", "modprobe wireguard"},
		{"no nftables", roleDev, func(f *facts) { f.features[4].err = "no such file" }, "kernel", "nftables", statusFailed, "no such file", "modprobe nf_tables"},
		{"no overlay", roleAgent, func(f *facts) { f.features[0].err = "no such device" }, "kernel", "overlay", statusFailed, "no such device", "modprobe overlay"},
		{"no groups", roleAgent, func(f *facts) { f.cgroup = cgroupFacts{} }, "cgroups", "", statusFailed, "no control groups", "mount -t cgroup2"},
		{"no memory", roleAgent, func(f *facts) { f.cgroup.controllers = []string{"cpu", "pids"} }, "cgroups", "memory", statusFailed, "memory controller is not enabled", "cgroup_enable=memory"},
		{"v2 without pids", roleAgent, func(f *facts) { f.cgroup.controllers = []string{"cpu", "memory"} }, "cgroups", "pids", statusFailed, "not enabled", "echo +pids"},
		{"v1 without freezer", roleDev, func(f *facts) {
			f.cgroup = cgroupFacts{version: 1, controllers: strings.Fields("cpu memory pids devices"), boundsSwap: true}
		}, "cgroups", "freezer", statusFailed, "not mounted", "-o freezer"},
		{"groups read only", roleAgent, func(f *facts) { f.cgroup.writable = "read-only file system" }, "cgroups", "", statusFailed, "read-only", "remount,rw"},

		{"no runc", roleAgent, program("runc", programFact{}), "program", "runc", statusFailed, "not installed", "apt-get install -y runc"},
		{"no shim", roleAgent, program("containerd-shim-runc-v2", programFact{}), "program", "containerd-shim-runc-v2", statusFailed, "not installed", "apt-get install -y containerd"},
		{"nft aside", roleAgent, program("nft", programFact{offPath: "/usr/sbin/nft"}), "program", "nft", statusFailed, "not in PATH", "export PATH="},
		{"dnf", roleAgent, func(f *facts) {
			f.installer = "dnf install -y"
			program("ip", programFact{})(f)
		}, "program", "ip", statusWarning, "not installed", "dnf install -y iproute"},
		{"no package manager", roleAgent, func(f *facts) {
			f.installer = ""
			program("nft", programFact{})(f)
		}, "program", "nft", statusFailed, "not installed", "install nftables with"},
		{"old runc", roleAgent, program("runc", programFact{path: "/usr/sbin/runc", version: "1.0.3"}), "program", "runc", statusFailed, "older than 1.1", "runc"},
		{"old daemon", roleAgent, func(f *facts) { f.daemon = "1.4.13" }, "program", "containerd", statusFailed, "older than 1.6", "containerd"},
		{"no containerd", roleDev, func(f *facts) {
			f.daemon = ""
			program("containerd", programFact{})(f)
		}, "program", "containerd", statusFailed, "not installed", "apt-get install -y containerd"},
		{"no init", roleAgent, program("tini-static", programFact{}), "program", "tini-static", statusWarning, "reap zombies", "apt-get install -y tini"},
		{"no log writer", roleAgent, program("sliplog", programFact{}), "program", "sliplog", statusFailed, "not in the same directory as slipwayd", "make build"},

		{"tmpfs", roleServer, on("tmpfs"), "directory", "/var/lib/slipway", statusFailed, "lost after a restart", "--dir"},
		{"nfs", roleAgent, on("nfs"), "directory", "/var/lib/slipway", statusFailed, "locks and syncs", "--dir"},
		{"not run", roleServer, on("f2fs"), "directory", "/var/lib/slipway", statusWarning, "f2fs", ""},
		{"not writable", roleServer, func(f *facts) { f.dir = dirFacts{path: "/x", err: "permission denied"} }, "directory", "/x", statusFailed, "permission denied", "install -d"},
		{"server's disk full", roleServer, func(f *facts) { f.dir.free = api.GiB - 1 }, "space", "/var/lib/slipway", statusFailed, "less than 1 GiB", "du -xh"},
		{"node's disk full", roleAgent, func(f *facts) { f.dir.free = 4 * api.GiB }, "space", "/var/lib/slipway", statusFailed, "less than 5 GiB", "df -h /var/lib"},
		{"disk nearly full", roleDev, func(f *facts) { f.dir.free = 19 * api.GiB }, "space", "/var/lib/slipway", statusWarning, "20 GiB", "df -h"},
		{"no inodes", roleServer, func(f *facts) { f.dir.inodes = 9 }, "space", "/var/lib/slipway", statusFailed, "inodes", "df -i"},
		{"slow disk", roleServer, slow(11 * time.Millisecond), "sync", "/var/lib/slipway", statusWarning, "11ms (p99)", "lsblk"},
		{"hanging disk", roleServer, slow(time.Second), "sync", "/var/lib/slipway", statusFailed, "mistake each other for being down", "lsblk"},
		{"slow disk of a node", roleAgent, slow(time.Second), "sync", "/var/lib/slipway", statusWarning, "starting a process waits", "lsblk"},

		{"clock", roleAgent, func(f *facts) { f.clock.synchronised = false }, "clock", "", statusWarning, "not synchronised", "apt-get install -y chrony"},
		{"clock of dnf", roleServer, func(f *facts) { f.clock.synchronised, f.installer = false, "dnf install -y" }, "clock", "", statusWarning, "not synchronised", "chronyd"},
		{"loose clock", roleServer, func(f *facts) { f.clock.errorMax = 3 * time.Second }, "clock", "", statusWarning, "3s", "makestep"},
		{"few files", roleServer, func(f *facts) { f.files = 4096 }, "limit", "files", statusWarning, "4096", "ulimit -n 1048576"},
		{"swap", roleServer, swap(true), "swap", "", statusWarning, "1 GiB on /dev/sda2: apps cannot use swap", "swapoff -a"},
		{"swap that is not counted", roleAgent, swap(false), "swap", "", statusWarning, "exceed its memory limit", "swapaccount=1"},
	}
}

func networkFaults() []fault {
	apart := func(d time.Duration) func(*facts) { return func(f *facts) { f.peers[0].offset = d } }
	away := func(d time.Duration) func(*facts) {
		return func(f *facts) { f.peers[0].trips = []time.Duration{d, d, d} }
	}
	mtuOf := func(mtu int) func(*facts) { return func(f *facts) { f.link.mtu = mtu } }
	return []fault{
		{"small packets", roleAgent, mtuOf(1400), "mtu", "eth0", statusWarning, "processes get an MTU of 1320", "mtu 1500"},
		{"smaller packets", roleAgent, mtuOf(600), "mtu", "eth0", statusFailed, "600", "ip link set dev eth0 mtu"},
		{"addresses of somebody else", roleServer, func(f *facts) {
			f.overlaps = []routeFact{{to: netip.MustParsePrefix("10.200.0.0/24"), link: "eth1"}}
		}, "network", "10.192.0.0/10", statusFailed, "10.200.0.0/24 on eth1", "--network"},
		{"no route", roleAgent, func(f *facts) { f.link = linkFacts{} }, "mtu", "", statusWarning, "no default route", "ip route"},
		{"small packets to a peer", roleAgent, func(f *facts) { f.peers[0].link = linkFacts{"wg0", 600} }, "mtu", "10.0.0.12:7420", statusFailed, "600 on wg0", "dev wg0"},
		{"Tailscale", roleAgent, func(f *facts) { f.peers[0].link = linkFacts{"tailscale0", 1280} }, "mtu", "10.0.0.12:7420", statusWarning, "processes get an MTU of 1200", ""},
		{"no container starts", roleAgent, fails(hostprobe.Start), "container", "start", statusFailed, "cannot start: the cause", "runc"},
		{"no signals", roleAgent, fails(hostprobe.Signal), "container", "signal", statusFailed, "cannot signal", "apparmor"},
		{"no rule explains it", roleAgent, fails(hostprobe.Peer), "firewall", "peer", statusFailed, "another process", "ip rule"},
		{"conntrack", roleAgent, func(f *facts) { f.connections.Count, f.connections.Max = 8000, 8192 }, "limit", "conntrack", statusWarning, "8000 of 8192", "/etc/sysctl.d/"},
		{"Raspberry Pi", roleAgent, func(f *facts) {
			f.cgroup.controllers, f.boot = []string{"cpu", "pids"}, bootFacts{parameters: piCmdline}
		}, "cgroups", "memory", statusFailed, "memory", "cgroup_enable=memory/' /boot/firmware/cmdline.txt"},
		{"ufw opens host ports", roleAgent, func(f *facts) {
			c := chainFact{family: "ip", table: "filter", name: "FORWARD", hook: "forward", policy: "drop", ufw: true}
			c.readRules("-A FORWARD -o slw+ -j ACCEPT\n")
			f.chains = append(f.chains, c)
		}, "firewall", "ip filter FORWARD", statusWarning, "hostPorts", "out on slw+ from 10.192.0.0/10"},
		{"iptables", roleAgent, forwardDrops(chainFact{family: "ip", table: "filter", name: "FORWARD"}), "firewall", "ip filter FORWARD", statusFailed, "drops packets", `insert rule ip filter FORWARD oifname slw* ip saddr 10.192.0.0/10 accept`},
		{"legacy", roleDev, forwardDrops(chainFact{family: "ip", table: "filter", name: "FORWARD", legacy: true}), "firewall", "ip filter FORWARD", statusFailed, "drops", "iptables-legacy -I FORWARD -i slw+ -j ACCEPT"},
		{"ufw", roleAgent, forwardDrops(chainFact{family: "ip", table: "filter", name: "FORWARD", ufw: true}), "firewall", "ip filter FORWARD", statusFailed, "drops", "ufw route allow in on slw+"},
		{"ufw and DNS", roleAgent, func(f *facts) {
			fails(hostprobe.DNS)(f)
			f.chains = append(f.chains, chainFact{family: "ip", table: "filter", name: "INPUT", hook: "input", policy: "drop", ufw: true})
		}, "firewall", "ip filter INPUT", statusFailed, "DNS", "ufw allow in on slw+"},
		{"ufw and the router", roleAgent, func(f *facts) {
			f.container.results = append(f.container.results, hostprobe.Result{Step: hostprobe.Inbound})
			fails(hostprobe.Inbound)(f)
			f.chains = append(f.chains, chainFact{family: "ip", table: "filter", name: "OUTPUT", hook: "output", policy: "drop", ufw: true})
		}, "firewall", "ip filter OUTPUT", statusFailed, "connect to its processes", "ufw allow out on slw+"},
		{"no br_netfilter", roleAgent, func(f *facts) { f.noBridgeFilter = true }, "kernel", "br_netfilter", statusFailed, "cannot keep apps apart", "modprobe br_netfilter"},
		{"no br_netfilter for development", roleDev, func(f *facts) { f.noBridgeFilter = true }, "kernel", "br_netfilter", statusWarning, "can reach each other", "modprobe br_netfilter"},
		{"own rules", roleAgent, forwardDrops(chainFact{family: "inet", table: "site", name: "fw"}), "firewall", "inet site fw", statusFailed, "drops", `insert rule inet site fw iifname slw* accept`},
		{"input", roleServer, func(f *facts) {
			f.chains = append(f.chains, chainFact{family: "inet", table: "filter", name: "input", hook: "input", policy: "drop"})
		}, "firewall", "inet filter input", statusWarning, "docs/rack/install.md", ""},
		{"firewalld", roleAgent, func(f *facts) {
			fails(hostprobe.Peer)(f)
			f.chains = append(f.chains, chainFact{family: "inet", table: "firewalld", name: "filter_FORWARD", hook: "forward", policy: "accept"})
		}, "firewall", "inet firewalld filter_FORWARD", statusFailed, "drops", "--zone=trusted --add-interface=slw+"},
		{"rules unread", roleServer, func(f *facts) { f.chainsError = "nft is not on the path" }, "firewall", "", statusWarning, "nft is not", ""},

		{"web server", roleAgent, taken(80, portOwner{program: "nginx", pid: 7, unit: "nginx.service"}), "port", "tcp/80", statusFailed, "in use by nginx (process 7)", "systemctl disable --now nginx.service (or another port with --http)"},
		{"by hand", roleServer, taken(7422, portOwner{program: "nc", pid: 8}), "port", "tcp/7422", statusFailed, "nc (process 8)", "kill 8 (or another port with --raft-addr)"},
		{"nobody known", roleServer, taken(7420, portOwner{}), "port", "tcp/7420", statusFailed, "address already in use", "ss -lnp 'sport = :7420'"},
		{"a VPN", roleAgent, taken(7425, portOwner{program: "vpn", pid: 9}), "port", "udp/7425", statusFailed, "encrypted network", "--wireguard-addr"},
		{"a VPN on the only machine", roleAgent, func(f *facts) {
			taken(7425, portOwner{program: "vpn", pid: 9})(f)
			f.peers = nil
		}, "port", "udp/7425", statusWarning, "encrypted network", "--wireguard-addr"},
		{"flannel", roleAgent, taken(4789, portOwner{device: "flannel.1"}), "port", "udp/4789", statusWarning, "flannel.1", "ip link delete flannel.1"},

		{"unknown name", roleServer, peerIs(dialUnknown), "peer", "10.0.0.12:7420", statusFailed, "does not resolve", "/etc/hosts"},
		{"refused", roleAgent, peerIs(dialRefused), "peer", "10.0.0.12:7420", statusFailed, "nothing listens", "systemctl start slipway-server (on 10.0.0.12)"},
		{"silent", roleAgent, peerIs(dialSilent), "peer", "10.0.0.12:7420", statusFailed, "a firewall is in the way", "TCP port 7420"},
		{"no way", roleServer, peerIs(dialOther), "peer", "10.0.0.12:7420", statusFailed, "the cause", "ip route get 10.0.0.12"},
		{"far", roleServer, away(30 * time.Millisecond), "peer", "10.0.0.12:7420", statusWarning, "30ms away", "ping"},
		{"too far", roleServer, away(300 * time.Millisecond), "peer", "10.0.0.12:7420", statusFailed, "300ms away", "one region"},
		{"far for a node", roleAgent, away(300 * time.Millisecond), "peer", "10.0.0.12:7420", statusWarning, "300ms away", "ping"},
		{"late", roleServer, apart(-4 * time.Second), "clock", "10.0.0.12:7420", statusWarning, "4s apart", "makestep"},
		{"early", roleAgent, apart(time.Minute), "clock", "10.0.0.12:7420", statusFailed, "1m0s apart", "makestep"},
	}
}
