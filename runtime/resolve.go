package runtime

import (
	"cmp"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"slipway/api"
)

// PathDefault is the PATH if neither the image nor the spec sets one.
const PathDefault = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// uidMax is the highest user or group ID that all container engines accept.
const uidMax = 1<<31 - 1

// Command is what runs in a container. It combines the spec with the image's defaults.
type Command struct {
	Args    []string
	Env     []string // NAME=value, without duplicates
	User    string   // empty means 0
	WorkDir string   // absolute and clean
}

// idRule ensures that IDs are valid names of files and cgroups.
var idRule = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,62}$`)

// CheckID returns why id is not a valid container ID, or nil.
func CheckID(id api.ProcessID) error {
	if !idRule.MatchString(string(id)) {
		return api.Errorf(api.CodeInvalid, "%.80q cannot name a container: an ID has up to 63 of a-z, 0-9 and dash",
			string(id))
	}
	return nil
}

// Resolve combines a spec with the defaults of its image, and refuses what no engine may run. It is pure: the engine
// must check the files of the image.
func (s *Spec) Resolve(image ImageInfo) (Command, error) {
	c := Command{
		Args: s.arguments(image), User: s.User, WorkDir: s.WorkDir,
		Env: MergeEnv([]string{"PATH=" + PathDefault}, s.Defaults, image.Env, s.Env),
	}
	if c.User == "" {
		c.User = image.User
	}
	if c.WorkDir == "" {
		c.WorkDir = image.WorkDir
	}
	if c.WorkDir == "" {
		c.WorkDir = "/"
	}
	if s.Group != "" {
		user, _, _ := strings.Cut(c.User, ":")
		c.User = cmp.Or(user, "0") + ":" + s.Group
	}
	if err := CheckID(s.ID); err != nil {
		return Command{}, err
	}
	if len(c.Args) == 0 {
		return Command{}, api.Errorf(api.CodeInvalid,
			"image %s says no command and none is given; set command in the manifest", s.Image)
	}
	if err := CheckUser(c.User); err != nil {
		return Command{}, err
	}
	if err := CheckWorkDir(c.WorkDir); err != nil {
		return Command{}, err
	}
	c.WorkDir = path.Clean(c.WorkDir)
	for _, m := range s.Mounts {
		if !path.IsAbs(m.Target) || path.Clean(m.Target) != m.Target || m.Target == "/" {
			return Command{}, api.Errorf(api.CodeInvalid, "mount target %q is not a clean absolute path below /", m.Target)
		}
	}
	for _, f := range s.Files {
		if !path.IsAbs(f.Path) || path.Clean(f.Path) != f.Path || f.Path == "/" {
			return Command{}, api.Errorf(api.CodeInvalid, "path %q of a file is not a clean absolute path below /", f.Path)
		}
	}
	return c, cmp.Or(checkDevices(s.Devices), s.checkKernel())
}

// checkKernel refuses unknown limits, and settings that would change the node.
func (s *Spec) checkKernel() error {
	for _, u := range s.Ulimits {
		if !slices.Contains(api.UlimitNames(), u.Name) {
			return api.Errorf(api.CodeInvalid, "ulimit %q is not known", u.Name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.Sysctls)) {
		if !api.OwnSysctl(name) || s.Network.Host && strings.HasPrefix(name, "net.") {
			return api.Errorf(api.CodeInvalid, "sysctl %q is no setting that the container has for itself", name)
		}
	}
	return nil
}

// checkDevices refuses paths that are not valid for device nodes in a container.
func checkDevices(list []string) error {
	for i, d := range list {
		kernel := strings.HasPrefix(d, "/proc/") || strings.HasPrefix(d, "/sys/")
		if !path.IsAbs(d) || path.Clean(d) != d || d == "/" || kernel {
			return api.Errorf(api.CodeInvalid, "device %q is not a clean absolute path outside of /proc and /sys", d)
		}
		if slices.Contains(list[:i], d) {
			return api.Errorf(api.CodeInvalid, "device %s is named twice", d)
		}
	}
	return nil
}

// Check refuses an exec that no engine may run.
func (x *ExecSpec) Check() error {
	if len(x.Args) == 0 {
		return api.Errorf(api.CodeInvalid, "no command is given")
	}
	if err := CheckUser(x.User); err != nil || x.WorkDir == "" {
		return err
	}
	return CheckWorkDir(x.WorkDir)
}

// arguments returns entrypoint + command.
func (s *Spec) arguments(image ImageInfo) []string {
	entrypoint, command := image.Entrypoint, image.Cmd
	if s.Entrypoint != nil {
		entrypoint = s.Entrypoint
	}
	if len(s.Entrypoint)+len(s.Command) > 0 {
		command = s.Command
	}
	return slices.Concat(entrypoint, command)
}

// MergeEnv merges lists of NAME=value. A later value replaces an earlier one in its place. Entries without a name are
// dropped.
func MergeEnv(envs ...[]string) []string {
	var out []string
	at := map[string]int{}
	for _, kv := range slices.Concat(envs...) {
		name, _, ok := strings.Cut(kv, "=")
		if !ok || name == "" {
			continue
		}
		if i, again := at[name]; again {
			out[i] = kv
			continue
		}
		at[name] = len(out)
		out = append(out, kv)
	}
	return out
}

// CheckWorkDir refuses paths that could leave the root file system (CVE-2024-21626). The engine must check symbolic
// links in the image.
func CheckWorkDir(dir string) error {
	clean := path.Clean(dir)
	if !path.IsAbs(dir) || clean == "/proc" || strings.HasPrefix(clean, "/proc/") {
		return api.Errorf(api.CodeInvalid, "working directory %q is not an absolute path outside of /proc", dir)
	}
	return nil
}

// CheckUser refuses text that an engine could read as another user, such as a number that overflows to 0
// (CVE-2024-40635) or a name with trailing space.
func CheckUser(user string) error {
	parts := strings.Split(user, ":")
	if len(parts) > 2 || user != "" && slices.Contains(parts, "") {
		return api.Errorf(api.CodeInvalid, `user %q is not of the form "user" or "user:group"`, user)
	}
	for _, part := range parts {
		digits := part != "" && strings.Trim(part, "0123456789") == ""
		if n, err := strconv.ParseUint(part, 10, 64); digits && (err != nil || n > uidMax) {
			return api.Errorf(api.CodeInvalid, "user %q is out of range, the highest number is %d", user, uidMax)
		}
		if !digits && (strings.ContainsFunc(part, notInName) || strings.HasPrefix(part, "-")) {
			return api.Errorf(api.CodeInvalid, "user %q is not a name or a number", user)
		}
	}
	return nil
}

// notInName reports whether a character is never part of a user name: spaces, control characters and separators.
func notInName(r rune) bool { return r <= ' ' || r >= 0x7f || strings.ContainsRune("/,+", r) }

// DefaultHosts returns the content of /etc/hosts for a spec without Hosts.
func DefaultHosts(hostname string) []byte {
	return []byte("127.0.0.1\tlocalhost " + hostname + "\n::1\tlocalhost\n")
}
