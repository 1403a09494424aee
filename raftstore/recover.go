package raftstore

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/hashicorp/raft"

	"slipway/api"
	"slipway/internal/damage"
	"slipway/internal/durable"
	"slipway/raftstore/boltlog"
	"slipway/raftstore/codec"
	"slipway/raftstore/state"
)

// epochFile is the file with the epoch, next to the log.
const epochFile = "epoch"

// Member is a server as Raft knows it: a permanent ID, and the address for other servers.
type Member struct{ ID, Addr string }

func (m Member) soleVoter() raft.Configuration {
	return raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(m.ID), Address: raft.ServerAddress(m.Addr)}}}
}

// NewEpoch returns the epoch after previous, which is "" for the first of a rack. An epoch is a number that increases
// and a random part, "2-9f86d081884c7d65". Servers of one rack with different epochs have different histories and must
// not talk Raft to each other.
func NewEpoch(previous string) string {
	n := epochNumber(previous)
	random := make([]byte, 8)
	rand.Read(random)
	return fmt.Sprintf("%d-%s", n+1, hex.EncodeToString(random))
}

// NewerEpoch reports whether a was made after b. Error messages need it: the server with the older epoch must be
// emptied and join again.
func NewerEpoch(a, b string) bool { return epochNumber(a) > epochNumber(b) }

func epochNumber(epoch string) uint64 {
	head, _, _ := strings.Cut(epoch, "-")
	n, _ := strconv.ParseUint(head, 10, 64) // 0 for none
	return n
}

// Epoch reads the epoch of a directory (Config.Dir), "" if it has none.
func Epoch(dir string) (string, error) {
	b, err := os.ReadFile(filepath.Join(dir, epochFile))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("read epoch: %w", err)
	}
	epoch := strings.TrimSpace(string(b))
	if epochNumber(epoch) == 0 {
		return "", api.Errorf(api.CodeInternal,
			"read epoch: %s is damaged; it must hold the epoch of the other servers, or recover this one",
			filepath.Join(dir, epochFile))
	}
	return epoch, nil
}

// SetEpoch stores the epoch of a directory (Config.Dir) durably. A new server receives its epoch when it joins.
func SetEpoch(dir, epoch string) error {
	if epochNumber(epoch) == 0 {
		return api.Errorf(api.CodeInvalid, "set epoch: %q is not a valid epoch", epoch)
	}
	if err := durable.WriteFile(filepath.Join(dir, epochFile), []byte(epoch+"\n")); err != nil {
		return fmt.Errorf("epoch: %w", err)
	}
	return nil
}

// Recovered is the result of Recover.
type Recovered struct {
	Epoch string
	Index uint64 // of the last entry in the state
	Rack  string // name
	// SetAside is where the files of a damaged replica are now; "" if it was intact.
	SetAside string
}

// NewestEntry returns the term and the index of the newest entry that the server of dir has; zeros if it has none. Of
// two servers, the one with the higher term has the newer log, and with equal terms the one with the higher index. The
// server must not be running.
func NewestEntry(dir string) (term, index uint64, err error) {
	log, snaps, err := openSurvivor(dir)
	if err != nil {
		return 0, 0, err
	}
	defer log.Close()
	known, err := snaps.List()
	if err != nil {
		return 0, 0, fmt.Errorf("recover: list snapshots: %w", err)
	}
	if len(known) > 0 {
		term, index = known[0].Term, known[0].Index
	}
	last, err := log.LastIndex()
	if err != nil || last <= index {
		return term, index, err
	}
	var entry raft.Log
	err = log.GetLog(last, &entry)
	return entry.Term, entry.Index, err
}

// openSurvivor opens the log and the snapshots of a server that does not run.
func openSurvivor(dir string) (*boltlog.Log, *raft.FileSnapshotStore, error) {
	if !HasState(dir) {
		return nil, nil, api.Errorf(api.CodeNotFound,
			"%s holds no state of a rack; give the data directory of a server that survived", dir)
	}
	log, err := boltlog.Open(filepath.Join(dir, LogFile))
	if err != nil {
		return nil, nil, fmt.Errorf("recover (is slipwayd stopped?): %w", err)
	}
	snaps, err := raft.NewFileSnapshotStoreWithLogger(dir, snapshotsKept, raftLogger(nil))
	if err != nil {
		return nil, nil, errors.Join(fmt.Errorf("recover: open snapshots: %w", err), log.Close())
	}
	return log, snaps, nil
}

