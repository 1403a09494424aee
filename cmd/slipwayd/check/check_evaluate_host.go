package check

import (
	"fmt"
	"strings"
	"time"

	"slipway/agent/network"
	"slipway/api"
)

// unsuitable are the file systems that are unsuitable for a data directory, and why.
var unsuitable = map[string]string{
	"tmpfs": "its data is lost after a restart", "ramfs": "its data is lost after a restart",
	"nfs":  "its locks and syncs are not as reliable as those of a disk",
	"cifs": "its locks and syncs are not as reliable as those of a disk",
	"smb2": "its locks and syncs are not as reliable as those of a disk",
	"9p":   "its locks and syncs are not as reliable as those of a disk",
}

// proven are the file systems that Slipway has been tested with.
var proven = map[string]bool{"ext4": true, "xfs": true, "btrfs": true, "zfs": true}

func (out *findings) directory(o *checkOptions, d *dirFacts) {
	if d.err != "" {
		out.fail("directory", d.path, "install -d -m 0711 "+d.path, "%s", d.err)
		return
	}
	elsewhere := fmt.Sprintf("rmdir %s; ln -s DIRECTORY %[1]s (use a directory on a disk; slipway rack install --dir does this for you)", d.path)
	switch why := unsuitable[d.filesystem]; {
	case why != "":
		out.fail("directory", d.path, elsewhere, "on %s: %s", d.filesystem, why)
	case !proven[d.filesystem]:
		out.warn("directory", d.path, "", "on %s, which Slipway has not been tested with; ext4 and xfs work", d.filesystem)
	default:
		out.ok("directory", d.path, "on %s", d.filesystem)
	}
	low, advised := freeServerMin, freeServerAdvised
	if o.role.hasNode() {
		low, advised = freeNodeMin, freeNodeAdvised
	}
	grow := "df -h " + d.existing + "; du -xh --max-depth=2 " + d.existing +
		" | sort -h | tail (then delete what you do not need), or use a larger disk"
	switch {
	case d.free < low:
		out.fail("space", d.path, grow, "%s of %s free, less than %s", d.free, d.total, low)
	case d.free < advised:
		out.warn("space", d.path, grow, "%s of %s free; logs and images need %s", d.free, d.total, advised)
	case d.inodesAll > 0 && d.inodes < inodesMin:
		out.fail("space", d.path, "df -i "+d.existing+" (then look for many small files), or use a file system with more inodes",
			"%d of %d inodes free", d.inodes, d.inodesAll)
	default:
		out.ok("space", d.path, "%s of %s free", d.free, d.total)
	}
	switch {
	case !o.role.hasNode():
	case d.quotas:
		out.ok("storage", d.path, "is enforced, because the file system has project quotas")
	default:
		out.ok("storage", d.path, "is not enforced, and only causes a warning; limits need ext4 or xfs, mounted with prjquota")
	}
	out.sync(o, d)
}

// quantile returns a percentile of times, which are in ascending order.
func quantile(times []time.Duration, percent int) time.Duration {
	if len(times) == 0 {
		return 0
	}
	return times[max(0, (len(times)*percent+99)/100-1)]
}

func (out *findings) sync(o *checkOptions, d *dirFacts) {
	p50, p99 := quantile(d.syncs, 50), quantile(d.syncs, 99)
	said := fmt.Sprintf("writing 4 KiB takes %s (p50), %s (p99)", rounded(p50), rounded(p99))
	disks := "lsblk -d -o NAME,ROTA,MODEL,SIZE (put --dir on an SSD that is not busy with other writes)"
	switch {
	case o.role.hasServer() && p99 > syncMax:
		out.fail("sync", d.path, disks, "%s; above %s, servers mistake each other for being down", said, syncMax)
	case o.role.hasServer() && p99 > syncAdvised:
		out.warn("sync", d.path, disks, "%s; every change to the rack waits for such a write, so aim for %s or less", said,
			syncAdvised)
	case p99 > syncNodeAdvised:
		out.warn("sync", d.path, disks, "%s; starting a process waits for such a write, so aim for %s or less", said,
			syncNodeAdvised)
	default:
		out.ok("sync", d.path, "%s", said)
	}
}

// rounded keeps about three digits.
func rounded(d time.Duration) time.Duration {
	switch {
	case d > time.Second:
		return d.Round(10 * time.Millisecond)
	case d > time.Millisecond:
		return d.Round(10 * time.Microsecond)
	}
	return d.Round(time.Microsecond)
}

