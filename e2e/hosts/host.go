package hosts

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"

	"golang.org/x/sys/unix"

	"slipway/api"
)

// Host is one host of a rig.
type Host struct {
	rig    *Rig
	index  int
	name   string
	addr   netip.Addr
	cgroup string
}

// Name returns the name of the host. It is also the host name that programs in it see.
func (h *Host) Name() string { return h.name }

// Addr returns the address of the host. It is the same after each power-on.
func (h *Host) Addr() netip.Addr { return h.addr }

// Dir returns the disk of the host, a directory for this host only. It is kept when the host is powered off and when
// the rig is closed.
func (h *Host) Dir() string { return filepath.Join(h.rig.dir, h.name) }

// Cgroup returns the path of the host's control group, relative to the root of each hierarchy on the machine. Programs
// in the host see this group as the root.
func (h *Host) Cgroup() string { return h.cgroup }

// On reports whether the host is powered on.
func (h *Host) On() bool {
	s, err := load(h.rig.dir)
	return err == nil && s.Hosts[h.index].Pause.alive()
}

// PowerOff ends the host like a power failure. First its link goes down, so that no peer is notified. Then everything
// in it is killed at once, including shims and containers. Only its disk is left. Powering off a host that is off is
// not an error.
//
// PowerOff does not wait for commands that this program has started; call Wait for them as usual.
func (h *Host) PowerOff() error {
	return h.rig.locked(func(s *state) error { return s.powerOff(h.index) })
}

// PowerOn boots the host. It has the same name, address and disk as before, an empty /run, a new boot ID and no
// processes. Faults of its link still apply. Powering on a host that is on is not an error.
func (h *Host) PowerOn() error {
	return h.rig.locked(func(s *state) error { return s.powerOn(h.index) })
}

// Freeze stops all processes of the host where they are, like a machine that is out of memory or whose hypervisor is
// busy. Only its kernel still responds. Until Thaw, no process can be started in the host, but it can be powered off.
func (h *Host) Freeze() error { return h.freeze(true) }

// Thaw lets the processes continue after Freeze.
func (h *Host) Thaw() error { return h.freeze(false) }

func (h *Host) freeze(frozen bool) error {
	return h.rig.locked(func(s *state) error {
		if !s.Hosts[h.index].Pause.alive() {
			return api.Errorf(api.CodeConflict, "hosts: freeze or thaw %s: the host is off; power it on first", h.name)
		}
		all, err := hierarchies()
		if err != nil {
			return err
		}
		f, err := freezerOf(all, frozen)
		if err != nil {
			return err
		}
		s.Hosts[h.index].Frozen = frozen
		return f.do(h.cgroup)
	})
}

// Within calls f in the network of the host. Sockets that f opens stay in that network.
func (h *Host) Within(f func() error) error {
	s, err := load(h.rig.dir)
	if err != nil {
		return err
	}
	return onThread(func() error {
		if err := enter(s.Hosts[h.index].Pause, unix.CLONE_NEWNET); err != nil {
			return err
		}
		return f()
	})
}

// Processes returns the processes of the host and its containers, by pid. It leaves out zombies, and the process that
// holds the namespaces of the host.
func (h *Host) Processes() ([]Process, error) {
	s, err := load(h.rig.dir)
	if err != nil {
		return nil, err
	}
	p := s.Hosts[h.index].Pause
	ns, err := p.namespace("pid")
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil // the host is off
	}
	if err != nil {
		return nil, err
	}
	defer ns.Close()
	all, err := members(ns)
	var out []Process
	for _, m := range all {
		if m.PID != p.PID && !m.zombie {
			out = append(out, m)
		}
	}
	return out, err
}

// Proc returns the path of the host's own /proc, which changes with each power-on. It is much cheaper to read than
// Processes, but its pids are valid only inside the host. While the host is off or frozen, running is false.
func (h *Host) Proc() (dir string, running bool) {
	s, err := load(h.rig.dir)
	if err != nil {
		return "", false
	}
	host := s.Hosts[h.index]
	return fmt.Sprintf("/proc/%d/root/proc", host.Pause.PID), host.Pause.alive() && !host.Frozen
}

// Cmd is an exec.Cmd that starts in a host. Its process is the program itself, not a helper. If Dir is empty, it
// starts in the working directory of the caller.
type Cmd struct {
	*exec.Cmd
	host *Host
}

// Command returns a command to run in the host. Like exec.CommandContext, it looks up the program in PATH, and kills
// it when ctx ends.
func (h *Host) Command(ctx context.Context, name string, args ...string) *Cmd {
	return &Cmd{Cmd: exec.CommandContext(ctx, name, args...), host: h}
}

// Start is like exec.Cmd.Start, but in the host. If the host is off or frozen, it fails with api.CodeConflict.
func (c *Cmd) Start() error {
	h := c.host
	if c.SysProcAttr != nil && c.SysProcAttr.Pdeathsig != 0 {
		return api.Errorf(api.CodeInvalid,
			"%s: %s has a Pdeathsig, but the thread that starts it ends at once; kill it by its pid instead", h.name, c.Path)
	}
	s, err := load(h.rig.dir)
	if err != nil {
		return err
	}
	if s.Hosts[h.index].Frozen { // Start would block until the host is thawed
		return api.Errorf(api.CodeConflict, "%s: start %s: the host is frozen; thaw it first", h.name, c.Path)
	}
	groups, err := s.programGroups(h.index)
	if err != nil {
		return err
	}
	if c.Dir == "" { // entering a mount namespace changes to its root
		if c.Dir, err = os.Getwd(); err != nil {
			return fmt.Errorf("%s: start %s: %w", h.name, c.Path, err)
		}
	}
	p := s.Hosts[h.index].Pause
	if p.PID == 0 {
		err = fs.ErrNotExist
	} else {
		err = startIn(c.Cmd, groups, p, hostNamespaces|cgroupNamespace)
	}
	if err != nil && !p.alive() {
		return api.Errorf(api.CodeConflict, "%s: start %s: the host is off; power it on first", h.name, c.Path)
	}
	return err
}

// Run is like exec.Cmd.Run, but in the host.
func (c *Cmd) Run() error {
	if err := c.Start(); err != nil {
		return err
	}
	return c.Wait()
}

// Output is like exec.Cmd.Output, but in the host. The ExitError contains all of standard error.
func (c *Cmd) Output() ([]byte, error) {
	var stdout, stderr bytes.Buffer
	c.Stdout = &stdout
	if c.Stderr == nil {
		c.Stderr = &stderr
	}
	err := c.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		exit.Stderr = stderr.Bytes()
	}
	return stdout.Bytes(), err
}

// CombinedOutput is like exec.Cmd.CombinedOutput, but in the host.
func (c *Cmd) CombinedOutput() ([]byte, error) {
	var out bytes.Buffer
	c.Stdout, c.Stderr = &out, &out
	err := c.Run()
	return out.Bytes(), err
}

// uuid returns a random UUID, in the format of the kernel's boot IDs.
func uuid() string {
	b := make([]byte, 16)
	rand.Read(b) // never fails
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}
