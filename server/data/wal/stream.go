package wal

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"slipway/api"
	"slipway/server/panics"
)

const (
	// A piece is stored every pieceEvery if there is new WAL, and as soon as it is full.
	pieceEvery = 3 * time.Second
	// walGather is how long the node lets WAL add up. The buffers of its sockets must hold what is written in that time.
	walGather = 20 * time.Millisecond
	// senderTimeout is how long Postgres waits for the leader, also when it shuts down. It asks after half of that.
	senderTimeout = "20s"
	silenceMax    = 45 * time.Second
	// lagMax is how long the stream may go without reaching a position that the database has had.
	lagMax = 2 * time.Minute
)

// stream copies the WAL of a server into its archive. It confirms to the server only what the vault has.
type stream struct {
	flow
	db database
	settings
	server   identity
	timeline uint32 // the one that it copies, which may be an earlier one than that of the server
	// goals takes requests for run.
	goals chan goal

	// The rest belongs to run.
	conn    *pgconn.PgConn
	forks   path    // those that the vault does not have yet
	overlap []byte  // the bytes before stored that the server has yet to send
	stored  horizon // the end of the archive
	wal     packer  // what has arrived after that
	through time.Time
	// next is where the WAL of the server ended some time ago, and nextSince when that was heard; zero if it has arrived.
	next      horizon
	nextSince time.Time
	keepalive time.Time // the last one, by the clock of the server
	waiting   []goal
}

// goal asks for the WAL up to a horizon to be stored.
type goal struct {
	horizon
	stored chan struct{}
}

// errNextTimeline ends a stream that has copied the rest of an earlier timeline.
var errNextTimeline = errors.New("the timeline has ended")

// errStreamEnded is the error of a request to a stream that has ended.
var errStreamEnded = errors.New("the database has stopped to send its log")

// openStream connects to a server. The connection ends with ctx. If the vault is full, the error comes with a stream
// that has only its settings.
func openStream(ctx context.Context, a archive, db database, o origin) (s *stream, err error) {
	s = &stream{flow: flow{archive: a, done: make(chan struct{})}, db: db, goals: make(chan goal)}
	if s.settings, err = prepare(ctx, db); err != nil {
		return nil, err
	}
	if _, err := a.room(); err != nil { // or a database that is idle would seem to be archived
		return s, err
	}
	replication := map[string]string{"replication": "true", "wal_sender_timeout": senderTimeout}
	if s.conn, err = db.connect(ctx, parameters(replication)); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, queryMax)
	defer cancel()
	if s.server, err = identify(ctx, s.conn); err == nil {
		err = s.resume(ctx, o)
	}
	if err == nil {
		s.timeline, s.through = s.server.path.timelineAt(s.stored.at), s.stored.through
		err = pglogrepl.StartReplication(ctx, s.conn, slot, s.stored.at-lsn(len(s.overlap)),
			pglogrepl.StartReplicationOptions{Timeline: int32(s.timeline), Mode: pglogrepl.PhysicalReplication})
	}
	if err != nil {
		s.conn.Conn().Close()
		return nil, err
	}
	return s, nil
}

// message is data from the server, or the reason why there are no more.
type message struct {
	data []byte
	err  error
}

// run implements feed.
func (s *stream) run(ctx context.Context, report func(error)) error {
	defer close(s.done)
	defer s.conn.Conn().Close()
	messages := make(chan message, 4)
	panics.Go(ctx, func() { s.receive(messages) })
	tick := time.NewTicker(pieceEvery)
	defer tick.Stop()
	for heard := time.Now(); ; {
		var err error
		select {
		case <-ctx.Done():
			return ctx.Err()
		case g := <-s.goals:
			s.waiting = append(s.waiting, g)
		case m := <-messages:
			if heard, err = time.Now(), m.err; err != nil {
				return s.end(ctx, err)
			}
			err = s.handle(ctx, m.data)
		case <-tick.C:
			if time.Since(heard) > silenceMax && len(messages) == 0 {
				return s.end(ctx, fmt.Errorf("the database has sent nothing for %s", silenceMax))
			}
			err = s.storeNew(ctx)
		}
		if err == nil {
			err = s.meetGoals(ctx)
		}
		if err != nil {
			return err
		}
		s.judge(report)
	}
}

