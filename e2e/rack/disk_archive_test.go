package rack

import (
	"syscall"
	"testing"
	"time"

	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// TestTheLatestMomentOfAStalledArchiveIsRefused: on a nearly full disk, the database commits what the archive lacks.
func TestTheLatestMomentOfAStalledArchiveIsRefused(t *testing.T) {
	need.Long(t)
	const size = 5 << 30
	disk := t.TempDir()
	if err := syscall.Mount("slipway-e2e", disk, "tmpfs", 0, "size=5g"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(disk, syscall.MNT_DETACH); err != nil {
			t.Errorf("something uses the disk of the rack: %v", err)
		}
	})
	r := startWith(t, rig.Config{Place: rig.InOneProcess, Data: []string{disk}})
	r.BaseImages("postgres")
	w := r.writers(postgresEngine, "books")
	archived := withArchive{rack: r, app: w.app}
	r.Await("a base backup", 3*time.Minute, func() (string, bool) { return "", len(archived.archive().Windows) > 0 })

	b := r.ballast()
	var st syscall.Statfs_t
	if err := syscall.Statfs(disk, &st); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Fallocate(int(b.file.Fd()), 0, 0, int64(st.Bavail)*st.Bsize-size*3/100); err != nil {
		t.Fatal(err)
	}
	r.Await("a stalled archive", 3*time.Minute, func() (string, bool) { return "", archived.archive().Stalled != nil })
	w.writes()
	w.refuses("does not receive the later commits", "resources", "restore", "database", "--latest", "--yes")
	b.remove()
	w.lostNothing("15")
}
