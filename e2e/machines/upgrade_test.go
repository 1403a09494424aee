package machines

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/raftstore/state"
)

// byHand installs the last release as its manual says: servers on the first three machines, and nodes on all but the
// first. So there are machines of all three kinds, and the rack does not know how ssh reaches them.
func (l *lab) byHand() {
	released := programs.LastRelease()
	ofCheckout := "v" + released.Version + "-2654-g" + released.Commit[:8] // the package of a clone without tags
	deb, first := l.deb(released.Tree(l.t), ofCheckout, released.Programs(l.t)), l.boxes[0]
	data, addr := first.Dir()+"/lib/slipway/server/", first.Addr().String()+":7420"
	start := func(b *box, role, addresses, enter string) {
		b.run(fmt.Sprintf(`cd /etc/slipway && sed -i 's|^SLIPWAY_ADDRESSES=.*|&%s|; s|^SLIPWAY_START=.*|&%s|; s|localhost|%s|' %[4]s.env &&
			systemctl enable --now slipway-%[4]s && sed -i 's|^SLIPWAY_START=.*|SLIPWAY_START=|' %[4]s.env`, addresses, enter, domain, role))
	}
	for i, b := range l.boxes {
		b.run("apt-get install -y " + deb)
		join := "--join " + addr + " --token-file " + data
		if i == 0 {
			start(b, "server", "--advertise "+b.Addr().String(), "--bootstrap")
			continue
		}
		if i < 3 {
			start(b, "server", "--advertise "+b.Addr().String(), join+"join-server.token")
		}
		start(b, "agent", "--node-addr "+b.Addr().String()+" --router-host 0.0.0.0", join+"join-agent.token")
	}
	l.must("login", addr, "--ca", data+"machine/trust.pem", "--token", l.local("cat", data+"admin.token"))
	rack := l.dial()
	l.await("the released rack", func() (string, bool) { return l.whole(rack, 3, 5, released.Version) })
	l.writeReady()
}

// writeReady writes the file with which slipwayd image push finds the rack of the first machine.
func (l *lab) writeReady() {
	host, data := l.boxes[0].Addr().String(), l.boxes[0].Dir()+"/lib/slipway/server/"
	ready, err := json.Marshal(map[string]string{"addr": host + ":7420", "registry": host + ":7421",
		"ca": data + "machine/trust.pem", "token": data + "admin.token"})
	l.check(err)
	l.write("ready", string(ready))
}

// TestUpgradeAndRebootUnderLoad: a rack of the last release is upgraded, and all its machines are patched and rebooted.
// No request fails, although the connection breaks in each step, and the upgrade restarts no database.
func TestUpgradeAndRebootUnderLoad(t *testing.T) {
	need.Long(t)
	l := newLab(t, 6)
	l.byHand()
	l.deploy("shop", 5)
	sql := l.ledger()
	sql("CREATE TABLE kept AS SELECT 42 AS answer")
	started := sql("SELECT pg_postmaster_start_time()")
	load := l.loaded("shop", l.boxes[1:])
	processes := func() (ids []string) {
		for line := range strings.Lines(l.must("ps", "-a", "shop")) {
			ids = append(ids, strings.Fields(line)[0])
		}
		return slices.Sorted(slices.Values(ids))
	}
	before := processes()

	l.persist("probe send unpack upgrade", "rack", "upgrade", "--package", l.deb("../..", l.local("../../scripts/version.sh"), l.bin))
	l.isWhole(3, 5, "dev")
	load.unharmed("upgrade")
	backups, _ := filepath.Glob(l.path("rack-*.backup"))
	if len(backups) == 0 || !slices.Equal(before, processes()) {
		t.Fatalf("the upgrade has replaced processes, or has no backup: %q", backups)
	}
	l.write("passphrase", passphrase) // the backup is the way back, so the last release must open it
	l.local(filepath.Join(programs.LastRelease().Programs(t), "slipwayd"), "restore", backups[0],
		"--passphrase-file", l.path("passphrase"), "--dir", l.path("restored"), "--advertise", "127.0.0.1")
	if programs.LastRelease().Format < state.FormatNewest {
		l.must("rack", "upgrade", "--finish")
	}
	load.awaitRequests(sampleMin) // finishing can take less time than these requests

	if now := sql("SELECT pg_postmaster_start_time()"); now != started {
		t.Errorf("the upgrade has restarted the database: it started at %s, and before at %s", now, started)
	}
	load.unharmed("the end of the upgrade")
	defer func() {
		events := l.must("events", "--last", "1000", "-a", "ledger")
		if got := sql("SELECT answer FROM kept"); !strings.Contains(got, "42") || !strings.Contains(events, "switch.done") {
			t.Errorf("the database was not switched, or answers %s", got)
		}
	}()
	var boots []string
	for _, b := range l.boxes {
		boots = append(boots, b.bootID())
	}
	l.persist("probe reboot run send", "nodes", "reboot", "--all", "--yes", "--grace", "5s", "--run", "echo \"it's\" >/var/log/patched")
	l.isWhole(3, 5, "dev")
	load.unharmed("reboot")
	for i, b := range l.boxes {
		if b.bootID() == boots[i] || b.run("cat /var/log/patched") != "it's" {
			t.Errorf("%s was not patched and rebooted", b.Name())
		}
	}
	l.isSpread("shop")

	l.must("nodes", "drain", "h5", "--yes")
	l.must("nodes", "uncordon", "h5")
	if out := l.must("nodes", "spread", "--json"); !strings.Contains(out, `"moved": 1`) {
		t.Errorf("after a drain by hand: %s", out)
	}
	l.isSpread("shop")
}

// isSpread checks that each of the five nodes has one copy of an app.
func (l *lab) isSpread(app api.AppName) {
	l.t.Helper()
	if copies := l.copies(app); !slices.Equal(slices.Collect(maps.Values(copies)), []int{1, 1, 1, 1, 1}) {
		l.t.Errorf("the copies are not spread: %v", copies)
	}
}

// ledger deploys a Postgres with standbys, and returns what runs a statement there.
func (l *lab) ledger() (sql func(string) string) {
	unlock, err := programs.Images(l.path("cache"))
	l.check(err)
	defer unlock()
	l.local(filepath.Join(l.bin, "slipwayd"), "image", "push", "--dir", l.dir, "postgres")
	l.write("ledger/convox.yml", `resources:
  database:
    type: postgres
    options: {version: 15, mem: 128, cpu: 50, durable: true}
services:
  client:
    image: postgres:15
    command: sleep 100000
    resources: [database]
    scale: {count: 1, cpu: 10, memory: 64}
    termination: {grace: 1}
`)
	l.must("deploy", "ledger", "-a", "ledger")
	rack := l.dial()
	l.await("standbys", func() (string, bool) {
		r, err := rack.Resource(l.t.Context(), "ledger", "database")
		return fmt.Sprint(r.Copies, err), r.Copies != nil && r.Copies.Safe
	})
	return func(statement string) string {
		return l.must("exec", "client", "-a", "ledger", "--", "sh", "-c", `psql "$DATABASE_URL" -Atc "$0"`, statement)
	}
}
