package rack

import (
	"testing"

	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
)

// TestArchivesOfAllReleasesRestore: a base backup and a log that a release has stored give the rows of their time
// after an upgrade, and so does its dump.
func TestArchivesOfAllReleasesRestore(t *testing.T) {
	need.Long(t)
	since := map[engine]string{postgresEngine: "0.3.0", mariadbEngine: "0.4.0", mysqlEngine: "0.4.0"}
	for _, release := range programs.Releases() {
		for e, version := range since {
			if !release.Since(version) {
				continue
			}
			t.Run(release.Version+"/"+e.kind, func(t *testing.T) {
				r := startWith(t, rig.Config{Place: rig.InOneProcess, Bin: release.Programs(t)})
				l := newLedger(r, ledgerDialect{engine: e}, 1)
				l.dump()
				l.write()
				moment := l.noteMoment("a write")
				l.write()

				r.node.Stop()
				r.Tools = programs.Need(t)
				r.node.Use(r.Tools)
				r.Launch()
				l.check("the upgrade")
				l.restore(moment)
				l.restore(l.owed[0])
			})
		}
	}
}
