package failover

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// deploy deploys the ledger with other options, and returns the output and the exit code.
func (r *rack) deploy(options string, flags ...string) (string, int) {
	r.T.Helper()
	r.write("slipway.yml", r.manifest(options))
	return r.Slipway(append([]string{"deploy", r.source, "-a", app}, flags...)...)
}

func (r *rack) mustDeploy(options string, flags ...string) string {
	r.T.Helper()
	out, code := r.deploy(options, flags...)
	if code != 0 {
		r.T.Fatalf("the deployment with %s has failed:\n%s", options, out)
	}
	return out
}

// restart restarts the database. When the command ends, the primary must be on another node than before.
func (r *rack) restart(before api.VolumeStatus) {
	r.T.Helper()
	r.Must("restart", "resource-database", "--yes", "-a", app)
	now, err := r.Resource(r.T.Context(), app, "database")
	if err != nil || now.Status != "running" || now.Node == before.Current.NodeName {
		r.T.Fatalf("after its restart the database is %s on %q, and was on %s: %v", now.Status, now.Node,
			before.Current.NodeName, err)
	}
}

// TestADatabaseGainsStandbys: one that runs gets them without a restart, a change is a switch, and a change that does not
// work never reaches the primary.
func TestADatabaseGainsStandbys(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := start(t, 1, 3, "mem: 128")
	started := r.query("SELECT pg_postmaster_start_time()")
	r.mustDeploy("mem: 128, durable: true")
	first := r.whole(3)
	if now := r.query("SELECT pg_postmaster_start_time()"); now != started {
		t.Errorf("the primary has started at %s, and again at %s", started, now)
	}
	r.says("resources info database", "3 of 3", "sync, on node", "resource-database-read")
	reads := r.Must("exec", "writer", "-a", app, "--", "sh", "-c",
		`psql "$DATABASE_READ_URL" -Atc 'SELECT pg_is_in_recovery(), count(*) > 0 FROM entries'`)
	if strings.TrimSpace(reads) != "t|t" {
		t.Errorf("DATABASE_READ_URL answers %q", reads)
	}
	if out, code := r.Slipway("resources", "failover", "database", "--force", "--yes", "-a", app); code == 0 {
		t.Errorf("a primary that serves was replaced by force:\n%s", out)
	}

	out, code := r.deploy("mem: 128, durable: true, settings: no_such_setting=1")
	if r.mentions(out, "a standby of database does not start", "no_such_setting"); code == 0 {
		t.Errorf("a setting that Postgres refuses was deployed:\n%s", out)
	}
	if now := r.query("SELECT pg_postmaster_start_time()"); now != started {
		t.Errorf("the primary has restarted for a release that does not work, at %s", now)
	}
	r.whole(3)

	began := time.Now()
	r.mustDeploy("mem: 160, durable: true")
	if now := r.whole(3); now.Current.Node == first.Current.Node {
		t.Errorf("the primary was restarted in place, on %s", now.Current.NodeName)
	}
	r.mentions(r.Must("events", "--last", "300", "-a", app), "switch.done")
	r.writes()
	t.Logf("the switch has paused the writers for %s", pause(r.intact(), began))
	r.restart(r.whole(3))
	r.calm()
}

// TestTheAdviceForALostPrimary: with two copies, the primary goes on alone and is then lost for good.
func TestTheAdviceForALostPrimary(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := start(t, 1, 2, "mem: 128, durable: true, settings: max_connections=12")
	v := r.whole(2)
	r.says("status", "database has 2 of 3 copies", "each copy needs its own node")
	primary, standby := r.node(v.Current.NodeName), r.node(v.Standbys[0].NodeName)
	kept := r.intact()
	r.check(standby.PowerOff())
	// Clients whose commits wait take all connections, unless the machine is so slow that the wait is over by then.
	r.Slipway("exec", "resource-database", "-a", app, "--", "sh", "-c",
		`export PGPASSWORD=$POSTGRES_PASSWORD; for n in $(seq 20); do psql -h 127.0.0.1 -U app -c "INSERT INTO entries VALUES ('$n')" & done; wait`)
	r.says("status", "database cannot fail over")
	r.writes(primary)
	r.check(primary.PowerOff())
	r.check(standby.PowerOn())
	advice := "resources failover database --force -a " + app
	r.says("status", "no standby of database can take over", "next: slipway "+advice)
	r.mentions(r.Must(append(strings.Fields(advice), "--yes")...), "the primary is on node "+standby.Name())
	r.writes(standby)
	rows := r.query("SELECT name FROM entries")
	if missing := lost(kept, rows); len(missing) > 0 {
		t.Errorf("%d rows are lost that the standby had", len(missing))
	}
	if len(lost(readAcks(ackFiles(primary)), rows)) == 0 {
		t.Error("the primary has acknowledged nothing alone")
	}
	r.check(primary.PowerOn())
	if now := r.whole(2); len(now.Older) != 1 || now.Older[0].Number != v.Current.Number || now.Older[0].Unfinished {
		t.Errorf("the data of the old primary are not kept: %+v", now.Older)
	}
}

