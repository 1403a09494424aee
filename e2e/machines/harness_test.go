package machines

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
	"slipway/e2e/await"
	"slipway/e2e/hosts"
	"slipway/e2e/need"
	"slipway/e2e/programs"
)

const (
	domain     = "apps.test"
	passphrase = "a passphrase that is in no argument"
	patience   = 5 * time.Minute
)

// lab is some bare machines with sshd, and the computer of their operator.
type lab struct {
	t     *testing.T
	dir   string
	bin   string
	tools string // has sshd and sudo
	boxes []*box
}

// box is a machine with its own /usr, /etc and /var.
type box struct {
	*hosts.Host
	lab *lab
}

// furnish runs in a host after each boot. The first time, it creates the users and the key of the host.
const furnish = `set -e
[ -L /lib ] || { echo "the package would write to /lib of this machine, which is no link into /usr"; exit 1; }
cd "$DISK"
mkdir -p usr etc work/usr work/etc lib/dpkg/updates lib/dpkg/info cache log home /run/sshd /run/systemd/system
for top in usr etc; do
	mount -t overlay -o "lowerdir=$LAB/stand-ins/$top:$TOOLS/$top:/$top,upperdir=$DISK/$top,workdir=$DISK/work/$top" overlay /$top
done
for part in lib cache log; do mount --bind $part /var/$part; done
[ ! -e key ] || exit 0
rm -rf /etc/slipway /usr/bin/slipway /usr/bin/slipwayd /usr/bin/sliplog /usr/bin/slipbox
: >/var/lib/dpkg/status
printf 'root:x:0:0::%s:/bin/sh\nsshd:x:990:990::/run/sshd:/bin/false\n' "$DISK/home" >/etc/passwd
printf '%s:x:%d:990::/:/bin/sh\n' admin 1001 guest 1002 >>/etc/passwd
printf '%s:*:19000::::::\n' root sshd admin guest >/etc/shadow
printf 'admin ALL=(ALL) NOPASSWD: ALL\nguest ALL=(ALL) ALL\n' >/etc/sudoers
echo "127.0.0.1 localhost $(uname -n)" >/etc/hosts
ssh-keygen -q -t ed25519 -N '' -f key
`

// aptGet stands in for apt-get. The real dpkg does the work.
const aptGet = `#!/bin/sh
[ "$1" = install ] || exit 0
for file; do :; done
case "$*" in *force-confold*) keep=--force-confold ;; esac
exec dpkg --force-depends --force-unsafe-io $keep -i "$file"
`

// wrapper is the ssh that the CLI finds. It notes all arguments. While the directory broken exists, it kills the
// connection of each step the first time, when that has begun on the machine, and cuts long input.
const wrapper = `#!/bin/bash
lab=$(dirname "$0")/..
printf '%s\n' "$*" >>"$lab/arguments"
[[ ${!#} =~ :\ step\ ([a-z]+) ]] && mkdir "$lab/broken/${BASH_REMATCH[1]}" 2>/dev/null || exec /usr/bin/ssh "$@"
exec 3< <(exec /usr/bin/ssh -o ControlPath=none "${@:1:$#-1}" "echo; ${!#}" < <(head -c 100000) 2>/dev/null)
client=$!
read -r <&3
sleep 0.2
kill -9 $client 2>/dev/null
echo 'client_loop: send disconnect: Broken pipe' >&2
exit 255
`

func newLab(t *testing.T, machines int) *lab {
	need.Program(t, "ssh")
	l := &lab{t: t, bin: programs.Need(t), tools: need.Script(t, "sshd.sh")}
	var err error
	l.dir, err = os.MkdirTemp("/tmp", "slm")
	l.check(err)
	t.Cleanup(func() { l.check(os.RemoveAll(l.dir)) })
	l.check(os.Chmod(l.dir, 0o755))
	self, err := os.ReadFile("/proc/self/exe")
	l.check(err)
	l.write("stand-ins/usr/bin/systemctl", string(self))
	l.write("stand-ins/usr/bin/apt-get", aptGet)
	l.write("stand-ins/usr/bin/journalctl", "#!/bin/sh\ntail -qn 4 /var/log/slipway-[as][ge]*.log\n")
	l.write("stand-ins/etc/sshd_config", "AuthorizedKeysFile "+l.path("key.pub")+
		"\nStrictModes no\nUsePAM no\nPasswordAuthentication no\nKbdInteractiveAuthentication no\n")
	l.write("path/ssh", wrapper)
	l.write("ssh_config", fmt.Sprintf("IdentityFile %s\nIdentitiesOnly yes\nIdentityAgent none\nUserKnownHostsFile %s\n"+
		"GlobalKnownHostsFile /dev/null\nKexAlgorithms curve25519-sha256\n", l.path("key"), l.path("known_hosts")))
	l.local("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", l.path("key"))
	rig, err := hosts.New(hosts.Config{Dir: l.dir, Hosts: machines, Bound: true})
	l.check(err)
	var power sync.WaitGroup
	t.Cleanup(func() {
		power.Wait()
		l.report()
		l.check(rig.Close())
	})
	_, err = rig.Uplink()
	l.check(err)
	for i := range machines {
		b := &box{Host: rig.Host(i), lab: l}
		l.check(b.boot())
		l.boxes = append(l.boxes, b)
		power.Go(b.obeyReboots)
	}
	return l
}

