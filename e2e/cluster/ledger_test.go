package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// The ledger is an app with a Postgres database, and a client that writes numbered rows to it. After Postgres has
// acknowledged a row, the client prints "acknowledged N". Its log is on its node, so it must not run on a node that a
// test loses.
const (
	ledgerApp      = "ledger"
	ledgerManifest = `resources:
  database:
    type: postgres
    options: {version: "15", cpu: 50, mem: 128}
services:
  writer:
    build: .
    command: sh /writer.sh
    resources: [database]
    singleton: true
    scale: {count: 1, cpu: 50, memory: 64}
    termination: {grace: 1}
`
	ledgerDockerfile = "FROM postgres:15\nCOPY *.sh /\nENTRYPOINT []\n"
	// Numbers come from the clock at first, so that no later client repeats one.
	ledgerWriter = `export PGCONNECT_TIMEOUT=2 PGOPTIONS='-c client_min_messages=error'
n=$(date +%s)000
while :; do
	n=$((n + 1))
	psql "$DATABASE_URL&tcp_user_timeout=3000" -qc "CREATE TABLE IF NOT EXISTS entries (n bigint PRIMARY KEY); INSERT INTO entries VALUES ($n)" &&
		echo "acknowledged $n"
	sleep 0.2
done
`
)

// ledger deploys the ledger, and waits for its first row. more is appended to the manifest, after the keys of the
// service writer. scripts are more files for the root of its image, by names that end in .sh.
func (r *rack) ledger(more string, scripts map[string]string) {
	r.T.Helper()
	r.BaseImages("postgres")
	dir := filepath.Join(r.Dir, "src", ledgerApp)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		r.T.Fatal(err)
	}
	for _, files := range []map[string]string{
		{"slipway.yml": ledgerManifest + more, "Dockerfile": ledgerDockerfile, "writer.sh": ledgerWriter}, scripts,
	} {
		for name, text := range files {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
				r.T.Fatal(err)
			}
		}
	}
	r.Must("deploy", dir, "-a", ledgerApp)
	r.writes()
}

var acknowledgedLine = regexp.MustCompile(`(?m)acknowledged (\d+)$`)

// acknowledged returns the rows that Postgres has acknowledged to the client, in order.
func (r *rack) acknowledged() (rows []int64) {
	r.T.Helper()
	var out string
	r.Await("log of the ledger", time.Minute, func() (string, bool) {
		var code int
		out, code = r.Slipway("logs", "-a", ledgerApp, "-s", "writer", "--no-follow", "--since", "0")
		return out, code == 0
	})
	for _, m := range acknowledgedLine.FindAllStringSubmatch(out, -1) {
		n, _ := strconv.ParseInt(m[1], 10, 64) // it has only digits
		rows = append(rows, n)
	}
	return rows
}

// writes waits until Postgres acknowledges another row.
func (r *rack) writes() {
	r.T.Helper()
	before := len(r.acknowledged())
	r.Await("another row in the ledger", time.Minute, func() (string, bool) {
		now := len(r.acknowledged())
		return fmt.Sprint(now, " rows"), now > before
	})
}

// sql asks the database of the ledger, and returns its answer with a line for each row.
func (r *rack) sql(query string) string {
	r.T.Helper()
	return strings.TrimSpace(r.Must("exec", "writer", "-a", ledgerApp, "--", "sh", "-c", `psql "$DATABASE_URL" -qAtc "$0"`, query))
}

// missing returns those of some rows that the database does not have.
func (r *rack) missing(rows []int64) (lost []int64) {
	r.T.Helper()
	has := map[string]bool{}
	for _, n := range strings.Fields(r.sql("SELECT n FROM entries")) {
		has[n] = true
	}
	for _, n := range rows {
		if !has[strconv.FormatInt(n, 10)] {
			lost = append(lost, n)
		}
	}
	return lost
}
