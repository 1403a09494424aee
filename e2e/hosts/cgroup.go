package hosts

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"slipway/api"
)

// cgroupRoot is where control groups are mounted.
const cgroupRoot = "/sys/fs/cgroup"

// programs is the child group in which the programs of a host start. In version 2, a group with child groups must not
// contain processes itself.
const programs = "programs"

// hierarchy is a mounted hierarchy of control groups. Version 2 has one with all controllers, version 1 has several
// with some controllers each.
type hierarchy struct {
	mount   string // mount point
	v2      bool
	options string // mount options in version 1: memory, cpu,cpuacct, none,name=systemd
}

// controlGroup is the directory of a group in which a process can be started.
type controlGroup struct {
	dir string
	v2  bool
}

// hierarchies returns the mounted hierarchies (proc_pid_mountinfo(5)).
func hierarchies() (out []hierarchy, err error) {
	b, err := os.ReadFile("/proc/thread-self/mountinfo")
	if err != nil {
		return nil, fmt.Errorf("hosts: %w", err)
	}
	for line := range strings.Lines(string(b)) {
		mount, super, _ := strings.Cut(line, " - ")
		left, right := strings.Fields(mount), strings.Fields(super)
		if len(left) < 5 || len(right) < 3 || left[4] != cgroupRoot && !strings.HasPrefix(left[4], cgroupRoot+"/") {
			continue
		}
		switch right[0] {
		case "cgroup2":
			out = append(out, hierarchy{mount: left[4], v2: true})
		case "cgroup":
			out = append(out, hierarchy{mount: left[4], options: mountOptions(right[2])})
		}
	}
	return out, nil
}

// mountOptions returns the mount options that identify a hierarchy of version 1.
func mountOptions(super string) string {
	var keep []string
	for option := range strings.SplitSeq(super, ",") {
		switch {
		case strings.HasPrefix(option, "name="):
			return "none," + option
		case option != "rw" && option != "ro" && option != "xattr" && option != "clone_children" &&
			!strings.Contains(option, "="):
			keep = append(keep, option)
		}
	}
	return strings.Join(keep, ",")
}

// cgroup returns the path of a host's control group, relative to the root of each hierarchy.
func (s *state) cgroup(i int) string { return s.rigCgroup() + "/" + s.Hosts[i].Name }

func (s *state) rigCgroup() string { return "/slipway-hosts-" + s.Tag }

// makeCgroup creates the control groups of a host, one in each hierarchy.
func (s *state) makeCgroup(i int) ([]controlGroup, error) {
	all, err := hierarchies()
	if err != nil {
		return nil, err
	}
	var out []controlGroup
	for _, h := range all {
		rig, host := h.mount+s.rigCgroup(), h.mount+s.cgroup(i)
		for _, dir := range []string{rig, host} {
			if err := os.MkdirAll(dir, 0o755); err != nil {
				return nil, fmt.Errorf("hosts: control group: %w", err)
			}
			if err := inheritCPUs(h, dir); err != nil {
				return nil, fmt.Errorf("hosts: control group %s: %w", dir, err)
			}
		}
		if err := weigh(h, rig, len(s.Hosts)); err != nil {
			return nil, fmt.Errorf("hosts: control group %s: %w", rig, err)
		}
		if h.v2 {
			if err := delegate(rig); err != nil {
				return nil, err
			}
		}
		out = append(out, controlGroup{dir: host, v2: h.v2})
	}
	return out, nil
}

// weigh gives a rig the default CPU weight once for each host. Without that, all hosts together get as much of a busy
// machine as one daemon beside them, and an agent needs so long to restart that its node counts as down.
func weigh(h hierarchy, rig string, hosts int) error {
	file, weight := "cpu.shares", 1024*hosts
	if h.v2 {
		file, weight = "cpu.weight", min(100*hosts, 10000)
	}
	file = filepath.Join(rig, file)
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) { // another hierarchy has the controller
		return nil
	}
	return os.WriteFile(file, fmt.Append(nil, weight), 0o644)
}

// inheritCPUs copies the CPUs and memory nodes of the parent to a new cpuset group of version 1. Without them, no
// process can enter the group.
func inheritCPUs(h hierarchy, dir string) error {
	if h.v2 || !slices.Contains(strings.Split(h.options, ","), "cpuset") {
		return nil
	}
	for _, name := range []string{"cpuset.cpus", "cpuset.mems"} {
		b, err := os.ReadFile(filepath.Join(filepath.Dir(dir), name))
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), b, 0o644)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// delegate enables all controllers of a version 2 group for its child groups.
func delegate(dir string) error {
	b, err := os.ReadFile(filepath.Join(dir, "cgroup.controllers"))
	if err != nil {
		return fmt.Errorf("hosts: control group: %w", err)
	}
	for controller := range strings.FieldsSeq(string(b)) {
		if err := os.WriteFile(filepath.Join(dir, "cgroup.subtree_control"), []byte("+"+controller), 0o644); err != nil {
			return fmt.Errorf("hosts: control group: %w", err)
		}
	}
	return nil
}

