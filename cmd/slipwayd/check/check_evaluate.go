package check

import (
	"fmt"
	"path/filepath"
	goruntime "runtime"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/cmd/slipwayd/daemon"
	"slipway/internal/upstream"
)

// The requirements for a machine. Sizes and times are for the smallest useful rack.
const (
	filesAdvised = 65536

	freeServerMin, freeServerAdvised = 1 * api.GiB, 10 * api.GiB
	freeNodeMin, freeNodeAdvised     = 5 * api.GiB, 20 * api.GiB
	inodesMin                        = 10_000

	// A server waits for one sync per write. Half a second is half of the time after which other servers consider it
	// down.
	syncAdvised, syncMax = 10 * time.Millisecond, 500 * time.Millisecond
	syncNodeAdvised      = 100 * time.Millisecond

	clockErrorMax                 = time.Second
	offsetAdvised, offsetMax      = 2 * time.Second, 5 * time.Second
	tripAdvised, tripMax          = 20 * time.Millisecond, 250 * time.Millisecond
	tripNodeAdvised               = 150 * time.Millisecond
	overlayHead, mtuMin, mtuUsual = 80, 656, 1500 // room for WireGuard; that plus the minimum of IPv4; Ethernet
	persistModules                = "echo %[1]s >/etc/modules-load.d/slipway-%[1]s.conf && modprobe %[1]s"
	enableMemory, enableSwaps     = "cgroup_enable=memory", "swapaccount=1"
)

// evaluate turns the facts into findings for the role. It is a pure function.
func evaluate(o *checkOptions, f *facts) []finding {
	var out findings
	out.kernel(o, f)
	if o.role.hasNode() {
		out.cgroups(f)
		out.programs(o, f)
		out.container(o, f)
		out.probeAddresses(o, f)
	}
	out.directory(o, &f.dir)
	out.clock(f)
	out.limits(o, f)
	if o.role.hasNode() {
		out.links(f)
		out.connections(f)
	}
	out.network(o, f)
	out.firewall(o, f)
	for _, p := range f.ports {
		out.port(f, p)
	}
	for _, p := range f.peers {
		out.peer(o, f, p)
	}
	return out
}

// findings collects the results; each kind of check appends its own.
type findings []finding

func (f *findings) ok(check, object, format string, args ...any) {
	*f = append(*f, finding{Check: check, Object: object, Status: statusOK, Message: fmt.Sprintf(format, args...)})
}

func (f *findings) warn(check, object, fix, format string, args ...any) {
	*f = append(*f,
		finding{Check: check, Object: object, Status: statusWarning, Message: fmt.Sprintf(format, args...), Fix: fix})
}

func (f *findings) fail(check, object, fix, format string, args ...any) {
	*f = append(*f,
		finding{Check: check, Object: object, Status: statusFailed, Message: fmt.Sprintf(format, args...), Fix: fix})
}

// install returns the command that installs a program.
func (f *facts) install(program string) string {
	name, ok := map[string]string{"nft": "nftables", "ip": "iproute2", "containerd-shim-runc-v2": "containerd",
		"tini-static": "tini"}[program]
	if !ok {
		name = program
	}
	fedora := strings.HasPrefix(f.installer, "dnf") || strings.HasPrefix(f.installer, "yum")
	switch {
	case f.installer == "":
		return "install " + name + " with the system's package manager"
	case fedora && program == "ip":
		name = "iproute"
	case fedora && program == "tini-static":
		name = program
	}
	return f.installer + " " + name
}

// kernelPackage returns the name of the package with the current kernel.
func (f *facts) kernelPackage() string {
	if strings.HasPrefix(f.installer, "apt") {
		return "linux-image-" + goruntime.GOARCH
	}
	return "kernel"
}

func (out *findings) kernel(o *checkOptions, f *facts) {
	switch {
	case upstream.Older(f.kernel, upstream.KernelMin):
		out.fail("kernel", "", "install a newer kernel, for example: "+f.install(f.kernelPackage()),
			"%s is older than %s: Slipway could send a signal to the wrong process", f.kernel, upstream.KernelMin)
	case upstream.Older(f.kernel, upstream.KernelAdvised):
		out.warn("kernel", "", "", "%s is older than %s, which Slipway has not been tested with", f.kernel,
			upstream.KernelAdvised)
	default:
		out.ok("kernel", "", "%s", f.kernel)
	}
	if !o.role.hasNode() {
		return
	}
	if !f.root {
		out.fail("root", "", "sudo slipwayd check --role "+string(o.role),
			"the agent needs root, and so do the kernel checks")
		return
	}
	modules := map[string]string{"overlay": "overlay", "bridge": "bridge", "veth": "veth",
		"vxlan": "vxlan", "nftables": "nf_tables", "wireguard": "wireguard"}
	for _, p := range f.features {
		switch {
		case p.err == "":
			out.ok("kernel", p.name, "works")
		case p.name == "wireguard" && len(f.peers) == 0:
			// A rack of one machine does not need it.
		case p.name == "overlay" && noOverlay[f.dir.filesystem]:
			out.fail("kernel", p.name, "slipwayd check --role "+string(o.role)+" --dir DIRECTORY (on ext4 or xfs)",
				"%s, a %s, cannot hold image layers: %s", f.dir.existing, f.dir.filesystem, p.err)
		case p.name == "nftables" && strings.Contains(p.err, "executable file not found"):
			// There is a separate finding for the missing program; without it the kernel was not tested.
		default:
			out.fail("kernel", p.name, fmt.Sprintf(persistModules, modules[p.name]), "does not work: %s", p.err)
		}
	}
}

