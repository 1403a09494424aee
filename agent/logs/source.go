package logs

import (
	"context"
	"errors"
	"fmt"
	"io"

	"slipway/api"
	"slipway/api/search"
	"slipway/runtime/logfmt"
)

// source is one log of one process, and what a query wants of it.
type source struct {
	process process
	system  bool
	reader  *logfmt.Reader
	search  *search.Pattern
	after   uint64        // skip lines up to this number
	over    bool          // the query wants no more of it
	exact   bool          // the query wants the bytes of this log, and its end
	ready   []api.LogLine // were read but not sent yet
	before  []api.LogLine // the last lines that do not match, at most LogQuery.Near
	near    int           // how many lines after the last match are still wanted
}

// start moves to the first line that a query may want.
func (s *source) start(ctx context.Context, q *api.LogQuery, dir string) error {
	since, mark, known := q.Since, api.LogMark{}, false
	if mark, known = q.After[api.LogName(s.process.ID, s.system)]; known {
		since, s.after = mark.At, mark.Seq
	}
	if !since.IsZero() {
		if err := s.reader.SeekTime(since); err != nil && !errors.Is(err, io.EOF) {
			return s.failed(err)
		}
	}
	if q.Last == 0 || known {
		return nil
	}
	return s.failed(s.seekLast(ctx, q, dir))
}

func (s *source) failed(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("log of process %s: %w", s.process.ID, err)
}

// seekLast moves to the last lines that match, at most q.Last. It reads the newest segments first, and no more of them
// than it needs.
func (s *source) seekLast(ctx context.Context, q *api.LogQuery, dir string) error {
	segments, err := logfmt.Segments(dir)
	if err != nil {
		return err
	}
	first, end := s.reader.Seq(), logfmt.Finished
	var found []uint64
	for i := len(segments) - 1; i >= 0 && end > first && len(found) < q.Last; i-- {
		if err := s.reader.SeekSeq(max(segments[i], first)); err != nil {
			return err
		}
		var here []uint64
		for {
			e, ok, err := s.find(ctx, q)
			if err != nil {
				return err
			}
			if !ok || e.Seq >= end {
				break
			}
			if e.Stream != logfmt.Dropped {
				here = append(here, e.Seq)
			}
		}
		found, end = append(here, found...), segments[i]
	}
	if s.over = len(found) == 0 && !q.Follow; s.over {
		return nil
	}
	if len(found) > 0 {
		at := found[max(0, len(found)-q.Last)]
		first = max(first, at-min(at-1, uint64(q.Near)))
	}
	s.over = false
	return s.reader.SeekSeq(first)
}

// find returns the next entry that matches, or stands for missing ones.
func (s *source) find(ctx context.Context, q *api.LogQuery) (e logfmt.Entry, ok bool, err error) {
	for ctx.Err() == nil {
		e, err = s.reader.NextFound(s.search.Find, 0)
		switch {
		case errors.Is(err, io.EOF):
			return e, false, nil
		case err != nil:
			return e, false, err
		case e.Stream == logfmt.Dropped || s.selects(&e) && !late(&e, q):
			return e, true, nil
		case late(&e, q):
			return e, false, nil
		}
	}
	return e, false, ctx.Err()
}

// selects reports whether an entry has the text and the level that the query asks for.
func (s *source) selects(e *logfmt.Entry) bool {
	return s.search.Selects(e.Text, !s.system && e.Stream == logfmt.Stderr)
}

// late reports whether an entry is newer than what a query wants.
func late(e *logfmt.Entry, q *api.LogQuery) bool { return !q.Until.IsZero() && e.Time.After(q.Until) }

// advance reads until a line is ready, if there is one.
func (s *source) advance(ctx context.Context, q *api.LogQuery) error {
	for len(s.ready) == 0 && !s.over && ctx.Err() == nil {
		find := s.search.Find
		if s.near > 0 {
			find = func([]byte) int { return 0 }
		}
		e, err := s.reader.NextFound(find, q.Near)
		switch {
		case errors.Is(err, io.EOF) && s.exact && s.reader.Ended():
			s.over = true
			s.ready = append(s.ready,
				api.LogLine{App: s.process.App, Process: s.process.ID, Task: s.process.Task, Stream: "system", End: true})
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return s.failed(err)
		case e.Seq <= s.after:
			continue
		case e.Stream == logfmt.Dropped:
			s.ready = append(s.ready, s.line(&e))
		case late(&e, q):
			s.over = true
		case s.selects(&e):
			s.ready = append(append(s.ready, s.before...), s.line(&e))
			s.before, s.near = nil, q.Near
		case s.near > 0:
			s.near--
			s.ready = append(s.ready, s.line(&e))
			s.ready[0].Near = true
		case q.Near > 0:
			l := s.line(&e)
			l.Near = true
			s.before = append(s.before[max(0, len(s.before)+1-q.Near):], l)
		}
	}
	return nil
}

// line describes an entry.
func (s *source) line(e *logfmt.Entry) api.LogLine {
	l := api.LogLine{
		At: e.Time, App: s.process.App, Service: s.process.Service, Process: s.process.ID,
		Release: s.process.Release, Stream: e.Stream.String(), Text: string(e.Text), Seq: e.Seq, Task: s.process.Task,
	}
	switch {
	case e.Stream == logfmt.Dropped:
		l.Stream, l.Dropped = "system", int(e.Missing)
		l.Text = fmt.Sprintf("%d lines are missing here", e.Missing)
	case s.system:
		l.Stream = "system"
	case s.exact && e.Partial:
		l.Text, l.Bytes = "", api.Binary(e.Text)
	case s.exact:
		l.Text, l.Bytes = "", api.Binary(e.Text)+"\n"
	}
	return l
}
