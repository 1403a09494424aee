package wal

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"

	"slipway/api"
)

// identity is what a server says about its WAL.
type identity struct {
	system   string
	path     path
	restored int // see parsePath
	flushed  lsn
}

func identify(ctx context.Context, conn *pgconn.PgConn) (identity, error) {
	said, err := pglogrepl.IdentifySystem(ctx, conn)
	id := identity{system: said.SystemID, flushed: said.XLogPos}
	if err != nil || said.Timeline == 1 {
		return id, err
	}
	file, err := pglogrepl.TimelineHistory(ctx, conn, said.Timeline)
	if err == nil {
		id.path, id.restored, err = parsePath(uint32(said.Timeline), string(file.Content))
	}
	return id, err
}

// brokenError means that a server cannot continue the newest history, although nobody has replaced its data.
type brokenError struct{ why string }

// Error implements error.
func (e brokenError) Error() string { return e.why }

// continued returns the newest history and its last run, if the server may continue them; nil if it has other data.
// Histories that began before replaced have ended.
func (c catalog) continued(id identity, replaced time.Time) (*history, *run, error) {
	if len(c) == 0 {
		return nil, nil, nil
	}
	h := c[len(c)-1]
	if h.system != id.system || !h.begun.After(replaced) || id.restored > len(h.path) {
		return nil, nil, nil
	}
	if len(id.path) < len(h.path) || !slices.Equal(id.path[:len(h.path)], h.path) {
		return nil, nil, brokenError{"the database is on another timeline than its archive"}
	}
	wal := runs(h.pieces, id.path)
	if len(wal) == 0 {
		return nil, nil, nil
	}
	last := wal[len(wal)-1]
	if last.end > id.flushed {
		return nil, nil, brokenError{"the database has less WAL than its archive"}
	}
	return h, last, nil
}

// resume lets a stream continue the newest history, or begin another one. A stream that continues first gets the last
// bytes of the archive again, which must be the same.
func (s *stream) resume(ctx context.Context, o origin) error {
	c, err := s.archive.read(ctx)
	if err != nil {
		return err
	}
	var h *history
	var last *run
	if !o.anew {
		if h, last, err = c.continued(s.server, o.replaced); err != nil {
			return err
		}
	}
	if h == nil {
		s.history, s.forks = c.nextHistory(o, s.server.system), s.server.path
		s.stored.at = s.server.flushed - s.server.flushed%s.segment
		return nil
	}
	s.history, s.forks, s.stored = h.id, s.server.path[len(h.path):], horizon{last.end, last.through}
	if len(last.parts) == 0 {
		return nil
	}
	p := last.parts[len(last.parts)-1]
	from := max(p.start, p.to-p.to%s.segment, p.to-min(p.to, pageSize)) // the slot holds no earlier segment
	s.overlap, err = s.archive.lastPiece(ctx, p, from)
	return err
}

// nextHistory returns the ID for a history that begins now.
func (c catalog) nextHistory(o origin, system string) string {
	begun := later(o.now, o.replaced.Add(time.Millisecond))
	if len(c) > 0 {
		begun = later(begun, c[len(c)-1].begun.Add(time.Millisecond))
	}
	return fmt.Sprintf(historyName, begun.UnixMilli(), system)
}

// lastPiece reads the last piece of a history from a position on. If it is damaged, nothing can continue it.
func (a archive) lastPiece(ctx context.Context, p part, from lsn) ([]byte, error) {
	p.from = p.start
	log, err := io.ReadAll(a.readRun(ctx, &run{parts: []part{p}}, from, p.to))
	if err != nil && (ctx.Err() != nil || api.CodeOf(err) == api.CodeUnavailable) {
		return nil, cmp.Or(ctx.Err(), err)
	} else if err != nil {
		return nil, brokenError{err.Error()}
	}
	return log, nil
}

// origin says where a stream begins.
type origin struct {
	now, replaced time.Time
	// anew means that it begins a history, because the last attempt ended with a brokenError.
	anew bool
}