// receive reads messages until the connection or run ends. Only it reads the connection, and only run writes it.
func (s *stream) receive(to chan<- message) {
	for {
		var m message
		got, err := s.conn.Frontend().Receive()
		switch got := got.(type) {
		case nil:
			m.err = fmt.Errorf("the connection has ended: %w", err)
		case *pgproto3.CopyData:
			m.data = bytes.Clone(got.Data)
		case *pgproto3.CopyDone:
			m.err = errNextTimeline
		case *pgproto3.CommandComplete:
			m.err = errors.New("the database shuts down")
		case *pgproto3.ErrorResponse:
			const noFile = "58P01"
			m.err = pgconn.ErrorResponseToPgError(got)
			if got.Code == noFile {
				m.err = brokenError{"the database has removed WAL before the archive had it"}
			}
		default:
			continue
		}
		select {
		case to <- m:
		case <-s.done:
			return
		}
		if m.err != nil {
			return
		}
	}
}

// end stores what has arrived, and up to when that was all. It returns the cause, unless that fails.
func (s *stream) end(ctx context.Context, cause error) error {
	if s.wal.size > 0 || s.through.After(s.stored.through) {
		if err := s.store(ctx); err != nil {
			return err
		}
	}
	return cause
}

func (s *stream) received() lsn { return s.stored.at + s.wal.size }

// current reports whether the stream follows the WAL that the server writes now.
func (s *stream) current() bool { return len(s.overlap) == 0 && s.timeline == s.server.path.last() }

// justCaughtUp reports whether all WAL from before the stream began has arrived, but is not stored. Base backups and
// restore points wait for that, so it is stored without waiting for the next tick.
func (s *stream) justCaughtUp() bool {
	return s.current() && s.stored.at < s.server.flushed && s.received() >= s.server.flushed
}

func (s *stream) judge(report func(error)) {
	switch {
	case !s.current():
	case s.next.at != 0 && time.Since(s.nextSince) > lagMax:
		report(fmt.Errorf("the database writes WAL faster than the archive takes it, which is more than %s behind", lagMax))
	case s.next.at == 0 && s.stored.at >= s.server.flushed:
		report(nil)
	}
}

func (s *stream) handle(ctx context.Context, data []byte) error {
	switch {
	case len(data) > 0 && data[0] == pglogrepl.XLogDataByteID:
		x, err := pglogrepl.ParseXLogData(data[1:])
		if err == nil {
			err = s.accept(x)
		}
		if err != nil || !s.wal.full() && !s.justCaughtUp() {
			return err
		}
		return s.storeNew(ctx)
	case len(data) > 0 && data[0] == pglogrepl.PrimaryKeepaliveMessageByteID:
		k, err := pglogrepl.ParsePrimaryKeepaliveMessage(data[1:])
		if err != nil {
			return err
		}
		if err := checkClock(s.through, k.ServerTime); err != nil {
			return err
		}
		// A keepalive may overtake WAL that is about to be sent, but not that of the time of the one before.
		if s.current() && s.next.at == 0 && s.received() >= s.server.flushed {
			s.through = later(s.through, s.keepalive)
		}
		s.keepalive = k.ServerTime
		if s.wal.size == 0 {
			s.confirm(ctx)
			return nil
		}
		return s.storeNew(ctx) // a server that shuts down waits for this
	}
	return nil
}

