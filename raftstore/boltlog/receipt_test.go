package boltlog

import (
	"os"
	"path/filepath"
	"testing"

	"slipway/e2e/spoil"
	"slipway/internal/damage"
)

func TestALostJournalIsNoticedAtEveryStart(t *testing.T) {
	for _, way := range spoil.Ways {
		path := filepath.Join(t.TempDir(), "raft.db")
		filled(t, path, 100)
		way.File(t, path+".0")
		for range 2 {
			if _, err := Open(path); damage.Of(err) == nil {
				t.Fatalf("%s: %v", way, err)
			}
		}
	}
}

// TestAnOlderReceiptIsNoDamage: a power cut may leave any receipt since the last one that was synced. Even the first
// shows that the journal has shrunk.
func TestAnOlderReceiptIsNoDamage(t *testing.T) {
	for _, shrinks := range []bool{false, true} {
		path := filepath.Join(t.TempDir(), "raft.db")
		l, err := Open(path)
		if err != nil {
			t.Fatal(err)
		}
		var first receipt
		for i := range uint64(30) {
			if err := l.StoreLog(entry(i + 1)); err != nil {
				t.Fatal(err)
			}
			if i == 0 {
				first = l.receipt
			}
		}
		if err := first.write(l.receiptFile); err != nil {
			t.Fatal(err)
		}
		l.closeFiles()
		if !shrinks {
			bounds(t, open(t, path), 1, 30)
			continue
		}
		if err := os.Truncate(path+".0", 4*sector); err != nil {
			t.Fatal(err)
		}
		if _, err := Open(path); damage.Of(err) == nil {
			t.Errorf("a shrunken journal: %v", err)
		}
	}
}
