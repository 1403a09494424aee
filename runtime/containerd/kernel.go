package containerd

import (
	"context"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/containerd/containerd/v2/core/containers"
	"github.com/containerd/containerd/v2/pkg/oci"
	specs "github.com/opencontainers/runtime-spec/specs-go"
	"golang.org/x/sys/unix"

	"slipway/api"
)

// withUlimits sets resource limits, in the place of the defaults with the same names.
func withUlimits(list []api.Ulimit) oci.SpecOpts {
	return func(_ context.Context, _ oci.Client, _ *containers.Container, s *oci.Spec) error {
		for _, u := range list {
			most := ulimitMost(u.Name)
			if asked := max(u.Soft, u.Hard); asked > 0 && uint64(asked) > most {
				return api.Errorf(api.CodeInvalid,
					"ulimits.%s is %d, and this node can give at most %d; lower it, or write -1 for that", u.Name, asked, most)
			}
			limit := specs.POSIXRlimit{Type: "RLIMIT_" + strings.ToUpper(u.Name),
				Soft: min(uint64(u.Soft), most), Hard: min(uint64(u.Hard), most)} // api.UlimitMost is the highest number
			s.Process.Rlimits = append(slices.DeleteFunc(s.Process.Rlimits, func(l specs.POSIXRlimit) bool {
				return l.Type == limit.Type
			}), limit)
		}
		return nil
	}
}

// limiterPath is where a container has sliplog, if its execs need that to get their limit of open files.
//
// runc sets the limits of an exec from outside, while its child is starting. The Go runtime of that child raises the
// soft limit of open files to the hard one, and on a busy machine it comes second. So if the two differ, an exec begins
// with a program that sets them again.
const limiterPath = "/.slipway-limit"

// fileLimit returns the limit of open files of a process, if its soft limit is below the hard one.
func fileLimit(p *specs.Process) (specs.POSIXRlimit, bool) {
	for _, l := range p.Rlimits {
		if l.Type == "RLIMIT_NOFILE" {
			return l, l.Soft < l.Hard
		}
	}
	return specs.POSIXRlimit{}, false
}

// withLimiter mounts the program at limiterPath, if it is needed.
func (e *Engine) withLimiter(_ context.Context, _ oci.Client, _ *containers.Container, s *oci.Spec) error {
	if _, differ := fileLimit(s.Process); differ {
		s.Mounts = append(s.Mounts, specs.Mount{Type: "bind", Source: e.cfg.Sliplog, Destination: limiterPath,
			Options: []string{"rbind", "rprivate", "ro", "nosuid", "nodev"}})
	}
	return nil
}

// limited returns the arguments of an exec in a container, behind the limiter if the container has it.
func limited(s *oci.Spec, args []string) []string {
	l, differ := fileLimit(s.Process)
	if !differ || !slices.ContainsFunc(s.Mounts, func(m specs.Mount) bool { return m.Destination == limiterPath }) {
		return args
	}
	return append([]string{limiterPath, "nofile", strconv.FormatUint(l.Soft, 10), strconv.FormatUint(l.Hard, 10)}, args...)
}

// ulimitMost returns the highest limit that the engine can set. In some containers not even root can raise its own.
func ulimitMost(name string) uint64 {
	var own unix.Rlimit
	if !raisesLimits() && unix.Getrlimit(slices.Index(api.UlimitNames(), name), &own) == nil {
		return own.Max
	}
	if name == "nofile" {
		text, _ := os.ReadFile("/proc/sys/fs/nr_open") // without it, the limit of this process is safe
		n, _ := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64)
		return max(n, filesMost())
	}
	return unix.RLIM_INFINITY
}

// raisesLimits reports whether root may raise hard limits here: it has the capability, outside of a user namespace.
func raisesLimits() bool {
	has, _ := unix.PrctlRetInt(unix.PR_CAPBSET_READ, unix.CAP_SYS_RESOURCE, 0, 0, 0) // an error counts as no
	users, err := os.ReadFile("/proc/self/uid_map")
	return has == 1 && (err != nil || slices.Equal(strings.Fields(string(users)), []string{"0", "0", "4294967295"}))
}

// withSysctls adds settings of the kernel to the defaults.
func withSysctls(settings map[string]string) oci.SpecOpts {
	return func(_ context.Context, _ oci.Client, _ *containers.Container, s *oci.Spec) error {
		if s.Linux.Sysctl == nil {
			s.Linux.Sysctl = map[string]string{}
		}
		maps.Copy(s.Linux.Sysctl, settings)
		return nil
	}
}

// startsPing lets programs start whose file asks for NET_RAW, such as Debian's ping, which then uses the sockets of
// ping_group_range. The kernel refuses to start them unless the bounding set has the capability. They do not get it:
// with no_new_privs, no program has more than the one that started it.
func startsPing(_ context.Context, _ oci.Client, _ *containers.Container, s *oci.Spec) error {
	const raw = "CAP_NET_RAW"
	if caps := s.Process.Capabilities; s.Process.NoNewPrivileges && !slices.Contains(caps.Bounding, raw) {
		caps.Bounding = append(slices.Clone(caps.Bounding), raw)
	}
	return nil
}
