package check

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/containerd/containerd/v2/client"
	"golang.org/x/sys/unix"

	"slipway/agent/network"
	"slipway/api"
	"slipway/cmd/slipwayd/daemon"
	"slipway/internal/upstream"
)

const (
	cgroupRoot = "/sys/fs/cgroup"
	// programMax is how long a program may take to print its version.
	programMax = 5 * time.Second
)

// gather collects the facts about the machine. It removes what it creates for its tests.
func gather(ctx context.Context, o *checkOptions) *facts {
	f := &facts{root: os.Geteuid() == 0, installer: installer(), files: filesMax(), clock: clockNow(),
		swap: swapOf("/proc/swaps"), boot: inspectBoot("/", isInstalled)}
	var uts unix.Utsname
	if unix.Uname(&uts) == nil {
		f.kernel = unix.ByteSliceToString(uts.Release[:])
	}
	f.dir = inspectDir(o.dir)
	f.ports = tryPorts(ctx, o)
	f.peers = askPeers(ctx, o.peers)
	f.link = linkTo("")
	text, err := os.ReadFile("/proc/sys/net/ipv4/ip_forward")
	f.forwarding = err == nil && strings.TrimSpace(string(text)) == "1"
	f.chains, f.chainsError = chains(ctx)
	f.noBridgeFilter = lacksBridgeFilter(ctx)
	if o.role != roleDev {
		f.overlaps = overlaps(o.network)
	}
	if !o.role.hasNode() {
		return f
	}
	f.cgroup = inspectCgroups(cgroupRoot)
	f.programs = inspectPrograms(ctx)
	f.daemon = daemonVersion(ctx, o.containerd)
	if f.root {
		f.container = tryContainer(ctx, o, f)
		f.features = tryFeatures(ctx, f.dir.existing, f.container.started())
	}
	f.connections = network.ConnectionTable()
	_, err = os.Stat("/run/systemd/container")
	f.inContainer = err == nil
	return f
}

// installer returns the install command of the machine's package manager.
func installer() string {
	commands := []string{"apt-get install -y --no-remove", "dnf install -y", "yum install -y", "zypper install -y"}
	for _, command := range commands {
		if _, err := exec.LookPath(strings.Fields(command)[0]); err == nil {
			return command
		}
	}
	return ""
}

// filesMax returns how many files a process may open: Go raises the soft limit to the hard one.
func filesMax() uint64 {
	var l unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &l) != nil {
		return 0
	}
	return l.Max
}

// clockNow returns the kernel's view of its clock.
func clockNow() clockFacts {
	var t unix.Timex
	state, err := unix.Adjtimex(&t)
	return clockFacts{
		synchronised: err == nil && state != unix.TIME_ERROR && t.Status&unix.STA_UNSYNC == 0,
		errorMax:     time.Duration(t.Maxerror) * time.Microsecond,
	}
}

// swapOf reads a file such as /proc/swaps (proc(5)); sizes in it are in KiB.
func swapOf(file string) (s swapFacts) {
	text, _ := os.ReadFile(file) // missing in a kernel without swap
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		if len(fields) < 3 {
			continue
		}
		if kib, err := strconv.ParseInt(fields[2], 10, 64); err == nil {
			s.size += api.Bytes(kib) * api.KiB
			s.devices = append(s.devices, fields[0])
		}
	}
	return s
}

// inspectCgroups finds the cgroup version and controllers, and whether a cgroup can be created.
func inspectCgroups(root string) (c cgroupFacts) {
	if text, err := os.ReadFile(filepath.Join(root, "cgroup.controllers")); err == nil {
		c.version = 2
		c.controllers = strings.Fields(string(text))
		bounds, _ := filepath.Glob(filepath.Join(root, "*", "memory.swap.max")) // the pattern is well formed
		c.boundsSwap = len(bounds) > 0
		c.writable = tryGroup(root)
		return c
	}
	found, _ := filepath.Glob(filepath.Join(root, "*", "cgroup.procs")) // the pattern is well formed
	for _, file := range found {
		name := filepath.Base(filepath.Dir(file))
		if name == "systemd" || name == "unified" {
			continue
		}
		c.version = 1
		for one := range strings.SplitSeq(name, ",") { // "cpu,cpuacct" is one hierarchy
			if !slices.Contains(c.controllers, one) {
				c.controllers = append(c.controllers, one)
			}
		}
		if c.writable == "" {
			c.writable = tryGroup(filepath.Dir(file))
		}
	}
	_, err := os.Stat(filepath.Join(root, "memory", "memory.memsw.limit_in_bytes"))
	c.boundsSwap = err == nil
	return c
}

// tryGroup creates a cgroup and removes it. It returns why that failed.
func tryGroup(parent string) string {
	dir := filepath.Join(parent, fmt.Sprintf("slipway-check-%d", os.Getpid()))
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err.Error()
	}
	if err := os.Remove(dir); err != nil {
		return err.Error()
	}
	return ""
}

// versionRule matches the first version in the output of a program.
var versionRule = regexp.MustCompile(`\d+\.\d+(\.\d+)?([-~]rc\.?\d+)?`)

