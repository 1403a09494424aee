package wal

import (
	"testing"

	"slipway/api"
	"slipway/e2e/need"
)

// TestFilesAreCopiedOnlyIfTheyHaveWhatADumpHas, and are worth it.
func TestFilesAreCopiedOnlyIfTheyHaveWhatADumpHas(t *testing.T) {
	need.Time(t)
	a, db, f := begun(t)
	copies := func(what string, want bool) api.Point {
		t.Helper()
		p, ok := f.stream.present(t.Context(), api.Archive{})
		if ok != want {
			t.Fatalf("%s: files are copied: %v, %+v", what, ok, p)
		}
		return p
	}
	copies("a small database", false)
	db.sql("CREATE TABLE large AS SELECT repeat('x', 1000) FROM generate_series(1, 60000)")
	db.sql("CREATE UNLOGGED TABLE sessions AS SELECT 1")
	copies("an unlogged table", false)
	db.sql("DROP TABLE sessions; CHECKPOINT")
	db.sql("CREATE SUBSCRIPTION s CONNECTION '' PUBLICATION p WITH (connect = false, slot_name = NONE)")
	copies("a subscription", false)
	db.sql("DROP SUBSCRIPTION s")
	db.sql("TRUNCATE t;" + insert(7))
	restored := a.restored(copies("a large database", true))
	restored.answers("SELECT (SELECT count(*) FROM large) + (SELECT sum(n) FROM t AS t(n))", "60007")
}
