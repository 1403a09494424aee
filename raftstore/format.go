package raftstore

import (
	"fmt"
	"sync/atomic"

	"slipway/api"
	"slipway/raftstore/codec"
	"slipway/raftstore/state"
)

// formatKey is the stable value with the newest format that this replica has applied. An older program does not start
// with it, and so takes no part in elections.
var formatKey = []byte("SlipwayFormat")

// checkFormat returns an error if this program cannot read the directory.
func (s *Store) checkFormat() error {
	n, err := s.log.GetUint64(formatKey)
	if err != nil || n <= uint64(s.cfg.schema.Newest) { // an error means that the format was never raised
		return nil
	}
	return api.Errorf(api.CodeConflict,
		"the rack has format %d since its upgrade was finished, this program reads up to %d; install the newer version of slipway again, or go back for good with a backup from before the upgrade: slipwayd restore", n, s.cfg.schema.Newest)
}

// keepFormat stores the format of the rack on disk.
func (s *Store) keepFormat(format uint32) {
	if format <= state.FormatFirst {
		return
	}
	if err := s.log.SetUint64(formatKey, uint64(format)); err != nil {
		s.cfg.Log.Warn("format of the rack not noted", "format", format, "err", err) // the log has it as well
	}
}

// encode writes entries as one Raft entry, in the format of the rack. Commands enter the log only here. What a server
// could not read is refused, or left out if machines only report it. The format of the view may be outdated, but then
// it is lower, which is safe.
func (s *Store) encode(entries []state.Entry) ([]byte, error) {
	d, v := s.cfg.schema, s.View()
	if v.Format() == d.Newest {
		return d.EncodeFor(d.Newest, entries)
	}
	for i, e := range entries {
		format, what := d.Needs(e.Command)
		if format <= v.Format() {
			continue
		}
		if !codec.Reported(e.Command) && !codec.Stops(e.Command) || d.Kinds[e.Command.Type()].Since > v.Format() {
			return nil, tooNew(v, what, format)
		}
		low, err := codec.Lowered(e.Command, v.Format())
		if err != nil {
			return nil, fmt.Errorf("encode command %s: %w", e.Command.Type(), err)
		}
		entries = append([]state.Entry(nil), entries...)
		entries[i].Command = low
	}
	return d.EncodeFor(v.Format(), entries)
}

// tooNew returns the error for a command that needs a newer format than the rack has.
func tooNew(v *state.View, what string, format uint32) error {
	if behind := v.ServersBehind(format); len(behind) > 0 {
		return state.TooOld(behind, format)
	}
	return api.Errorf(api.CodeConflict,
		"%s needs format %d, and the rack has %d: all servers are new, so finish the upgrade: slipway rack upgrade --finish",
		what, format, v.Format())
}

// failure is the reason why an fsm has stopped; it is set once.
type failure struct{ err atomic.Pointer[error] }

func (f *failure) set(err error) { f.err.CompareAndSwap(nil, &err) }

func (f *failure) get() error {
	if err := f.err.Load(); err != nil {
		return *err
	}
	return nil
}

// stopped returns the error for all requests after a replica has found something that it cannot read. Its state is
// outdated and no longer changes.
func stopped(err error) error {
	return api.Errorf(api.CodeUnavailable, "this server takes no further part in the rack: %w", err)
}
