package failover

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"slipway/e2e/need"
)

// TestAStrictDatabase never acknowledges a commit alone, so a failover stays possible while its standbys are away.
func TestAStrictDatabase(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := start(t, 1, 3, "mem: 128, durable: true, strict: true")
	s := r.scene(0)
	for _, node := range s.standbys {
		r.check(node.PowerOff())
	}
	away := time.Now()
	r.says("status", "database is refusing writes", "remove the strict option")
	writer := r.writerOn(s.primary.Name())
	out, _ := r.Slipway("exec", writer, "-a", app, "--", "sh", "-c",
		`psql "$DATABASE_URL" -Atc "SELECT 'it reads'" -c "INSERT INTO entries VALUES ('alone')"`)
	r.mentions(out, "it reads", "read-only transaction")
	if acks := r.acks(); acks[len(acks)-1].sent.After(away) {
		t.Fatalf("%+v was acknowledged without a standby", acks[len(acks)-1])
	}
	r.check(s.primary.PowerOff())
	for _, node := range s.standbys {
		r.check(node.PowerOn())
	}
	s.takenOver()
	r.check(s.primary.PowerOn())
	r.Launch()

	s = r.scene(1)
	r.intact()
	s.apart(s.primary, s.standbys)
	r.says("status", "database is refusing writes")
	r.mustDeploy("mem: 128, durable: true") // the advice
	r.writes(s.primary)
	r.check(r.HealAll())
	r.whole(3)
	r.intact()
}

// TestAPooler: 120 clients share the connections of a database that has 30, hooks go past it, and it follows a new
// password and a failover.
func TestAPooler(t *testing.T) {
	need.Long(t)
	t.Parallel()
	const options = "mem: 128, durable: true, settings: max_connections=30, pooler: true, poolerImage: pgbouncer"
	r := start(t, 1, 3, options)
	r.write("slipway.yml", r.manifest(options)+`    hooks: {before-promote: sh -c 'echo "hook at $DATABASE_HOST"'}`)
	r.Must("deploy", r.source, "-a", app)
	r.says("logs --no-follow --since 0 --previous -s writer", "hook at resource-database\n")
	out, _ := r.asApp(`echo $DATABASE_HOST $DATABASE_DIRECT_URL; pgbench -qi "$DATABASE_DIRECT_URL" &&
		pgbench -nS -c 120 -t 5 "$DATABASE_URL"`)
	r.mentions(out, "resource-database-pool postgres://", "@resource-database:5432", "processed: 600/600")
	r.Must("resources", "password", "database", "--yes", "-a", app)
	r.writes()
	if logs := r.Must("logs", "-s", "writer", "--no-follow", "--since", "0", "-a", app); strings.Contains(logs, "authentication") {
		t.Errorf("a writer was refused during the change of the password:\n%s", logs)
	}
	s := r.scene(0)
	began := time.Now()
	s.powerPrimary()
	r.Launch()
	r.whole(3)
	t.Logf("the failover has paused the writers for %s", pause(r.intact(), began))
}

// TestANewPasswordEndsOldSessionsOnStandbys, which another app may have.
func TestANewPasswordEndsOldSessionsOnStandbys(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := start(t, 1, 3, "mem: 128, durable: true")
	v := r.whole(3)
	url, _ := r.asApp("echo $DATABASE_READ_URL")
	ended := make(chan string, 1)
	go func() { // in the primary, which no change of the password restarts
		out, _ := r.CLI(t.Context(), "exec", string(v.Replication.Primary), "-a", app, "--", "psql", url, "-c",
			"SELECT pg_sleep(300)").CombinedOutput() // out has the error
		ended <- string(out)
	}()
	r.Await("the session", time.Minute, func() (out string, _ bool) {
		for _, s := range v.Standbys {
			out += r.Must("resources", "top", "database", "--process", string(s.Process), "-a", app)
		}
		return out, strings.Contains(out, "pg_sleep(300)")
	})
	r.Must("resources", "password", "database", "--yes", "-a", app)
	select {
	case out := <-ended:
		r.mentions(out, "terminating connection due to administrator command")
	case <-time.After(10 * time.Second):
		t.Error("the session with the old password goes on")
	}
}

// TestATablespace breaks the standbys. They keep their data until the advice is followed.
func TestATablespace(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := start(t, 1, 3, "mem: 128, durable: true")
	v := r.whole(3)
	r.Must("exec", string(v.Replication.Primary), "-a", app, "--", "sh", "-c", "mkdir $PGDATA/ts; chown postgres $PGDATA/ts")
	r.query("CREATE TABLESPACE ts LOCATION '/var/lib/postgresql/data/ts'")
	r.Await("the reason", 3*time.Minute, func() (string, bool) {
		out, _ := r.Slipway("status", "-a", app)
		return out, strings.Contains(out, "standbys cannot have tablespaces")
	})
	for _, s := range v.Standbys {
		if r.versionFiles(s.NodeName) != 1 {
			t.Errorf("the standby on %s has lost its data", s.NodeName)
		}
	}
	r.query("DROP TABLESPACE ts")
	r.Await("both standbys", 3*time.Minute, func() (string, bool) {
		out := r.Must("resources", "info", "database", "-a", app)
		return out, strings.Contains(out, "3 of 3")
	})
	r.whole(3)
	r.intact()
}

