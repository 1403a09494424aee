package containerd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	goruntime "runtime"
	"slices"
	"strings"

	"github.com/containerd/containerd/v2/contrib/seccomp"
	"github.com/containerd/containerd/v2/core/containers"
	"github.com/containerd/containerd/v2/pkg/oci"
	"github.com/containerd/errdefs"
	specs "github.com/opencontainers/runtime-spec/specs-go"
	"golang.org/x/sys/unix"

	"slipway/api"
	"slipway/runtime"
)

// Default limits.
const (
	pidsDefault = 4096
	cpuPeriod   = 100000 // µs
	cpuQuotaMin = 1000   // µs; the kernel's minimum
	// memoryDefault is the default size of a tmpfs.
	memoryDefault = 64 * api.MiB
)

// initPath is the path of the init program in a container.
const initPath = "/.slipway-init"

// capabilities are the default capabilities of a process: Docker's set without those for raw sockets, device nodes and
// the audit log.
var capabilities = []string{
	"CAP_CHOWN", "CAP_DAC_OVERRIDE", "CAP_FOWNER", "CAP_FSETID", "CAP_KILL", "CAP_NET_BIND_SERVICE",
	"CAP_SETFCAP", "CAP_SETGID", "CAP_SETPCAP", "CAP_SETUID", "CAP_SYS_CHROOT",
}

// options converts a spec to changes of containerd's default spec.
func (e *Engine) options(s *runtime.Spec, image description) ([]oci.SpecOpts, error) {
	c, err := s.Resolve(image.info)
	if err != nil {
		return nil, err
	}
	if s.TTY {
		c.Env = runtime.MergeEnv([]string{"TERM=xterm"}, c.Env)
	}
	if s.AwaitsFiles {
		c.Args = append([]string{api.SyncGatePath, "await"}, c.Args...)
	}
	if s.Init && e.cfg.Init != "" {
		c.Args = append([]string{initPath, "--"}, c.Args...)
	}
	opts := []oci.SpecOpts{
		image.files.inspect(c.WorkDir, c.User), oci.WithoutRunMount, e.ownOOMScore(s),
		oci.WithEnv(c.Env), oci.WithProcessArgs(c.Args...), oci.WithProcessCwd(c.WorkDir), terminal(s),
		oci.WithCgroup("/" + e.cfg.Cgroup + "/" + string(s.ID)),
		oci.WithCapabilities(capabilitiesOf(s)), limits(s.Limits), network(&s.Network), ownCgroups(isUnified(cgroupRoot)),
		e.mounts(s), withUlimits(s.Ulimits), e.withLimiter, withSysctls(s.Sysctls),
	}
	if s.NonRoot {
		opts = append(opts, refuseRoot)
	}
	opts = append(opts, e.withUsers(s), withOwners(s))
	if len(s.Files) > 0 {
		opts = append(opts, e.withFiles(s)) // after the user, who owns the files
	}
	opts = append(opts, e.withCDI(s), withDevices(s.Devices))
	if s.ReadOnlyRootFS {
		opts = append(opts, oci.WithRootFSReadonly())
	}
	if s.AllowSetuid {
		opts = append(opts, oci.WithNewPrivileges)
	}
	if s.Privileged {
		return append(opts, oci.WithPrivileged, oci.WithAllDevicesAllowed), nil
	}
	opts = append(opts, seccomp.WithDefaultProfile())
	if !s.Allow32Bit {
		opts = append(opts, nativeCalls)
	}
	return append(opts, startsPing, e.withAppArmor(s)), nil
}

// native are the seccomp architectures of the supported machines, by GOARCH.
var native = map[string]specs.Arch{"amd64": specs.ArchX86_64, "arm64": specs.ArchAARCH64}

// nativeCalls limits the seccomp profile to system calls of the machine's own architecture. A process that makes a
// 32-bit call is killed. Hardly any image needs these calls, they have had more than their share of kernel
// vulnerabilities, and runc would compile the profile once more for each architecture, at every start.
func nativeCalls(_ context.Context, _ oci.Client, _ *containers.Container, o *oci.Spec) error {
	if arch, ok := native[goruntime.GOARCH]; ok && o.Linux.Seccomp != nil {
		o.Linux.Seccomp.Architectures = []specs.Arch{arch}
	}
	return nil
}

// ownOOMScore sets the OOM score, because a process would otherwise inherit that of the daemon, which packages
// protect.
func (e *Engine) ownOOMScore(s *runtime.Spec) oci.SpecOpts {
	return func(_ context.Context, _ oci.Client, _ *containers.Container, o *oci.Spec) error {
		e.updateOOM(s.ID, func(r *oomRecord) { r.score = s.OOMScore })
		o.Process.OOMScoreAdj = new(cmp.Or(s.OOMScore, runtime.OOMScore))
		return nil
	}
}

