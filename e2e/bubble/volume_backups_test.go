package bubble

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/raftstore/state"
)

// dataOf returns the directory of the volume "data" in the generation in use.
func (r *rack) dataOf(v api.VolumeStatus) string {
	return filepath.Join(r.machines[v.Current.NodeName].dir, "volumes", v.Current.Directory, string(v.Service),
		v.Current.Used[0])
}

func (r *rack) write(v api.VolumeStatus, name, text string) {
	r.t.Helper()
	file := filepath.Join(r.dataOf(v), name)
	r.must(nil, os.MkdirAll(filepath.Dir(file), 0o755))
	r.must(nil, os.WriteFile(file, []byte(text), 0o600))
}

// reads checks files of the generation in use: names and their texts, "" for one that must not be there.
func (r *rack) reads(v api.VolumeStatus, pairs ...string) {
	r.t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		if got, _ := os.ReadFile(filepath.Join(r.dataOf(v), pairs[i])); string(got) != pairs[i+1] {
			r.t.Errorf("%s of generation %d has %q, want %q", pairs[i], v.Current.Number, got, pairs[i+1])
		}
	}
}

// record returns the present status of a record.
func (r *rack) record(app api.AppName, id api.VolumeID) api.VolumeStatus {
	r.t.Helper()
	all, err := r.VolumeRecords(r.ctx, app)
	for _, v := range all {
		if v.ID == id {
			return v
		}
	}
	r.t.Fatalf("no volume %s in %+v, %v", id, all, err)
	return api.VolumeStatus{}
}

func (r *rack) backUpVolume(v api.VolumeStatus) api.VolumeBackup {
	r.t.Helper()
	b, err := r.BackUpVolume(r.ctx, v.App, v.ID, "")
	r.must(nil, err)
	r.await("end of the backup", time.Minute, func() bool { v = r.record(v.App, v.ID); return v.BackingUp() == nil })
	return *v.Backup(b.ID)
}

// restoreVolume waits for the end of a restore, and for a ready copy if it succeeded.
func (r *rack) restoreVolume(app api.AppName, what client.RestoreRequest) (v api.VolumeStatus, failed error) {
	r.t.Helper()
	op, err := r.BeginRestore(r.ctx, app, what)
	if err != nil {
		return v, err
	}
	r.await("end of the restore", 20*time.Minute, func() bool {
		op, err = r.Operation(r.ctx, app, op.ID)
		r.must(op, err)
		return op.Status.Ended()
	})
	all, err := r.VolumeRecords(r.ctx, app)
	r.must(all, err)
	i := slices.IndexFunc(all, func(v api.VolumeStatus) bool {
		return v.Restore != nil && state.RestoreID(&v.VolumeRecord) == op.ID
	})
	if i < 0 {
		r.t.Fatalf("no volume has restore %s: %+v", op.ID, all)
	}
	return all[i], op.Err()
}

// inVault returns the files of the backups of volumes that the server has, of a kind.
func (r *rack) inVault(kind string) (files []string) {
	r.must(nil, filepath.WalkDir(filepath.Join(r.dir, "server", "vault"), func(path string, e os.DirEntry, err error) error {
		if err == nil && !e.IsDir() && strings.Contains(path, "/volumes/") && strings.Contains(path, "/"+kind) {
			files = append(files, path)
		}
		return err
	}))
	return files
}

func says(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error with %q", err, text)
	}
}

// TestALostVolumeComesBackFromTheNight follows the advice for a lost node, and then restores into another app.
func TestALostVolumeComesBackFromTheNight(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		succeeded(r, r.deploy("shop", bare(1, volume)))
		home := r.readyOn(1)
		r.write(r.volume(), "uploads/a", "precious")
		r.nightFor(25 * time.Hour)
		r.await("the backup of the night", 10*time.Minute, func() bool { v := r.volume(); return v.NewestBackup() != nil })
		first := r.volume()
		if b := first.Backups[0]; b.Status != api.BackupProved || b.Author != "rack" || b.Files != 3 || b.Size != 8 {
			t.Fatalf("backup %+v", b)
		}
		r.write(first, "later", "lost")
		home.powerOff()
		r.types("slipway backups get -a shop "+string(first.Backups[0].ID), "data/uploads/a\x00", "\x00precious\x00")
		r.advises("slipway nodes remove " + home.name + "; then: slipway backups restore web -a shop")
		r.must(nil, r.RemoveNode(r.ctx, home.name))
		v, err := r.restoreVolume("shop", client.RestoreRequest{Volume: first.ID})
		if err != nil || !v.Ready || v.Current.NodeName == home.name {
			t.Fatalf("%+v, %v", v, err)
		}
		r.reads(v, "uploads/a", "precious", "later", "")
		if b := r.backUpVolume(v); b.Status != api.BackupProved || len(r.inVault("packs")) != 1 {
			t.Errorf("the same files on another node: %+v, in %q", b, r.inVault("packs"))
		}

		succeeded(r, r.deploy("copy", bare(0, volume)))
		v, err = r.restoreVolume("copy", client.RestoreRequest{From: "shop", Volume: first.ID})
		r.must(nil, err)
		succeeded(r, r.deploy("copy", bare(1, volume)))
		if v = r.record("copy", v.ID); !v.Ready || v.Current.Backup == "" {
			t.Fatalf("the other app: %+v", v)
		}
		r.reads(v, "uploads/a", "precious")
	})
}