func (out *findings) clock(f *facts) {
	fix := f.install("chrony") + " && systemctl enable --now chrony"
	if strings.HasPrefix(f.installer, "dnf") || strings.HasPrefix(f.installer, "yum") {
		fix = f.install("chrony") + " && systemctl enable --now chronyd"
	}
	switch {
	case !f.clock.synchronised:
		out.warn("clock", "", fix, "not synchronised; certificates, timers and logs need the right time")
	case f.clock.errorMax > clockErrorMax:
		out.warn("clock", "", "chronyc -a makestep", "may be off by as much as %s", rounded(f.clock.errorMax))
	default:
		out.ok("clock", "", "synchronised to within %s", rounded(f.clock.errorMax))
	}
}

func (out *findings) limits(o *checkOptions, f *facts) {
	if f.files < filesAdvised {
		out.warn("limit", "files",
			"echo 'root - nofile 1048576' >/etc/security/limits.d/slipway.conf && ulimit -n 1048576 "+
				"# the package's systemd units already set LimitNOFILE",
			"a process may open only %d files here; each connection counts as a file, so allow at least %d", f.files, filesAdvised)
	} else {
		out.ok("limit", "files", "%d", f.files)
	}
	off := "swapoff -a && sed -i '/[[:space:]]swap[[:space:]]/s/^/#/' /etc/fstab"
	switch {
	case f.swap.size == 0:
		out.ok("swap", "", "none")
	case o.role.hasNode() && !f.cgroup.boundsSwap:
		out.warn("swap", "", f.boot.withParameter(enableSwaps)+" (or "+off+")",
			"%s on %s, and swap accounting is off, so a process can exceed its memory limit", f.swap.size,
			strings.Join(f.swap.devices, ", "))
	default:
		out.warn("swap", "", off, "%s on %s: apps cannot use swap, and it slows down a server or router", f.swap.size,
			strings.Join(f.swap.devices, ", "))
	}
}

// network looks for existing routes to the addresses of the rack's network.
func (out *findings) network(o *checkOptions, f *facts) {
	if o.role == roleDev {
		return // the node chooses its own network
	}
	for _, r := range f.overlaps {
		out.fail("network", o.network.String(),
			"slipwayd server --bootstrap --network 172.20.0.0/14 (or any other unused range, when you create the rack)",
			"%s on %s overlaps with it: processes would get addresses that are already in use", r.to, r.link)
	}
	if len(f.overlaps) == 0 {
		out.ok("network", o.network.String(), "free, for processes")
	}
}

// usualMTU returns the command that gives a link the MTU of Ethernet.
func (f *facts) usualMTU(l linkFacts) string {
	return f.boot.always(fmt.Sprintf("ip link set dev %s mtu %d", l.name, mtuUsual))
}

func (out *findings) links(f *facts) {
	switch {
	case f.link.name == "":
		out.warn("mtu", "", "ip route show default", "no default route: the machine cannot reach public registries")
	case f.link.mtu < mtuMin:
		out.fail("mtu", f.link.name, f.usualMTU(f.link),
			"%d is too small; processes need a link with an MTU of at least %d", f.link.mtu, mtuMin)
	case f.link.mtu < mtuUsual:
		out.warn("mtu", f.link.name, f.usualMTU(f.link)+" # only if its whole network supports that",
			"%d: if this link leads to the other nodes, processes get an MTU of %d", f.link.mtu, f.link.mtu-overlayHead)
	default:
		out.ok("mtu", f.link.name, "%d: processes get an MTU of %d between nodes", f.link.mtu, mtuUsual-overlayHead)
	}
}

// connections judges the connection tracking table. Its default size is no problem, because the agent raises it.
func (out *findings) connections(f *facts) {
	table := f.connections
	switch {
	case table.NearlyFull():
		out.warn("limit", "conntrack",
			persistSetting("net.netfilter.nf_conntrack_max", max(2*table.Max, network.ConnectionsMin)),
			"%d of %d entries in use; when the table is full, the kernel drops new connections", table.Count, table.Max)
	case table.TooSmall():
		out.ok("limit", "conntrack", "%d entries; the agent raises that to %d", table.Max, network.ConnectionsMin)
	case table.Max > 0:
		out.ok("limit", "conntrack", "%d of %d entries in use", table.Count, table.Max)
	}
}

