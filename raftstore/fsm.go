package raftstore

import (
	"crypto/sha256"
	"fmt"
	"hash"
	"io"
	"os"

	"github.com/hashicorp/raft"

	"slipway/api"
	"slipway/raftstore/codec"
	"slipway/raftstore/state"
)

// fsm adapts the pure state to hashicorp/raft. Raft calls it from one goroutine.
type fsm struct {
	state   *state.State
	publish func(*state.View, []state.Result)
	// applying is hub.applying; may be nil.
	applying func() (quiet bool, done func())
	// restored receives a state that replaced the previous one; may be nil.
	restored func(*state.View)
	// raised receives the format of the rack when it has changed; may be nil.
	raised func(uint32)
	// schema decodes the entries; nil for that of this program.
	schema *codec.Schema
	// failed is set when an entry or a snapshot cannot be read. From then on nothing is applied and no snapshot is
	// made, although Raft continues to count entries as applied.
	failed failure
}

// Apply applies one Raft entry and returns []state.Result, or an error if this entry or an earlier one could not be
// read.
func (m *fsm) Apply(l *raft.Log) any {
	if err := m.failed.get(); err != nil {
		return err
	}
	d := m.schema
	if d == nil {
		d = codec.Current
	}
	entries, err := d.Decode(l.Data)
	if err != nil {
		err = fmt.Errorf("raft log %d: %w", l.Index, err)
		m.failed.set(err)
		return err
	}
	if m.applying != nil {
		quiet, done := m.applying()
		defer done()
		m.state.Quiet = quiet
	}
	before := m.state.View().Format()
	results := m.state.ApplyAll(l.Index, entries)
	if now := m.state.View().Format(); now > d.Newest {
		err := codec.Newer(fmt.Sprintf("the rack has format %d from here on, this program reads up to %d", now, d.Newest))
		err = fmt.Errorf("raft log %d: %w", l.Index, err)
		m.failed.set(err)
		return err
	}
	m.tellFormat(before)
	m.publish(m.state.View(), results)
	return results
}

// tellFormat calls raised if the format has changed.
func (m *fsm) tellFormat(before uint32) {
	if now := m.state.View().Format(); now != before && m.raised != nil {
		m.raised(now)
	}
}

// Snapshot captures the current view. Persist writes it.
func (m *fsm) Snapshot() (raft.FSMSnapshot, error) {
	if err := m.failed.get(); err != nil {
		return nil, err
	}
	return snapshot{m.state.View()}, nil
}

// Restore replaces the state with a snapshot.
func (m *fsm) Restore(r io.ReadCloser) error {
	defer r.Close()
	s, err := readSnapshot(r)
	if err == nil {
		err = m.failed.get()
	}
	if err != nil {
		if api.CodeOf(err) == api.CodeConflict { // its format is unknown here
			m.failed.set(err)
		}
		return fmt.Errorf("restore snapshot: %w", err)
	}
	if was, is := m.state.View().Index(), s.View().Index(); is < was {
		return fmt.Errorf("restore snapshot: it is of index %d, this replica has applied %d", is, was)
	}
	before := m.state.View().Format()
	m.state = s
	m.tellFormat(before)
	if m.restored != nil {
		m.restored(s.View())
	}
	return nil
}

// snapshot is a view that is being written to disk: its encoding, followed by the SHA-256 of it.
type snapshot struct{ view *state.View }

// Persist writes the snapshot.
func (s snapshot) Persist(sink raft.SnapshotSink) error {
	sum := sha256.New()
	err := s.view.Encode(io.MultiWriter(sink, sum))
	if err == nil {
		_, err = sink.Write(sum.Sum(nil))
	}
	if err != nil {
		sink.Cancel()
		return fmt.Errorf("write snapshot: %w", err)
	}
	return sink.Close()
}

// Release does nothing: a view holds no resources.
func (s snapshot) Release() {}

// readSnapshot checks the checksum and then decodes the snapshot. It copies the snapshot to a temporary file first,
// because nothing of a damaged one may become state.
func readSnapshot(r io.Reader) (*state.State, error) {
	f, err := os.CreateTemp("", "slipway-restore-*")
	if err != nil {
		return nil, err
	}
	defer os.Remove(f.Name())
	defer f.Close()
	n, err := io.Copy(f, r)
	if err != nil {
		return nil, err
	}
	if n < sha256.Size {
		return nil, fmt.Errorf("it has %d bytes, too few for its checksum", n)
	}
	if err := checkSum(f, n-sha256.Size); err != nil {
		return nil, err
	}
	return state.Decode(io.NewSectionReader(f, 0, n-sha256.Size))
}

// checkSum compares the SHA-256 of the first n bytes with the one that follows them.
func checkSum(f io.ReaderAt, n int64) error {
	var sum hash.Hash = sha256.New()
	if _, err := io.Copy(sum, io.NewSectionReader(f, 0, n)); err != nil {
		return err
	}
	want := make([]byte, sha256.Size)
	if _, err := f.ReadAt(want, n); err != nil {
		return err
	}
	if got := sum.Sum(nil); string(got) != string(want) {
		return fmt.Errorf("it is damaged: its checksum is %x, it says %x", got, want)
	}
	return nil
}
