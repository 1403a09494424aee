package standbys

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"slipway/api"
	"slipway/server/data/helper"
	"slipway/server/steps/standbys"
	"slipway/server/term"
)

// askMax limits a question to a server, and orderMax any other order. That may wait for a checkpoint, or for replay.
// A write is not given up when it is late, because its session would stay on a stalled disk, and the next one too.
const (
	askMax   = 3 * time.Second
	hangMax  = time.Minute
	orderMax = 10 * time.Minute
)

// copies carries out orders for the copies of one database.
type copies struct {
	cfg Config
	// life ends the sessions. These stay open between questions, so that a server with too many clients still answers.
	life     context.Context
	mu       sync.Mutex
	sessions map[sessionKey]session
}

// sessionKey names a session. Writes have their own, for they may hang.
type sessionKey struct {
	process api.ProcessID
	writes  bool
}

type session struct {
	*pgconn.PgConn
	end context.CancelFunc
}

// carryOut carries out an order.
func (c *copies) carryOut(ctx context.Context, o standbys.Order) standbys.Answer {
	ctx, cancel := context.WithTimeout(ctx, orderMax)
	defer cancel()
	var a standbys.Answer
	var err error
	switch o.Kind {
	case standbys.Poll:
		a, err = c.poll(ctx, o)
	case standbys.Listen:
		a.Streams, err = c.listen(ctx, o)
	case standbys.Write:
		a.Fault, err = c.write(ctx, o)
	case standbys.Join:
		var login bytes.Buffer
		if err = helper.Shell(ctx, c.cfg.Agents, o.Primary, script("invite", o), nil, &login); err == nil {
			err = helper.Shell(ctx, c.cfg.Agents, o.Process, script("join", o), &login, nil)
		}
		exit, exited := errors.AsType[*helper.ExitError](err)
		a.Unfit = exited && exit.Code == exitUnfit
	default:
		a, err = c.run(ctx, o)
	}
	if err != nil {
		a.Problem = err.Error()
	}
	return a
}

// listen reports whether a standby streams from the primary, or is about to because it reaches o.Primary again.
func (c *copies) listen(ctx context.Context, o standbys.Order) (bool, error) {
	rows, err := c.ask(ctx, o, "SELECT 1 FROM pg_stat_wal_receiver WHERE status = 'streaming'")
	if err != nil || len(rows) > 0 || o.Primary == nil {
		return len(rows) > 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	knock := "timeout 1 pg_isready -q -U slipway_standby -h " + quote(o.Primary.Observed.Addr)
	return helper.Shell(ctx, c.cfg.Agents, o.Process, knock, nil, nil) == nil, nil
}

// functions has what role.sh calls for each kind of order.
var functions = map[standbys.Kind]string{
	standbys.Reach:      `pg_isready -q -t 3 -h "$primary"`,
	standbys.Lead:       "lead && timeline",
	standbys.Follow:     "follow && timeline",
	standbys.Fence:      "fence && timeline",
	standbys.Checkpoint: "sql -c CHECKPOINT",
	standbys.Examine:    "examine",
	standbys.Slots:      "slots",
	standbys.Inherit:    "inherit",
}

// run carries out an order with a script. What that writes ends with the timeline of the copy, if it is known.
func (c *copies) run(ctx context.Context, o standbys.Order) (a standbys.Answer, err error) {
	var out bytes.Buffer
	err = helper.Shell(ctx, c.cfg.Agents, o.Process, script(functions[o.Kind], o), nil, &out)
	numbers := []any{&a.Timeline}
	switch exit, ok := errors.AsType[*helper.ExitError](err); {
	case err == nil && o.Kind == standbys.Fence:
		if _, err := fmt.Fscan(&out, &a.Position, &a.Timeline); err != nil {
			return standbys.Answer{}, fmt.Errorf("read the position of the standby: %w", err)
		}
		return a, nil
	case err == nil && o.Kind == standbys.Examine:
		if _, err := fmt.Fscan(&out, &a.Fault, &a.Busy, &a.Cramped); err != nil {
			return standbys.Answer{}, fmt.Errorf("read what the standby has found: %w", err)
		}
		return a, nil
	case err == nil && o.Kind == standbys.Slots:
		numbers = []any{&a.Slots}
	case err == nil:
	case ok && exit.Code == exitNewer:
		numbers, err = []any{&a.Newer, &a.Timeline}, errors.New("it has newer roles")
	case ok && exit.Code == exitWasStandby:
		a.WasStandby, err = true, errors.New(api.ProblemForgotten)
	case ok && exit.Code == api.ExitWasPrimary:
		a.WasPrimary = true
	default:
		return a, err
	}
	_, _ = fmt.Fscan(&out, numbers...) // what is missing is not known
	return a, err
}

// pollQuery returns a row for each sender, and then one for the primary.
const pollQuery = `SELECT substr(application_name, 9), coalesce(flush_lsn - '0/0', 0), sync_priority > 0,
	coalesce(replay_lsn - '0/0', 0)
FROM pg_stat_replication WHERE usename = 'slipway_standby' AND application_name ~ '^slipway_[0-9]{1,9}$';
SELECT current_setting('synchronous_standby_names'), pg_current_wal_flush_lsn() - '0/0',
	current_setting('wal_level') = 'logical' AND current_setting('server_version_num')::int >= 160000,
	(SELECT count(*) FROM pg_replication_slots WHERE slot_type = 'logical' AND NOT temporary)`

func (c *copies) poll(ctx context.Context, o standbys.Order) (a standbys.Answer, err error) {
	rows, err := c.ask(ctx, o, pollQuery)
	for i, row := range rows {
		position, garbled := strconv.ParseUint(string(row[1]), 10, 64)
		err = errors.Join(err, garbled)
		if i == len(rows)-1 {
			a.Obeys, a.Position = string(row[0]) == waitsFor(o), standbys.Position(position)
			a.Logical = string(row[2]) == "t"
			a.Slots, _ = strconv.Atoi(string(row[3])) // without it, a switch still copies them
			break
		}
		number, garbled := strconv.ParseInt(string(row[0]), 10, 32)
		replayed, unread := strconv.ParseUint(string(row[3]), 10, 64)
		err = errors.Join(err, garbled, unread)
		a.Senders = append(a.Senders, standbys.Sender{
			Standby: int32(number), Flushed: standbys.Position(position), Replayed: standbys.Position(replayed),
			Sync: string(row[2]) == "t",
		})
	}
	return a, err
}

// writeQuery writes a block to the disk, as a table does that grows. Clones and rewinds leave out a file of that name.
//
// A write that hangs on the disk cannot be ended, and keeps its connection. So the next one from the same address waits
// for it on a lock, and gives up after standbys.WriteMax. Otherwise they would take the last connections.
const writeQuery = `SET LOCAL lock_timeout = '5s';` +
	`SELECT WHERE pg_advisory_xact_lock(hashtext('slipway'), hashtext(inet_client_addr()::text)) IS NULL;` +
	`COPY (SELECT WHERE false) TO PROGRAM ` +
	`'dd if=/dev/urandom of=pgsql_tmp.slipway.$$ bs=8k count=1 conv=fsync 2>/dev/null; ` +
	`code=$?; rm -f pgsql_tmp.slipway.$$; exit $code'`

// commitQuery commits, and returns where the WAL ended before. It does so only if some WAL is not on the disk yet, so
// an idle database adds nothing to its archive.
const commitQuery = `SELECT pg_current_wal_insert_lsn() - '0/0', txid_current()
WHERE pg_current_wal_insert_lsn() > pg_current_wal_flush_lsn()`

// write returns when the primary has written a block, and the WAL that it has now.
func (c *copies) write(ctx context.Context, o standbys.Order) (standbys.Fault, error) {
	const programFailed, stillLocked, flushEvery = "38000", "55P03", 100 * time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, hangMax)
	defer cancel()
	rows, err := c.ask(ctx, o, writeQuery+";"+commitQuery)
	if failed, ok := errors.AsType[*pgconn.PgError](err); ok {
		switch failed.Code {
		case programFailed:
			return standbys.Unwritable, nil
		case stillLocked:
			return standbys.Silent, nil
		}
	}
	if err != nil || len(rows) == 0 {
		return standbys.NoFault, err
	}
	goal, err := strconv.ParseUint(string(rows[0][0]), 10, 64)
	for err == nil && len(rows) > 0 {
		term.Sleep(ctx, flushEvery) // the question fails if ctx has ended
		rows, err = c.ask(ctx, o, fmt.Sprint("SELECT 1 WHERE pg_current_wal_flush_lsn() - '0/0' < ", goal))
	}
	return standbys.NoFault, err
}

