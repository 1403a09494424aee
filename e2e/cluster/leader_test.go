package cluster

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/need"
)

// leaderLosses is how often the machine of the leader loses its power.
func leaderLosses() int { return need.Size(1, 10) }

// ticks is a timer for the ledger that takes a while, and then leaves a row. With the variable HOLD, its hook runs until
// the table go has a row.
const ticks = `    environment: [HOLD=]
    hooks:
      before-promote: sh /hook.sh
timers:
  tick: {schedule: "* * * * *", service: writer, command: sh /tick.sh}
`

var tickScripts = map[string]string{
	"tick.sh": `sleep 5; psql "$DATABASE_URL" -qc 'INSERT INTO ticks DEFAULT VALUES'`,
	"hook.sh": `set -e
psql "$DATABASE_URL" -qc 'CREATE TABLE IF NOT EXISTS ticks (at timestamptz DEFAULT now()); CREATE TABLE IF NOT EXISTS go (n int)'
while [ -n "$HOLD" ] && [ "$(psql "$DATABASE_URL" -qAtc 'SELECT count(*) FROM go')" = 0 ]; do sleep 1; done`,
}

// TestTheLeaderLosesPower: the machine of the leader loses its power, again and again, while a client writes to a
// database, a hook runs, and a timer is due each minute. Nothing on the other machines notices.
func TestTheLeaderLosesPower(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	r := start(t, "", 3, 3)
	r.deploy("shop", 3)
	r.ledger(ticks, tickScripts)
	var output bytes.Buffer
	promotion := r.CLI(t.Context(), "env", "set", "HOLD=yes", "--promote", "-a", ledgerApp)
	promotion.Stdout, promotion.Stderr = &output, &output
	if err := promotion.Start(); err != nil {
		t.Fatal(err)
	}
	var before []api.ProcessID
	r.Await("hook", time.Minute, func() (string, bool) {
		before = r.lasting()
		return fmt.Sprint(before), len(before) == 3+3 // the shop; the database, its client and the hook
	})
	for i := range leaderLosses() {
		r.Must("timers", "run", "tick", "-a", ledgerApp) // so that a run is on its way each time
		leader, began := r.leader(), time.Now()
		attached := r.sessions()
		if err := leader.PowerOff(); err != nil {
			t.Fatal(err)
		}
		r.Await("new session of every node", time.Minute, func() (string, bool) {
			now := r.sessions()
			for i := range now {
				if now[i] == attached[i] {
					return fmt.Sprint(now), false
				}
			}
			return "", true
		})
		t.Logf("loss %d, of %s: all nodes are back after %s", i+1, leader.Name(), time.Since(began).Round(100*time.Millisecond))
		r.writes()
		if err := leader.PowerOn(); err != nil {
			t.Fatal(err)
		}
		r.Settle()
		if now := r.lasting(); !slices.Equal(now, before) {
			t.Fatalf("the processes were %s, and are %s:\n%s", before, now, r.Must("events", "--all", "--last", "200"))
		}
	}
	r.timerRunsComplete()
	rows := r.acknowledged()
	if lost := r.missing(rows); len(lost) > 0 {
		t.Errorf("of %d acknowledged rows, these are lost: %d", len(rows), lost)
	}
	r.sql("INSERT INTO go VALUES (1)")
	if err := promotion.Wait(); err != nil {
		t.Errorf("the deployment with the hook: %v\n%s", err, &output)
	}
	if events := r.Must("events", "--all", "--last", "200"); strings.Contains(events, "node.unreachable") {
		t.Errorf("a node was given up:\n%s", events)
	}
	t.Logf("%d rows were acknowledged", len(rows))
}

// sessions counts the sessions that the agent of each node has begun.
func (r *rack) sessions() (counts []int) {
	for _, node := range r.Nodes() {
		counts = append(counts, strings.Count(node.Output(), "attached"))
	}
	return counts
}

// lasting returns the processes that run, without the runs of the timer, sorted.
func (r *rack) lasting() (ids []api.ProcessID) {
	r.T.Helper()
	for _, app := range []api.AppName{"shop", ledgerApp} {
		list, err := r.Processes(r.T.Context(), client.ProcessFilter{App: app})
		if err != nil {
			r.T.Fatal(err)
		}
		for _, p := range list {
			if p.Kind != api.KindTimer && !p.Started.IsZero() {
				ids = append(ids, p.ID)
			}
		}
	}
	slices.Sort(ids)
	return ids
}

// timerRunsComplete suspends the timer. Every run that the rack has begun must have left its row, and those of the
// schedule must be a minute apart.
func (r *rack) timerRunsComplete() {
	r.T.Helper()
	r.Must("timers", "suspend", "tick", "-a", ledgerApp)
	var begun int
	var due []time.Time
	err := r.Events(r.T.Context(), client.EventQuery{App: ledgerApp, Past: true, Last: 1000}, func(e api.Event) error {
		if e.Type == "timer.skipped" {
			r.T.Errorf("a run was skipped: %s", e.Message)
		}
		if e.Type == "timer.started" {
			if begun++; e.Actor == "rack" {
				due = append(due, e.At.Truncate(time.Minute))
			}
		}
		return nil
	})
	if err != nil || begun < leaderLosses() {
		r.T.Fatalf("%d runs of the timer: %v", begun, err)
	}
	for i := 1; i < len(due); i++ {
		if due[i].Sub(due[i-1]) != time.Minute {
			r.T.Errorf("the timer ran at %s, and then at %s", due[i-1], due[i])
		}
	}
	r.Await(fmt.Sprint("rows of ", begun, " runs"), time.Minute, func() (string, bool) {
		rows := r.sql("SELECT count(*) FROM ticks")
		return rows, rows == fmt.Sprint(begun)
	})
}
