package rack

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"slipway/e2e/need"
)

// album has a row, a key and a file for each picture. Its hook and its service note what they find when they start.
const album = `resources:
  database: {type: postgres, options: {version: 15, cpu: 20, mem: 128}}
  cache: {type: redis, options: {version: 7, cpu: 20, mem: 32}}
services:
  web:
    image: postgres:15
    command: sh -c 'ls /uploads >/tmp/first; exec sleep 100000'
    resources: [database, cache]
    volumes: [uploads:/uploads]
    scale: {cpu: 20, memory: 64}
    deployment: {watch: 1}
    termination: {grace: 1}
    hooks:
      before-promote: sh -c 'psql "$DATABASE_URL" -qc "CREATE TABLE IF NOT EXISTS pictures (name text); DROP TABLE IF EXISTS first; CREATE TABLE first AS TABLE pictures"'
`

// TestAnAppIsRestoredWhole: rows, keys and files go back together or not at all, and a clone begins with all of them.
func TestAnAppIsRestoredWhole(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := start(t)
	r.BaseImages("postgres", "redis")
	src := t.TempDir()
	writeFile(t, filepath.Join(src, "slipway.yml"), album)
	r.Must("deploy", src, "-a", "album")
	sh := func(app, script string) string { return r.Must("exec", "web", "-a", app, "--", "sh", "-ec", script) }
	add := func(app, name string) {
		sh(app, `psql "$DATABASE_URL" -qc "INSERT INTO pictures VALUES ('`+name+`')"; touch /uploads/`+name)
		r.In("APPEND pictures "+name+"\n").Must("resources", "console", "cache", "-a", app)
	}
	has := func(app, want, when string) {
		t.Helper()
		got := strings.Fields(sh(app, `psql "$DATABASE_URL" -qAtc "SELECT string_agg(name, '' ORDER BY name) FROM pictures"
			ls /uploads | tr -d '\n'`) + " " + r.In("GET pictures\n").Must("resources", "console", "cache", "-a", app))
		if strings.Join(got, " ") != want+" "+want+" "+want {
			t.Fatalf("%s, the rows, files and keys of %s are %q, not %s", when, app, got, want)
		}
	}
	add("album", "a")
	contains(t, "the backup", r.Must("apps", "backup", "album", "--name", "one"), "proved: cache, database, volumes of web")
	add("album", "b")
	out := r.Must("apps", "restore", "album", "--yes")
	t.Log(out, r.Must("apps", "backups", "album"))
	has("album", "a", "after the restore")
	back := regexp.MustCompile(`To go back: slipway (.*)`).FindStringSubmatch(out)
	r.Must(append(strings.Fields(back[1]), "--yes", "--no-backup")...)
	has("album", "ab", "after the way back")

	t.Log(r.Must("apps", "clone", "album", "--name", "review", "--with-data"))
	if got := strings.Fields(sh("review", `psql "$DATABASE_URL" -qAtc "SELECT count(*) FROM first"; cat /tmp/first`)); strings.Join(got, " ") != "2 a b" {
		t.Errorf("the hook and the first process of the clone have found %q", got)
	}
	add("review", "c")
	has("review", "abc", "after a change")
	has("album", "ab", "after a change of its clone")
	if list := r.Must("apps", "backups", "album"); strings.Contains(list, "clone") {
		t.Errorf("the backup for the clone is still there:\n%s", list)
	}

	for _, path := range r.archives() { // the dumps; the backup of the volumes is whole
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	}
	out, code := r.Slipway("apps", "restore", "album", "--backup", "one", "--yes", "--no-backup")
	if t.Log(out); code == 0 || !strings.Contains(out, "no data of album has changed") {
		t.Errorf("a restore without its dumps: exit code %d", code)
	}
	r.Await("end of the restore's processes", 20*time.Second, func() (string, bool) {
		return ids(r.live("album")), len(r.live("album")) == 3
	})
	has("album", "ab", "after a restore that failed")
	r.Must("apps", "backups", "delete", "one", "-a", "album")
}
