package cluster

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// numberedRows is the app ledger, whose writer adds numbered rows, each with the identifier and timeline of the server that took it. It
// would begin at 1 in an empty database, as an app that migrates itself does.
const numberedRows = `resources:
  database: {type: postgres, options: {version: 15, cpu: 50, mem: 128, backups: 2}}
services:
  writer:
    image: postgres:15
    command: sh -c 'export PGCONNECT_TIMEOUT=2; while sleep 0.3; do timeout 5 psql "$DATABASE_URL" -qAt -c "CREATE TABLE IF NOT EXISTS rows (n int PRIMARY KEY, server bigint)" -c "INSERT INTO rows SELECT coalesce(max(n), 0) + 1, (pg_control_system()).system_identifier + (pg_control_checkpoint()).timeline_id FROM rows RETURNING n"; done'
    resources: [database]
    scale: {cpu: 20, memory: 64}
    termination: {grace: 1}
    deployment: {watch: 1}
`

// files is a service for numberedRows that has a volume.
const files = `  files:
    image: postgres:15
    command: httpd -f -p 3000 -h /data
    port: 3000
    health: {disable: true}
    volumes: [uploads:/data]
    scale: {cpu: 20, memory: 32}
    termination: {grace: 1}
    deployment: {watch: 1}
`

// source returns a directory with a manifest.
func (r *rack) source(manifest string) string {
	r.T.Helper()
	dir := r.T.TempDir()
	r.check(os.WriteFile(filepath.Join(dir, "slipway.yml"), []byte(manifest), 0o600))
	return dir
}

func (r *rack) check(err error) {
	r.T.Helper()
	if err != nil {
		r.T.Fatal(err)
	}
}

// queryIn runs a query in a process of ledger that is a database server, or in the service of one.
func (r *rack) queryIn(process, query string) (string, bool) {
	out, code := r.Slipway("exec", process, "-a", ledgerApp, "--", "sh", "-c",
		`PGPASSWORD=$POSTGRES_PASSWORD psql -h 127.0.0.1 -U app -v ON_ERROR_STOP=1 -qAtc "$0" app`, query)
	return strings.TrimSpace(out), code == 0
}

func (r *rack) query(query string) string {
	r.T.Helper()
	out, ok := r.queryIn("resource-database", query)
	if !ok {
		r.T.Fatalf("%s: %s", query, out)
	}
	return out
}

// written waits until the present database server has taken a row after some number. It returns the first and the last
// that this server has taken, and checks that no number before is missing.
func (r *rack) written(after int) (first, last int) {
	r.T.Helper()
	r.Await("a new row", time.Minute, func() (string, bool) {
		out, _ := r.queryIn("resource-database", `SELECT min(n) FILTER (WHERE server = (pg_control_system()).system_identifier + (pg_control_checkpoint()).timeline_id), max(n), count(*) FROM rows`)
		count := 0
		if _, err := fmt.Sscanf(out, "%d|%d|%d", &first, &last, &count); err != nil {
			return out, false
		}
		if count != last {
			r.T.Fatalf("there are %d rows, and the last is %d", count, last)
		}
		return out, last > after
	})
	return first, last
}

var backupID = regexp.MustCompile(`\bK[A-Z]{10}\b`)

func (r *rack) backUp() string {
	r.T.Helper()
	return backupID.FindString(r.mentions(r.Must("resources", "backup", "database", "-a", ledgerApp), "proved"))
}

// mentions checks that an output has some texts.
func (r *rack) mentions(out string, texts ...string) string {
	r.T.Helper()
	for _, text := range texts {
		if !strings.Contains(out, text) {
			r.T.Errorf("%q is not in:\n%s", text, out)
		}
	}
	return out
}