// report prints the logs if the test has failed, and fails it if a secret was in an argument of ssh.
func (l *lab) report() {
	arguments, _ := os.ReadFile(l.path("arguments"))
	if found := regexp.MustCompile(`slipj?_[a-z0-9]{8}|` + passphrase).Find(arguments); found != nil || len(arguments) == 0 {
		l.t.Errorf("ssh got %d bytes of arguments, with %q", len(arguments), found)
	}
	logs, _ := filepath.Glob(l.path("*/log/slipway-*.log"))
	for _, log := range logs {
		if text, _ := os.ReadFile(log); l.t.Failed() {
			l.t.Logf("== %s\n%s", log, text[max(0, len(text)-1500):])
		}
	}
}

func (l *lab) check(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

func (l *lab) path(name string) string { return filepath.Join(l.dir, name) }

func (l *lab) write(name, text string) {
	l.t.Helper()
	l.check(os.MkdirAll(filepath.Dir(l.path(name)), 0o755))
	l.check(os.WriteFile(l.path(name), []byte(text), 0o755))
}

// local runs a program on the operator's computer.
func (l *lab) local(program string, args ...string) string {
	l.t.Helper()
	out, err := exec.Command(program, args...).CombinedOutput()
	if err != nil {
		l.t.Fatalf("%s %q: %v\n%s", program, args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// deb makes a package of the programs in bin with the scripts of a source tree, in a directory with its checksum.
func (l *lab) deb(tree, version, bin string) (file string) {
	l.t.Helper()
	if box := programs.Box(l.t); filepath.Dir(box) != bin {
		l.local("ln", "-f", box, bin)
	}
	file = l.local(filepath.Join(tree, "scripts/deb.sh"), version, bin, l.path("release-"+version))
	file = file[strings.LastIndex(file, "\n")+1:] // on a new machine, Go first names the modules that it downloads
	l.local("sh", "-c", `cd "$0" && sha256sum slipway_* >SHA256SUMS`, filepath.Dir(file))
	return file
}

func (b *box) shell(line string) (string, error) {
	cmd := b.Command(context.Background(), "sh", "-c", line)
	cmd.Dir, cmd.Env = "/", []string{"PATH=/usr/sbin:/usr/bin", "DISK=" + b.Dir(), "HOME=" + b.Dir() + "/home", "LAB=" + b.lab.dir,
		"TOOLS=" + b.lab.tools}
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %s: %w\n%s", b.Name(), line, err, out)
	}
	return strings.TrimSpace(string(out)), err
}

// run runs a command line at the console of the machine.
func (b *box) run(line string) string {
	b.lab.t.Helper()
	out, err := b.shell(line)
	b.lab.check(err)
	return out
}

func (b *box) root() string   { return "root@" + b.Addr().String() }
func (b *box) bootID() string { return b.run("cat /proc/sys/kernel/random/boot_id") }

func (b *box) boot() error {
	if err := b.PowerOn(); err != nil {
		return err
	}
	if _, err := b.shell(furnish); err != nil {
		return err
	}
	_, err := b.shell(`/usr/sbin/sshd -f /etc/sshd_config -h $DISK/key -E /var/log/sshd.log &&
		until [ -s /run/sshd.pid ]; do sleep 0.05; done
		for unit in server agent; do systemctl --no-block boot slipway-$unit; done`)
	return err
}

// obeyReboots reboots the machine when it asks for that. One with the file /var/log/hang stays off.
func (b *box) obeyReboots() {
	t, asked := b.lab.t, filepath.Join(b.Dir(), "log/reboot")
	for t.Context().Err() == nil {
		if _, err := os.Stat(asked); err != nil {
			time.Sleep(100 * time.Millisecond) // polls
			continue
		}
		_, err := b.shell("systemctl stop slipway-agent slipway-server")
		err = errors.Join(err, b.PowerOff(), os.Remove(asked))
		if os.Remove(filepath.Join(b.Dir(), "log/hang")) != nil {
			err = errors.Join(err, b.boot())
		}
		if err != nil {
			t.Error(err)
		}
	}
}

// slipway runs the CLI, and returns what it has printed and its exit code.
func (l *lab) slipway(args ...string) (string, int) {
	l.t.Helper()
	line := strings.Join(args, " ")
	if regexp.MustCompile(`^(rack (install|uninstall|upgrade --package)|nodes (add|reboot|remove))`).MatchString(line) {
		args = append(slices.Clone(args), "--ssh-config", l.path("ssh_config"))
	}
	cmd := exec.Command(filepath.Join(l.bin, "slipway"), args...)
	cmd.Env = append(programs.Env(l.path("cli.json")), "PATH="+l.path("path")+":"+os.Getenv("PATH"))
	cmd.Dir, cmd.Stdin = l.dir, strings.NewReader(passphrase)
	began := time.Now()
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		l.t.Fatal(err)
	}
	l.t.Logf("$ slipway %s (%.0f s)\n%s", line, time.Since(began).Seconds(), out)
	return string(out), cmd.ProcessState.ExitCode()
}

func (l *lab) must(args ...string) string {
	l.t.Helper()
	out, code := l.slipway(args...)
	if code != 0 {
		l.t.Fatalf("exit code %d", code)
	}
	return out
}

// fails runs the CLI, which has to fail and to print some texts.
func (l *lab) fails(args []string, texts ...string) {
	l.t.Helper()
	out, code := l.slipway(args...)
	for _, text := range texts {
		if code == 0 || !strings.Contains(out, text) {
			l.t.Errorf("exit code %d; want a failure with %q", code, text)
		}
	}
}

// persist breaks the connection once in each of some steps, and types the command until it succeeds.
func (l *lab) persist(steps string, args ...string) {
	l.t.Helper()
	l.check(os.Mkdir(l.path("broken"), 0o755))
	for range 12 {
		out, code := l.slipway(args...)
		if code == 0 {
			got := l.local("sh", "-c", `cd "$0" && echo *`, l.path("broken"))
			if l.check(os.RemoveAll(l.path("broken"))); got != steps {
				l.t.Errorf("the connection broke in %s, want %s", got, steps)
			}
			return
		}
		if code != shell.ExitUnavailable || !regexp.MustCompile(`@[0-9.]+: the connection broke in step .*again`).MatchString(out) {
			l.t.Fatalf("exit code %d", code)
		}
	}
	l.t.Fatal("the command makes no progress")
}

// access returns what the CLI has stored about the current rack.
func (l *lab) access() client.Context {
	l.t.Helper()
	conf, err := shell.New(nil, nil, nil, programs.Env(l.path("cli.json"))).LoadConfig()
	l.check(err)
	return conf.Racks[conf.Current]
}

func (l *lab) dial() *client.Client {
	l.t.Helper()
	rack, err := client.Dial(l.t.Context(), l.access())
	l.check(err)
	l.t.Cleanup(func() { rack.Close() })
	return rack
}

// whole says whether the rack has so many servers and nodes, and all work, with one version and without a mark of a reboot.
func (l *lab) whole(rack *client.Client, servers, nodes int, version string) (string, bool) {
	u, err := rack.PlanUpgrade(l.t.Context())
	state, ok := fmt.Sprintln(err, u.Wait), err == nil && len(u.Servers) == servers && len(u.Nodes) == nodes && len(u.Wait) == 0
	for _, s := range u.Servers {
		state, ok = state+fmt.Sprintln(s.Name, s.Version), ok && s.Version == version
	}
	for _, n := range u.Nodes {
		state += fmt.Sprintln(n.Name, n.Version, n.Status, n.Draining, n.Labels)
		ok = ok && n.Version == version && n.Eligible() && !strings.Contains(fmt.Sprint(n.Labels), "reboot")
	}
	return state, ok
}

// isWhole is whole for the moment after a command that has said so.
func (l *lab) isWhole(servers, nodes int, version string) {
	l.t.Helper()
	if state, ok := l.whole(l.dial(), servers, nodes, version); !ok {
		l.t.Fatalf("want %d servers and %d nodes with version %s:\n%s", servers, nodes, version, state)
	}
}

// deploy deploys the test app.
func (l *lab) deploy(app string, copies int) {
	l.t.Helper()
	program, err := os.ReadFile(filepath.Join(l.bin, "testapp"))
	l.check(err)
	l.write(app+"/testapp", string(program))
	l.write(app+"/Dockerfile", "FROM scratch\nCOPY testapp /testapp\nENTRYPOINT [\"/testapp\"]\n")
	l.write(app+"/convox.yml", fmt.Sprintf(`services:
  web:
    build: .
    port: 8000
    health: {path: /check, interval: 2, timeout: 10}
    scale: {count: %d, cpu: 50, memory: 32}
    termination: {grace: 5}
`, copies))
	l.must("deploy", app, "-a", app)
}

// copies returns how many ready copies of an app each node has.
func (l *lab) copies(app api.AppName) map[string]int {
	l.t.Helper()
	all, err := l.dial().Processes(l.t.Context(), client.ProcessFilter{App: app, Service: "web"})
	l.check(err)
	out := map[string]int{}
	for _, p := range all {
		if p.Ready {
			out[p.Node]++
		}
	}
	return out
}

func (l *lab) await(what string, look func() (string, bool)) {
	l.t.Helper()
	await.For(l.t, what, patience, look)
}
