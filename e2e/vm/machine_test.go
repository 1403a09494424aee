package vm

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/e2e/ports"
	"slipway/e2e/programs"
)

// machine is a virtual machine with a release of Debian, and the computer of its operator.
type machine struct {
	name, dir, suite string
	home             string   // for the files of its operator
	env              []string // more for vm.sh
	public           string   // the address of the loopback interface that leads to it
	api, https       int      // the ports there
	enter            []string // the command that enters the network of both; nil for that of the test
}

// disk describes what vm.sh builds. installed and offered are the values of VM_PACKAGES and VM_OFFERED.
type disk struct{ name, suite, installed, offered string }

// newMachine prepares a machine with the plain disk of a release.
func newMachine(t *testing.T, disks, suite, name, addr, home string) machine {
	t.Helper()
	return disk{name: suite, suite: suite}.newMachine(t, disks, name, addr, home)
}

// newMachine prepares a machine whose API and router are at an address. The disk is kept between runs, until vm.sh
// changes.
func (d disk) newMachine(t *testing.T, disks, name, addr, home string) machine {
	t.Helper()
	free, err := ports.Free(2)
	if err != nil {
		t.Fatal(err)
	}
	m := machine{name: name, dir: filepath.Join(disks, d.name), suite: d.suite, home: home,
		env:    []string{"VM_PACKAGES=" + d.installed, "VM_OFFERED=" + d.offered},
		public: "127.0.0.1", api: free[0], https: free[1]}
	script, err := os.Stat("vm.sh")
	if err != nil {
		t.Fatal(err)
	}
	if disk, err := os.Stat(filepath.Join(m.dir, "disk.raw")); err != nil || disk.ModTime().Before(script.ModTime()) {
		m.script(t, "build")
	}
	own := t.TempDir()
	for _, file := range []string{"disk.raw", "vmlinuz", "key"} {
		if err := os.Symlink(filepath.Join(m.dir, file), filepath.Join(own, file)); err != nil {
			t.Fatal(err)
		}
	}
	m.dir, m.env = own, []string{fmt.Sprintf("VM_FORWARD=%d-%s:7420 %d-%[2]s:443", m.api, addr, m.https)}
	return m
}

// boot starts machines side by side, and stops them at the end of the test.
func boot(t *testing.T, all ...machine) {
	t.Helper()
	started := make(chan error)
	for _, m := range all {
		t.Cleanup(func() {
			if t.Failed() {
				log, _ := m.command(context.Background(), "run", "journalctl -n 30 -o cat -u 'slipway-*'")
				t.Logf("== %s\n%s", m.name, log)
			}
			if out, err := m.command(context.Background(), "stop"); err != nil {
				t.Errorf("stop %s: %v: %s", m.name, err, out)
			}
		})
		go func() {
			out, err := m.command(t.Context(), "start")
			if err != nil {
				err = fmt.Errorf("start %s: %w\n%s", m.name, err, out)
			}
			started <- err
		}()
	}
	var config []byte
	for range all {
		if err := <-started; err != nil {
			t.Error(err)
		}
	}
	for _, m := range all {
		port, _ := os.ReadFile(filepath.Join(m.dir, "port")) // it has one unless the test has failed
		config = fmt.Appendf(config, "Host %s\nHostName %s\nPort %sIdentityFile %s/key\nIdentitiesOnly yes\n"+
			"UserKnownHostsFile %s/known_hosts\n", m.name, m.public, port, m.dir, m.home)
	}
	if err := os.WriteFile(filepath.Join(all[0].home, "ssh_config"), config, 0o600); err != nil || t.Failed() {
		t.Fatal(err)
	}
}

// connect makes a cable, and plugs eth1 of some machines into it.
func connect(t *testing.T, all ...*machine) {
	port := ports.For(t, 1)[0]
	for i, m := range all {
		m.env = append(m.env, fmt.Sprint("VM_CABLE=", port, ":", 1+i))
	}
}

// overSSH has the flags of the commands that work over SSH.
var overSSH = []string{"--ssh-config", "ssh_config", "--timeout", "20m"}

// operate runs the CLI that is beside a package, outside the machine, with a command that works over SSH.
func (m machine) operate(t *testing.T, deb string, args ...string) string {
	t.Helper()
	return m.outside(t, filepath.Join(filepath.Dir(deb), "slipway"), slices.Concat(args, overSSH)...)
}

// outside runs a program on the operator's computer. It must succeed.
func (m machine) outside(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := m.try(t, program, args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// try runs a program on the operator's computer.
func (m machine) try(t *testing.T, program string, args ...string) (string, error) {
	t.Helper()
	began := time.Now()
	cmd := m.program(t.Context(), program, args)
	cmd.Dir, cmd.Stdin = m.home, strings.NewReader("the passphrase of the backup")
	cmd.Env = append(programs.Env(filepath.Join(m.home, "cli.json")), "PATH="+filepath.Dir(program)+":"+os.Getenv("PATH"))
	out, err := cmd.CombinedOutput()
	t.Logf("%5.1f s: %s %s\n%s", time.Since(began).Seconds(), filepath.Base(program), strings.Join(args, " "), out)
	return strings.TrimSpace(string(out)), err
}

func (m machine) program(ctx context.Context, name string, args []string) *exec.Cmd {
	words := slices.Concat(m.enter, []string{name}, args)
	return exec.CommandContext(ctx, words[0], words[1:]...)
}

func (m machine) command(ctx context.Context, args ...string) (string, error) {
	cmd := m.program(ctx, "./vm.sh", args)
	cmd.Env = slices.Concat(os.Environ(), m.env, []string{"VM_DIR=" + m.dir, "VM_SUITE=" + m.suite, "VM_PUBLIC=" + m.public})
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func (m machine) script(t *testing.T, args ...string) string {
	t.Helper()
	out, err := m.command(t.Context(), args...)
	if err != nil {
		t.Fatalf("vm.sh %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}

// run runs a command line in the machine, as root, and returns what it printed.
func (m machine) run(t *testing.T, line string) string {
	t.Helper()
	began := time.Now()
	out, err := m.command(t.Context(), "run", line)
	if err != nil {
		t.Fatalf("%s: %v\n%s", line, err, out)
	}
	t.Logf("%5.1f s: %s", time.Since(began).Seconds(), line)
	return out
}

// await repeats a command line until it succeeds.
func (m machine) await(t *testing.T, seconds, line string) {
	t.Helper()
	m.run(t, "for i in $(seq "+seconds+"); do "+line+" >/tmp/await 2>&1 && exit; sleep 1; done; cat /tmp/await; exit 1")
}

// push puts images from Debian's packages into the rack.
func (m machine) push(t *testing.T, deb string, images ...string) {
	t.Helper()
	m.outside(t, "/bin/mkdir", ".slipway")
	unlock, err := programs.Images(filepath.Join(m.home, ".slipway/cache"))
	if err != nil {
		t.Fatal(err)
	}
	defer unlock()
	m.outside(t, filepath.Join(filepath.Dir(deb), "slipwayd"), append([]string{"image", "push"}, images...)...)
}

// write creates a file on the operator's computer.
func write(t *testing.T, file, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o755)); err != nil {
		t.Fatal(err)
	}
}
