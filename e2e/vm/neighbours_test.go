package vm

import (
	"fmt"
	"net/url"
	"path/filepath"
	"testing"

	"slipway/e2e/need"
)

// neighbours is a disk with the programs that rented machines have, or that their owners add.
var neighbours = disk{name: "trixie-neighbours", suite: "trixie",
	installed: "cloud-init,needrestart,unattended-upgrades,iptables", offered: "docker.io docker-cli libc6"}

// checkedShop has a service with a volume, which needs a lease, and whose liveness check is nearly always
// running. The first failed check would replace its process.
const checkedShop = `services:
  web:
    image: busybox
    command: [sh, -c, "echo hello >/data/index.html; trap exit TERM; httpd -v -f -p 3000 -h /data & wait"]
    port: 3000
    volumes: [/data]
    health: {path: /, timeout: 30, interval: 31, grace: 0}
    liveness: {command: [sleep, "30"], timeout: 180, interval: 1, failureThreshold: 1}
    scale: {count: 1, cpu: 50, memory: 64}
`

// cloudInitDone waits for the user data to end. cloud-init exits with 2 after warnings, and with 1 after an error.
// Its own --wait polls, which takes half of an emulated processor.
const cloudInitDone = `systemctl start cloud-final; cloud-init status --wait --long
	[ $? != 1 ] || { tail -n 40 /var/log/cloud-init-output.log /var/log/slipway-boot.log; exit 1; }`

// unattendedUpgrade makes libc6 and containerd look outdated, so that the repository has an upgrade for each.
const unattendedUpgrade = `set -e
sed -i -E '/^Package: (libc6|containerd)$/,/^$/s/^Version: .*/&~old/' /var/lib/dpkg/status
echo 'Unattended-Upgrade::Origins-Pattern { "origin=*"; };' >/etc/apt/apt.conf.d/99-all-origins
before=$(systemctl show -P MainPID containerd)
unattended-upgrade -v
test -z "$(dpkg-query -W libc6 containerd | grep '~old')"
test "$(systemctl show -P MainPID containerd)" != "$before"`

// dockerCE builds packages with the names and relations of Docker Engine's, from Debian's installed programs.
const dockerCE = `set -e; cd /var/tmp; mkdir -p containerd.io/DEBIAN docker-ce
dpkg -L containerd runc | grep -E 'bin/.|containerd.service' | xargs cp --parents -t containerd.io
printf '#!/bin/sh\nsystemctl unmask containerd\nsystemctl daemon-reload\nsystemctl enable --now containerd\n' |
	install /dev/stdin containerd.io/DEBIAN/postinst
` + packDocker

// TestNeighbours installs a rack with cloud-init, and then lets other programs do their work on its machine. No request
// may fail, and the app must keep its process.
func TestNeighbours(t *testing.T) {
	need.Long(t)
	need.Containers(t)
	need.Program(t, "qemu-system-x86_64", "qemu-img", "mmdebstrap", "mkfs.ext4", "ssh", "ss")
	p := pair{deb: pack(t, "v9.0.1")}
	p.one = neighbours.newMachine(t, filepath.Join(need.Repository(t), ".vm"), "vm", "10.0.2.15", t.TempDir())
	p.installWithCloudInit(t)
	p.one.push(t, p.deb, "busybox")
	write(t, filepath.Join(p.one.home, "shop/slipway.yml"), checkedShop)
	p.cli(t, "deploy", "shop")

	before, end := p.one.run(t, runningApp), p.load(t)
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"apt autoremove", p.autoremove},
		{"unattended upgrades", func(t *testing.T) { t.Log(p.one.run(t, unattendedUpgrade)) }},
		{"needrestart after an upgrade of Slipway", p.reinstall},
		{"Docker from Debian", p.installDebiansDocker},
		{"Docker by its own guide", p.followDockersGuide},
	} {
		t.Run(step.name, func(t *testing.T) {
			step.run(t)
			p.one.await(t, "120", "slipway exec web -a shop -- wget -qO- web:3000")
			if now := p.one.run(t, runningApp); now != before {
				t.Errorf("the app has\n%s\nand had\n%s", now, before)
			}
		})
	}
	end()
	p.one.await(t, "60", "! slipway status | grep containerd")
	p.cli(t, "restart")
	p.one.await(t, "60", askShop)
}