// inspectPrograms finds the programs that a node runs, on the same PATH as an agent.
func inspectPrograms(ctx context.Context) (out []programFact) {
	for _, p := range []struct {
		name string
		args []string // that print its version, nil if it has no such option
	}{
		{"containerd", []string{"--version"}},
		{"containerd-shim-runc-v2", nil},
		{"runc", []string{"--version"}},
		{"nft", []string{"--version"}},
		{"ip", []string{"-V"}},
	} {
		out = append(out, inspectProgram(ctx, p.name, p.args))
	}
	// crun is optional, and a node does not use one that is too old.
	crun := inspectProgram(ctx, "crun", []string{"--version"})
	if crun.path != "" && !upstream.Older(crun.version, upstream.CrunMin) {
		out = append(out, crun)
	}
	tini := programFact{name: "tini-static", path: daemon.InitProgram()}
	logger := programFact{name: "sliplog"}
	if path, err := daemon.Sliplog(); err == nil {
		logger.path = path
	}
	return append(out, tini, logger)
}

func inspectProgram(ctx context.Context, name string, args []string) programFact {
	p := programFact{name: name}
	path, err := exec.LookPath(name)
	if err != nil {
		for _, dir := range []string{"/usr/sbin", "/sbin", "/usr/local/sbin", "/usr/local/bin"} {
			if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
				p.offPath = filepath.Join(dir, name)
				break
			}
		}
		return p
	}
	p.path = path
	if args == nil {
		return p
	}
	ctx, cancel := context.WithTimeout(ctx, programMax)
	defer cancel()
	if text, err := exec.CommandContext(ctx, path, args...).Output(); err == nil { //nolint:gosec // ours
		p.version = versionRule.FindString(string(text))
	}
	return p
}

// daemonVersion returns the version of the containerd that an agent would use; "" if none answers.
func daemonVersion(ctx context.Context, which string) string {
	socket := which
	switch which {
	case daemon.ContainerdOwn:
		return ""
	case daemon.ContainerdAuto:
		socket = daemon.SystemSocket
	}
	if _, err := os.Stat(socket); err != nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, programMax)
	defer cancel()
	c, err := client.New(socket, client.WithTimeout(programMax))
	if err != nil {
		return ""
	}
	defer c.Close()
	v, err := c.Version(ctx)
	if err != nil {
		return ""
	}
	return versionRule.FindString(v.Version)
}

// chains lists the base chains that filter packets to or through the machine.
func chains(ctx context.Context) (out []chainFact, problem string) {
	ctx, cancel := context.WithTimeout(ctx, programMax)
	defer cancel()
	if names, err := os.ReadFile("/proc/thread-self/net/ip_tables_names"); err == nil &&
		strings.Contains(string(names), "filter") {
		text, err := exec.CommandContext(ctx, "iptables-legacy", "-S").Output()
		if err == nil {
			out = legacyChains(string(text))
			for i := range out {
				out[i].readRules(string(text))
			}
		}
	}
	nft, err := exec.LookPath("nft")
	if err != nil {
		return out, "nft is not on the path"
	}
	cmd := exec.CommandContext(ctx, nft, "-j", "list", "chains") //nolint:gosec // found above
	var complaint strings.Builder
	cmd.Stderr = &complaint
	text, err := cmd.Output()
	if err != nil {
		return out, strings.TrimSpace(fmt.Sprintf("nft: %v %s", err, firstLine(complaint.String())))
	}
	found, err := nftChains(text)
	if err != nil {
		return out, err.Error()
	}
	for i, c := range found {
		if !strings.HasPrefix(c.table, "slipway") {
			table, _ := exec.CommandContext(ctx, "nft", "list", "table", c.family, c.table).Output() // or else it has none
			found[i].readRules(string(table))
		}
	}
	return append(out, found...), ""
}

// lacksBridgeFilter reports whether the kernel cannot filter packets between the ports of a bridge.
func lacksBridgeFilter(ctx context.Context) bool {
	_, err := os.Stat("/proc/sys/net/bridge")
	return err != nil && exec.CommandContext(ctx, "modprobe", "--dry-run", "br_netfilter").Run() != nil
}

func firstLine(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	return line
}

// nftChains parses the output of "nft -j list chains".
func nftChains(text []byte) (out []chainFact, err error) {
	var answer struct {
		Nftables []struct {
			Chain *struct{ Family, Table, Name, Hook, Policy string }
		}
	}
	if err := json.Unmarshal(text, &answer); err != nil {
		return nil, fmt.Errorf("read what nft says: %w", err)
	}
	ufw := map[string]bool{} // by family and table
	for _, n := range answer.Nftables {
		c := n.Chain
		if c == nil {
			continue
		}
		if strings.HasPrefix(c.Name, "ufw-") {
			ufw[c.Family+" "+c.Table] = true
		}
		if isFilterHook(c.Hook) {
			out = append(out, chainFact{family: c.Family, table: c.Table, name: c.Name, hook: c.Hook, policy: c.Policy})
		}
	}
	for i, c := range out {
		out[i].ufw = ufw[c.family+" "+c.table]
	}
	return out, nil
}

func isFilterHook(hook string) bool { return hook == "input" || hook == "forward" || hook == "output" }

// legacyChains parses the policies in the output of "iptables-legacy -S".
func legacyChains(text string) (out []chainFact) {
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) == 3 && fields[0] == "-P" && isFilterHook(strings.ToLower(fields[1])) {
			out = append(out, chainFact{
				family: "ip", table: "filter", name: fields[1], hook: strings.ToLower(fields[1]),
				policy: strings.ToLower(fields[2]), legacy: true, ufw: strings.Contains(text, "-N ufw-"),
			})
		}
	}
	return out
}