// TestCopiesLeaveTheirNodes: by a drain, by a move, and when the manifest asks for fewer.
func TestCopiesLeaveTheirNodes(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := start(t, 1, 4, "mem: 128, durable: true")
	on := func(v api.VolumeStatus, node *rig.Part) bool {
		return v.Current.NodeName == node.Name() ||
			slices.ContainsFunc(v.Standbys, func(s api.Standby) bool { return s.NodeName == node.Name() })
	}
	drained, began := r.node(r.whole(3).Current.NodeName), time.Now()
	r.Must("nodes", "drain", drained.Name(), "--yes")
	if v := r.whole(3); on(v, drained) {
		t.Errorf("%s is drained and has a copy: %+v", drained.Name(), v)
	}
	r.Must("nodes", "uncordon", drained.Name())
	r.Must("resources", "move", "database", "--node", drained.Name(), "--yes", "-a", app)
	if v := r.whole(3); v.Current.NodeName != drained.Name() {
		t.Errorf("the primary is on %s", v.Current.NodeName)
	}
	t.Logf("the longest pause was %s", pause(r.intact(), began))

	r.mustDeploy("mem: 128, durable: true, settings: max_connections=50") // standbys refuse this before their primary
	r.whole(3)
	if limit := r.query("SHOW max_connections"); limit != "50" {
		t.Errorf("max_connections is %s", limit)
	}
	if events := r.Must("events", "--last", "300", "-a", app); strings.Contains(events, "standby.cloning") {
		t.Errorf("a standby was cloned anew:\n%s", events)
	}
	r.mentions(r.mustDeploy("mem: 128, copies: 2, settings: max_connections=50"), "commits are on one disk only")
	r.whole(2)
	r.mustDeploy("mem: 128, settings: max_connections=50")
	r.whole(1)
	r.Must("restart", "resource-database", "-a", app)
	r.writes()
	r.intact()
}

// TestAStandbyThatCannotFollowIsClonedAnew: the primary has removed the WAL that it needs.
func TestAStandbyThatCannotFollowIsClonedAnew(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := start(t, 1, 3, "mem: 128, storage: 1, durable: true, settings: max_wal_size=32MB")
	v := r.whole(3)
	primary, behind := r.node(v.Current.NodeName), r.node(v.Standbys[0].NodeName)
	r.check(r.Partition([]int{r.number(primary)}, []int{r.number(behind)}))
	r.says("status", "database has 2 of 3 copies", "on node "+behind.Name()+" is behind")
	r.query("CREATE TABLE filler (n int)")
	r.query("DO $$ BEGIN FOR n IN 1..24 LOOP INSERT INTO filler VALUES (n); PERFORM pg_switch_wal(); END LOOP; END $$")
	r.Await("little WAL on the primary", time.Minute, func() (string, bool) {
		out := r.query("CHECKPOINT; SELECT sum(size) < 256e6, sum(size) FROM pg_ls_waldir()")
		return out, strings.HasPrefix(out, "t")
	})
	r.check(r.HealAll())
	r.says("events --last 100", "standby.cloning", "it cannot follow the primary")
	r.whole(3)
	r.intact()
}

// TestTheDiskOfAStandbyFills: commits go on, the rack says why a copy is missing, and it returns when there is room.
func TestTheDiskOfAStandbyFills(t *testing.T) {
	need.Long(t)
	t.Parallel()
	disks := []string{t.TempDir()}
	for range 3 {
		disk, err := os.MkdirTemp("", "sld")
		if err == nil {
			t.Cleanup(func() { os.Remove(disk) })
			err = syscall.Mount("tmpfs", disk, "tmpfs", 0, "size=4g")
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = syscall.Unmount(disk, syscall.MNT_DETACH) }) // only memory would stay
		disks = append(disks, disk)
	}
	r := start(t, 1, 3, "mem: 768, durable: true", disks...) // files in a tmpfs count as memory
	full := r.node(r.whole(3).Standbys[0].NodeName)
	var st syscall.Statfs_t
	r.check(syscall.Statfs(full.Data, &st))
	filler, err := os.Create(filepath.Join(full.Data, "filler"))
	r.check(err)
	r.check(syscall.Fallocate(int(filler.Fd()), 0, 0, int64(st.Bavail)*st.Bsize-8<<20))
	r.check(filler.Close())
	r.query("CREATE TABLE large AS SELECT n, repeat('x', 500) FROM generate_series(1, 100000) n")
	r.says("status", "database has 2 of 3 copies", "the standby on node "+full.Name(),
		"the disk on node "+full.Name()+" is full")
	r.writes(r.others(full)...)
	r.check(os.Remove(filler.Name()))
	r.whole(3)
	r.intact()
}
