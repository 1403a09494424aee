package vm

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"slipway/e2e/need"
	"slipway/e2e/signing"
)

const (
	releaseURL = "http://127.0.0.1:8000"
	oneLine    = "curl -fsSL " + releaseURL + "/install.sh | sh -s -- --domain apps.test"
	serve      = "systemd-run -q --unit releases busybox httpd -f -p 127.0.0.1:8000 -h /srv/release; " +
		"curl -fs --retry 10 --retry-connrefused -o /dev/null " + releaseURL + "/Release"
	askShop = "curl -fsk --max-time 10 --resolve web.shop.apps.test:443:127.0.0.1 https://web.shop.apps.test/"
	// leftovers prints what a rack runs or has set up, apart from its files. After a purge, its units count too.
	leftovers = `pgrep -l 'slip|postgres|containerd-shim'; nft list tables; ip -br link | grep -vE '^(lo|eth0) '
		ss -Hltn '( sport = :80 or sport = :443 )'
		test -e /etc/slipway/server.env || find /etc/systemd/system -name 'slipway*'`
)

const smallShop = `resources:
  database: {type: postgres, options: {version: 15, cpu: 100, mem: 256}}
services:
  web:
    image: busybox
    command: [sh, -c, "sleep 3; echo hello >/data/index.html; trap 'echo stopped >/data/end; exit' TERM; httpd -f -p 3000 -h /data & wait"]
    port: 3000
    volumes: [/data]
    resources: [database]
    health: {path: /, timeout: 20, interval: 21, grace: 0}
    scale: {count: 1, cpu: 50, memory: 64}
    hooks: {before-promote: [sh, -c, "test -n \"$DATABASE_URL\""]}
`

// TestOneLineInstall follows a server through the life of its package, from a signed release on a web server.
func TestOneLineInstall(t *testing.T) {
	need.Long(t)
	need.Containers(t)
	need.Program(t, "qemu-system-x86_64", "qemu-img", "mmdebstrap", "mkfs.ext4", "ssh", "ss", "apt-ftparchive")
	key := signing.NewKey(t)
	m := newMachine(t, filepath.Join(need.Repository(t), ".vm"), "trixie", "vm", "10.0.2.15", t.TempDir())
	p, later := pair{one: m, deb: pack(t, "v9.0.1")}, pack(t, "v9.0.2")
	boot(t, m)
	publish(t, m, p.deb, key)
	m.run(t, serve)
	refusesTampering(t, m)
	says(t, m.run(t, oneLine), "The rack is ready", "https://10.0.2.15:7421/console/sign-in#")
	says(t, m.run(t, "slipwayd setup --domain other.test"), "keeps its domain apps.test", "https://<app>.apps.test")

	write(t, filepath.Join(m.home, "ca.pem"), m.run(t, "cat /var/lib/slipway/server/machine/trust.pem"))
	m.outside(t, filepath.Join(filepath.Dir(p.deb), "slipway"), "login", fmt.Sprint("127.0.0.1:", m.api), "--ca", "ca.pem",
		"--token", m.run(t, "cat /var/lib/slipway/server/admin.token"))
	m.push(t, p.deb, "busybox", "postgres")
	write(t, filepath.Join(m.home, "shop/slipway.yml"), smallShop)
	p.cli(t, "deploy", "shop")
	p.sql(t, "CREATE TABLE orders AS SELECT 42 AS n")
	p.sh(t, "web", "echo kept >/data/file")

	publish(t, m, later, key)
	p.aptUpgrade(t)
	m.script(t, "reboot")
	p.hasItsData(t, "a reboot")
	m.run(t, serve)

	p.refusesToKill(t)
	for _, way := range []struct{ remove, back string }{
		{"systemctl stop slipway-agent slipway-server; apt-get -qy remove slipway", "apt-get install -qy slipway"},
		{"systemctl disable --now slipway-agent slipway-server; apt-get -qy purge slipway", oneLine},
	} {
		p.sh(t, "web", "rm -f /data/end")
		m.run(t, way.remove)
		if left := m.run(t, leftovers); left != "" {
			t.Errorf("%s has left:\n%s", way.remove, left)
		}
		if m.run(t, "find /var/lib/slipway/node/volumes -name end") == "" {
			t.Errorf("%s did not give the app its stop signal", way.remove)
		}
		m.run(t, way.back)
		p.hasItsData(t, way.remove)
	}
	journalHasPriorities(t, m)
	setsUpWithoutFirstToken(t, m)
}