// volume returns the volume of a service or resource of ledger.
func (r *rack) volume(name string) (v api.VolumeStatus) {
	r.T.Helper()
	r.Await("the volume of "+name, 30*time.Second, func() (string, bool) {
		all, err := r.VolumeRecords(r.T.Context(), ledgerApp)
		i := slices.IndexFunc(all, func(v api.VolumeStatus) bool { return v.Name() == name })
		if i >= 0 {
			v = all[i]
		}
		return fmt.Sprint(all, err), i >= 0
	})
	return v
}

func (r *rack) nodeNamed(name string) *rig.Part {
	return r.Nodes()[slices.IndexFunc(r.Nodes(), func(p *rig.Part) bool { return p.Name() == name })]
}

// remedy finds the commands in the output of `slipway status` that change something.
var remedy = regexp.MustCompile(`(?m)^  next: (slipway (nodes remove|backups restore|volumes give-up) .*)$`)

// follow types the commands that `slipway status` prints, as long as it prints any, and returns them.
func (r *rack) follow(awaited string) (typed []string) {
	r.T.Helper()
	r.Await("the advice "+awaited, time.Minute, func() (string, bool) {
		out, code := r.Slipway("status")
		return out, code == 3 && strings.Contains(out, awaited)
	})
	for len(typed) < 10 {
		out, _ := r.Slipway("status")
		found := remedy.FindStringSubmatch(out)
		if found == nil {
			break
		}
		line := found[1]
		typed = append(typed, line)
		r.T.Logf("%s\n$ %s\n%s", out, line, r.Must(append(strings.Fields(line)[1:], "--yes")...))
	}
	return typed
}

// TestADatabaseComesBackAfterItsNodeIsLost: the commands of `slipway status` bring it back under its name, with all
// that its archive has, and the app never sees an empty one. Restores that fail before change nothing.
func TestADatabaseComesBackAfterItsNodeIsLost(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	r := start(t, "", 3, 3)
	r.BaseImages("postgres")
	r.Must("deploy", r.source(numberedRows+files), "-a", ledgerApp)
	r.interruptedRestore()

	_, saved := r.written(5)
	r.backUp()
	_, last := r.written(saved)
	r.Await("the last row in the archive", time.Minute, r.archivedUpTo(time.Now()))
	lost := r.volume("database").Current
	r.check(r.nodeNamed(lost.NodeName).PowerOff())
	began := time.Now()
	typed := r.follow("slipway backups restore database -a ledger")
	if len(typed) < 2 || typed[0] != "slipway nodes remove "+string(lost.Node) {
		t.Errorf("the commands were %q", typed)
	}
	first, _ := r.written(0)
	t.Logf("%s after the loss, row %d is written; %d were there before the backup, %d after it",
		time.Since(began).Round(time.Second), first, saved, last)
	if first <= last {
		t.Errorf("the writer went on with row %d, and the archive has at least %d", first, last)
	}
	if now := r.volume("database").Current; now.Node == lost.Node {
		t.Errorf("the database is on %+v", now)
	}
	r.Must("restart", "-a", ledgerApp)
	r.Await("no trouble", time.Minute, func() (string, bool) {
		out, code := r.Slipway("status", "-a", ledgerApp)
		return out, code == 0
	})
}

