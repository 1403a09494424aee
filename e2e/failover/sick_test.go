package failover

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// TestLoadIsNoSickness: pgbench takes the whole machine for ten minutes, beside a slow query and a lock.
func TestLoadIsNoSickness(t *testing.T) {
	need.Long(t)
	r := start(t, 1, 3, "mem: 768, durable: true")
	before := r.whole(3)
	out, code := r.asApp(`pgbench -qi -s 20 "$DATABASE_URL" || exit
psql "$DATABASE_URL" -c 'BEGIN; LOCK entries; SELECT pg_sleep(60); COMMIT' &
psql "$DATABASE_URL" -c "SET statement_timeout = '120s'" -c 'SELECT count(*) FROM pgbench_accounts a, pgbench_accounts b' &
pgbench -n -c 64 -j 2 -T 600 "$DATABASE_URL"`)
	if t.Log(out); code != 0 {
		t.Errorf("pgbench has ended with %d", code)
	}
	if now := r.whole(3); now.Replication.Primary != before.Replication.Primary {
		t.Errorf("the primary was replaced:\n%s", r.Must("events", "--last", "100", "-a", app))
	}
	r.intact()
}

// TestTheRackDoesNotSwitchInCircles: it keeps the third sick primary in a row, and says how to replace it.
func TestTheRackDoesNotSwitchInCircles(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := startOnDisks(t, "15", 1, "mem: 128, durable: true")
	for range 2 {
		r.scene(0).stopPostmaster()
	}
	s := r.scene(0)
	d := r.disks[s.primary.Name()]
	d.freeze()
	advice := "resources failover database --force -a " + app
	t.Log(r.says("status", "database cannot commit", "2 primaries in a row were sick", advice))
	r.mentions(r.Must("resources", "info", "database", "-a", app), "it cannot commit", "not possible: 2 primaries")
	r.Must(append(strings.Fields(advice), "--yes")...)
	r.writes(s.standbys...)
	d.heal()
	if v := r.whole(3); len(v.Older) > 0 {
		t.Errorf("the old primary was not rewound: %+v", v.Older)
	}
	r.intact()

	r.whole(3) // next, no standby can serve either
	for _, d := range r.disks {
		d.freeze()
	}
	t.Log(r.says("status", "database cannot commit", "cannot write either"))
	for _, d := range r.disks {
		d.heal()
	}
	r.writes()
	r.intact()
}

// TestAFailoverAfterALongStall: while all disks are frozen no failover helps. It comes when those of the standbys
// return, although clients have taken every connection of the primary by then.
func TestAFailoverAfterALongStall(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := startOnDisks(t, "15", 1, "mem: 128, durable: true, settings: max_connections=10")
	s := r.scene(0)
	for _, node := range append(r.others(s.primary), s.primary) {
		r.disks[node.Name()].freeze()
	}
	r.says("status", "database cannot commit", "cannot write either")
	s.wait(time.Minute)
	for _, node := range r.others(s.primary) {
		r.disks[node.Name()].heal()
	}
	s.takenOver()
	// The stall has also broken the streams of WAL. So two causes are true, and the rack names the first it sees.
	cause := regexp.MustCompile(`failover\.started.*(the primary cannot serve|no standby hears it)`)
	if events := r.Must("events", "--last", "60", "-a", app); !cause.MatchString(events) {
		t.Errorf("the failover names neither cause:\n%s", events)
	}
	r.disks[s.primary.Name()].heal()
	r.intact()
}

// TestAStalledDiskWithoutStandbys is a trouble, for any type of database.
func TestAStalledDiskWithoutStandbys(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := startOnDisks(t, "15", 1, "mem: 128")
	v, err := r.record()
	r.check(err)
	d := r.disks[v.Current.NodeName]
	d.freeze()
	r.says("status", "database cannot commit", "the disk of node "+v.Current.NodeName+" is stalled")
	d.heal()
	r.calm()
	r.intact()
}

// TestMariaDBAfterTheLossOfItsNode comes back to its last seconds, or to the second before a table was dropped.
func TestMariaDBAfterTheLossOfItsNode(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := &rack{Test: rig.Start(t, rig.Config{Servers: 1, Nodes: 2}), source: t.TempDir()}
	t.Cleanup(r.explain)
	r.BaseImages("mariadb")
	r.write("slipway.yml", "resources: {database: {type: mariadb, options: {version: latest, cpu: 50, mem: 256}}}")
	r.Must("deploy", r.source, "-a", app)
	sql := func(text string) string {
		lines := strings.Split(strings.TrimSpace(r.In(text).Must("resources", "console", "database", "-a", app)), "\n")
		return lines[len(lines)-1]
	}
	r.says("resources info database", "UTC to ")
	sql("CREATE TABLE orders (n int); CREATE TABLE later (n int); INSERT INTO orders VALUES (1), (2), (3)")
	at := sql("DO SLEEP(2.1); SELECT UTC_TIMESTAMP(3) - INTERVAL 1 SECOND; DROP TABLE orders; INSERT INTO later VALUES (7)")
	time.Sleep(5 * time.Second) // what the manual says that a lost node costs at most
	v, err := r.record()
	r.check(err)
	r.check(r.node(v.Current.NodeName).PowerOff())
	t.Log(r.says("status", "slipway nodes remove", "backups restore database", "the archive has all commits"))
	r.Must("nodes", "remove", string(v.Current.Node), "--yes")
	r.Must("resources", "restore", "database", "--yes", "-a", app)
	if got := sql("SELECT n FROM later"); got != "7" {
		t.Errorf("the last row is %q", got)
	}
	r.Must("resources", "restore", "database", "--at", at, "--yes", "-a", app)
	if got := sql("SELECT SUM(n), (SELECT count(*) FROM later) FROM orders"); got != fmt.Sprint(6, "\t", 0) {
		t.Errorf("at %s, it has %q", at, got)
	}
}