// ask returns the rows of the statements of a query.
func (c *copies) ask(ctx context.Context, o standbys.Order, query string) (rows [][][]byte, err error) {
	key, limit := sessionKey{o.Process.ID, o.Kind == standbys.Write}, askMax
	if key.writes {
		limit = hangMax
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	s, err := c.session(ctx, key, o.Process)
	if err != nil {
		return nil, err
	}
	results, err := s.Exec(ctx, query).ReadAll()
	if err != nil {
		s.end()
		return nil, err
	}
	for _, r := range results {
		rows = append(rows, r.Rows...)
	}
	c.keep(key, s)
	return rows, nil
}

// session takes the session with a process, or opens one.
func (c *copies) session(ctx context.Context, key sessionKey, p *api.Process) (session, error) {
	c.mu.Lock()
	s, open := c.sessions[key]
	delete(c.sessions, key)
	c.mu.Unlock()
	if open {
		return s, nil
	}
	release, ok := c.cfg.Store.View().Release(p.Release)
	if !ok {
		return s, api.NotFound("release", string(p.Release), nil)
	}
	secrets, err := c.cfg.Secrets.Release(release)
	if err != nil {
		return s, err
	}
	login := helper.LoginOf(secrets.Services[p.Service].Env)
	login.Parameters = map[string]string{"role": "none", "statement_timeout": "0", "synchronous_commit": "local"}
	life, end := context.WithCancel(c.life)
	defer context.AfterFunc(ctx, end)()
	conn, err := helper.Postgres(life, c.cfg.Agents, p, login)
	if err != nil {
		end()
	}
	return session{conn, end}, err
}

// keep keeps a session for the next question, and ends those of processes that have ended.
func (c *copies) keep(key sessionKey, s session) {
	v := c.cfg.Store.View()
	c.mu.Lock()
	defer c.mu.Unlock()
	for other, open := range c.sessions {
		if p, ok := v.Process(other.process); other == key || !ok || !p.Live() {
			open.end()
			delete(c.sessions, other)
		}
	}
	c.sessions[key] = s
}
