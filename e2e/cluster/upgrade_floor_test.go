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
	"slipway/raftstore/state"
)

// TestUpgradeFromBelowTheFloor upgrades three servers and three nodes of 0.3.0, whose format the current servers do not
// serve. No request fails and no process restarts. The rack refuses changes until its last machine is upgraded.
func TestUpgradeFromBelowTheFloor(t *testing.T) {
	need.Long(t)
	present, old := programs.Need(t), programs.Released(t, "0.3.0")
	r := start(t, old.Programs(t), 3, 3)
	r.BaseImages("postgres")
	r.deploy("shop", copies)
	r.deployLedger()
	r.complete("shop", copies)
	ledger := r.Must("ps", "-a", "ledger", "--json")
	r.Tools = present
	l := r.loaded("shop", 50, 25)
	l.begun(r)

	// The leader goes first, against the manual's advice, so that a new server may lead old ones.
	first := r.leader()
	r.change(first, present)
	for _, server := range r.Servers() {
		if server != first {
			r.change(server, present)
		}
	}
	nodes := r.Nodes()
	r.change(nodes[0], present)
	r.change(nodes[1], present)
	time.Sleep(40 * time.Second) // longer than the leader waits for a node that is silent, which this one is not
	r.hasFormat(old.Format)
	r.refuses("a change with an old node", "until these machines are upgraded: node "+nodes[2].Name()+" (0.3.0)",
		"scale", "web", "--count", "1", "-a", "shop")
	r.refuses("the status", "the rack accepts no changes", "status")
	l.unharmed("until the last node")

	r.change(nodes[2], present)
	r.hasFormat(state.FormatFloor)
	r.says("exec web -a ledger -- cat /files/note", "remember this")
	if now := r.Must("ps", "-a", "ledger", "--json"); !slices.Equal(processIDs(t, now), processIDs(t, ledger)) {
		t.Errorf("the processes of the ledger are\n%s\nand were\n%s", now, ledger)
	}
	r.use("at-the-floor")
	r.finish(state.FormatNewest)
	r.Must("restart", "resource-database", "-a", "ledger")
	r.Must("env", "set", "WHAT=upgraded", "--promote", "-a", "ledger")
	r.says("exec web -a ledger -- sh /files/count", "2 runs of the hook")
	l.unharmed("after the last node")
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
