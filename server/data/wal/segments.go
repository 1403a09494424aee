package wal

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"slipway/api"
)

// sendWAL puts the WAL that leads from a base backup to a point into a target. It returns where the last record begins
// that the point has.
func (a archive) sendWAL(ctx context.Context, r reach, p api.Point, into target) (last lsn, err error) {
	err = pipe(ctx, func(w io.Writer) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		end := lsn(cmp.Or(p.Position.LSN, math.MaxUint64))
		wal := a.readRun(ctx, r.run, r.base.start, end)
		files := &segments{out: tar.NewWriter(w), path: r.history.path, at: r.base.start, size: r.base.segment}
		var err error
		last, err = lastRecord(newRecords(io.TeeReader(wal, files), r.base.start, r.base.segment), r.base.end, p)
		if _, unreadable := errors.AsType[*fileError](err); unreadable {
			if p.Position.LSN != 0 || wal.through.Before(p.At) || last == 0 {
				return withLimit(err, r.base, wal.through)
			}
			err = nil // it has only what came later
		}
		return cmp.Or(err, files.close())
	}, func(in io.Reader) error {
		return into.shell(ctx, `cd "$PGDATA/pg_wal" && tar -xf - && cat >/dev/null`, in, nil)
	})
	return last, err
}

// withLimit adds to the error of a piece what can still be restored.
func withLimit(err error, b *base, through time.Time) error {
	if through.Before(b.ended) {
		return err
	}
	return fmt.Errorf("%w; the last time before it that can be restored is %s", err, api.FormatMoment(through))
}

// lastRecord returns where the last record of a point begins; 0 until the WAL has come to the end of the base backup.
// For a time it is the last commit, and not the record before the next one: DROP DATABASE removes its files earlier.
func lastRecord(in *records, baseEnd lsn, p api.Point) (last lsn, err error) {
	for {
		rec, err := in.next()
		switch {
		case errors.Is(err, io.EOF) && last == 0:
			return 0, invalid("the WAL does not have the marker of the base backup")
		case errors.Is(err, io.EOF):
			return last, nil
		case err != nil:
			return last, err
		case rec.end < baseEnd:
		case last == 0, p.Position.LSN != 0:
			last = rec.start
		case rec.commit.After(p.At):
			return last, nil
		case !rec.commit.IsZero():
			last = rec.start
		}
	}
}

// segments writes WAL as a tar archive of the files Postgres reads. It holds a segment in memory only if a timeline
// forks in it.
type segments struct {
	out      *tar.Writer
	path     path
	at, size lsn // of the present segment
	filled   lsn
	buf      []byte
}

// Write implements io.Writer.
func (s *segments) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		n := min(len(rest), int(s.size-s.filled))
		if err := s.add(rest[:n]); err != nil {
			return 0, err
		}
		rest = rest[n:]
		if s.filled += lsn(n); s.filled == s.size {
			if err := s.flush(); err != nil {
				return 0, err
			}
		}
	}
	return len(p), nil
}

// add takes bytes that fit the present segment.
func (s *segments) add(p []byte) error {
	timelines := s.timelines()
	if len(timelines) > 1 {
		s.buf = append(slices.Grow(s.buf, int(s.size-s.filled)), p...)
		return nil
	}
	if s.filled == 0 {
		if err := s.header(s.name(timelines[0]), int64(s.size)); err != nil {
			return err
		}
	}
	_, err := s.out.Write(p)
	return err
}

// timelines returns those that have a part of the present segment.
func (s *segments) timelines() []uint32 {
	timelines := []uint32{s.path.timelineAt(s.at)}
	for _, f := range s.path {
		if s.at < f.at && f.at < s.at+s.size {
			timelines = append(timelines, f.timeline)
		}
	}
	return timelines
}

func (s *segments) name(timeline uint32) string {
	return fmt.Sprintf("%08X%08X%08X", timeline, uint64(s.at>>32), uint64(s.at%(1<<32)/s.size))
}

// flush ends a segment. One with forks is written as Postgres has it: a file for each timeline, from its beginning to
// where that timeline ends. A restore may stop on any of them, and the restored server needs them all to send it.
func (s *segments) flush() error {
	if s.buf != nil {
		for _, timeline := range s.timelines() {
			end, _ := s.path.end(timeline) // it is on the path
			if err := s.file(s.name(timeline), bytes.TrimRight(s.buf[:min(end-s.at, s.size)], "\x00")); err != nil {
				return err
			}
		}
	}
	s.at, s.filled, s.buf = s.at+s.size, 0, nil
	return nil
}

func (s *segments) header(name string, size int64) error {
	return s.out.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: size, ModTime: time.Unix(postgresEpoch/1e6, 0)})
}

func (s *segments) file(name string, content []byte) error {
	if err := s.header(name, int64(len(content))); err != nil {
		return err
	}
	_, err := s.out.Write(content)
	return err
}

// close fills the last segment with zeros, and writes the history of each timeline.
func (s *segments) close() (err error) {
	zeros := make([]byte, 8*pageSize)
	for s.filled > 0 && err == nil {
		_, err = s.Write(zeros[:min(lsn(len(zeros)), s.size-s.filled)])
	}
	for i := range s.path {
		name, text := s.path[:i+1].file()
		err = cmp.Or(err, s.file(name, []byte(text)))
	}
	return cmp.Or(err, s.out.Close())
}
