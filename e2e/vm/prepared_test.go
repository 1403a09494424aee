package vm

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sync/errgroup"

	"slipway/e2e/need"
	"slipway/e2e/programs"
)

// withVPN gives a machine its name, and makes its cable a link like Tailscale's, with a number.
const withVPN = `set -e; hostname %s; ip link set eth1 name tailscale0 mtu 1280; ip link set tailscale0 up
ip addr add 100.64.0.%d/24 dev tailscale0
`

// packDocker makes packages with the names and relations of Docker Engine's, from directories with those names.
const packDocker = `pack() {
	mkdir -p $1/DEBIAN
	printf 'Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: nobody\n%b\nDescription: none\n' "$@" >$1/DEBIAN/control
	dpkg-deb -Znone -b $1 $1.deb
}
pack containerd.io 1.7.28-1 'Provides: containerd, runc\nConflicts: containerd, runc\nReplaces: containerd, runc'
pack docker-ce 5:28.5.1-1 'Depends: containerd.io (>= 1.7.27)'`

// withDocker installs such packages. They have Debian's containerd and runc.
const withDocker = `set -e; cd /tmp
for deb in /srv/debs/containerd_*.deb /srv/debs/runc_*.deb; do dpkg-deb -x $deb containerd.io; done
` + packDocker + `
dpkg -i containerd.io.deb docker-ce.deb
systemctl enable --now containerd`

// withFirewall accepts by policy, and refuses all but SSH in its last rules, as the images of Oracle Cloud do. Like a
// VPN, it passes no packets from addresses of processes.
const withFirewall = `nft 'table ip filter {
	chain INPUT { type filter hook input priority 0; policy accept; iifname "lo" accept; ct state established,related accept
		tcp dport 22 accept; reject with icmp type host-prohibited; }
	chain FORWARD { type filter hook forward priority 0; policy accept; reject with icmp type host-prohibited; }
	chain vpn { type filter hook prerouting priority -500; iifname "tailscale0" ip saddr 10.192.0.0/10 drop; }
}'`

// upgradedByHand upgrades an old package with edited settings, as the manual says, but without a terminal.
const upgradedByHand = `set -e; cd /tmp; apt-get update
apt-get install -y ./slipway_0.0.0_*.deb
echo '# edited' >>/etc/slipway/server.env
apt-get install -y --no-remove ./slipway_0.0.1_*.deb </dev/null
dpkg-query -W -f '${db:Status-Abbrev}${Version}' slipway | grep -x 'ii 9.0.1'
grep -x '# edited' /etc/slipway/server.env
dpkg --purge slipway; rm -rf /etc/slipway /var/lib/slipway; mkdir -p /mnt/volume`

// awsCLI stands in for the CLI of AWS. The ID of an instance is its host name.
const awsCLI = `#!/bin/sh
for last; do :; done
case $2 in
describe-instances) echo "$last" | sed 's/.*\.1$/one/; s/.*\.2$/two/; s/.*\.3$/three/' ;;
send-ssh-public-key) ssh -F ssh_config "root@$4" 'cat >>.ssh/authorized_keys' <"${last#file://}" ;;
start-session) exec ssh -F ssh_config -W 127.0.0.1:22 "root@$4" ;;
esac
`

const largePage = `services:
  web:
    image: busybox
    command: [sh, -c, "head -c 300000 /dev/urandom >/tmp/index.html; trap exit TERM; httpd -f -p 3000 -h /tmp & wait"]
    port: 3000
    health: {path: /, timeout: 20, interval: 21, grace: 0}
    constraints: [node.name = two]
    scale: {count: 1, cpu: 50, memory: 64}
`

// prepared is three machines that somebody else has set up. Each has a public address, which is translated. They reach
// each other only over a link like Tailscale's, to which the operator has no way.
type prepared struct {
	one, two, three machine
	deb             string
}