// accept takes WAL from the server.
func (s *stream) accept(x pglogrepl.XLogData) error {
	if want := s.received() - lsn(len(s.overlap)); x.WALStart != want {
		return fmt.Errorf("the database has sent the WAL at %s instead of %s", x.WALStart, want)
	}
	if err := checkClock(s.through, x.ServerTime); err != nil {
		return err
	}
	n := min(len(s.overlap), len(x.WALData))
	if !bytes.Equal(x.WALData[:n], s.overlap[:n]) {
		return brokenError{"the database has other WAL than its archive"}
	}
	s.overlap = s.overlap[n:]
	s.wal.add(x.WALData[n:])
	if !s.current() {
		return nil
	}
	if s.received() >= x.ServerWALEnd || s.next.at == 0 {
		s.next, s.nextSince = horizon{x.ServerWALEnd, x.ServerTime}, time.Now()
	}
	if s.received() >= s.next.at {
		s.through, s.next = later(s.through, s.next.through), horizon{}
	}
	return nil
}

func (s *stream) storeNew(ctx context.Context) error {
	if s.wal.size == 0 {
		return nil
	}
	if err := s.store(ctx); err != nil {
		return err
	}
	s.confirm(ctx)
	return nil
}

// store stores what has arrived as a piece, which may be empty.
func (s *stream) store(ctx context.Context) error {
	for ; len(s.forks) > 0; s.forks = s.forks[1:] {
		if err := s.archive.put(ctx, s.history, s.forks[0].name(), nil); err != nil {
			return err
		}
	}
	p := piece{timeline: s.timeline, start: s.stored.at, end: s.received(), through: s.through}
	if err := s.archive.putPacked(ctx, s.history, p, &s.wal); err != nil {
		return err
	}
	s.stored, s.wal = (horizon{p.end, p.through}), packer{}
	return nil
}

// confirm tells the server that it may remove what the vault has.
func (s *stream) confirm(ctx context.Context) {
	at := s.stored.at - lsn(len(s.overlap))
	// If this fails, so does receive, which knows the reason.
	_ = pglogrepl.SendStandbyStatusUpdate(ctx, s.conn, pglogrepl.StandbyStatusUpdate{WALWritePosition: at})
}

// meetGoals stores the WAL if somebody waits for what has arrived.
func (s *stream) meetGoals(ctx context.Context) error {
	arrived := func(g goal) bool { return s.current() && g.at <= s.received() }
	if !slices.ContainsFunc(s.waiting, arrived) {
		return nil
	}
	for _, g := range s.waiting {
		if arrived(g) {
			s.through = later(s.through, g.through)
		}
	}
	news := s.wal.size > 0
	if err := s.store(ctx); err != nil {
		return err
	}
	s.waiting = slices.DeleteFunc(s.waiting, func(g goal) bool {
		if arrived(g) {
			close(g.stored)
		}
		return arrived(g)
	})
	if news { // an idle server that keeps hearing from the leader sends no keepalives, and would seem dead
		s.confirm(ctx)
	}
	return nil
}

// await waits until the vault has the WAL up to a horizon.
func (s *stream) await(ctx context.Context, h horizon) error {
	g := goal{h, make(chan struct{})}
	for ask := s.goals; ; ask = nil {
		select {
		case ask <- g:
		case <-g.stored:
			return nil
		case <-s.done:
			return errStreamEnded
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// catchUp implements feed.
func (s *stream) catchUp(ctx context.Context) error {
	h, err := present(ctx, s.db)
	if err != nil {
		return err
	}
	return s.await(ctx, h)
}

// mark writes a restore point, and waits until the vault has it.
func (s *stream) mark(ctx context.Context, name string) (horizon, error) {
	h, err := mark(ctx, s.db, name)
	if err != nil {
		return h, fmt.Errorf("write a restore point: %w", err)
	}
	return h, s.await(ctx, h)
}

// restorePoint implements feed.
func (s *stream) restorePoint(ctx context.Context, name string) (api.Position, time.Time, error) {
	h, err := s.mark(ctx, name)
	return api.Position{History: s.history, Timeline: s.timeline, LSN: uint64(h.at)}, h.through, err
}
