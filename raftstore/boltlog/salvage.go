package boltlog

import (
	"errors"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"slipway/internal/damage"
)

// Salvage returns the entries that can still be read from a damaged log, by index. They may have gaps. It changes no
// file. If the tree is lost, the frames that were already copied to it count again, unless they have been overwritten.
func Salvage(path string) (map[uint64]raft.Log, error) {
	r, err := readReceipt(path)
	if err != nil {
		return nil, err
	}
	j, entries := &journal{salt: r.Salt}, map[uint64]raft.Log{}
	if err := salvageTree(path, j, entries); err != nil && damage.Of(err) == nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	frames := map[uint64]frame{}
	for i := range j.seg {
		content, err := os.ReadFile(journalPath(path, i))
		if err == nil {
			err = j.collect(content, j.number, frames)
		}
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return nil, err
		}
	}
	for _, n := range slices.Sorted(maps.Keys(frames)) {
		for _, e := range frames[n].entries {
			entries[e.Index] = e
		}
	}
	return entries, nil
}

// salvageTree adds the entries of the tree, and sets the journal's salt and number.
func salvageTree(path string, j *journal, entries map[uint64]raft.Log) error {
	if info, err := os.Stat(path); err != nil || info.Size() == 0 {
		return err
	}
	if err := damage.CheckBolt(path); err != nil {
		return err
	}
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true, Timeout: time.Second})
	if err != nil {
		return err
	}
	defer db.Close()
	return db.View(func(tx *bbolt.Tx) error {
		about, logs := tx.Bucket(bucketJournal), tx.Bucket(bucketLogs)
		if about == nil || logs == nil {
			return nil
		}
		j.salt, j.number = number(about.Get(keySalt)), number(about.Get(keyApplied))
		return logs.ForEach(func(k, v []byte) error {
			var e raft.Log
			if decode(number(k), v, &e) == nil {
				entries[e.Index] = e
			}
			return nil
		})
	})
}