// refusesToKill removes the package while its agent cannot start, so that nothing can send the stop signals.
func (p pair) refusesToKill(t *testing.T) {
	const started = "SELECT pg_postmaster_start_time()"
	m, before := p.one, p.sql(t, started)
	// A masked unit has lost its KillMode, so it must be stopped first, or the router would end with it.
	m.run(t, "systemctl stop slipway-agent && systemctl mask --runtime slipway-agent")
	says(t, m.run(t, "! apt-get -qy remove slipway"), "processes still run", "the package stays installed")
	m.run(t, askShop+" && systemctl unmask --runtime slipway-agent && systemctl start slipway-agent")
	p.hasItsData(t, "a refused removal")
	if now := p.sql(t, started); now != before {
		t.Errorf("a refused removal has restarted the database: it started at %s, and before at %s", now, before)
	}
}

// setsUpWithoutFirstToken follows the advice that setup gives for a rack that it cannot check.
func setsUpWithoutFirstToken(t *testing.T, m machine) {
	out := m.run(t, "rm /var/lib/slipway/server/admin.token; slipwayd setup --domain apps.test")
	says(t, out, "the rack was not checked")
	login := regexp.MustCompile(`slipwayd admin-token .*`).FindString(out)
	says(t, m.run(t, "rm -r ~/.config/slipway; "+login+" && slipway apps"), "shop")
}

func journalHasPriorities(t *testing.T, m machine) {
	const journal = "journalctl -q -t slipwayd -o cat -p "
	m.run(t, "systemd-run -q slipwayd nonsense")
	m.await(t, "30", journal+"err | grep nonsense")
	levels := m.run(t, journal+"info..info | grep -oE '^time=[^ ]+ level=[A-Z]+' | cut -d ' ' -f 2 | sort -u")
	if levels != "level=INFO" {
		t.Errorf("the lines with the priority info have %s", levels)
	}
}

// publish replaces the release on the machine's web server with one that has only this package.
func publish(t *testing.T, m machine, deb string, key []string) {
	dir := filepath.Join(t.TempDir(), "release")
	index := exec.Command("sh", "-ec", `mkdir "$1"; cp "$2" "$1"; ../../scripts/index.sh "$1"`, "sh", dir, deb)
	index.Env = append(append(os.Environ(), key...), "RELEASE_URL="+releaseURL)
	if out, err := index.CombinedOutput(); err != nil {
		t.Fatalf("index.sh: %v\n%s", err, out)
	}
	m.run(t, "rm -f /srv/release/*")
	m.script(t, "copy", dir, "/srv")
}

// refusesTampering changes the package, and then its checksum too.
func refusesTampering(t *testing.T, m machine) {
	const refused = "; ! (" + oneLine + ") && ! command -v slipwayd"
	says(t, m.run(t, "cd /srv/release; cp SHA256SUMS ..; printf x | tee -a *.deb"+refused), "has another checksum")
	says(t, m.run(t, "cd /srv/release; sha256sum install.sh *.deb >SHA256SUMS"+refused), "has another checksum")
	m.run(t, "cd /srv/release; truncate -s -1 *.deb; mv ../SHA256SUMS .")
}

// aptUpgrade upgrades under requests. Before that, apt must leave the machine alone while it knows of a second node.
func (p pair) aptUpgrade(t *testing.T) {
	const started, upgrade = "SELECT pg_postmaster_start_time()", "apt-get update -q && apt-get upgrade -qy"
	m, before := p.one, p.sql(t, started)
	says(t, m.run(t, `set -e; nodes=$(echo /run/slipway/*/net/rack.json); echo '{"peers": [{"node": "other"}]}' >/tmp/nodes
		unshare -m sh -ec "mount --bind /tmp/nodes $nodes; `+upgrade+`"; slipwayd version`), "several machines", "v9.0.1")

	end := p.load(t)
	m.run(t, upgrade)
	m.await(t, "120", `slipway nodes --json | jq -e '.[] | select(.status == "ready" and .version == "v9.0.2")'`)
	m.await(t, "60", "! pgrep -f 'stand-i[n]' && test $(pgrep -fc 'slipwayd route[r]') = 1")
	end()
	if now := p.sql(t, started); now != before {
		t.Errorf("the upgrade has restarted the database: it started at %s, and before at %s", now, before)
	}
}

func (p pair) hasItsData(t *testing.T, after string) {
	p.one.await(t, "240", askShop+` && slipway exec resource-database -a shop -- pg_isready -h 127.0.0.1`)
	got := p.sql(t, "TABLE orders") + " " + p.sh(t, "web", "cat /data/file")
	if strings.TrimSpace(got) != "42 kept" {
		t.Errorf("after %s, the database and the volume have %q", after, got)
	}
}
