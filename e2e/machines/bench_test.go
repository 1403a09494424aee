package machines

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/bench"
	"slipway/e2e/programs"
)

// TestBenchReboots counts how often a database is copied in full while three machines reboot in turn. The rows go to
// the file in SLIPWAY_BENCH_REBOOTS.
func TestBenchReboots(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_REBOOTS")
	l := newLab(t, 3)
	l.bin = programs.OfRacks(t)
	release := filepath.Dir(l.deb("../..", "v9.0.0", l.bin))
	l.must(install(release, l.boxes[0].root(), l.boxes[1].root(), l.boxes[2].root())...)
	l.writeReady()
	sql := l.ledger()
	sql("CREATE TABLE kept AS SELECT generate_series(1, 100000) AS n; CHECKPOINT")
	file := strings.TrimSpace(sql("SELECT pg_relation_filepath('kept')"))
	before, began := l.inodes(file), time.Now()
	l.must("nodes", "reboot", "--all", "--yes", "--grace", "1s")
	took, copied := time.Since(began), 0
	for node, inode := range l.inodes(file) {
		if inode != before[node] {
			copied++
		}
	}
	if got := strings.TrimSpace(sql("SELECT count(*) FROM kept")); got != "100000" {
		t.Errorf("the table has %s rows after the reboots", got)
	}
	rows.Add("reboot_full_copies", float64(copied), "copies", "goal", 0,
		fmt.Sprintf("of a Postgres with two standbys, in nodes reboot --all on three machines; it took %.0f s", took.Seconds()))
}

// inodes waits until the database has three copies, and returns the identity of one of its files on each node. That
// changes when the copy is cloned again. It includes the generation, because a new one may reuse an inode.
func (l *lab) inodes(file string) map[string]string {
	rack := l.dial()
	l.await("three copies", func() (string, bool) {
		r, err := rack.Resource(l.t.Context(), "ledger", "database")
		return fmt.Sprint(r.Copies, err), r.Copies != nil && r.Copies.Safe && r.Copies.InStep() == 3
	})
	copies, err := rack.Processes(l.t.Context(), client.ProcessFilter{App: "ledger", Service: "resource-database"})
	l.check(err)
	inodes := map[string]string{}
	for _, p := range copies {
		if p.Kind == api.KindService || p.Kind == api.KindStandby {
			inodes[p.Node] = l.must("exec", string(p.ID), "-a", "ledger", "--", "sh", "-c", `stat -c %i "$PGDATA/$0"`, file)
		}
	}
	volumes, err := rack.VolumeRecords(l.t.Context(), "ledger")
	l.check(err)
	for _, v := range volumes {
		if v.Resource == "" {
			continue
		}
		inodes[v.Current.NodeName] += v.Current.Directory
		for _, standby := range v.Standbys {
			inodes[standby.NodeName] += standby.Directory
		}
	}
	return inodes
}