// TestASwitchSaysWhatItLoses, and takes the rest along.
func TestASwitchSaysWhatItLoses(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := start(t, 1, 3, "mem: 128, durable: true, settings: wal_level=logical")
	v := r.whole(3)
	for _, statement := range []string{
		"SELECT pg_create_logical_replication_slot('cdc', 'pgoutput')", "CREATE UNLOGGED TABLE u AS SELECT 1",
		"CREATE UNLOGGED TABLE empty (n int)", "ALTER SYSTEM SET work_mem = '77MB'", "ALTER SYSTEM SET max_connections = 50",
	} {
		r.query(statement)
	}
	out, code := r.Slipway("resources", "move", "database", "--node", v.Standbys[0].NodeName, "-a", app)
	r.mentions(out, "slot cdc is lost", "unlogged table u of database app", "ALTER SYSTEM SET max_connections is undone")
	if code == 0 || strings.Contains(out, "work_mem") || strings.Contains(out, "table empty") {
		t.Errorf("without a yes, the move ends with %d:\n%s", code, out)
	}
	if out, code = r.Slipway("restart", "database", "-a", app); code != 3 {
		t.Errorf("without a yes, the restart ends with %d:\n%s", code, out)
	}
	r.mentions(r.mustDeploy("mem: 160, durable: true, settings: wal_level=logical", "--yes"),
		"switches to a standby", "slot cdc")
	if now := r.whole(3); now.Current.Node == v.Current.Node || r.query("SHOW work_mem") != "77MB" {
		t.Errorf("on node %s, work_mem is %s", now.Current.NodeName, r.query("SHOW work_mem"))
	}
}

// TestALogicalSlotSurvives two planned switches and a failover: pg_recvlogical gets every change. Some transaction is
// open at all times, which delays the creation of a slot.
func TestALogicalSlotSurvives(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := startWith(t, "18", threeNodes, "mem: 192, durable: true, settings: wal_level=logical")
	s := r.scene(0)
	reader := r.writerOn(s.standbys[0].Name())
	background := func(script string) {
		cmd := r.CLI(t.Context(), "exec", reader, "-a", app, "--", "sh", "-c", script)
		r.check(cmd.Start())
		go func() { _ = cmd.Wait() }() // it ends with the test
	}
	background(`for n in $(seq 1800); do psql "$DATABASE_URL" -c 'SELECT txid_current(), pg_sleep(2)' & sleep 1; done`)
	r.query("SELECT pg_create_logical_replication_slot('cdc', 'test_decoding')")
	since := time.Now()
	background(`pg_recvlogical -d "$DATABASE_URL" --slot cdc --start -f /tmp/changes -s 1 -F 1`)
	received := func(when string) {
		r.writes()
		var want []ack
		for _, a := range r.acks() {
			if a.sent.After(since) {
				want = append(want, a)
			}
		}
		r.Await("every change "+when, time.Minute, func() (string, bool) {
			rows := r.Must("exec", reader, "-a", app, "--", "sh", "-c", `cut -s -d "'" -f 2 /tmp/changes`)
			missing := lost(want, rows)
			return fmt.Sprintf("%d of %d are missing", len(missing), len(want)), len(missing) == 0
		})
		t.Logf("%s, all %d changes have arrived", when, len(want))
	}
	for range 2 {
		r.restart(r.whole(3))
		received("after a switch")
	}
	v := r.whole(3)
	r.Await("copies of the slot", time.Minute, func() (string, bool) {
		out, _ := r.Slipway("resources", "move", "database", "-a", app, "--node", v.Standbys[0].NodeName)
		return out, !strings.Contains(out, "cdc")
	})
	logs := r.Must("logs", "resource-database", "-a", app, "--since", "0", "--no-follow")
	r.mentions(logs, "logical decoding found initial consistent point")
	if strings.Contains(logs, "statement timeout") {
		t.Error("a standby has given up the creation of its copy of the slot")
	}
	r.check(syscall.Kill(r.postmaster(r.node(v.Current.NodeName)), syscall.SIGKILL))
	r.says("events --last 50", "failover.done")
	received("after a failover")

	r.whole(3)
	r.query("SELECT pg_terminate_backend(active_pid, 5000), pg_drop_replication_slot('cdc') FROM pg_replication_slots " +
		"WHERE slot_name = 'cdc'")
	r.Await("no copy of a slot that is gone", time.Minute, func() (string, bool) {
		out, code := r.asApp(`for n in 1 2 3 4; do psql "$DATABASE_READ_URL" -Atc 'TABLE pg_replication_slots'; done`)
		return out, code == 0 && out == ""
	})
}