// interruptedRestore lets the leader die while a backup is half loaded. The next one loads it anew, until it is
// cancelled.
func (r *rack) interruptedRestore() {
	r.T.Helper()
	first, last := r.written(0)
	// This row is loaded at once into the temporary volume of a proof, and never into any other.
	r.query(`CREATE FUNCTION slow() RETURNS bool LANGUAGE sql AS $$
		SELECT pg_sleep(CASE WHEN current_setting('test.fast', true) IS NULL AND
			pg_read_file('/proc/self/mountinfo') NOT LIKE '%/volume@data %' THEN 3600 ELSE 0 END) IS NOT NULL $$;
		CREATE TABLE slow (n int CHECK (public.slow())); SET test.fast = on; INSERT INTO slow VALUES (1)`)
	backup := r.backUp()
	r.query("DROP TABLE slow")
	var out bytes.Buffer
	restore := r.CLI(r.T.Context(), "resources", "restore", "database", backup, "--no-backup", "--yes", "-a", ledgerApp)
	restore.Stdout, restore.Stderr = &out, &out
	r.check(restore.Start())
	var loader api.ProcessID
	halfLoaded := func() (string, bool) {
		v := r.volume("database")
		if !v.Restoring() || v.Restore.Process == "" || v.Restore.Process == loader {
			return fmt.Sprintf("%+v", v.Restore), false
		}
		said, _ := r.queryIn(string(v.Restore.Process), "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'")
		if said == "1" {
			loader = v.Restore.Process
		}
		return said, said == "1"
	}
	r.Await("a half loaded database", time.Minute, halfLoaded)
	r.restart(r.leader(), (*rig.Part).Kill)
	r.Await("the next leader to load it anew", time.Minute, halfLoaded)
	listed := strings.Split(r.Must("operations", "-a", ledgerApp), "\n")
	r.Must("operations", "cancel", strings.Fields(listed[1])[0])
	if err := restore.Wait(); err == nil {
		r.T.Errorf("the restore has succeeded:\n%s", &out)
	}
	r.mentions(out.String(), "cancelled")
	if still, _ := r.written(last); still != first {
		r.T.Errorf("the server took row %d first, and now %d", first, still)
	}
	r.Await("the end of what was loaded", time.Minute, func() (string, bool) {
		var dirs []string
		for _, node := range r.Nodes() {
			dirs = append(dirs, r.dataDirs(node)...)
		}
		return fmt.Sprint(dirs), len(dirs) == 1
	})
}

// dataDirs returns the directories with data of the database on a node.
func (r *rack) dataDirs(node *rig.Part) []string {
	dirs, err := filepath.Glob(filepath.Join(node.Data, "node", "volumes", "ledger*", "resource-database", "data"))
	r.check(err)
	return dirs
}

