package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/internal/space"
)

// TestAFullDiskKeepsTheWayBack: a table is dropped, newer backups are proved, and another app fills the disk. The old
// dump and the old history are the only way to get the table back, and deleting them would free next to nothing.
func TestAFullDiskKeepsTheWayBack(t *testing.T) {
	need.Long(t)
	t.Parallel()
	m := startOnOneDisk(t, "5G")
	m.BaseImages("postgres")
	m.Must("deploy", m.source(`resources: {db: {type: postgres, image: "postgres:15"}}`), "-a", "books")
	const uploads = "services: {web: {image: busybox, init: true, command: sleep 99999, volumes: [/data]}}"
	m.Must("deploy", m.source(uploads), "-a", "uploads")
	sql := func(text string) string { return m.In(text+";\n").Must("resources", "console", "db", "-a", "books") }
	backUp := func() {
		m.Must("resources", "backup", "db", "-a", "books", "--base")
		m.Must("resources", "backup", "db", "-a", "books")
	}
	dumps := func() string { return m.Must("resources", "backups", "-a", "books") }
	sql("create table invoices as select generate_series(1, 1000) n")
	backUp()
	all, err := m.Backups(t.Context(), "books")
	m.must(err)
	good, before := string(all[0].ID), time.Now()
	time.Sleep(2 * time.Second) // a restore names a whole second
	sql("drop table invoices")
	backUp()

	m.Must("rack", "disk", "--free", "--yes") // no cache is left to give way
	d := m.measure()
	m.Must("exec", "web", "-a", "uploads", "--", "fallocate", "-l", fmt.Sprint(int64(d.Free-d.At(6))), "/data/videos")
	time.Sleep(space.Patience + 2*time.Minute) // the rack must do nothing in this time
	status, _ := m.Slipway("status")
	t.Log(status, m.Must("rack", "disk"))
	if !strings.Contains(status, "nearly full") || regexp.MustCompile(`deleted to free|shortened`).MatchString(status) {
		t.Errorf("the status says:\n%s", status)
	}
	m.mentions(m.Must("rack", "disk", "--free", "--yes"), "All backups were kept")
	m.mentions(dumps(), good)

	m.Must("exec", "web", "-a", "uploads", "--", "rm", "/data/videos")
	m.Must("resources", "restore", "db", "--at", api.FormatMoment(before.Add(time.Second)), "--yes", "-a", "books")
	m.mentions(sql("select count(*) from invoices"), "1000")

	out := m.Must("rack", "disk", "--free", "--old-backups", "--yes")
	t.Log(out)
	m.mentions(out, good)
	if left := dumps(); strings.Contains(left, good) || !strings.Contains(left, "proved") {
		t.Errorf("want only the newest dump:\n%s", left)
	}
}

// TestOldHistoryIsAnnouncedBeforeItIsDeleted: here, the old history is large enough to end the shortage.
func TestOldHistoryIsAnnouncedBeforeItIsDeleted(t *testing.T) {
	need.Long(t)
	t.Parallel()
	const warning = "history will be deleted"
	m := startOnOneDisk(t, "5G")
	m.BaseImages("postgres")
	m.Must("deploy", m.source(`resources: {db: {type: postgres, image: "postgres:15"}}`), "-a", "books")
	m.Must("resources", "backup", "db", "-a", "books", "--base")
	m.In(`create table noise as select string_agg(sha256(n::text::bytea), '') b from generate_series(1, 500000) n;
		create table copies as select b || n::text::bytea from noise, generate_series(1, 18) n;
		drop table noise, copies;
		`).Must("resources", "console", "db", "-a", "books")
	m.Must("resources", "backup", "db", "-a", "books", "--base")
	t.Log(m.Must("rack", "disk", "--free", "--yes"), m.Must("rack", "disk"))
	filler := filepath.Join(m.disk, "filler")
	fillTo(t, filler, 9)

	var status string
	m.Await("the warning", 3*space.Patience+2*time.Minute, func() (string, bool) {
		time.Sleep(5 * time.Second) // each look starts the CLI
		status, _ = m.Slipway("status")
		return status, strings.Contains(status, warning)
	})
	t.Log(status)
	if info := m.Must("resources", "info", "db", "-a", "books"); strings.Contains(info, "shortened") {
		t.Errorf("the window has shrunk at once:\n%s", info)
	}
	m.must(os.Remove(filler))
	m.Await("the end of the warning", 2*time.Minute, func() (string, bool) {
		status, _ = m.Slipway("status")
		return status, !strings.Contains(status, warning)
	})
}
