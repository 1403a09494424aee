package cluster

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
	"slipway/raftstore/state"
)

// TestUpgradeWithADatabase upgrades three servers and three nodes of the last release one by one, takes all of them
// back, and upgrades them again. No request fails, and no process restarts, not even the database.
func TestUpgradeWithADatabase(t *testing.T) {
	need.Long(t)
	present, release := programs.Need(t), programs.LastRelease()
	released := release.Programs(t)
	r := start(t, released, 3, 3)
	r.BaseImages("postgres")
	r.deploy("shop", copies)
	r.deployLedger()
	r.complete("shop", copies)
	ledger := r.ledgerFacts()
	l := r.loaded("shop", 50, 25)
	l.begun(r)
	unharmed := func(when string) {
		t.Helper()
		l.unharmed(when)
		if now := r.ledgerFacts(); now != ledger {
			t.Errorf("%s, the ledger has\n%s\nand it had\n%s", when, now, ledger)
		}
	}

	r.Tools = present
	r.changeAll(r.leaderFirst(), present) // against the manual's advice, so that a new server may lead old ones
	r.changeAll(r.Nodes(), present)
	r.use("upgraded")
	r.hasFormat(release.Format)
	unharmed("after the upgrade")

	r.changeAll(r.Nodes(), released)
	r.changeAll(r.leaderFirst(), released)
	r.Tools = released
	r.use("gone-back")
	unharmed("after going back")

	r.changeAll(r.leaderFirst(), present) // with the old CLI
	r.changeAll(r.Nodes(), present)
	r.Tools = present
	r.finish(state.FormatNewest)
	unharmed("after the end of the upgrade")

	r.Must("restart", "resource-database", "-a", "ledger")
	r.Must("env", "set", "WHAT=upgraded", "--promote", "-a", "ledger")
	r.says("exec web -a ledger -- sh /files/count", "2 runs of the hook")
	l.unharmed("after a deployment of the ledger")
}

// leaderFirst returns the servers, beginning with the leader.
func (r *rack) leaderFirst() []*rig.Part {
	at := slices.Index(r.Servers(), r.leader())
	return slices.Concat(r.Servers()[at:], r.Servers()[:at])
}

func (r *rack) changeAll(parts []*rig.Part, bin string) {
	r.T.Helper()
	for _, p := range parts {
		r.change(p, bin)
	}
}

// ledgerFacts returns the ledger's processes, the start time of its database, and the note in its volume.
func (r *rack) ledgerFacts() string {
	r.T.Helper()
	const script = `psql "$DATABASE_URL" -Atc "SELECT pg_postmaster_start_time()" && grep remember /files/note`
	return fmt.Sprintln(processIDs(r.T, r.Must("ps", "-a", "ledger", "--json"))) +
		r.Must("exec", "web", "-a", "ledger", "--", "sh", "-c", script)
}

// deployLedger deploys an app that starts slowly, and has a database, a volume and a hook.
func (r *rack) deployLedger() {
	r.T.Helper()
	r.Must("deploy", r.Source("ledger", `resources:
  database: {type: postgres, options: {version: 15, cpu: 20, mem: 128}}
services:
  web:
    image: postgres:15
    command: sh -c 'sleep 3; touch /files/index.html; exec httpd -f -p 3000 -h /files'
    port: 3000
    environment: [WHAT=]
    resources: [database]
    volumes: ["files:/files"]
    scale: {cpu: 20, memory: 64}
    termination: {grace: 1}
    hooks:
      before-promote: sh -c 'psql "$DATABASE_URL" -qc "CREATE TABLE IF NOT EXISTS runs (); INSERT INTO runs DEFAULT VALUES"'
`), "-a", "ledger")
	const count = `psql "$DATABASE_URL" -Atc "SELECT count(*) || ' runs of the hook' FROM runs"`
	r.In(count).Must("exec", "web", "-a", "ledger", "--", "sh", "-c", "cat >/files/count; echo remember this >/files/note")
}

// processIDs returns the IDs of the services' copies in the output of slipway ps --json.
func processIDs(t *testing.T, output string) (ids []api.ProcessID) {
	var all []api.ProcessInfo
	if err := json.Unmarshal([]byte(output), &all); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	for _, p := range all {
		if p.Kind == api.KindService {
			ids = append(ids, p.ID)
		}
	}
	slices.Sort(ids)
	return ids
}

func (r *rack) hasFormat(format uint32) {
	r.T.Helper()
	r.Await(fmt.Sprint("format ", format), 10*time.Second, func() (string, bool) {
		u, err := r.PlanUpgrade(r.T.Context())
		return fmt.Sprint(u.Format, err), err == nil && u.Format == format
	})
}
