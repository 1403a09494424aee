package volumes

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/raftstore/state"
)

func TestOnlyWhatChangedIsStored(t *testing.T) {
	t.Parallel()
	r := newRack(t)
	r.lead()
	large := noise(1, 20<<20)
	r.write("a/large", large)
	for _, step := range []struct {
		what        string
		change      func()
		least, most api.Bytes
	}{
		{"at first", func() {}, 20 * api.MiB, 21 * api.MiB},
		{"nothing", func() {}, 1, 8 * api.KiB},
		{"an insertion", func() { r.write("a/large", slices.Insert(large, 5<<20, 1, 2, 3)) }, 100 * api.KiB, 4 * api.MiB},
		{"another name", func() { r.check(os.Rename(r.data()+"/a", r.data()+"/b")) }, 1, 200 * api.KiB},
	} {
		step.change()
		if b := r.backUp(api.BackupProved); b.Added < step.least || b.Added > step.most {
			t.Errorf("%s: %s were added, want %s to %s", step.what, b.Added, step.least, step.most)
		}
	}
}

// sweepAt lets a leader tidy the vault, as it would after some time.
func (r *rack) sweepAt(after time.Duration, unused map[string]time.Time) map[string]time.Time {
	r.t.Helper()
	run := &runner{Config: r.cfg}
	run.Now = func() time.Time { return time.Now().Add(after) }
	names, err := run.stored(r.t.Context())
	r.check(err)
	unused, err = run.sweep(r.t.Context(), names, unused)
	r.check(err)
	return unused
}

// TestUnusedFilesGoAfterSomeHours: also a pack of which little is used, and all with the app, but not while that can be
// undeleted.
func TestUnusedFilesGoAfterSomeHours(t *testing.T) {
	t.Parallel()
	r := newRack(t)
	r.lead()
	r.write("small", noise(1, 1000))
	r.write("large", noise(2, 1<<20))
	r.backUp(api.BackupProved)
	r.check(os.Remove(r.data() + "/large"))
	for range 3 {
		r.backUp(api.BackupProved)
	}
	want := picture(t, r.data())
	unused := r.sweepAt(unusedFor-time.Minute, r.sweepAt(0, nil))
	if n := len(r.record().Backups); n != 2 || r.vault.size() < api.MiB {
		t.Fatalf("too early: %d backups in %s", n, r.vault.size())
	}
	if r.sweepAt(unusedFor, unused); r.vault.size() > 10*api.KiB {
		t.Errorf("the vault still has %s", r.vault.size())
	}
	r.restore()
	r.equals(want)

	before := r.vault.size()
	r.Must(state.DeleteApp{App: web.App}, state.Reap{Apps: []api.AppName{web.App}})
	if r.sweepAt(unusedFor, r.sweepAt(0, nil)); r.vault.size() != before {
		t.Errorf("the backups of a deleted app have gone from %s to %s", before, r.vault.size())
	}
	deleted := slices.Collect(r.View().DeletedApps())[0]
	purge := state.PurgeApp{ID: deleted.ID}
	for range deleted.Directories() {
		purge.Processes = append(purge.Processes, ids().Process())
	}
	r.Must(purge)
	if r.sweepAt(unusedFor, r.sweepAt(0, nil)); r.vault.size() != 0 {
		t.Errorf("after the app, the vault has %s", r.vault.size())
	}
}

// TestAnOlderStateFindsNewerBackups: a rack comes back with a state from before its last backups. A restore takes the
// newest, and one that was deleted on purpose stays so.
func TestAnOlderStateFindsNewerBackups(t *testing.T) {
	t.Parallel()
	r := newRack(t)
	stop := r.lead()
	r.backUp(api.BackupProved)
	deleted := r.backUp(api.BackupProved)
	r.Must(state.DropVolumeBackup{App: web.App, Volume: r.record().ID, Backup: deleted.ID})
	var snapshot bytes.Buffer
	r.check(r.View().Encode(&snapshot))
	r.write("late", []byte("precious"))
	want := picture(t, r.data())
	newest := r.backUp(api.BackupProved)
	stop()
	r.Restore(&snapshot)
	r.Must(state.SetNodeStatus{Node: "n1", Status: api.NodeDown}, state.RestoreNewest(r.record(), "back"))
	r.lead()
	if now := r.do(state.SetWant{Key: web}); now.Current.Backup != newest.ID || now.Backup(deleted.ID) != nil {
		t.Fatalf("want %s and not %s: %+v, %+v", newest.ID, deleted.ID, now, now.Restore)
	}
	r.equals(want)
}