// noOverlay are file systems that cannot be the upper layer of an overlay.
var noOverlay = map[string]bool{"overlay": true, "nfs": true, "cifs": true, "smb2": true, "fuse": true,
	"9p": true, "vfat": true}

func (out *findings) cgroups(f *facts) {
	c := f.cgroup
	needed := []string{"cpu", "memory", "pids"}
	switch c.version {
	case 0:
		out.fail("cgroups", "", f.boot.always("mount -t cgroup2 none /sys/fs/cgroup"),
			"/sys/fs/cgroup has no control groups")
		return
	case 1:
		needed = append(needed, "devices", "freezer")
	}
	var missing []string
	for _, n := range needed {
		if !slices.Contains(c.controllers, n) {
			missing = append(missing, n)
		}
	}
	switch {
	case slices.Contains(missing, "memory"):
		out.fail("cgroups", "memory", f.boot.withParameter(enableMemory), "the kernel's memory controller is not enabled")
	case len(missing) > 0 && c.version == 2:
		out.fail("cgroups", strings.Join(missing, ", "),
			f.boot.always("echo +"+strings.Join(missing, " +")+" >/sys/fs/cgroup/cgroup.subtree_control"),
			"not enabled (version 2)")
	case len(missing) > 0:
		out.fail("cgroups", strings.Join(missing, ", "),
			f.boot.always(fmt.Sprintf("mkdir -p %[1]s/%[2]s && mount -t cgroup -o %[2]s cgroup %[1]s/%[2]s", cgroupRoot, missing[0])),
			"not mounted (version 1)")
	case c.writable != "":
		out.fail("cgroups", "", f.boot.always("mount -o remount,rw /sys/fs/cgroup"),
			"cannot create a control group: %s", c.writable)
	default:
		out.ok("cgroups", "", "version %d: %s", c.version, strings.Join(c.controllers, " "))
	}
}

func (out *findings) programs(o *checkOptions, f *facts) {
	if f.daemon != "" {
		out.version(f, "containerd", "daemon "+f.daemon+" answers", f.daemon)
	} else if o.containerd != daemon.ContainerdAuto && o.containerd != daemon.ContainerdOwn {
		out.fail("program", "containerd", "systemctl enable --now containerd", "nothing answers at %s", o.containerd)
	}
	for _, p := range f.programs {
		switch {
		case p.name == "containerd" && f.daemon != "":
		case p.path != "":
			out.version(f, p.name, strings.TrimSpace(p.path+" "+p.version), p.version)
		case p.offPath != "":
			out.fail("program", p.name,
				"echo 'export PATH=$PATH:"+filepath.Dir(p.offPath)+"' >>/etc/profile.d/slipway.sh && . /etc/profile.d/slipway.sh",
				"installed as %s, which is not in PATH", p.offPath)
		case p.name == "ip":
			out.warn("program", p.name, f.install(p.name),
				"not installed; Slipway does not need it, but it helps to find problems")
		case p.name == "tini-static":
			out.warn("program", p.name, f.install(p.name),
				"not installed, so containers have no init process to reap zombies")
		case p.name == "sliplog":
			out.fail("program", p.name, "make build (or install the Slipway package)",
				"the log writer is not in the same directory as slipwayd")
		default:
			out.fail("program", p.name, f.install(p.name), "not installed")
		}
	}
}

// minimums has the oldest version of each program that works.
var minimums = map[string]string{"containerd": upstream.ContainerdMin, "runc": upstream.RuncMin, "nft": upstream.NftMin}

// version judges the version of an installed program.
func (out *findings) version(f *facts, program, found, version string) {
	if low := minimums[program]; low != "" && upstream.Older(version, low) {
		out.fail("program", program, f.install(program), "%s: older than %s", found, low)
		return
	}
	out.ok("program", program, "%s", found)
}
