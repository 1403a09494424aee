package wal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"

	"slipway/api"
	"slipway/server/data/helper"
	"slipway/server/term"
)

// database is the process of a server.
type database interface {
	// connect logs in to Postgres as the owner, with parameters of the session. The connection ends with ctx.
	connect(ctx context.Context, parameters map[string]string) (*pgconn.PgConn, error)
	shell(ctx context.Context, script string, in io.Reader, out io.Writer) error
}

// process is a database on a node.
type process struct {
	agents helper.Agents
	*api.Process
	login helper.Login
}

func (p process) connect(ctx context.Context, parameters map[string]string) (*pgconn.PgConn, error) {
	p.login.Parameters = parameters
	if parameters["replication"] == "true" {
		p.login.Gather = walGather
	}
	return helper.Postgres(ctx, p.agents, p.Process, p.login)
}

func (p process) shell(ctx context.Context, script string, in io.Reader, out io.Writer) error {
	return helper.Shell(ctx, p.agents, p.Process, script, in, out)
}

// slot is the name of the replication slot of the archive, and of its sessions.
const slot = "slipway_archive"

// queryMax limits a few statements, with their login.
const queryMax = time.Minute

// parameters returns those of a session. They undo what the app may have set for its role. A commit does not wait for
// standbys.
func parameters(more map[string]string) map[string]string {
	all := map[string]string{
		"application_name": slot, "search_path": "pg_catalog", "synchronous_commit": "local", "statement_timeout": "0",
		"default_transaction_read_only": "off", "standard_conforming_strings": "on",
	}
	maps.Copy(all, more)
	return all
}

// query runs a statement and returns its first row; nil for none.
type query func(sql string, args ...string) ([]string, error)

// withSQL opens a session for a few statements. None stays open, because it would take one from the app.
func withSQL(ctx context.Context, db database, use func(query) error) error {
	ctx, cancel := context.WithTimeout(ctx, queryMax)
	defer cancel()
	conn, err := db.connect(ctx, parameters(nil))
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	return use(func(sql string, args ...string) (row []string, err error) {
		for i, arg := range args { // a session beside a full server takes no parameters
			sql = strings.ReplaceAll(sql, fmt.Sprint("$", i+1), "'"+strings.ReplaceAll(arg, "'", "''")+"'")
		}
		results, err := conn.Exec(ctx, sql).ReadAll()
		if len(results) > 0 && len(results[0].Rows) > 0 {
			for _, value := range results[0].Rows[0] {
				row = append(row, string(value))
			}
		}
		return row, err
	})
}

// errOld is the error of a server that cannot limit its slots.
const errOld = unsupportedError("it needs Postgres 13 or later")

// settings are what the archive needs to know about a server.
type settings struct {
	segment lsn
	held    api.Bytes // the limit of its slots
}

// prepare gives a server the slot, and a limit for what slots hold. It needs no restart.
func prepare(ctx context.Context, db database) (s settings, err error) {
	err = withSQL(ctx, db, func(q query) error {
		row, err := q(`SELECT pg_size_bytes(current_setting('wal_segment_size')),
			pg_size_bytes(current_setting('max_slot_wal_keep_size', true))`)
		if err != nil {
			return err
		}
		var segment, held int64
		if n, _ := fmt.Sscan(strings.Join(row, " "), &segment, &held); n < 2 {
			return errOld
		}
		s.segment = lsn(segment)
		// On a full disk the limit cannot be written, and the old one stays until the next attempt.
		if s.held, err = limitSlots(ctx, db, q, api.Bytes(held)); err != nil && held < 0 {
			return fmt.Errorf("limit the WAL that it keeps: %w", err)
		}
		if err := dropSlot(ctx, q, "wal_status = 'lost'"); err != nil {
			return err
		}
		_, err = q(`SELECT pg_create_physical_replication_slot($1::name, true)
			WHERE NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = $1::name)`, slot)
		return err
	})
	return s, err
}

// dropSlot ends the session that uses the slot, such as that of an earlier leader. Then it drops the slot, if a
// condition holds for it.
func dropSlot(ctx context.Context, q query, condition string) error {
	const mine = " FROM pg_replication_slots WHERE slot_name = $1 AND "
	for {
		row, err := q("SELECT pg_terminate_backend(active_pid)"+mine+"active", slot)
		if err != nil {
			return err
		}
		if row == nil {
			_, err = q("SELECT pg_drop_replication_slot(slot_name)"+mine+condition, slot)
			return err
		}
		term.Sleep(ctx, 50*time.Millisecond) // the next query fails if ctx has ended
	}
}

// release drops the slot, so that the server keeps no WAL for the archive.
func release(ctx context.Context, db database) error {
	return withSQL(ctx, db, func(q query) error { return dropSlot(ctx, q, "true") })
}

// horizon is a position of the WAL, and a time at which no commit was after it.
type horizon struct {
	at      lsn
	through time.Time
}

const clock = "(extract(epoch FROM clock_timestamp()) * 1000)::bigint"

// present returns the end of the WAL of a server. It writes nothing.
func present(ctx context.Context, db database) (horizon, error) {
	return askHorizon(ctx, db, "SELECT pg_current_wal_flush_lsn(), "+clock)
}

// mark writes a restore point, and returns where it ends. The ID of a transaction makes its commit flush the WAL.
func mark(ctx context.Context, db database, name string) (horizon, error) {
	return askHorizon(ctx, db, "SELECT pg_create_restore_point($1), "+clock+", txid_current()", name)
}

func askHorizon(ctx context.Context, db database, sql string, args ...string) (h horizon, err error) {
	err = withSQL(ctx, db, func(q query) error {
		row, err := q(sql, args...)
		if err != nil || len(row) < 2 {
			return cmp.Or(err, errors.New("the database does not say where its WAL ends"))
		}
		at, bad := pglogrepl.ParseLSN(row[0])
		through, err := strconv.ParseInt(row[1], 10, 64)
		h = horizon{at, time.UnixMilli(through).UTC()}
		return errors.Join(bad, err)
	})
	return h, err
}
