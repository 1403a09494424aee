package state

import (
	"io"

	"slipway/api"
)

// State is what entries are applied to. It is not safe for concurrent use, but its views are.
type State struct {
	view   *View
	tx     uint64       // of the last change
	groups *eventGroups // of the events in view
	// Quiet means that nobody reads the events in results. Those that the state does not keep may then be left out.
	Quiet bool
}

// New returns an empty state.
func New() *State {
	return &State{view: newView(), groups: &eventGroups{}}
}

// View returns the current state. It copies nothing, and the view never changes.
func (s *State) View() *View { return s.view }

// Result is the result of an entry.
type Result struct {
	// Err is why the command was rejected; the state is then unchanged. nil if it was applied.
	Err *api.Error
	// Duplicate means that the request ID was known; this is the result of the first time.
	Duplicate bool
	// Dropped lists the parts of the command that were no longer valid, one sentence each.
	Dropped []string
	// Value is what the command returns, such as the ID of a new release.
	Value string
	// Changes are those of all entries that were applied together. Their results share them.
	Changes Changes
	Events  []api.Event
}

// Apply applies one entry to the state. It never panics: an invalid command is rejected. It is deterministic. Indexes
// must increase.
func (s *State) Apply(index uint64, e Entry) Result {
	s.tx++
	r, _ := s.apply(index, e, new(change), Changes{}, false)
	return r
}

// ApplyAll applies the entries of one Raft entry, in order. The effect is that of Apply for each of them, but the
// states in between cannot be read. So the entries share their copies of tables and their changes, which saves work.
func (s *State) ApplyAll(index uint64, entries []Entry) []Result {
	before, results := s.view, make([]Result, len(entries))
	s.tx++
	var all Changes
	c, last := new(change), new(change)
	for i, e := range entries {
		r, clean := s.apply(index, e, c, all, i > 0)
		if !clean {
			s.revert(before)
			all = s.applyEach(index, entries, results)
			break
		}
		results[i], all = r, r.Changes
		c, last = last, c // the state is in last; nobody reads the one before
	}
	for i := range results {
		results[i].Changes = all
	}
	return results
}

// revert goes back to an earlier view.
func (s *State) revert(to *View) {
	if s.view.lastEvent != to.lastEvent {
		s.groups = groupEvents(to)
	}
	s.view = to
}

// applyEach applies entries with separate copies of tables for each, and returns their changes.
func (s *State) applyEach(index uint64, entries []Entry, results []Result) (all Changes) {
	for i, e := range entries {
		results[i] = s.Apply(index, e)
		all.Merge(results[i].Changes)
	}
	return all
}

// apply applies an entry, and c then has the state. It adds its changes to those before. With joined, it writes to the
// same copies of tables as the entry before, whose state nobody can read. clean is false if it was rejected after it
// had written to them.
func (s *State) apply(index uint64, e Entry, c *change, before Changes, joined bool) (r Result, clean bool) {
	c.begin(s, index, e, before)
	if e.Request != "" {
		if o, known := c.Outcome(e.Request); known {
			s.view = &c.View
			return Result{Err: o.Err, Duplicate: true, Value: o.Value, Changes: before}, true
		}
	}
	err := e.Command.apply(c)
	if c.refused != nil {
		err = c.refused
	}
	if err != nil {
		if joined && c.wrote {
			return r, false
		}
		c.begin(s, index, e, before) // discard what a rejected command wrote before it failed
	}
	c.keepEvents(s.groups)
	if e.Request != "" {
		c.saveOutcome(e.Request, Outcome{At: e.At, Err: err, Value: c.value})
	}
	s.view = &c.View
	return Result{Err: err, Dropped: c.dropped, Value: c.value, Changes: c.changes, Events: c.happened}, true
}

// Decode reads a snapshot.
func Decode(r io.Reader) (*State, error) {
	v, err := decodeView(r, Formats())
	if err != nil {
		return nil, err
	}
	return &State{view: v, tx: 1, groups: groupEvents(v)}, nil
}
