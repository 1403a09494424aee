package rack

import (
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/s3"
)

// storing is an app with data in two databases, and a service that is there to be deployed.
const storing = `environment: [TURN=0]
resources:
  database: {type: postgres, options: {version: 15, cpu: 20, mem: 128}}
  cache: {type: redis, options: {version: 7, cpu: 20, mem: 32}}
services:
  web:
    image: postgres:15
    command: sleep 100000
    deployment: {watch: 1}
    resources: [database, cache]
    scale: {cpu: 20, memory: 64}
`

// tested has a test that fails where the app's own data are, and where nobody has prepared the database.
const tested = storing + `    hooks:
      before-promote: sh -c 'psql "$DATABASE_URL" -qc "CREATE TABLE IF NOT EXISTS prepared (a int)"'
    test: sh -c 'psql "$DATABASE_URL" -v ON_ERROR_STOP=1 -qc "SELECT a FROM prepared; CREATE TABLE visits (a int)"'
`

// data is what an app has stored, and how much of it there should be.
type data struct {
	*rack
	app  string
	rows int
}

// TestDataOutlivesEverything: what a database has confirmed is there after whatever ends, is deployed or is changed.
func TestDataOutlivesEverything(t *testing.T) {
	need.Long(t)
	const deployments = 50
	t.Parallel()
	r := start(t)
	r.BaseImages("postgres", "redis")
	d := &data{rack: r, app: "storing"}
	src := t.TempDir()
	d.deploy(src, storing)
	d.sql("CREATE TABLE visits (id int PRIMARY KEY, page text)")
	d.write(1000)

	d.write(1) // right before the end
	d.killResources()
	d.check("their processes were killed")

	before := d.resources()
	r.node.Kill()
	r.Launch()
	d.kept(before, "the agent was killed")
	old := readFile(t, r.run("containerd.pid"))
	r.killed("containerd")
	r.Await("another containerd", 20*time.Second, func() (string, bool) {
		pid, err := os.ReadFile(r.run("containerd.pid"))
		return string(pid), err == nil && string(pid) != old
	})
	d.kept(before, "containerd was killed")
	for i := range deployments {
		d.Must("env", "set", "TURN="+strconv.Itoa(i+1), "--promote", "-a", d.app)
		if i%10 == 0 {
			d.write(1)
		}
	}
	d.kept(before, fmt.Sprint(deployments, " deployments"))
	d.backsUpElsewhere()
	d.hasTests(src)

	d.deploy(src, "services: {web: {image: 'postgres:15', command: sleep 100000, deployment: {watch: 1}, scale: {cpu: 20, memory: 64}}}", "--yes")
	if out := d.Must("resources", "-a", d.app); strings.Count(out, "detached") != 2 {
		t.Errorf("resources that the manifest has no more:\n%s", out)
	}
	d.deploy(src, storing)
	d.check("they were out of the manifest")
	d.Must("apps", "delete", d.app, "--yes")
}

func (d *data) deploy(src, manifest string, flags ...string) {
	d.T.Helper()
	writeFile(d.T, filepath.Join(src, "slipway.yml"), manifest)
	d.Must(append([]string{"deploy", src, "-a", d.app}, flags...)...)
}

func (d *data) sql(query string) string {
	d.T.Helper()
	return strings.TrimSpace(d.Must("exec", "web", "-a", d.app, "--", "sh", "-c", `psql "$DATABASE_URL" -v ON_ERROR_STOP=1 -qAtc "`+query+`"`))
}

// write adds rows to both databases.
func (d *data) write(rows int) {
	d.T.Helper()
	var keys strings.Builder
	for i := range rows {
		fmt.Fprintf(&keys, "SET key%d value%d\n", d.rows+i, d.rows+i)
	}
	d.sql(fmt.Sprintf("INSERT INTO visits SELECT n, 'page ' || n FROM generate_series(%d, %d) n", d.rows, d.rows+rows-1))
	d.In(keys.String()).Must("resources", "console", "cache", "-a", d.app)
	d.rows += rows
}

// check looks for every row and every key, with what they have.
func (d *data) check(after string) {
	d.T.Helper()
	d.Await("answer of the databases", 30*time.Second, func() (string, bool) { // they may just have begun to run again
		out, code := d.In("PING\n").Slipway("resources", "console", "cache", "-a", d.app)
		return out, code == 0 && strings.Contains(out, "PONG")
	})
	want := fmt.Sprintf("%d|%d", d.rows, d.rows)
	if got := d.sql("SELECT count(*), count(*) FILTER (WHERE page = 'page ' || id) FROM visits"); got != want {
		d.T.Errorf("after %s postgres has %s rows, and had %s", after, got, want)
	}
	var keys strings.Builder
	for i := range d.rows {
		fmt.Fprintf(&keys, "GET key%d\n", i)
	}
	found := regexp.MustCompile(`value\d+`).FindAllString(d.In(keys.String()).Must("resources", "console", "cache", "-a", d.app), -1)
	if len(found) != d.rows || found[d.rows-1] != fmt.Sprintf("value%d", d.rows-1) {
		d.T.Errorf("after %s redis has %d keys, and had %d", after, len(found), d.rows)
	}
}

