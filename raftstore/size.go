package raftstore

import (
	"errors"
	"fmt"

	"slipway/api"
	"slipway/raftstore/codec"
	"slipway/raftstore/state"
)

// entryMax is the maximum size of a Raft entry in bytes, and so of a change. Larger ones would delay heartbeats.
const entryMax = 512 << 10

// errTooLarge is the cause of every error about the size of a change.
var errTooLarge = errors.New("too large for the log")

// TooLarge reports whether a change was refused because of its size. A retry would fail too.
func TooLarge(err error) bool { return errors.Is(err, errTooLarge) }

// CheckSize returns the error that Propose would return for a command that is too large for the log. So users get the
// error at once for commands that are proposed later.
func CheckSize(c state.Command) error {
	b, err := codec.Encode([]state.Entry{{Command: c}})
	if err != nil {
		return err
	}
	return checkEntrySize(c, len(b))
}

func checkEntrySize(c state.Command, size int) error {
	if size <= entryMax {
		return nil
	}
	what, remedy := "the change", "make it smaller"
	switch c := c.(type) {
	case state.CreateBuild:
		what, remedy = fmt.Sprintf("the build of app %q, with its manifest and its environment,", c.Build.App), lessForEach
	case state.CreateRelease:
		what, remedy = fmt.Sprintf(ofRelease, c.Release.App), lessForEach
	case state.EndBuild:
		if c.Release != nil {
			what, remedy = fmt.Sprintf(ofRelease, c.Release.App), lessForEach
		}
	case state.SetRoutes:
		what, remedy = fmt.Sprintf("the route table of app %q", c.App),
			"finish the upgrade of the rack, or run fewer copies"
	}
	return &api.Error{
		Code: api.CodeExhausted, Err: errTooLarge,
		Message: fmt.Sprintf("%s is %s large, the limit is %s; %s", what, api.Bytes(size), api.Bytes(entryMax), remedy),
	}
}

const (
	ofRelease   = "the release of app %q, with its manifest and what each service receives,"
	lessForEach = `shorten the longest values, and declare variables only where they are needed, by name and not by "*"`
)

// portions encodes an entry for the log: as a whole if it fits, or else in as many parts as its command can be split
// into. A part that is too large and cannot be split is refused; the other parts are still valid. A command with a
// request ID is never split, because it must be applied once.
func (s *Store) portions(e state.Entry) (out [][]byte, refused error) {
	b, err := s.encode([]state.Entry{e})
	if err == nil {
		err = checkEntrySize(e.Command, len(b))
	}
	if err == nil {
		return [][]byte{b}, nil
	}
	first, second, cut := codec.Halves(e.Command)
	if !cut || e.Request != "" || !TooLarge(err) {
		return nil, err
	}
	for _, half := range []state.Command{first, second} {
		e.Command = half
		parts, err := s.portions(e)
		out = append(out, parts...)
		if err != nil {
			refused = err
		}
	}
	return out, refused
}

// initialResult returns the result of an entry before its parts are applied. It has an error if there are no parts.
func initialResult(parts [][]byte, refused error) (r state.Result) {
	switch {
	case refused == nil:
	case len(parts) > 0:
		r.Dropped = []string{refused.Error()}
	default:
		if e, ok := errors.AsType[*api.Error](refused); ok {
			r.Err = e
		} else {
			r.Err = api.Errorf(api.CodeInternal, "%w", refused)
		}
	}
	return r
}

// mergeResult adds the result of a part to that of the parts before it.
func mergeResult(all *state.Result, r state.Result) {
	if all.Err == nil {
		all.Err = r.Err
	}
	all.Duplicate, all.Value = all.Duplicate || r.Duplicate, r.Value
	all.Dropped, all.Events = append(all.Dropped, r.Dropped...), append(all.Events, r.Events...)
	all.Changes.Merge(r.Changes)
}
