package real

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// notesManifest has a database, a volume and a hook. The files of the image are those of notesVersion.
const notesManifest = `updates: true
resources: {database: {type: postgres, image: "postgres:15"}}
services:
  web:
    image: notes:1
    command: httpd -f -p 3000 -h /www
    port: 3000
    health: {tcp: true}
    resources: [database]
    volumes: ["files:/files"]
    hooks: {before-promote: 'psql "$DATABASE_URL" -qf /migrate.sql'}
`

// notesVersion publishes an app whose page shows a column and a file, and tells the app spy of each visit.
func notesVersion(r *rig.Test, migration, column string) {
	r.T.Helper()
	r.Retag("library/postgres:15", "notes:1", map[string][]byte{
		"migrate.sql": []byte("CREATE TABLE IF NOT EXISTS notes (old text); " + migration),
		"www/cgi-bin/index.cgi": []byte(`#!/bin/sh
timeout 1 wget -qO /dev/null "http://web.spy:3000/$APP-` + column + `"
rows=$(psql "$DATABASE_URL" -Atc "SELECT ` + column + ` FROM notes") && file=$(cat /files/a) || printf 'Status: 500\r\n'
printf 'Content-Type: text/html\r\n\r\n` + column + `: %s %s' "$rows" "$file"`),
	})
}

func deployText(r *rig.Test, app, manifest string) {
	r.T.Helper()
	dir := r.T.TempDir()
	must(r.T, os.WriteFile(dir+"/slipway.yml", []byte(manifest), 0o644))
	r.Must("deploy", dir, "-a", app)
}

// TestUpdatesAreTriedOnTheData: what breaks the data is caught in a clone that reaches nobody, also if the leader is
// lost meanwhile. A deployment ends a trial. What only the new image can read is proposed with a warning, and
// approval makes a backup.
func TestUpdatesAreTriedOnTheData(t *testing.T) {
	need.Long(t)
	r := rig.Start(t, rig.Config{Place: rig.OnLoopback, Servers: 3, Nodes: 1})
	r.BaseImages("postgres")
	notes := app{Test: r, visitor: visit(r, "web.notes"), name: "notes"}
	deployText(r, "spy", `services: {web: {image: "postgres:15", command: httpd -f -vv -p 3000, port: 3000, health: {tcp: true}}}`)
	notesVersion(r, "", "old")
	deployText(r, "notes", notesManifest)
	notes.typed("exec", "web", "--", "sh", "-c", `echo kept >/files/a; psql "$DATABASE_URL" -c "INSERT INTO notes VALUES ('mine')"`)
	notes.open("/").shows("old: mine kept")
	if said := notes.typed("propose", "update"); !strings.Contains(said, "runs the newest images") {
		t.Errorf("without a new image: %s", said)
	}

	notesVersion(r, "DROP TABLE notes", "old")
	if said, code := r.Slipway("propose", "update", "-a", "notes"); code == 0 || !strings.Contains(said, "broken page") {
		t.Fatalf("an update that drops a table ends with %d:\n%s", code, said)
	}
	notes.open("/").shows("old: mine kept")

	notesVersion(r, "ALTER TABLE notes RENAME old TO new", "new")
	propose := func() api.Proposal {
		p, err := r.Propose(t.Context(), "notes", api.ProposedChange{Kind: api.ProposeUpdate})
		must(t, err)
		return p
	}
	p := propose()
	reaches := func(stages ...api.TrialStage) {
		r.Await(fmt.Sprint("the stage ", stages), 3*time.Minute, func() (string, bool) {
			now, err := r.Proposal(t.Context(), "notes", p.ID, false)
			if err == nil {
				p = now
			}
			return fmt.Sprintf("%v %s %+v", err, p.Cause, p.Trial), slices.Contains(stages, p.Trial.Stage)
		})
	}
	reaches(api.TrialClone, api.TrialUpdate)
	notes.typed("env", "set", "MEANWHILE=1", "--promote")
	r.Await("the end of the overtaken proposal and its clone", time.Minute, func() (string, bool) {
		said := r.Must("proposals", "info", string(p.ID), "-a", "notes") + r.Must("apps")
		return said, strings.Contains(said, "stale") && !strings.Contains(r.Must("apps"), "notes-p")
	})
	notes.open("/").shows("old: mine kept")

	p = propose()
	reaches(api.TrialUpdate, api.TrialBack, api.TrialPassed)
	(&forge{Test: r, follower: new(atomic.Pointer[string])}).findLeader().Kill()
	r.Launch()
	reaches(api.TrialPassed)
	if said := notes.typed("proposals", "info", string(p.ID)); !strings.Contains(said, "old images do NOT work") {
		t.Errorf("the proposal does not warn:\n%s", said)
	}
	notes.open("/").shows("old: mine kept")
	if calls := r.Must("logs", "--no-follow", "-a", "spy"); !strings.Contains(calls, "/notes-old") || strings.Contains(calls, "/notes-p") {
		t.Errorf("only the app itself must have called:\n%s", calls)
	}

	t.Log(notes.typed("proposals", "approve", string(p.ID)))
	notes.open("/").shows("new: mine kept")
	t.Log(notes.typed("apps", "restore", "--yes"))
	notes.typed("rollback")
	notes.awaitPage("/", "old: mine kept", 30*time.Second)
	if apps := r.Must("apps"); strings.Contains(apps, "notes-p") {
		t.Errorf("a clone is left:\n%s", apps)
	}
}
