// Package peers runs other platforms for tests and benchmarks to compare with: Docker, Swarm and Nomad. They run on
// hosts of e2e/hosts, which have no route out, with directories of their own. `make peers` installs them.
package peers

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"slipway/e2e/hosts"
	"slipway/e2e/need"
)

// Machine is a host for peers. It ends with its test, and so does all that runs on it.
type Machine struct {
	*hosts.Host
	t   testing.TB
	env []string
}

// NewMachine starts a host.
func NewMachine(t testing.TB) *Machine {
	t.Helper()
	return NewMachines(t, "peer")[0]
}

// NewMachines starts hosts that reach each other, one for each name.
func NewMachines(t testing.TB, names ...string) (all []*Machine) {
	t.Helper()
	dir, err := os.MkdirTemp("", "slwpeer") // short, because it has sockets
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	rig, err := hosts.New(hosts.Config{Dir: dir, Names: names, Bound: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := rig.Close(); err != nil {
			t.Error(err)
		}
	})
	docker := dockerDir(t)
	path := []string{docker + "/usr/sbin", docker + "/usr/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"}
	for i := range names {
		m := &Machine{Host: rig.Host(i), t: t}
		m.env = []string{"PATH=" + strings.Join(path, ":"), "HOME=" + m.Dir(), "CHECKPOINT_DISABLE=1"}
		all = append(all, m)
	}
	return all
}

// dockerDir has the files of Debian's Docker.
func dockerDir(t testing.TB) string { return need.Unpacked(t, "docker.io") }

func nomadProgram(t testing.TB) string { return need.Conda(t, "nomad=1.11.3") + "/bin/nomad" }

// command returns a program, with nothing of the caller's environment.
func (m *Machine) command(ctx context.Context, program string, args ...string) *hosts.Cmd {
	cmd := m.Command(ctx, program, args...)
	cmd.Env = m.env
	return cmd
}

// run returns what a program prints. Its error has that too.
func (m *Machine) run(program string, args ...string) (string, error) {
	out, err := m.command(m.t.Context(), program, args...).CombinedOutput()
	return string(out), err
}

// write writes a file of the host, and returns its path.
func (m *Machine) write(name, text string) string {
	m.t.Helper()
	name = filepath.Join(m.Dir(), name)
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		m.t.Fatal(err)
	}
	return name
}

// daemon starts a program that runs until the test ends. If that fails, it shows the end of the program's output.
func (m *Machine) daemon(program string, args ...string) {
	m.t.Helper()
	log, err := os.Create(filepath.Join(m.Dir(), filepath.Base(program)+".log"))
	if err != nil {
		m.t.Fatal(err)
	}
	defer log.Close()
	cmd := m.command(m.t.Context(), program, args...)
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(func() {
		_ = cmd.Wait() // it was killed
		if text, _ := os.ReadFile(log.Name()); m.t.Failed() {
			m.t.Logf("%s:\n%s", program, text[max(0, len(text)-3000):])
		}
	})
}
