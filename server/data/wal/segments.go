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
	"time"

	"slipway/api"
	"slipway/internal/panics"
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

// readAhead is how many pieces are fetched at a time, because they may come from the bucket.
const readAhead = 4

// runReader reads a part of a run.
type runReader struct {
	fetched <-chan chan fetched
	ended   func() error // says why fetched was closed early
	rest    []byte
	err     error
	// through is that of the last piece that could be read.
	through time.Time
}

type fetched struct {
	wal     []byte
	through time.Time
	err     error
}

// readRun returns a reader of the WAL between two positions. It works until ctx ends.
func (a archive) readRun(ctx context.Context, r *run, from, to lsn) *runReader {
	queue := make(chan chan fetched, readAhead)
	go func() {
		defer close(queue)
		defer panics.Recover(ctx)
		for _, p := range r.parts {
			if p.to <= from || p.from >= to {
				continue
			}
			result := make(chan fetched, 1)
			select {
			case queue <- result:
			case <-ctx.Done():
				return
			}
			go func() {
				var wal []byte
				err := panics.Catch(ctx, func() error {
					whole, err := a.getPiece(ctx, p.piece)
					if err == nil {
						wal = whole[max(p.from, from)-p.start : min(p.to, to)-p.start]
					}
					return err
				})
				result <- fetched{wal, p.through, err}
			}()
		}
	}()
	return &runReader{fetched: queue, ended: ctx.Err}
}

// Read implements io.Reader.
func (r *runReader) Read(p []byte) (int, error) {
	for len(r.rest) == 0 && r.err == nil {
		result, more := <-r.fetched
		if !more {
			r.err = cmp.Or(r.ended(), io.EOF)
			break
		}
		f := <-result
		r.rest, r.err = f.wal, f.err
		if f.err == nil {
			r.through = later(r.through, f.through)
		}
	}
	if len(r.rest) == 0 {
		return 0, r.err
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// segments writes WAL as a tar archive of the files that Postgres reads, without the zeros at their ends.
type segments struct {
	out      *tar.Writer
	path     path
	at, size lsn // of the segment in buf
	buf      []byte
}

// Write implements io.Writer.
func (s *segments) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		n := min(len(rest), int(s.size)-len(s.buf))
		if s.buf, rest = append(s.buf, rest[:n]...), rest[n:]; lsn(len(s.buf)) == s.size {
			if err := s.flush(); err != nil {
				return 0, err
			}
		}
	}
	return len(p), nil
}

// flush writes a segment as Postgres has it: a file for each timeline in it, from its beginning to where that timeline
// ends. A restore may stop on any of them, and the restored server needs them all to send the segment.
func (s *segments) flush() error {
	timelines := []uint32{s.path.timelineAt(s.at)}
	for _, f := range s.path {
		if s.at < f.at && f.at < s.at+s.size {
			timelines = append(timelines, f.timeline)
		}
	}
	for _, timeline := range timelines {
		end, _ := s.path.end(timeline) // it is on the path
		name := fmt.Sprintf("%08X%08X%08X", timeline, uint64(s.at>>32), uint64(s.at%(1<<32)/s.size))
		if err := s.file(name, bytes.TrimRight(s.buf[:min(end-s.at, lsn(len(s.buf)))], "\x00")); err != nil {
			return err
		}
	}
	s.at, s.buf = s.at+s.size, s.buf[:0]
	return nil
}

func (s *segments) file(name string, content []byte) error {
	header := tar.Header{Name: name, Mode: 0o600, Size: int64(len(content)), ModTime: time.Unix(postgresEpoch/1e6, 0)}
	if err := s.out.WriteHeader(&header); err != nil {
		return err
	}
	_, err := s.out.Write(content)
	return err
}

// close writes the last segment, and the history of each timeline.
func (s *segments) close() (err error) {
	if len(s.buf) > 0 {
		err = s.flush()
	}
	for i := range s.path {
		name, text := s.path[:i+1].file()
		err = cmp.Or(err, s.file(name, []byte(text)))
	}
	return cmp.Or(err, s.out.Close())
}