// TestPreparedMachines: the first has Docker Engine, the second a firewall, and the third its data on a volume. A rack
// grows from one to all, upgrades one without a key, and leaves them as they were.
func TestPreparedMachines(t *testing.T) {
	need.Long(t)
	need.Containers(t)
	need.Program(t, "qemu-system-x86_64", "qemu-img", "mmdebstrap", "mkfs.ext4", "ssh", "ss", "curl")
	p, next := newPrepared(t), pack(t, "v9.0.2")
	before := p.states(t)
	p.three.run(t, "mkdir /mnt/volume/slipway; ln -s /mnt/volume/slipway /var/lib/slipway")

	joining := []string{"--private-network", "100.64.0.0/24", "--accept", "sync", "--package", p.deb}
	out := p.one.operate(t, p.deb, append([]string{"rack", "install", "root@one", "--domain", "apps.test"}, joining...)...)
	says(t, out, "a server and a node at 100.64.0.1", "its API also listens at 10.0.2.15")
	p.one.run(t, "dpkg-query -W -f '${db:Status-Abbrev}' docker-ce containerd.io | grep -x 'ii ii '")
	p.grow(t, append([]string{"nodes", "add", "root@two", "root@three", "--server"}, joining...))
	t.Run("a large page, and names", p.serves)
	t.Run("without the first server", func(t *testing.T) {
		p.one.run(t, "systemctl stop slipway-server")
		defer p.one.run(t, "systemctl start slipway-server")
		says(t, p.cli(t, "apps"), "large")
	})
	t.Run("Session Manager", func(t *testing.T) {
		write(t, filepath.Join(filepath.Dir(next), "aws"), awsCLI)
		p.one.operate(t, next, "rack", "upgrade", "--package", next, "--no-backup", "--session-manager", "--ssh-user", "root",
			"--skip", "one", "--skip", "two")
		says(t, p.three.run(t, "slipwayd version"), "v9.0.2")
	})

	p.cli(t, "nodes", "drain", "three")
	p.one.operate(t, p.deb, "nodes", "remove", "three", "--clean", "--delete-data", "--yes")
	p.one.operate(t, p.deb, "rack", "uninstall", "root@one", "root@two", "--delete-data", "--yes")
	p.two.run(t, "nft delete table ip filter; "+withFirewall) // the operator has opened it
	if diff := cmp.Diff(before, p.states(t)); diff != "" {
		t.Errorf("the machines are not as before:\n%s", diff)
	}
}

func newPrepared(t *testing.T) prepared {
	disks, home := filepath.Join(need.Repository(t), ".vm"), t.TempDir()
	p := prepared{deb: pack(t, "v9.0.1")}
	enter := closedNetwork(t)
	for i, m := range []*machine{&p.one, &p.two, &p.three} {
		*m = newMachine(t, disks, "bookworm", []string{"one", "two", "three"}[i], "10.0.2.15", home)
		m.enter, m.public = enter, fmt.Sprint("192.0.2.", 1+i)
		m.env = []string{"VM_FORWARD=7420-:7420 443-:443"}
	}
	connect(t, &p.one, &p.two, &p.three)
	boot(t, p.one, p.two, p.three)
	p.three.script(t, "copy", withConffiles(t, filepath.Dir(p.deb)), p.deb, "/tmp")
	p.each(t, func(i int, m machine) error {
		out, err := m.command(t.Context(), "run", fmt.Sprintf(withVPN, m.name, 1+i)+
			[]string{withDocker, withFirewall, upgradedByHand}[i])
		if err != nil {
			return fmt.Errorf("prepare %s: %w\n%s", m.name, err, out)
		}
		return nil
	})
	return p
}

// closedNetwork makes a network that has only a loopback interface, with the public addresses. It returns the command
// that enters it.
func closedNetwork(t *testing.T) []string {
	name := fmt.Sprint("slipway-vm-", os.Getpid())
	ip := func(args ...string) {
		if out, err := exec.Command("ip", args...).CombinedOutput(); err != nil {
			t.Fatalf("ip %s: %v\n%s", args, err, out)
		}
	}
	ip("netns", "add", name)
	t.Cleanup(func() { ip("netns", "delete", name) })
	ip("-n", name, "link", "set", "lo", "up")
	ip("-n", name, "addr", "add", "192.0.2.1/24", "dev", "lo")
	return []string{"nsenter", "--net=/run/netns/" + name}
}