func (out *findings) port(f *facts, p portFact) {
	object := fmt.Sprintf("%s/%d", p.protocol, p.port)
	h := p.owner
	other := ""
	if p.flag != "" {
		other = " (or another port with --" + p.flag + ")"
	}
	switch {
	case p.err == "":
		out.ok("port", object, "free, for %s", p.use)
	case h.program == "slipwayd":
		out.ok("port", object, "in use by slipwayd (process %d), for %s", h.pid, p.use)
	case ourLink(h.device):
		out.ok("port", object, "in use by device %s of a rack, for %s", h.device, p.use)
	case p.port == api.WireGuardPort && p.protocol == api.UDP && len(f.peers) == 0: // one machine does not need it
		out.warn("port", object, fmt.Sprintf("ss -lnup 'sport = :%d'%s", p.port, other), "not free, needed for %s: %s", p.use,
			p.err)
	case h.device != "":
		out.warn("port", object, "ip link delete "+h.device+" (if nothing uses it)",
			"in use by device %s, needed for %s: two VXLAN networks can share a port if their IDs differ", h.device, p.use)
	case h.unit != "":
		out.fail("port", object, "systemctl disable --now "+h.unit+other, "in use by %s (process %d), needed for %s",
			h.program, h.pid, p.use)
	case h.pid != 0:
		out.fail("port", object, fmt.Sprintf("kill %d%s", h.pid, other), "in use by %s (process %d), needed for %s",
			h.program, h.pid, p.use)
	case !f.root && p.port < 1024:
		out.fail("port", object, "sudo slipwayd check", "this user may not listen on it: %s", p.err)
	default:
		out.fail("port", object, fmt.Sprintf("ss -lnp 'sport = :%d'%s", p.port, other), "not free, needed for %s: %s", p.use,
			p.err)
	}
}

func (out *findings) peer(o *checkOptions, f *facts, p peerFact) {
	host, port := splitPeer(p.addr)
	switch p.err {
	case "":
	case dialUnknown:
		out.fail("peer", p.addr, fmt.Sprintf("echo 'ADDRESS %s' >>/etc/hosts (or add the name to your DNS)", host),
			"the name does not resolve: %s", p.cause)
		return
	case dialRefused:
		out.fail("peer", p.addr, "systemctl start slipway-server (on "+host+")",
			"the machine is up, but nothing listens there, or its firewall refuses the connection")
		return
	case dialSilent:
		out.fail("peer", p.addr,
			fmt.Sprintf("open TCP port %[1]s in the firewall of %[2]s (ufw allow %[1]s/tcp; on EC2: aws ec2 "+
				"authorize-security-group-ingress --group-id GROUP --protocol tcp --port %[1]s --source-group GROUP)", port, host),
			"no answer: the machine is down, or a firewall is in the way")
		return
	default:
		out.fail("peer", p.addr, "ip route get "+host, "%s", p.cause)
		return
	}
	trip, advised := quantile(p.trips, 50), tripAdvised
	if !o.role.hasServer() {
		advised = tripNodeAdvised
	}
	switch {
	case o.role.hasServer() && trip > tripMax:
		out.fail("peer", p.addr, "ping -c 5 "+host+" (keep the servers of a rack in one region)",
			"%s away; above %s, servers mistake each other for being down", rounded(trip), tripMax)
	case trip > advised:
		out.warn("peer", p.addr, "ping -c 5 "+host, "%s away; aim for %s or less", rounded(trip), advised)
	default:
		out.ok("peer", p.addr, "%s away", rounded(trip))
	}
	out.offset(p)
	if o.role.hasNode() && p.link.name != "" && p.link.mtu < mtuMin {
		out.fail("mtu", p.addr, f.usualMTU(p.link),
			"%d on %s, which leads to this peer; the minimum is %d", p.link.mtu, p.link.name, mtuMin)
	} else if o.role.hasNode() && p.link.name != "" && p.link.mtu < mtuUsual {
		out.warn("mtu", p.addr, "", "%d on %s, which leads to this peer: processes get an MTU of %d",
			p.link.mtu, p.link.name, p.link.mtu-overlayHead)
	}
}

// offset judges the difference between a peer's clock and ours. The round trip is part of precision.
func (out *findings) offset(p peerFact) {
	if !p.hasTime {
		return // it has no registry to ask
	}
	apart := max(0, p.offset.Abs()-p.precision)
	fix := "chronyc -a makestep (on the machine whose clock is wrong)"
	switch {
	case apart > offsetMax:
		out.fail("clock", p.addr, fix, "its clock and this one are %s apart; certificates would not be valid yet",
			rounded(p.offset.Abs()))
	case apart > offsetAdvised:
		out.warn("clock", p.addr, fix, "its clock and this one are %s apart", rounded(p.offset.Abs()))
	default:
		out.ok("clock", p.addr, "its clock agrees with this one to within %s", rounded(p.precision))
	}
}