// settle moves the first process of a host into the group for the host's programs. In version 2, it started in the
// group that the host sees as the root.
func settle(groups []controlGroup, pid int) error {
	for _, g := range groups {
		if !g.v2 {
			continue
		}
		if err := os.Mkdir(filepath.Join(g.dir, programs), 0o755); err != nil {
			return fmt.Errorf("hosts: control group: %w", err)
		}
		if err := os.WriteFile(filepath.Join(g.dir, programs, "cgroup.procs"), fmt.Append(nil, pid), 0o644); err != nil {
			return fmt.Errorf("hosts: control group: %w", err)
		}
		if err := delegate(g.dir); err != nil {
			return err
		}
	}
	return nil
}

// programGroups returns the groups in which programs of a host start.
func (s *state) programGroups(i int) ([]controlGroup, error) {
	all, err := hierarchies()
	var out []controlGroup
	for _, h := range all {
		g := controlGroup{dir: h.mount + s.cgroup(i), v2: h.v2}
		if g.v2 {
			g.dir = filepath.Join(g.dir, programs)
		}
		out = append(out, g)
	}
	return out, err
}

// attach moves the calling thread into groups of version 1, which its children inherit. In version 2, a single thread
// cannot be moved like this, so attach returns the directory of the group to start a child in. Otherwise that is nil.
func attach(groups []controlGroup) (*os.File, error) {
	var dir *os.File
	for _, g := range groups {
		var err error
		if g.v2 {
			dir, err = os.Open(g.dir)
		} else {
			err = os.WriteFile(filepath.Join(g.dir, "tasks"), fmt.Append(nil, unix.Gettid()), 0o644)
		}
		if err != nil {
			if dir != nil {
				dir.Close()
			}
			return nil, fmt.Errorf("hosts: control group: %w", err)
		}
	}
	return dir, nil
}

// freezer freezes or thaws the processes of a group.
type freezer struct {
	mount        string
	write, order string // file to write, and its new content
	read, obeyed string // file to read, and its content when done
}

// freezerOf returns a freezer for a group and all groups below it. Version 2 is preferred; in version 1, only the
// freezer controller can do this.
func freezerOf(all []hierarchy, frozen bool) (freezer, error) {
	bit, state := "0", "THAWED"
	if frozen {
		bit, state = "1", "FROZEN"
	}
	for _, h := range all {
		if h.v2 {
			return freezer{mount: h.mount, write: "cgroup.freeze", order: bit, read: "cgroup.events",
				obeyed: "frozen " + bit}, nil
		}
	}
	for _, h := range all {
		if slices.Contains(strings.Split(h.options, ","), "freezer") {
			return freezer{mount: h.mount, write: "freezer.state", order: state, read: "freezer.state", obeyed: state}, nil
		}
	}
	return freezer{}, api.Errorf(api.CodeUnavailable,
		"hosts: the machine can freeze nothing; mount control groups of version 2, or the freezer of version 1")
}

// do freezes or thaws a group, and returns when all its processes have changed.
func (f freezer) do(group string) error {
	dir := f.mount + group
	if err := os.WriteFile(filepath.Join(dir, f.write), []byte(f.order), 0o644); err != nil {
		return fmt.Errorf("hosts: freezer: %w", err)
	}
	return waitFor(func() error {
		b, err := os.ReadFile(filepath.Join(dir, f.read))
		if err == nil && !strings.Contains(string(b), f.obeyed) {
			err = api.Errorf(api.CodeUnavailable, "hosts: freezer: %s of %s says %q, want %q", f.read, dir, b, f.obeyed)
		}
		return err
	})
}

// melt thaws processes that are frozen by version 1, because they cannot be killed while frozen. In version 2 they
// can.
func (s *state) melt(i int) {
	files, _ := filepath.Glob(cgroupRoot + "/*" + s.cgroup(i)) // the pattern is valid
	for _, dir := range files {
		filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
			if err == nil && d.Name() == "freezer.state" {
				os.WriteFile(path, []byte("THAWED"), 0o644) // ignore groups that are being removed
			}
			return nil
		})
	}
}

// removeHostCgroup removes the control groups of a host and all groups below them.
func (s *state) removeHostCgroup(i int) error { return removeCgroups(s.cgroup(i)) }

// removeCgroup removes the control groups of the rig.
func (s *state) removeCgroup() error { return removeCgroups(s.rigCgroup()) }

func removeCgroups(name string) error {
	all, err := hierarchies()
	if err != nil {
		return err
	}
	for _, h := range all {
		if err := waitFor(func() error { return removeTree(h.mount + name) }); err != nil {
			return fmt.Errorf("hosts: control group: %w", err)
		}
	}
	return nil
}

// removeTree removes a group and the groups below it. It can fail for a moment, while the group still contains a
// process that has just ended.
func removeTree(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.IsDir() {
			if err := removeTree(filepath.Join(dir, e.Name())); err != nil {
				return err
			}
		}
	}
	if err := os.Remove(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
