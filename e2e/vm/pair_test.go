package vm

import (
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"slipway/e2e/await"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

const shop = `resources:
  database: {type: postgres, options: {version: 15, cpu: 100, mem: 256}}
services:
  web:
    image: busybox
    command: [sh, -c, "echo hello >/tmp/index.html; trap exit TERM; httpd -f -p 3000 -h /tmp & wait"]
    port: 3000
    health: {path: /, timeout: 20, interval: 21, grace: 0}
    scale: {count: 2, cpu: 50, memory: 64}
    hooks: {before-promote: [sh, -c, "grep -v ' 0 4294967295' /proc/self/uid_map"]}
  keeper:
    image: busybox
    command: [sh, -c, "trap exit TERM; sleep 10000 & wait"]
    volumes: [/data]
    scale: {count: 1, cpu: 20, memory: 64}
  worker:
    image: busybox
    command: [sh, -c, "trap 'sleep 3; echo has finished; exit' QUIT; sleep 10000 & wait"]
    termination: {signal: SIGQUIT}
    constraints: [node.name = two]
    scale: {count: 1, cpu: 20, memory: 64}
`

// state prints the packages, units, rules, links and files of a machine, without what apt and systemd keep for themselves.
const state = `dpkg-query -W -f '${db:Status-Abbrev}${Package}\n'
	SYSTEMD_BUS_TIMEOUT=600 systemctl list-unit-files --no-legend | cut -d ' ' -f 1
	nft list ruleset; ip -br link | cut -d ' ' -f 1; ip rule; pgrep -l 'slip|containerd'; grep slip /proc/mounts
	find / -xdev \( -path /var/lib/apt -o -path /var/cache/apt -o -path /var/log/apt -o -path /var/log/journal -o -path /tmp \
		-o -path /var/tmp -o -path /var/lib/dpkg -o -path /var/lib/systemd -o -path /var/cache/apparmor \
		-o -path /var/log/dpkg.log \) -prune -o -print | sort`

// pair is two machines with a cable between them. The first has the server.
type pair struct {
	one, two machine
	deb      string
}

// TestPair installs a rack on two machines that have no containerd yet, with the data on a volume. An app with Postgres,
// a volume and a hook runs there in a user namespace, under AppArmor. At the end, the machines are as before.
func TestPair(t *testing.T) {
	need.Long(t)
	need.Containers(t)
	need.Program(t, "qemu-system-x86_64", "qemu-img", "mmdebstrap", "mkfs.ext4", "ssh", "ss")
	p := newPair(t, "bookworm")
	before := map[string]string{"one": p.one.run(t, state), "two": p.two.run(t, state)}
	plan := p.one.operate(t, p.deb, "rack", "install", "root@one", "root@two", "--domain", "apps.test", "--dir", "/mnt/slipway",
		"--private-network", "10.0.2.20/30", "--api", fmt.Sprint("127.0.0.1:", p.one.api), "--accept", "sync")
	if !strings.Contains(plan, "apt adds") || !strings.Contains(plan, " containerd") {
		t.Error("the plan does not name what apt adds")
	}
	p.deploy(t)
	t.Run("confined", p.confined)
	t.Run("data", p.data)
	t.Run("a program for a pool", p.pool)
	t.Run("planned work", p.planned)
	p.one.operate(t, p.deb, "rack", "uninstall", "root@one", "root@two", "--delete-data", "--yes")
	for _, m := range []machine{p.one, p.two} {
		if diff := cmp.Diff(strings.Split(before[m.name], "\n"), strings.Split(m.run(t, state), "\n")); diff != "" {
			t.Errorf("%s is not as before:\n%s", m.name, diff)
		}
	}
}

func newPair(t *testing.T, suite string) pair {
	disks, home := filepath.Join(need.Repository(t), ".vm"), t.TempDir()
	p := pair{newMachine(t, disks, suite, "one", "10.0.2.21", home),
		newMachine(t, disks, suite, "two", "10.0.2.22", home), pack(t, "v9.0.1")}
	connect(t, &p.one, &p.two)
	boot(t, p.one, p.two)
	for i, m := range []machine{p.one, p.two} {
		m.run(t, fmt.Sprintf(`echo %s >/etc/hostname; hostname %[1]s; mkdir -p /mnt
			printf '[Match]\nName=eth1\n[Link]\nRequiredForOnline=no\n[Network]\nAddress=10.0.2.%d/30\n' >/etc/systemd/network/cable.network
			systemctl restart systemd-networkd`, m.name, 21+i))
	}
	return p
}

func (p pair) deploy(t *testing.T) {
	p.one.push(t, p.deb, "busybox", "postgres")
	write(t, filepath.Join(p.one.home, "shop/slipway.yml"), shop)
	p.cli(t, "deploy", "shop")
}

// cli runs the CLI for the app.
func (p pair) cli(t *testing.T, args ...string) string {
	t.Helper()
	return p.one.outside(t, filepath.Join(filepath.Dir(p.deb), "slipway"), append([]string{"-a", "shop"}, args...)...)
}

func (p pair) sh(t *testing.T, service, line string) string {
	t.Helper()
	return p.cli(t, "exec", service, "--", "sh", "-c", line)
}

func (p pair) sql(t *testing.T, text string) string {
	t.Helper()
	return p.sh(t, "resource-database", `psql -XqAt -h 127.0.0.1 -U app app -c '`+text+`'`)
}

func (p pair) confined(t *testing.T) {
	for _, service := range []string{"keeper", "resource-database"} {
		got := p.sh(t, service, "cat /proc/1/attr/current /sys/fs/cgroup/memory.max; cat /proc/1/uid_map")
		if !strings.HasPrefix(got, "slipway-default (enforce)") || !strings.HasSuffix(got, " 1048576") {
			t.Errorf("%s has %s", service, got)
		}
	}
	p.sh(t, "keeper", "touch /outside-the-volume")
	for _, m := range []machine{p.one, p.two} {
		low := m.run(t, `for pid in $(cat /sys/fs/cgroup/slipway-????????/p*/cgroup.procs); do stat -c %u /proc/$pid/; done 2>/dev/null |
			awk '$1 < 1073741824 { low++ } END { print (NR > 0), low + 0 }'
			find /var/lib/containerd -ignore_readdir_race -name outside-the-volume -uid -1073741824
			find / -xdev -ignore_readdir_race \( -path /var/lib/containerd \) -prune -o -uid +1073741823 -print`)
		if low != "1 0" {
			t.Errorf("on %s, containers have users or files of the node: %s", m.name, low)
		}
	}
}

func (p pair) data(t *testing.T) {
	const files = "cat /data/file; stat -c %u:%g /data/file"
	p.sql(t, "CREATE TABLE orders AS SELECT 42 AS n")
	p.sh(t, "keeper", "echo kept >/data/file; chown 999:998 /data/file")
	if out := p.cli(t, "resources", "backup", "database") + p.cli(t, "volumes", "backup", "keeper"); strings.Count(out, "proved") < 2 {
		t.Error("the backups are not proved")
	}
	p.sql(t, "DROP TABLE orders")
	p.sh(t, "keeper", "rm /data/file")
	p.cli(t, "resources", "restore", "database", "--yes", "--no-backup")
	p.cli(t, "volumes", "restore", "keeper", "--yes")
	p.cli(t, "volumes", "move", "keeper", "--yes")
	p.cli(t, "volumes", "move", "database", "--yes")
	if got := p.sql(t, "TABLE orders") + " " + p.sh(t, "keeper", files); got != "42 kept\n999:998" {
		t.Errorf("after a restore and a move: %s", got)
	}
}

// pool runs a program under the unit of the server. It needs a name, a key and known hosts in its home.
func (p pair) pool(t *testing.T) {
	p.one.run(t, `set -e; cd /etc/slipway; mkdir -p pools home/.ssh; ssh-keygen -q -t ed25519 -N '' -f home/.ssh/id_ed25519
		cp /root/.ssh/authorized_keys /tmp; cat home/.ssh/id_ed25519.pub >>/root/.ssh/authorized_keys
		printf 'Host lab\nHostName 127.0.0.1\nStrictHostKeyChecking accept-new\n' >home/.ssh/config
		printf '#!/bin/sh\nssh lab touch /tmp/$1\n' >pools/cloud; chmod 755 pools/cloud`)
	defer p.one.run(t, "cd /etc/slipway; rm -r pools home/.ssh; cat /tmp/authorized_keys >/root/.ssh/authorized_keys")
	pools := func(args ...string) {
		p.one.outside(t, filepath.Join(filepath.Dir(p.deb), "slipway"), append([]string{"pools", "set", "front"}, args...)...)
	}
	pools("--min", "0", "--max", "1", "--provider", "command", "--program", "/etc/slipway/pools/cloud")
	p.one.await(t, "90", "test -e /tmp/list")
	pools("--provider", "none")
}

// planned stops an agent for long, and reboots its machine, under requests through the other one.
func (p pair) planned(t *testing.T) {
	copies := func() string { return p.cli(t, "ps", "-s", "web", "--json") }
	ids := func(text string) (all []string) {
		for line := range strings.Lines(text) {
			if strings.Contains(line, `"id"`) {
				all = append(all, line)
			}
		}
		return all
	}
	end, before := p.load(t), ids(copies())
	defer end()
	p.two.run(t, "systemctl stop slipway-agent; sleep 45; systemctl start slipway-agent")
	p.two.await(t, "60", "! pgrep -f 'stand-i[n]'")
	if now := ids(copies()); len(now) < 2 || !cmp.Equal(before, now) {
		t.Errorf("a slow restart has replaced %s by %s", before, now)
	}
	p.two.script(t, "reboot")
	await.For(t, "the worker", 5*time.Minute, func() (string, bool) {
		time.Sleep(3 * time.Second) // each look is much work for the machine
		out := p.cli(t, "ps", "-s", "worker")
		return out, strings.Contains(out, " running ")
	})
	if log := p.cli(t, "logs", "-s", "worker", "--previous", "--no-follow", "--since", "0"); !strings.Contains(log, "has finished") {
		t.Error("the worker has not got its signal and its grace")
	}
	if got := p.sql(t, "TABLE orders") + " " + p.sh(t, "keeper", "cat /data/file"); got != "42 kept" {
		t.Errorf("after the reboot: %s", got)
	}
	p.two.run(t, "systemctl --failed --quiet | grep . && exit 1 || true")
}

// load sends requests through the first machine until end is called, and fails the test if one fails.
func (p pair) load(t *testing.T) (end func()) {
	var done sync.WaitGroup
	stop, client, count := make(chan struct{}), rig.HTTP("127.0.0.1"), 0
	client.Timeout = time.Minute
	done.Go(func() {
		for ; ; count++ {
			select {
			case <-stop:
				return
			case <-time.After(250 * time.Millisecond):
			}
			resp, err := client.Get(fmt.Sprint("https://web.shop.apps.test:", p.one.https))
			var body []byte
			if err == nil {
				body, err = io.ReadAll(resp.Body)
				resp.Body.Close()
			}
			if string(body) != "hello\n" {
				t.Errorf("request %d: %.100q, %v", count, body, err)
			}
		}
	})
	return func() {
		close(stop)
		done.Wait()
		t.Logf("%d requests", count)
	}
}