// TestADatabaseComesBackOnItsOnlyNode: from a first start that was cut off, a damaged page, a mistaken restore, a
// load that fails, and a disk that is not mounted.
func TestADatabaseComesBackOnItsOnlyNode(t *testing.T) {
	need.Long(t)
	r := start(t, "", 1, 1)
	r.BaseImages("postgres")
	node, src := r.Nodes()[0], r.source(numberedRows+files)
	r.cutFirstStart(node, src)
	r.Must("deploy", src, "-a", ledgerApp)
	r.written(0)
	r.query("CREATE TABLE notes AS SELECT 'good' AS note")
	oldest := r.backUp()
	r.mentions(r.Must("resources", "backup", "database", "-a", ledgerApp), "The volumes of services have their own backups: uploads of files")

	restore := func(args ...string) string {
		return r.Must(append([]string{"resources", "restore", "database", "--yes", "-a", ledgerApp}, args...)...)
	}
	note := func(want string) {
		t.Helper()
		if got := r.query("SELECT note FROM notes"); got != want {
			t.Errorf("the note is %q, want %q", got, want)
		}
	}
	r.query("UPDATE notes SET note = 'newer'")
	r.mentions(restore(oldest), "Backing up database... OK", "A restore does not change volumes", "slipway backups undo database --generation ")
	note("good")
	r.Must("volumes", "revert", "database", "--yes", "-a", ledgerApp)
	note("newer")

	// This row can be loaded into the temporary volume of a proof, but not into any other.
	r.query(`CREATE FUNCTION fits() RETURNS bool LANGUAGE sql AS $$ SELECT current_setting('test.fits', true) IS NOT NULL OR
			pg_read_file('/proc/self/mountinfo') LIKE '%/volume@data %' $$;
		CREATE TABLE odd (n int CHECK (public.fits())); SET test.fits = on; INSERT INTO odd VALUES (1)`)
	odd := r.backUp()
	r.query("DROP TABLE odd; UPDATE notes SET note = 'newest'")
	out, code := r.Slipway("resources", "restore", "database", odd, "--no-backup", "--yes", "-a", ledgerApp)
	if r.mentions(out, "violates check constraint", "the data of database has not changed"); code == 0 {
		t.Errorf("a restore whose load fails has succeeded:\n%s", out)
	}
	note("newest")
	r.Must("resources", "backups", "delete", odd, "-a", ledgerApp)

	table := filepath.Join(r.dataDirs(node)[0], r.query("CHECKPOINT; SELECT pg_relation_filepath('notes')"))
	r.reboot(node, func() error { return os.WriteFile(table, bytes.Repeat([]byte{0xa5}, 8192), 0o600) })
	r.Await("the damage", time.Minute, func() (string, bool) {
		out, _ := r.queryIn("resource-database", "SELECT note FROM notes")
		return out, strings.Contains(out, "invalid page") && r.volume("database").Ready
	})
	out, _ = r.Slipway("resources", "restore", "database", "--yes", "-a", ledgerApp)
	r.mentions(out, "invalid page", "nothing was restored", "--no-backup")
	restore("--no-backup")
	note("good") // and not what the first restore has saved
	// Until the restored data have a base backup, a restore asks whether to do without what was written since.
	r.Must("resources", "backup", "database", "--base", "-a", ledgerApp)

	disk := filepath.Join(node.Data, "node", "volumes")
	r.reboot(node, func() error { return os.Rename(disk, disk+".away") })
	r.Await("both volumes to be missed", time.Minute, func() (string, bool) {
		out := r.Must("volumes", "-a", ledgerApp)
		return out, strings.Count(out, "is missing on node") == 2
	})
	if dirs := r.dataDirs(node); len(dirs) > 0 {
		t.Errorf("there is a new database: %q", dirs)
	}
	if typed := r.follow("slipway volumes give-up files -a ledger"); len(typed) != 2 {
		t.Errorf("the commands were %q", typed)
	}
	note("good")
	r.mentions(r.Must("events", "--last", "100", "-a", ledgerApp), "volume.missing", "volume.abandoned", "restore.done")
}

// cutFirstStart deploys, and takes the power from the node while the database is being created.
func (r *rack) cutFirstStart(node *rig.Part, src string) {
	r.T.Helper()
	deploy := r.CLI(r.T.Context(), "deploy", src, "-a", ledgerApp)
	r.check(deploy.Start())
	ended := make(chan error, 1)
	go func() { ended <- deploy.Wait() }()
	for begun := false; !begun; {
		select {
		case err := <-ended:
			r.T.Fatalf("the deployment has ended before its database had files: %v", err)
		case <-time.After(2 * time.Millisecond):
		}
		for _, dir := range r.dataDirs(node) {
			_, err := os.Stat(filepath.Join(dir, "PG_VERSION"))
			begun = err == nil
		}
	}
	r.reboot(node, func() error { return nil })
	<-ended // it may have failed
}

// reboot changes something on the disk of a node while that has no power.
func (r *rack) reboot(node *rig.Part, change func() error) {
	r.T.Helper()
	before, err := r.Node(r.T.Context(), node.Name())
	r.check(err)
	r.check(node.PowerOff())
	r.check(change())
	r.check(node.PowerOn())
	r.Await("the node after its boot", time.Minute, func() (string, bool) {
		now, err := r.Node(r.T.Context(), node.Name())
		return fmt.Sprint(now.Node, err), err == nil && now.Node.BootID != before.Node.BootID
	})
}

// archivedUpTo returns the condition that the database can be restored to a time.
func (r *rack) archivedUpTo(at time.Time) func() (string, bool) {
	return func() (string, bool) {
		a, err := r.Client.Archive(r.T.Context(), ledgerApp, "database")
		return fmt.Sprint(a, err), err == nil && a.Latest().After(at)
	}
}
