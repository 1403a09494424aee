package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"slipway/e2e/need"
)

// TestRenamesKeepRowsAndFiles renames a database, a service and a volume, and rolls back. Then it renames the database
// without the line, and fetches the rows that were left behind.
func TestRenamesKeepRowsAndFiles(t *testing.T) {
	need.Long(t)
	const first = `resources:
  database: {type: postgres, image: "postgres:15", options: {cpu: 20}}
services:
  web:
    image: postgres:15
    command: sleep 9999
    init: true
    resources: ["database:DATABASE_URL"]
    volumes: [/data]
    environment: [FILE=/data/lines]
    scale: {cpu: 10, memory: 64}
    hooks: {before-promote: psql $DATABASE_URL -c 'select 1'}
`
	r, dir := start(t, "", 1, 1), t.TempDir()
	r.BaseImages("postgres")
	write := func(changes ...string) {
		r.check(os.WriteFile(filepath.Join(dir, "slipway.yml"), []byte(strings.NewReplacer(changes...).Replace(first)), 0o644))
	}
	deploy := func(changes ...string) {
		write(changes...)
		r.Must("deploy", dir, "-a", "shop")
	}
	add := func(service, word, want string) {
		t.Helper()
		r.mentions(r.Must("exec", service, "-a", "shop", "--", "sh", "-ec", `printf $0 >>$FILE
rows=$(psql "$DATABASE_URL" -qAt -c "create table if not exists t (w text); insert into t values ('$0')" \
	-c "select string_agg(w, '' order by w) from t")
echo "rows $rows, file $(cat $FILE)."`, word), "rows "+want+", file "+want+".")
	}
	deploy()
	add("web", "a", "a")
	deploy("database: {", "db: {renamedFrom: database, ", `"database:`, `"db:`, "/data", "/srv/data",
		"web:", "site:\n    renamedFrom: web\n    volumesRenamedFrom: {/srv/data: /data}")
	add("site", "b", "ab")
	r.Must("resources", "backup", "db", "-a", "shop")
	r.Must("resources", "restore", "db", "--latest", "--yes", "-a", "shop")
	add("site", "c", "abc")
	r.Must("releases", "rollback", "v1", "-a", "shop")
	add("web", "d", "abcd")

	r.Must("resources", "backup", "database", "-a", "shop")
	write("database", "other")
	r.mentions(r.Must("deploy", dir, "--yes", "-a", "shop"), `"renamedFrom: database" to resource other`)
	r.mentions(r.Must("resources", "export", "database", "-a", "shop"), "a\nb\nc\nd\n")
	r.Must("resources", "copy", "database", "other", "-a", "shop")
	add("web", "e", "abcde")
}
