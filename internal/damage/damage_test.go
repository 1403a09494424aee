package damage

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"

	"slipway/e2e/spoil"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// change adds and deletes keys, so that a database gets branches, overflow pages, free pages and nested buckets.
func change(t *testing.T, path string, seed uint64) {
	t.Helper()
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true, NoGrowSync: true, NoFreelistSync: seed%2 == 1})
	must(t, err)
	defer db.Close()
	random := rand.New(rand.NewPCG(seed, 0))
	must(t, db.Update(func(tx *bbolt.Tx) error {
		for range 150 {
			b, err := tx.CreateBucketIfNotExists([]byte("outer"))
			if err == nil && random.IntN(4) == 0 {
				b, err = b.CreateBucketIfNotExists(fmt.Append(nil, "inner", random.IntN(9)))
			}
			must(t, err)
			must(t, b.Delete(fmt.Append(nil, random.IntN(300))))
			must(t, b.Put(fmt.Append(nil, random.IntN(300)), make([]byte, 1<<random.IntN(14))))
		}
		return nil
	}))
}

func TestAnIntactDatabasePasses(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	for seed := range uint64(40) {
		change(t, path, seed)
		must(t, CheckBolt(path))
	}
}

// TestWhatPassesDoesNotCrashBolt overwrites each page in turn. A power cut may tear one meta page.
func TestWhatPassesDoesNotCrashBolt(t *testing.T) {
	path, size := filepath.Join(t.TempDir(), "db"), os.Getpagesize()
	change(t, path, 1)
	change(t, path, 2)
	whole, err := os.ReadFile(path)
	must(t, err)
	refused := 0
	for page := range len(whole) / size {
		content := bytes.Clone(whole)
		copy(content[page*size+page%2*pageHead:], bytes.Repeat([]byte{0xf7}, 64))
		must(t, os.WriteFile(path, content, 0o600))
		if err := CheckBolt(path); err == nil {
			change(t, path, 3)
		} else if refused++; page < 2 || Of(err) == nil {
			t.Errorf("page %d: %v", page, err)
		}
	}
	if refused == 0 {
		t.Error("no damage was found")
	}
}

func TestADamagedIndexIsSetAsideOnce(t *testing.T) {
	dir, repairs := t.TempDir(), NewRepairs(slog.New(slog.DiscardHandler))
	path := filepath.Join(dir, "db")
	must(t, CheckIndexes(dir, path))
	for i, way := range spoil.Ways {
		change(t, path, 1)
		way.File(t, path)
		must(t, repairs.Discard(CheckIndexes(dir, path)))
		all, _ := repairs.List()
		if left, _ := os.ReadDir(dir); len(all) != i+1 || len(left) != 1 || left[0].Name() != "db"+Suffix {
			t.Errorf("%s: repairs %v, files %v", way, all, left)
		}
	}
}

func TestALockOrAReadErrorIsNoDamage(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "db")
	db, err := bbolt.Open(path, 0o600, nil)
	must(t, err)
	defer db.Close()
	spoil.Zeroed.File(t, path)
	if err := CheckBolt(path); err != nil || !InUse(path) {
		t.Errorf("a database in use: %v", err)
	}
	for _, check := range []func(string) error{CheckBolt, CheckJSON, CheckKey} {
		for _, unreadable := range []string{dir, filepath.Join(path, "below")} {
			if err := (*Repairs)(nil).Discard(check(unreadable)); err == nil || Of(err) != nil {
				t.Errorf("%s: %v", unreadable, err)
			}
		}
	}
}

func TestABlobMustMatchItsName(t *testing.T) {
	dir, content := t.TempDir(), []byte(`{"schemaVersion": 2}`)
	path := filepath.Join(dir, fmt.Sprintf("%x", sha256.Sum256(content)))
	must(t, os.WriteFile(path, content, 0o600))
	must(t, CheckBlobs(dir))
	spoil.Zeroed.File(t, path)
	if err := CheckBlobs(dir); Of(err) == nil {
		t.Errorf("a zeroed blob: %v", err)
	}
}
