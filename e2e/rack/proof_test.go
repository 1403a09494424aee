package rack

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

// hasNoTemporaryVolume waits until the volumes of all proofs are gone.
func (r *rack) hasNoTemporaryVolume() {
	r.T.Helper()
	r.Await("removal of the temporary volumes", time.Minute, func() (string, bool) {
		left := r.temporaryVolumes()
		return fmt.Sprint(left), len(left) == 0
	})
}

func (r *rack) temporaryVolumes() []string {
	return globs(filepath.Join(r.node.Data, "node", "scratch", "*", "volume@*"))
}

// pickyStart makes a new server refuse a data directory that is not a volume, as Immich's image does. It also fails
// once the database has the table "poison".
const pickyStart = `#!/bin/sh
grep -q " $PGDATA " /proc/mounts || { echo 'the data directory must be a volume'; exit 1; }
if psql "postgres://app:$POSTGRES_PASSWORD@resource-database/app?connect_timeout=2" -c 'TABLE poison'; then
	echo 'this server does not feel like starting'
	exit 1
fi
`

// TestAProofRunsOnAVolume, which is removed whether the proof succeeds or dies. A proof that dies is quoted.
func TestAProofRunsOnAVolume(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := start(t)
	r.BaseImages("postgres")
	r.Retag("library/postgres:15", "picky:15", map[string][]byte{"docker-entrypoint-initdb.d/a.sh": []byte(pickyStart)})
	a := withArchive{rack: r, app: "picky"}
	r.mustDeployText(a.app, "resources: {database: {type: postgres, image: 'picky:15', options: {cpu: 20, mem: 128}}}")
	backup := []string{"resources", "backup", "database", "-a", a.app}

	first := r.CLI(t.Context(), backup...)
	if err := first.Start(); err != nil {
		t.Fatal(err)
	}
	r.Await("a temporary volume", time.Minute, func() (string, bool) { return "none", len(r.temporaryVolumes()) > 0 })
	if err := first.Wait(); err != nil || r.backups(a.app)[0].Status != api.BackupProved {
		t.Fatalf("%v: %+v", err, r.backups(a.app))
	}

	a.sql("database", "CREATE TABLE poison ()")
	said, _ := r.Slipway(backup...)
	contains(t, "a proof that dies", said, "untried", "this server does not feel like starting")
	r.hasNoTemporaryVolume()
}
