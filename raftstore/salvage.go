package raftstore

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"slipway/api"
	"slipway/internal/damage"
	"slipway/internal/durable"
	"slipway/raftstore/boltlog"
	"slipway/raftstore/state"
)

// salvagedSuffix is appended to the name of a replica's directory while its replacement is being written.
const salvagedSuffix = ".salvaged"

// salvage is Recover for a damaged replica. It writes a new one with the state that can still be read, and sets the
// whole damaged directory aside.
func salvage(dir string, self Member) (Recovered, error) {
	v, newest, err := readableState(dir)
	if err != nil {
		return Recovered{}, fmt.Errorf("recover: %w", err)
	}
	if v.Rack().ClusterID == "" {
		return Recovered{}, api.Errorf(api.CodeNotFound, "nothing of the rack's state can be read from %s; "+
			"restore a backup with slipwayd restore, see docs/reference/recover.md", dir)
	}
	var encoded bytes.Buffer
	if err := v.Encode(&encoded); err != nil {
		return Recovered{}, fmt.Errorf("recover: %w", err)
	}
	old, _ := Epoch(dir) // it may be damaged too; the new one differs in any case
	done := Recovered{Epoch: NewEpoch(old), Index: v.Index(), Rack: v.Rack().Name, SetAside: dir + damage.Suffix}
	if err := os.RemoveAll(dir + salvagedSuffix); err != nil {
		return done, fmt.Errorf("recover: %w", err)
	}
	if err := stageRaft(dir+salvagedSuffix, self, done.Epoch, newest, &encoded); err != nil {
		return done, err
	}
	if err := damage.SetAside(dir); err != nil {
		return done, err
	}
	return done, finishSalvage(dir)
}

// finishSalvage puts the new replica in place, once the damaged one has been set aside.
func finishSalvage(dir string) error {
	if exists(dir) || !exists(dir+salvagedSuffix) {
		return nil
	}
	if err := os.Rename(dir+salvagedSuffix, dir); err != nil {
		return fmt.Errorf("recover: %w", err)
	}
	return durable.SyncDir(filepath.Dir(dir))
}

// readableState applies the entries that follow the newest usable snapshot, up to the first one that is lost. It also
// returns the highest index and term of which there is any trace.
func readableState(dir string) (v *state.View, newest BackupInfo, err error) {
	from, broken, err := newestUsable(dir)
	if err != nil {
		return nil, newest, err
	}
	m := &replay{fsm: fsm{state: state.New(), publish: func(*state.View, []state.Result) {}}}
	if from.path != "" {
		content, err := os.Open(filepath.Join(from.path, "state.bin"))
		if err == nil {
			err = m.Restore(content)
		}
		if err != nil {
			return nil, newest, err
		}
	}
	entries, err := boltlog.Salvage(filepath.Join(dir, LogFile))
	if err != nil {
		return nil, newest, err
	}
	for index, term := from.index+1, from.term; ; index++ {
		entry, ok := entries[index]
		if !ok || entry.Term < term || !wellFormed(&entry) {
			break
		}
		term = entry.Term
		newest.Term = term
		if entry.Type == raft.LogCommand {
			m.Apply(&entry)
		}
	}
	for index := range entries {
		newest.Index = max(newest.Index, index)
	}
	for _, s := range append(broken, from) {
		newest.Index, newest.Term = max(newest.Index, s.index), max(newest.Term, s.term)
	}
	return m.state.View(), newest, m.err
}