// terminal allocates a terminal if the spec requests one.
func terminal(s *runtime.Spec) oci.SpecOpts {
	return func(_ context.Context, _ oci.Client, _ *containers.Container, o *oci.Spec) error {
		o.Process.Terminal = s.TTY
		if s.TTY {
			o.Process.ConsoleSize = &specs.Box{Width: uint(s.Size.Cols), Height: uint(s.Size.Rows)}
		}
		return nil
	}
}

// withUser sets the user and groups, using the image's /etc/passwd and /etc/group. If the spec names a group, it is
// the only one.
func withUser(user string) oci.SpecOpts {
	set := oci.Compose(oci.WithUser(user), oci.WithAdditionalGIDs(user))
	return func(ctx context.Context, c oci.Client, ct *containers.Container, s *oci.Spec) error {
		err := set(ctx, c, ct, s)
		switch {
		case err != nil && (errdefs.IsUnavailable(err) || ctx.Err() != nil):
			return classify(err)
		case err != nil:
			return api.Errorf(api.CodeInvalid, "user %q is not to be found in the image's /etc/passwd and /etc/group: %w", user,
				err)
		case s.Process.User.UID > math.MaxInt32 || s.Process.User.GID > math.MaxInt32:
			return api.Errorf(api.CodeInvalid, "user %q has a number out of range in the image's /etc/passwd or /etc/group",
				user)
		}
		return nil
	}
}

func refuseRoot(_ context.Context, _ oci.Client, _ *containers.Container, s *oci.Spec) error {
	if s.Process.User.UID == 0 {
		return api.Errorf(api.CodeInvalid,
			"the process would run as root, which runAsNonRoot forbids; set USER in the image or runAsUser in the manifest")
	}
	return nil
}

func capabilitiesOf(s *runtime.Spec) []string {
	name := func(c string) string {
		if c = strings.ToUpper(c); strings.HasPrefix(c, "CAP_") {
			return c
		}
		return "CAP_" + c
	}
	caps := slices.Clone(capabilities)
	for _, c := range s.CapDrop {
		caps = slices.DeleteFunc(caps, func(have string) bool { return have == name(c) || strings.EqualFold(c, "all") })
	}
	for _, c := range s.CapAdd {
		if !slices.Contains(caps, name(c)) {
			caps = append(caps, name(c))
		}
	}
	return caps
}

// limits sets the resource limits.
func limits(l runtime.Limits) oci.SpecOpts {
	pids := int64(l.Pids)
	if pids == 0 {
		pids = pidsDefault
	}
	shm := l.ShmSize
	if shm == 0 {
		shm = memoryDefault
	}
	opts := []oci.SpecOpts{oci.WithPidsLimit(pids), oci.WithDevShmSize(int64(max(1, shm/api.KiB))), withOpenFiles(l.Files)}
	if l.Memory > 0 {
		opts = append(opts, oci.WithMemoryLimit(uint64(l.Memory)))
		if boundsSwap(cgroupRoot) {
			opts = append(opts, oci.WithMemorySwap(int64(l.Memory))) // limit of memory plus swap
		}
	}
	if l.CPU > 0 {
		opts = append(opts, oci.WithCPUCFS(max(cpuQuotaMin, int64(l.CPU)*cpuPeriod/1000), cpuPeriod))
	}
	if l.CPUShares > 0 {
		opts = append(opts, oci.WithCPUShares(max(2, uint64(l.CPUShares)*1024/1000)))
	}
	return oci.Compose(opts...)
}

// withOpenFiles limits the number of open files. Otherwise the daemon's limit would apply: 1,024 for some versions
// of containerd: too few for a server.
func withOpenFiles(n int) oci.SpecOpts {
	return func(_ context.Context, _ oci.Client, _ *containers.Container, s *oci.Spec) error {
		most := uint64(n)
		if n == 0 {
			most = min(runtime.FilesDefault, filesMost())
		}
		s.Process.Rlimits = []specs.POSIXRlimit{{Type: "RLIMIT_NOFILE", Hard: most, Soft: most}}
		return nil
	}
}

// filesMost returns the highest limit that the engine can set. In some containers not even root can raise its limit.
func filesMost() uint64 {
	var l unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &l); err != nil {
		return runtime.FilesDefault
	}
	return l.Max
}