// TestWhatIsWrongIsNotProved changes the vault or the node before a backup.
func TestWhatIsWrongIsNotProved(t *testing.T) {
	t.Parallel()
	packs := func(change func([]byte) []byte) func(*rack) {
		return func(r *rack) {
			for name, contents := range r.vault.files {
				if strings.Contains(name, "/packs/") {
					r.vault.files[name] = change(contents)
				}
			}
		}
	}
	for name, c := range map[string]struct {
		harm   func(*rack)
		status api.BackupStatus
		says   string
	}{
		"a changed pack":  {packs(func(b []byte) []byte { b[500]++; return b }), api.BackupDamaged, "other contents than its hash"},
		"a short pack":    {packs(func(b []byte) []byte { return b[:500] }), api.BackupDamaged, "is cut off"},
		"no volume":       {func(r *rack) { r.check(os.RemoveAll(r.data())) }, api.BackupFailed, api.VolumeMissing},
		"a full server":   {func(r *rack) { r.vault.free = 10 }, api.BackupFailed, "free space there"},
		"a refusing node": {func(r *rack) { delete(r.nodes, "n1") }, api.BackupFailed, "node n1: session kind"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRack(t)
			r.lead()
			r.write("a", noise(1, 1000))
			r.backUp(api.BackupProved)
			c.harm(r)
			if b := r.backUp(c.status); !strings.Contains(b.Message, c.says) {
				t.Errorf("it says %q, want %q", b.Message, c.says)
			}
		})
	}
}

// TestNoRoomOnANode: a proof is left out, and a move fails before it stops anything, and leaves nothing.
func TestNoRoomOnANode(t *testing.T) {
	t.Parallel()
	r := newRack(t)
	for _, node := range []string{"n1", "n2"} {
		dir := filepath.Join(r.dir, node)
		r.check(os.MkdirAll(dir, 0o755))
		if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, map[string]string{"n1": "size=3m", "n2": "size=1m"}[node]); err != nil {
			need.Missing(t, "root, to mount a small disk: %v", err)
		}
		t.Cleanup(func() { r.check(syscall.Unmount(dir, syscall.MNT_DETACH)) })
	}
	r.lead()
	r.write("a", noise(1, 2<<20))
	if b := r.backUp(api.BackupUntried); !strings.Contains(b.Message, "node n1: its disk has") {
		t.Errorf("the backup: %+v", b)
	}
	m := r.move()
	_, err := os.Stat(filepath.Join(r.dir, "n2", m.Into.Directory))
	if m.Status != api.MoveFailed || !strings.Contains(m.Message, "node n2: its disk has") || !m.Stopped.IsZero() || err == nil {
		t.Errorf("the move: %+v; its directory: %v", m, err)
	}
}

// transfers moves money between accounts for ever. Their sum is 0 after each transaction, which touches many pages.
const transfers = `BEGIN; UPDATE accounts SET n = n + 1, pad = randomblob(3000) WHERE id % 50 = 0;
UPDATE accounts SET n = n - 1, pad = randomblob(3000) WHERE id % 50 = 25; COMMIT;
`

// writeSQLite lets the real sqlite3 write to a database in the volume, until stop is called.
func (r *rack) writeSQLite(mode string) (p *os.Process, stop func()) {
	need.Program(r.t, "sqlite3")
	cmd := exec.Command("sqlite3", "-bail", r.data()+"/db")
	in, err := cmd.StdinPipe()
	r.check(err)
	out, err := cmd.StdoutPipe()
	r.check(err)
	r.check(cmd.Start())
	go func() { // ends with the process
		_, err := fmt.Fprintf(in, `PRAGMA journal_mode=%s; PRAGMA synchronous=off; PRAGMA cache_size=10; PRAGMA wal_autocheckpoint=200;
CREATE TABLE accounts (id INTEGER PRIMARY KEY, n, pad); CREATE INDEX by_n ON accounts (n);
INSERT INTO accounts SELECT value, 0, randomblob(3000) FROM generate_series(1, 1500); %s SELECT 'ready';
`, mode, transfers)
		for err == nil {
			_, err = io.WriteString(in, transfers)
		}
	}()
	for lines := bufio.NewScanner(out); lines.Scan() && lines.Text() != "ready"; {
	}
	stop = func() { _ = cmd.Process.Kill(); _ = cmd.Wait() }
	r.t.Cleanup(stop)
	return cmd.Process, stop
}