// Recover makes the server of dir (Config.Dir) the only voter of its rack, in a new epoch. So the lost servers cannot
// talk to it if they come back. It keeps everything in this directory that was acknowledged. If several servers have
// survived, use the one with the newest log (NewestEntry). The server must not be running. A call that was
// interrupted can be repeated. Of a damaged replica, it keeps all changes up to the first that cannot be read.
func Recover(dir string, self Member) (Recovered, error) {
	if err := finishSalvage(dir); err != nil {
		return Recovered{}, err
	}
	if err := Verify(dir, nil); damage.Of(err) != nil {
		return salvage(dir, self)
	} else if err != nil {
		return Recovered{}, fmt.Errorf("recover (is slipwayd stopped?): %w", err)
	}
	return recoverIntact(dir, self)
}

func recoverIntact(dir string, self Member) (Recovered, error) {
	var done Recovered
	log, snaps, err := openSurvivor(dir)
	if err != nil {
		return done, err
	}
	defer log.Close()
	last, err := log.LastIndex()
	if err != nil {
		return done, fmt.Errorf("recover: %w", err)
	}
	known, err := snaps.List()
	if err != nil {
		return done, fmt.Errorf("recover: list snapshots: %w", err)
	}
	if last == 0 && len(known) == 0 {
		return done, api.Errorf(api.CodeNotFound,
			"%s holds an empty log: this server never got the state of its rack; recover another one, or restore a backup", dir)
	}
	old, err := Epoch(dir)
	if err != nil {
		return done, err
	}
	done.Epoch = NewEpoch(old)
	if err := SetEpoch(dir, done.Epoch); err != nil { // first, so that everything after it is fenced
		return done, err
	}
	if err := copyEpoch(dir, log); err != nil {
		return done, err
	}
	conf := raft.DefaultConfig()
	conf.LocalID, conf.Logger = raft.ServerID(self.ID), raftLogger(nil)
	m := &replay{fsm: fsm{state: state.New(), publish: func(*state.View, []state.Result) {}}}
	_, transport := raft.NewInmemTransport(raft.ServerAddress(self.Addr))
	if err := raft.RecoverCluster(conf, m, log, log, snaps, transport, self.soleVoter()); err != nil {
		return done, fmt.Errorf("recover: %w", err)
	}
	if err := snapshotAfterGap(m, snaps, self, last); err != nil {
		return done, fmt.Errorf("recover: %w", err)
	}
	view := m.state.View()
	done.Index, done.Rack = view.Index(), view.Rack().Name
	return done, nil
}

// historyGap is how far the indexes of a rack jump when it continues from a survivor or a backup. Lost entries may
// have reached nodes and routers, which accept nothing older than what they have. All versions are made of indexes, so
// after the jump each version is higher than any before. Even at a million entries a second, a rack needs more than an
// hour for as many.
const historyGap = 1 << 32

// snapshotAfterGap stores the state again, at an index that was never used.
func snapshotAfterGap(m *replay, snaps *raft.FileSnapshotStore, self Member, last uint64) error {
	known, err := snaps.List()
	if err != nil {
		return fmt.Errorf("list snapshots: %w", err)
	}
	if len(known) == 0 {
		return api.Errorf(api.CodeInternal, "no snapshot was made")
	}
	snap, err := m.Snapshot()
	if err != nil {
		return err
	}
	_, transport := raft.NewInmemTransport(raft.ServerAddress(self.Addr))
	sink, err := snaps.Create(raft.SnapshotVersionMax, max(last, known[0].Index)+historyGap, known[0].Term,
		self.soleVoter(), 1, transport)
	if err != nil {
		return err
	}
	return snap.Persist(sink)
}

// replay is an fsm outside a running replica. An unknown entry is an error and does not end the program.
type replay struct {
	fsm
	err error
}

// Apply applies an entry, unless an earlier one was unknown.
func (r *replay) Apply(l *raft.Log) any {
	if _, err := codec.Decode(l.Data); err != nil && r.err == nil {
		r.err = fmt.Errorf("raft log %d: %w", l.Index, err)
	}
	if r.err != nil {
		return nil
	}
	return r.fsm.Apply(l)
}

// Snapshot returns an error if entries are missing from the state.
func (r *replay) Snapshot() (raft.FSMSnapshot, error) {
	if r.err != nil {
		return nil, r.err
	}
	return r.fsm.Snapshot()
}

// Restore replaces the state.
func (r *replay) Restore(in io.ReadCloser) error { return r.fsm.Restore(in) }