// kept checks the data, and that the processes of the databases went on.
func (d *data) kept(before, after string) {
	d.T.Helper()
	d.check(after)
	if now := d.resources(); now != before {
		d.T.Errorf("after %s the databases run as\n%s\nand ran as\n%s", after, now, before)
	}
}

// resources tells which processes the databases have, and since when.
func (d *data) resources() string {
	d.T.Helper()
	var list []api.ProcessInfo
	d.awaits("databases that run", 30*time.Second, func() (string, bool) {
		list = nil
		for _, p := range d.live(d.app) {
			if strings.HasPrefix(string(p.Service), "resource-") && p.Ready {
				list = append(list, p)
			}
		}
		return ids(list), len(list) == 2
	}, "ps", "--all", "-a", d.app)
	return ids(list)
}

// killResources ends every process in the containers of the databases at once.
func (d *data) killResources() {
	d.T.Helper()
	before, killed := d.resources(), 0
	for _, p := range d.live(d.app) {
		if !strings.Contains(before, string(p.ID)) {
			continue
		}
		for _, file := range globs("/sys/fs/cgroup/pids/slipway-*/" + string(p.ID) + "/cgroup.procs") {
			for _, line := range strings.Fields(readFile(d.T, file)) {
				if pid, err := strconv.Atoi(line); err == nil {
					kill(d.T, pid)
					killed++
				}
			}
		}
	}
	if killed < 2 {
		d.T.Fatalf("%d processes of the databases were found:\n%s", killed, before)
	}
	d.Await("other processes of the databases", 40*time.Second, func() (string, bool) {
		now := d.resources()
		for line := range strings.Lines(before) {
			if strings.Contains(now, strings.TrimSpace(line)) {
				return now, false
			}
		}
		return now, true
	})
}

// backsUpElsewhere keeps backups in a bucket, and reads one that no server has any more.
func (d *data) backsUpElsewhere() {
	d.T.Helper()
	bucket := s3.New("backups", "ann", "secret")
	server := httptest.NewServer(bucket)
	defer server.Close()
	set := []string{"rack", "bucket", "set", "backups", "--access-key", "ann", "--endpoint", server.URL}
	if said, code := d.In("wrong").Slipway(set...); code == 0 || !strings.Contains(said, "the secret key is not that of access key ann") {
		d.T.Errorf("a bucket with a wrong key: exit code %d\n%s", code, said)
	}
	d.In("secret").Must(set...)
	d.Must("resources", "backup", "database", "-a", d.app)
	var backup api.Backup
	d.Await("backup in the bucket", 30*time.Second, func() (string, bool) {
		all := d.backups(d.app)
		backup = all[0]
		return fmt.Sprintf("%+v", all), backup.Elsewhere == server.URL+"/backups"
	})
	if names := fmt.Sprint(bucket.Names()); !strings.Contains(names, "/storing/resource-database/"+string(backup.ID)) {
		d.T.Fatalf("the bucket has %s, and not %s", names, backup.ID)
	}
	for _, path := range d.archives() {
		if err := os.Remove(path); err != nil {
			d.T.Fatal(err)
		}
	}
	d.sql("DROP TABLE visits")
	d.Must("resources", "restore", "database", string(backup.ID), "--yes", "-a", d.app)
	d.check("a backup that only the bucket had was restored")
	d.Must("resources", "backups", "delete", string(backup.ID), "-a", d.app)
	d.Await("end of the backup in the bucket", 30*time.Second, func() (string, bool) {
		names := bucket.Names()
		return fmt.Sprint(names), !strings.Contains(fmt.Sprint(names), string(backup.ID))
	})
	d.Must("rack", "bucket", "remove")
}

// hasTests runs the test of a release in databases that are not those of the app.
func (d *data) hasTests(src string) {
	d.T.Helper()
	before := d.resources()
	writeFile(d.T, filepath.Join(src, "slipway.yml"), tested)
	contains(d.T, "test", d.Must("test", src, "-a", d.app), "passed")
	d.kept(before, "a test")
	if out := d.sql("SELECT to_regclass('prepared')"); out != "" {
		d.T.Errorf("a test left %q in the database of the app", out)
	}
	d.awaits("end of the databases of the test", 20*time.Second, func() (string, bool) {
		live := d.live(d.app)
		return ids(live), len(live) == 3
	}, "ps", "-a", d.app)
	if said, code := d.Slipway("test", src, "--live", "-a", d.app); code == 0 || !strings.Contains(said, "prepared") {
		d.T.Errorf("a test with the databases of the app: exit code %d\n%s", code, said)
	}
}