// TestOnePathIsRestored: the rest stays, and a restore that cannot work stops nothing.
func TestOnePathIsRestored(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", bare(1, volume)))
		r.readyOn(1)
		v, outside := r.volume(), t.TempDir()
		for _, name := range []string{"db", "db-wal", "other", "deep/er/a", "deep/er/b", "linked/a"} {
			r.write(v, name, "old")
		}
		r.must(nil, os.Link(r.dataOf(v)+"/db", r.dataOf(v)+"/deep/er/c"))
		r.backUpVolume(v)
		r.must(nil, os.RemoveAll(r.dataOf(v)+"/deep"))
		r.must(nil, os.RemoveAll(r.dataOf(v)+"/linked"))
		r.must(nil, os.Symlink(outside, r.dataOf(v)+"/linked"))
		for _, name := range []string{"db", "db-wal", "db-journal", "other"} {
			r.write(v, name, "new")
		}
		before := r.processes("shop")[0].ID
		for path, want := range map[string]string{
			"/data/nothing": "does not have that path", "/etc/passwd": "is in no volume", "/data/../etc": "is in no volume",
			"/data/linked/a": "is a file or a link now",
		} {
			_, err := r.restoreVolume("shop", client.RestoreRequest{Volume: v.ID, Path: path})
			says(t, err, want)
		}
		if exists(outside+"/a") || r.processes("shop")[0].ID != before {
			t.Errorf("a failed restore has written outside: %v, or stopped the service", exists(outside+"/a"))
		}
		for _, path := range []string{"/data/db", "/data/deep/er/c", "/data/deep/er/a"} {
			r.must(r.restoreVolume("shop", client.RestoreRequest{Volume: v.ID, Path: path}))
		}
		r.reads(r.volume(), "db", "old", "db-wal", "old", "db-journal", "", "other", "new", "deep/er/a", "old", "deep/er/b", "",
			"deep/er/c", "old")
		r.must(r.restoreVolume("shop", client.RestoreRequest{Volume: v.ID, Path: "/data/"}))
		r.reads(r.volume(), "other", "old", "linked/a", "old")
	})
}

// TestADamagedPackIsFoundAndHealed: a backup that names it is not proved, a restore from it changes nothing, and the next
// backup does without it.
func TestADamagedPackIsFoundAndHealed(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", bare(1, volume)))
		r.readyOn(1)
		v := r.volume()
		r.write(v, "a", "precious")
		good := r.backUpVolume(v)
		pack := r.inVault("packs")[0]
		sealed, err := os.ReadFile(pack)
		r.must(nil, err)
		sealed[len(sealed)-1] ^= 1
		r.must(nil, os.WriteFile(pack, sealed, 0o600))
		_, err = r.restoreVolume("shop", client.RestoreRequest{Volume: v.ID, Backup: good.ID})
		says(t, err, "the data of web has not changed")
		if _, err := os.Stat(pack); err != nil { // the vault has put it aside, so the next backup would know
			r.must(nil, os.WriteFile(pack, sealed, 0o600))
		}
		bad := r.backUpVolume(v)
		troubles, err := r.Troubles(r.ctx, "shop")
		if bad.Status != api.BackupDamaged || err != nil || len(troubles) != 1 || troubles[0].State != "damaged" {
			t.Fatalf("backup %+v, troubles %+v, %v", bad, troubles, err)
		}
		_, err = r.restoreVolume("shop", client.RestoreRequest{Volume: v.ID, Backup: bad.ID})
		says(t, err, "is damaged")
		if b := r.backUpVolume(v); b.Status != api.BackupProved {
			t.Fatalf("the next backup: %+v", b)
		}
		v, err = r.restoreVolume("shop", client.RestoreRequest{Volume: v.ID})
		r.must(nil, err)
		r.reads(v, "a", "precious")
	})
}

// TestEachCopyHasItsOwnBackup: a restore of one copy leaves the other alone.
func TestEachCopyHasItsOwnBackup(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", bare(2, volume+"    stateful: true\n")))
		all, err := r.VolumeRecords(r.ctx, "shop")
		r.must(nil, err)
		for _, v := range all {
			r.write(v, "a", "old "+v.Current.Used[0])
			r.backUpVolume(v)
			r.write(v, "a", "new")
		}
		second, err := r.restoreVolume("shop", client.RestoreRequest{Volume: all[1].ID})
		r.must(nil, err)
		r.reads(second, "a", "old data@2")
		if first := r.record("shop", all[0].ID); !first.Ready || first.Current.Number != 1 {
			t.Errorf("the first copy: %+v", first)
		}
		r.reads(all[0], "a", "new")
	})
}
