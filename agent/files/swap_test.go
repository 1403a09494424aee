package files

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"slipway/e2e/need"
	"slipway/internal/filetree"
)

// The volume has a database with its WAL, and the backup one with a journal.
const before, after = "db=live db-wal=live", "db=backup db-journal=backup"

// replacing returns a job that has staged a database, and the directory where it has.
func replacing(t *testing.T) (j *job, staged string) {
	root := t.TempDir()
	j = &job{Node: New(Config{Dir: root}), Request: filetree.Request{Directory: "shop/web", Path: "data/db"},
		dir: root + "/shop/web", work: filepath.Join(root, workPrefix+"1")}
	staged = filepath.Join(j.work, stagedName)
	for dir, files := range map[string]string{j.dir + "/data/": before, staged + "/data/": after} {
		for file := range strings.FieldsSeq(files) {
			name, text, _ := strings.Cut(file, "=")
			if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(dir+name, []byte(text), 0o600)); err != nil {
				t.Fatal(err)
			}
		}
	}
	return j, staged
}

func expectFiles(t *testing.T, dir, want string) {
	t.Helper()
	entries, err := os.ReadDir(dir + "/data")
	var got []string
	for _, e := range entries {
		text, _ := os.ReadFile(dir + "/data/" + e.Name())
		got = append(got, e.Name()+"="+string(text))
	}
	if strings.Join(got, " ") != want {
		t.Errorf("%s has %q, %v; want %q", dir, got, err, want)
	}
}

// crash makes the first steps of a swap.
func crash(t *testing.T, j *job, staged string, steps int) {
	err := j.exchange(staged, func(from, to int, name string) error {
		err := j.intend(to, name)
		for _, one := range append(filetree.Companions(name), name)[:steps] {
			err = errors.Join(err, swap(from, to, one))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestTheNextAgentFindsAllOrNothingSwapped(t *testing.T) {
	for steps, want := range []string{before, before, before, before, after} {
		j, staged := replacing(t)
		crash(t, j, staged, steps)
		if dirs, err := j.Leftovers(); err != nil || len(dirs) != 1 {
			t.Errorf("after %d steps: %q, %v", steps, dirs, err)
		}
		expectFiles(t, j.dir, want)
	}
}

func TestWhatCannotBeSwappedBackIsKept(t *testing.T) {
	j, staged := replacing(t)
	crash(t, j, staged, 3)
	if err := os.RemoveAll(j.dir); err != nil {
		t.Fatal(err)
	}
	kept := filepath.Join(j.cfg.Dir, keptPrefix+"1")
	if dirs, err := j.Leftovers(); err == nil || !strings.Contains(err.Error(), kept) || len(dirs) > 0 {
		t.Errorf("got %q, %v", dirs, err)
	}
	expectFiles(t, filepath.Join(kept, stagedName), "db=backup db-wal=live")
}

// TestAFailedSwapIsUndone: a file that is a mount point cannot be renamed.
func TestAFailedSwapIsUndone(t *testing.T) {
	j, staged := replacing(t)
	db := j.dir + "/data/db"
	if err := unix.Mount(db, db, "", unix.MS_BIND, ""); err != nil {
		need.Missing(t, "root, for a mount: %v", err)
	}
	t.Cleanup(func() { _ = unix.Unmount(db, unix.MNT_DETACH) }) // else the removal of the directory fails
	if err := j.exchange(staged, j.swapWithCompanions); !errors.Is(err, unix.EBUSY) || unsettled(j.work) {
		t.Errorf("got %v", err)
	}
	expectFiles(t, j.dir, before)
}
