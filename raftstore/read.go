package raftstore

import (
	"fmt"
	"path/filepath"

	"github.com/hashicorp/raft"

	"slipway/api"
	"slipway/raftstore/boltlog"
	"slipway/raftstore/state"
)

// ReadSnapshot reads the newest snapshot of a directory (Config.Dir) without starting a replica.
// Entries after it are left out.
func ReadSnapshot(dir string) (*state.View, error) {
	m := &fsm{state: state.New(), publish: func(*state.View, []state.Result) {}}
	if _, err := restoreNewest(dir, m); err != nil {
		return nil, err
	}
	return m.state.View(), nil
}

// restoreNewest restores the newest snapshot of a directory, and returns its index.
func restoreNewest(dir string, m *fsm) (uint64, error) {
	snaps, err := raft.NewFileSnapshotStoreWithLogger(dir, snapshotsKept, raftLogger(nil))
	if err != nil {
		return 0, fmt.Errorf("open snapshots: %w", err)
	}
	list, err := snaps.List()
	if err != nil {
		return 0, fmt.Errorf("list snapshots: %w", err)
	}
	if len(list) == 0 {
		return 0, api.Errorf(api.CodeNotFound, "%s holds no snapshot", dir)
	}
	_, r, err := snaps.Open(list[0].ID)
	if err != nil {
		return 0, fmt.Errorf("open snapshot %s: %w", list[0].ID, err)
	}
	if err := m.Restore(r); err != nil { // closes it
		return 0, fmt.Errorf("read snapshot %s: %w", list[0].ID, err)
	}
	return list[0].Index, nil
}

// ReadState reads the state of a directory (Config.Dir) whose replica does not run: its newest snapshot and all entries
// after it. The last of these may not be committed. A replica that starts applies none before it hears from a leader.
func ReadState(dir string) (*state.View, error) {
	m := &replay{fsm: fsm{state: state.New(), publish: func(*state.View, []state.Result) {}}}
	index, err := restoreNewest(dir, &m.fsm)
	if err != nil && api.CodeOf(err) != api.CodeNotFound {
		return nil, err
	}
	log, err := boltlog.Open(filepath.Join(dir, LogFile))
	if err != nil {
		return nil, err
	}
	defer log.Close()
	last, err := log.LastIndex()
	for index++; index <= last && err == nil; index++ {
		var entry raft.Log
		if err = log.GetLog(index, &entry); err == nil && entry.Type == raft.LogCommand {
			m.Apply(&entry)
			err = m.err
		}
	}
	if err != nil {
		return nil, fmt.Errorf("read the log in %s: %w", dir, err)
	}
	return m.state.View(), nil
}