// withConffiles packs some programs with the scripts of version 0.2.0, for which dpkg looked after the settings.
func withConffiles(t *testing.T, bin string) string {
	out := t.TempDir()
	script := filepath.Join(programs.Released(t, "0.2.0").Tree(t), "scripts/deb.sh")
	if text, err := exec.Command(script, "v9.0.0", bin, out).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, text)
	}
	return packageIn(t, out)
}

// states returns the state of each machine. A containerd that was there before keeps its own files, but nothing in them.
func (p prepared) states(t *testing.T) [3][]string {
	own := regexp.MustCompile(`^/var/lib/containerd/|^\d+ containerd$`)
	var all [3][]string
	p.each(t, func(i int, m machine) error {
		text, err := m.command(t.Context(), "run", state+"; ctr namespaces ls -q 2>/dev/null; true")
		all[i] = slices.DeleteFunc(strings.Split(text, "\n"), own.MatchString)
		return err
	})
	return all
}

// each works on all machines at once.
func (p prepared) each(t *testing.T, work func(i int, m machine) error) {
	t.Helper()
	var all errgroup.Group
	for i, m := range []machine{p.one, p.two, p.three} {
		all.Go(func() error { return work(i, m) })
	}
	if err := all.Wait(); err != nil {
		t.Fatal(err)
	}
}

// grow adds machines. The command refuses the firewall, whose printed fix works, and then finds the port that is left.
func (p prepared) grow(t *testing.T, add []string) {
	refused := func(texts ...string) string {
		out, err := p.one.try(t, p.slipway(), slices.Concat(add, overSSH)...)
		says(t, out, texts...)
		if err == nil {
			t.Fatal("the command has succeeded")
		}
		return out
	}
	out := refused("root@two is not ready", "this chain drops packets in its last rule")
	for _, fix := range regexp.MustCompile(`firewall .*; fix: (.*)`).FindAllStringSubmatch(out, -1) {
		p.two.run(t, fix[1])
	}
	p.two.run(t, "nft 'insert rule ip filter INPUT meta l4proto { tcp, udp } th dport { 80, 443, 7420-7424 } accept'")
	p.two.run(t, "nft insert rule ip filter INPUT udp dport 7425 drop") // otherwise the replies to its own handshakes pass
	refused("1280 on tailscale0, which leads to this peer: processes get an MTU of 1200", "open UDP port 7425")
	p.two.run(t, "nft insert rule ip filter INPUT udp dport 7425 accept")
	p.one.await(t, "60", "! slipway status | grep 7425")
	p.one.operate(t, p.deb, add...)
}

// serves runs a copy behind the firewall, and asks for it through each machine.
func (p prepared) serves(t *testing.T) {
	p.one.push(t, p.deb, "busybox")
	write(t, filepath.Join(p.one.home, "large/slipway.yml"), largePage)
	p.cli(t, "deploy", "large", "-a", "large")
	for _, m := range []machine{p.one, p.two, p.three} {
		size := m.outside(t, "/usr/bin/curl", "-fsk", "--noproxy", "*", "--max-time", "60", "-o", os.DevNull, "-w", "%{size_download}",
			"--resolve", "web.large.apps.test:443:"+m.public, "https://web.large.apps.test/")
		if size != "300000" {
			t.Errorf("%s has sent %s bytes", m.name, size)
		}
	}
	says(t, p.cli(t, "exec", "web", "-a", "large", "--", "sh", "-c", "wget -qO- web:3000 | wc -c"), "300000")
}

func (p prepared) slipway() string { return filepath.Join(filepath.Dir(p.deb), "slipway") }

func (p prepared) cli(t *testing.T, args ...string) string {
	t.Helper()
	return p.one.outside(t, p.slipway(), args...)
}

func says(t *testing.T, out string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(out, text) {
			t.Errorf("the output lacks %q", text)
		}
	}
}