// runningApp prints the PID of the app's program, and the limits of its control group.
const runningApp = `pid=$(pgrep -ox httpd) && cd /sys/fs/cgroup$(cut -d : -f 3 /proc/$pid/cgroup) &&
	echo $pid $PWD && cat memory.max cpu.weight pids.max`

// installWithCloudInit boots the machine as the first server of a rack at AWS, and then again as a node of a pool.
func (p pair) installWithCloudInit(t *testing.T) {
	m, c := p.one, newCloud(t, p.deb)
	address, err := url.Parse(c.URL)
	if err != nil {
		t.Fatal(err)
	}
	m.env = append(m.env, "VM_SERVICE="+address.Port())
	c.seed("server", c.serverUserData(t))
	boot(t, m)
	t.Log(m.run(t, cloudInitDone))
	if got := c.get("signal"); got != "SUCCESS" {
		t.Fatalf("CloudFormation has got the signal %q:\n%s", got, m.run(t, "cat /var/log/slipway-boot.log"))
	}
	c.seed("node", c.poolUserData(t))
	m.script(t, "reboot")
	t.Log(m.run(t, cloudInitDone))
	m.run(t, "grep 'This machine has joined' /var/log/cloud-init-output.log")

	write(t, filepath.Join(m.home, "ca.pem"), c.get("trust.pem"))
	m.outside(t, filepath.Join(filepath.Dir(p.deb), "slipway"), "login", fmt.Sprint("127.0.0.1:", m.api), "--ca", "ca.pem",
		"--token", c.get("admin.token"))
	m.run(t, "cd /var/lib/slipway/server; slipway login 10.0.2.15:7420 --ca machine/trust.pem <admin.token")
}

// autoremove uses the strictest setting, with which a recommendation keeps no package.
func (p pair) autoremove(t *testing.T) {
	p.one.run(t, `set -e; apt-mark showauto | grep -x containerd
		apt-get -qy autoremove -o APT::AutoRemove::RecommendsImportant=false -o APT::AutoRemove::SuggestsImportant=false
		ls /usr/bin/containerd /usr/bin/crun /usr/bin/tini-static; command -v runc`)
}

// reinstall replaces Slipway's programs. The router and the log writers then run deleted files, which needrestart sees.
func (p pair) reinstall(t *testing.T) {
	t.Log(p.one.run(t, "set -e; cd /var/tmp; curl -fsSO "+cloudURL+"/slipway.deb; "+aptGet+"install --reinstall ./slipway.deb"))
	p.one.await(t, "120", "! pgrep -f 'stand-i[n]' && test $(pgrep -fc 'slipwayd route[r]') = 1")
}

const aptGet = "DEBIAN_FRONTEND=noninteractive apt-get -qy "

func (p pair) installDebiansDocker(t *testing.T) {
	t.Log(p.one.run(t, aptGet+"install docker.io docker-cli && docker ps && iptables -S FORWARD"))
}

// followDockersGuide leaves the machine without containerd for longer than a lease lasts.
func (p pair) followDockersGuide(t *testing.T) {
	m := p.one
	m.run(t, dockerCE)
	t.Log(m.run(t, aptGet+"remove docker.io containerd runc && "+aptGet+"autoremove"))
	m.run(t, "dpkg-query -W -f '${db:Status-Status}' slipway | grep -x installed && ! command -v containerd")
	m.await(t, "120", "slipway status | grep 'containerd on .* is down'")
	m.run(t, "sleep 75")
	t.Log(m.run(t, "cd /var/tmp; "+aptGet+"install ./containerd.io.deb ./docker-ce.deb"))
	// An installer that runs again must leave Docker's packages alone.
	m.run(t, ". /usr/share/slipway/apt/install.sh; apt_install 1 /var/tmp/slipway.deb && "+
		"dpkg-query -W -f '${db:Status-Abbrev}' docker-ce containerd.io | grep -x 'ii ii '")
}