// ownCgroups makes a process see its own cgroup as the root, with cgroup v2. Otherwise it would see the cgroups of all
// other containers, and programs would not find memory.max where they expect it.
func ownCgroups(unified bool) oci.SpecOpts {
	if !unified {
		return oci.Compose()
	}
	return oci.WithLinuxNamespace(specs.LinuxNamespace{Type: specs.CgroupNamespace})
}

// pingGroups is the sysctl with the groups that may ping.
const pingGroups, allGroups = "net.ipv4.ping_group_range", "0 2147483647"

// network joins the existing namespace. In it, any user can listen on any port and ping.
func network(n *runtime.Network) oci.SpecOpts {
	if n.Host {
		return oci.WithHostNamespace(specs.NetworkNamespace)
	}
	return func(ctx context.Context, c oci.Client, ct *containers.Container, s *oci.Spec) error {
		s.Linux.Sysctl = map[string]string{
			"net.ipv4.ip_unprivileged_port_start": "0", pingGroups: allGroups,
		}
		return oci.WithLinuxNamespace(specs.LinuxNamespace{Type: specs.NetworkNamespace, Path: n.NetNS})(ctx, c, ct, s)
	}
}

// mounts adds the volumes and the files of the container. Parent directories are mounted first, so that a volume at
// /etc does not hide /etc/hosts.
func (e *Engine) mounts(s *runtime.Spec) oci.SpecOpts {
	// Go, the JVM and others read their resource limits here.
	list := []specs.Mount{{Type: "cgroup", Source: "cgroup", Destination: "/sys/fs/cgroup",
		Options: []string{"nosuid", "noexec", "nodev", "relatime", "ro"}}}
	bind := func(source, target string, options ...string) {
		list = append(list,
			specs.Mount{Type: "bind", Source: source, Destination: target,
				Options: append([]string{"rbind", "rprivate"}, options...)})
	}
	for i, m := range s.Mounts {
		switch {
		case m.Source == "":
			size := m.Size
			if size == 0 {
				size = memoryDefault
			}
			options := []string{"nosuid", "nodev", "mode=1777", fmt.Sprintf("size=%d", int64(size))}
			if m.ReadOnly {
				options = append(options, "ro")
			}
			list = append(list, specs.Mount{Type: "tmpfs", Source: "tmpfs", Destination: m.Target, Options: options})
		case m.ReadOnly:
			bind(e.sourceOf(s, i), m.Target, "ro", "nosuid", "nodev")
		default:
			bind(e.sourceOf(s, i), m.Target, "rw", "nosuid", "nodev")
		}
	}
	dir := e.dirOf(s.ID)
	bind(filepath.Join(dir, "hosts"), "/etc/hosts", "rw")
	bind(filepath.Join(dir, "hostname"), "/etc/hostname", "rw")
	if len(s.Network.ResolvConf) > 0 {
		bind(filepath.Join(dir, "resolv.conf"), "/etc/resolv.conf", "rw")
	}
	if s.Init && e.cfg.Init != "" {
		bind(e.cfg.Init, initPath, "ro", "nosuid", "nodev")
	}
	if s.AwaitsFiles {
		bind(e.cfg.Sliplog, api.SyncGatePath, "ro", "nosuid", "nodev")
	}
	slices.SortStableFunc(list, func(a, b specs.Mount) int {
		return strings.Count(a.Destination, "/") - strings.Count(b.Destination, "/")
	})
	return oci.Compose(oci.WithHostname(hostnameOf(s)), oci.WithMounts(list))
}

func hostnameOf(s *runtime.Spec) string { return cmp.Or(s.Network.Hostname, string(s.ID)) }

// dirOf returns the directory of the files that are mounted into a container.
func (e *Engine) dirOf(id api.ProcessID) string { return filepath.Join(e.cfg.Dir, "files", string(id)) }

// writeFiles writes the files that the function mounts adds.
func (e *Engine) writeFiles(s *runtime.Spec) error {
	dir := e.dirOf(s.ID)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("files of container %s: %w", s.ID, err)
	}
	hosts := s.Network.Hosts
	if len(hosts) == 0 {
		hosts = runtime.DefaultHosts(hostnameOf(s))
	}
	for name, text := range map[string][]byte{"hosts": hosts, "hostname": []byte(hostnameOf(s) + "\n"),
		"resolv.conf": s.Network.ResolvConf} {
		file := filepath.Join(dir, name)
		if err := errors.Join(os.WriteFile(file, text, 0o644), shiftOwner(file, s.Users)); err != nil {
			return fmt.Errorf("files of container %s: %w", s.ID, err)
		}
	}
	return nil
}