// suspend stands in for the freezer of a cgroup.
func suspend(p *os.Process) (thaw func() error) {
	for _ = p.Signal(syscall.SIGSTOP); ; time.Sleep(time.Millisecond) { // polls
		if stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.Pid)); err != nil || bytes.Contains(stat, []byte(") T ")) {
			return func() error { return p.Signal(syscall.SIGCONT) }
		}
	}
}

func TestSQLiteIsWholeUnderWrites(t *testing.T) {
	need.Time(t)
	t.Parallel()
	for _, mode := range []string{"delete", "wal"} {
		t.Run(mode, func(t *testing.T) {
			r := newRack(t)
			r.lead()
			for round := range 3 {
				r.check(os.RemoveAll(r.data()))
				r.write("other", nil)
				writer, stop := r.writeSQLite(mode)
				r.runs(func() func() error { return suspend(writer) })
				b := r.backUp(api.BackupProved)
				stop()
				r.runs(nil)
				r.restore()
				out, err := exec.Command("sqlite3", r.data()+"/db",
					"PRAGMA integrity_check; SELECT count(*), sum(n), max(n) > 0 FROM accounts").CombinedOutput()
				if string(out) != "ok\n1500|0|1\n" || err != nil || b.Frozen == 0 {
					t.Fatalf("round %d: %s, %v; %+v", round, out, err, b)
				}
			}
		})
	}
}

// TestAFreezeHasALimit: a backup that cannot finish within it lets the process go on, and says that it is torn.
func TestAFreezeHasALimit(t *testing.T) {
	need.Race(t)
	t.Parallel()
	r := newRack(t)
	r.agent("n1", time.Nanosecond)
	r.lead()
	frozen, thawed := 0, make(chan bool, 10)
	r.runs(func() func() error {
		frozen++
		r.write("busy", noise(uint64(frozen), 16<<20))
		return func() error { thawed <- true; return nil }
	})
	r.write("busy", nil)
	b := r.backUp(api.BackupUntried)
	if !b.Torn || !strings.Contains(b.Message, "not of one moment") || frozen != 3 || len(thawed) != 3 {
		t.Errorf("frozen %d times, thawed %d times: %+v", frozen, len(thawed), b)
	}
}

// TestABackupWaitsForASlowStart, and uses no freezes meanwhile.
func TestABackupWaitsForASlowStart(t *testing.T) {
	t.Parallel()
	r := newRack(t)
	r.lead()
	r.starting.Store(5)
	tries := 0
	r.runs(func() func() error {
		tries++
		r.write(fmt.Sprint("file", tries), nil)
		return func() error { return nil }
	})
	r.write("file", nil)
	if b := r.backUp(api.BackupProved); tries != 2 {
		t.Errorf("%d tries to freeze: %+v", tries, b)
	}
}

// TestDamageCountsForEachBackupThatHasIt: a restore then takes the newest one without it.
func TestDamageCountsForEachBackupThatHasIt(t *testing.T) {
	t.Parallel()
	r := newRack(t)
	r.lead()
	r.write("a", noise(1, 1000))
	want, whole, good := picture(t, r.data()), r.backUp(api.BackupProved), map[string]bool{}
	for name := range r.vault.files {
		good[name] = true
	}
	r.write("b", noise(2, 1000))
	shares := r.backUp(api.BackupProved)
	for name, contents := range r.vault.files {
		if strings.Contains(name, "/packs/") && !good[name] {
			contents[500]++
		}
	}
	r.backUp(api.BackupDamaged)
	if now := r.record(); now.Backup(shares.ID).Status != api.BackupDamaged || now.NewestBackup().ID != whole.ID {
		t.Fatalf("the backups are %+v", now.Backups)
	}
	r.restore()
	r.equals(want)
}

// TestADeploymentWaitsForNoLongProof: the backup of large volumes is complete, and is not called proved.
func TestADeploymentWaitsForNoLongProof(t *testing.T) {
	t.Parallel()
	run := &runner{}
	d := &description{Backup: api.VolumeBackup{Deployment: "D2", Size: awaitedProofMax + 1}}
	run.prove(t.Context(), &api.VolumeRecord{}, d) // it has no agent to ask
	if d.Backup.Status != api.BackupUntried || !strings.Contains(d.Backup.Message, "D2 did not wait") {
		t.Errorf("%+v", d.Backup)
	}
}
