package raftstore

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"slipway/api"
	"slipway/internal/damage"
	"slipway/raftstore/boltlog"
	"slipway/raftstore/codec"
)

// epochKey is the stable value with a copy of the epoch file.
var epochKey = []byte("SlipwayEpoch")

// Verify checks the files of a replica that is not running, and repairs what it can without losing anything. If a part
// of the state is lost, it returns a *damage.Error, and only Recover or a backup helps. Raft itself would panic then.
func Verify(dir string, repairs *damage.Repairs) error {
	path := filepath.Join(dir, LogFile)
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		if HasSnapshots(dir) {
			return damage.Errorf(path, "it is missing")
		}
		return nil
	}
	log, err := boltlog.Open(path)
	if err != nil {
		return err
	}
	defer log.Close()
	for _, file := range log.Rebuilt() {
		repairs.Add("%s was damaged and is rebuilt; no change was lost", file)
	}
	if format, _ := log.GetUint64(formatKey); format > uint64(codec.Current.Newest) {
		return nil // Open explains that
	}
	usable, broken, err := newestUsable(dir)
	if err != nil {
		return err
	}
	last, _ := log.LastIndex() // never fails
	missing := checkEntries(path, log, usable.index+1, last)
	if len(broken) > 0 && (missing != nil || broken[0].index > max(last, usable.index)) {
		return damage.Errorf(broken[0].path, "the snapshot cannot be read, and the log cannot replace it")
	}
	if missing != nil {
		return missing
	}
	for _, s := range broken {
		if err := damage.MoveAside(s.path, filepath.Join(dir, "snapshot")); err != nil {
			return err
		}
		repairs.Add("the snapshot %s was damaged and is rebuilt from the log; no change was lost", s.path)
	}
	return restoreEpoch(dir, log, repairs)
}

// checkEntries returns an error unless the log has all entries of a range.
func checkEntries(path string, log *boltlog.Log, first, last uint64) error {
	for index := first; index <= last; index++ {
		var entry raft.Log
		if log.GetLog(index, &entry) != nil || !wellFormed(&entry) {
			return damage.Errorf(path, "entry %d is missing or invalid, and no snapshot has it", index)
		}
	}
	return nil
}

// wellFormed reports whether this or a newer version can decode an entry.
func wellFormed(entry *raft.Log) (ok bool) {
	switch entry.Type {
	case raft.LogCommand:
		_, err := codec.Decode(entry.Data)
		return err == nil || api.CodeOf(err) == api.CodeConflict
	case raft.LogConfiguration:
		defer func() { ok = recover() == nil }() // which is how Raft reports an error here
		raft.DecodeConfiguration(entry.Data)
	}
	return entry.Type == raft.LogNoop || entry.Type == raft.LogBarrier
}

// storedSnapshot is the directory of a snapshot. Its name has the term and the index.
type storedSnapshot struct {
	path        string
	term, index uint64
}

// newestUsable returns the newest snapshot with a correct checksum, or the zero value, and the broken ones that are
// newer, newest first. Raft's own list leaves out those whose description is damaged.
func newestUsable(dir string) (usable storedSnapshot, broken []storedSnapshot, err error) {
	entries, err := os.ReadDir(filepath.Join(dir, "snapshots"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return usable, nil, err
	}
	var all []storedSnapshot
	for _, e := range entries {
		s := storedSnapshot{path: filepath.Join(dir, "snapshots", e.Name())}
		if _, err := fmt.Sscanf(e.Name(), "%d-%d-", &s.term, &s.index); err == nil && !strings.HasSuffix(s.path, ".tmp") {
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(a, b storedSnapshot) int {
		return cmp.Or(cmp.Compare(b.term, a.term), cmp.Compare(b.index, a.index), cmp.Compare(b.path, a.path))
	})
	for i, s := range all {
		snaps, err := raft.NewFileSnapshotStoreWithLogger(dir, snapshotsKept, raftLogger(nil))
		if err != nil {
			return usable, nil, fmt.Errorf("open snapshots: %w", err)
		}
		_, content, err := snaps.Open(filepath.Base(s.path))
		if err == nil {
			return s, all[:i], content.Close()
		}
		if _, unread := errors.AsType[*fs.PathError](err); unread && !errors.Is(err, fs.ErrNotExist) {
			return usable, nil, err
		}
	}
	return usable, all, nil
}

// copyEpoch keeps a copy of the epoch in the log, if there is a valid one.
func copyEpoch(dir string, log *boltlog.Log) error {
	epoch, _ := Epoch(dir)
	if kept, _ := log.Get(epochKey); epoch == "" || epoch == string(kept) {
		return nil
	}
	return log.Set(epochKey, []byte(epoch))
}

// restoreEpoch rewrites an epoch file that is missing, invalid or truncated.
func restoreEpoch(dir string, log *boltlog.Log, repairs *damage.Repairs) error {
	path := filepath.Join(dir, epochFile)
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	kept, _ := log.Get(epochKey) // an error means that there is no copy
	epoch := strings.TrimSpace(string(text))
	switch valid := epochNumber(epoch) > 0; {
	case !valid && err == nil && len(kept) == 0:
		return damage.Errorf(path, "it does not contain an epoch")
	case epoch == string(kept), valid && !strings.HasPrefix(string(kept), epoch):
		return nil
	}
	if err := SetEpoch(dir, string(kept)); err != nil {
		return err
	}
	repairs.Add("%s was damaged and is rebuilt from the log", path)
	return nil
}
