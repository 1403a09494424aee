package wal

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/server/blobs/vault"
	"slipway/server/data/helper"
)

var (
	programs = flag.String("postgres", "/usr/lib/postgresql/15/bin", "the directory with the programs of Postgres")
)

// server is a data directory on this machine, and a Postgres that may run on it. It listens only on its socket.
type server struct {
	t        *testing.T
	dir      string
	password string
}

func newServer(t *testing.T) *server {
	t.Helper()
	need.Root(t)
	need.Program(t, filepath.Join(*programs, "postgres"))
	dir, err := os.MkdirTemp("", "slipway-wal-")
	if err != nil {
		t.Fatal(err)
	}
	s := &server{t, dir, "secret"}
	t.Cleanup(func() {
		_ = s.shell(context.Background(), asOwner+"owner pg_ctl stop -m immediate", nil, nil) // it may not run
		os.RemoveAll(dir)
	})
	s.must(`chown postgres "$PGHOST"`)
	return s
}

const asOwner = `owner() { program=$(command -v "$1"); shift; su -s /bin/sh -c 'exec "$0" "$@"' -- postgres "$program" "$@"; }
`

// initialised returns a new server that runs. Its segments are small, so that tests cross many of them.
func initialised(t *testing.T) *server {
	s := newServer(t)
	s.must(`owner initdb -U app -A trust --no-sync --wal-segsize=1 --no-locale
		printf '%s\n' 'fsync = off' 'max_prepared_transactions = 2' 'shared_buffers = 16MB' >>"$PGDATA/postgresql.conf"`)
	return s.start()
}

func (s *server) start() *server {
	s.t.Helper()
	s.must(`owner pg_ctl start -l "$PGHOST/log" -o "-k $PGHOST -c listen_addresses=" || { tail "$PGHOST/log" >&2; exit 1; }`)
	return s
}

func (s *server) stop(mode string) { s.t.Helper(); s.must("owner pg_ctl stop -t 15 -m " + mode) }

func (s *server) connect(ctx context.Context, parameters map[string]string) (*pgconn.PgConn, error) {
	cfg, err := pgconn.ParseConfig("user=app dbname=postgres host=" + s.dir)
	if err != nil {
		return nil, err
	}
	maps.Copy(cfg.RuntimeParams, parameters)
	conn, err := pgconn.ConnectConfig(ctx, cfg)
	if err == nil {
		context.AfterFunc(ctx, func() { conn.Conn().Close() })
	}
	return conn, err
}

func (s *server) shell(ctx context.Context, script string, in io.Reader, out io.Writer) error {
	var said strings.Builder
	cmd := exec.CommandContext(ctx, "sh", "-c", script)
	cmd.Dir, cmd.Stdin, cmd.Stdout, cmd.Stderr = s.dir, in, out, &said
	cmd.Env = []string{"PATH=" + *programs + ":/usr/bin:/bin", "PGHOST=" + s.dir, "PGDATA=" + s.dir + "/data",
		"POSTGRES_USER=app", "POSTGRES_DB=postgres", "POSTGRES_PASSWORD=" + s.password}
	err := cmd.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return &helper.ExitError{Code: exit.ExitCode(), Stderr: said.String()}
	}
	return err
}

func (s *server) must(script string) string {
	s.t.Helper()
	var out strings.Builder
	if err := s.shell(context.Background(), "set -e\n"+asOwner+script, nil, &out); err != nil {
		s.t.Fatalf("%s: %v", script, err)
	}
	return strings.TrimSpace(out.String())
}

func (s *server) sql(text string) string {
	s.t.Helper()
	return s.must("psql -XqAt -v ON_ERROR_STOP=1 -U app postgres <<'END'\n" + text + "\nEND")
}

func (s *server) answers(query, want string) {
	s.t.Helper()
	if got := s.sql(query); got != want {
		s.t.Errorf("%s\ngives %q, want %q", query, got, want)
	}
}

func (s *server) await(query, want string) {
	s.t.Helper()
	for began := time.Now(); s.sql(query) != want; time.Sleep(50 * time.Millisecond) { // polls
		if time.Since(began) > time.Minute {
			s.t.Fatalf("%s does not give %q", query, want)
		}
	}
}

// standby returns a standby that follows the server, and keeps its WAL.
func (s *server) standby() *server {
	other := newServer(s.t)
	other.must(`owner pg_basebackup -h ` + s.dir + ` -U app -D "$PGDATA" -R -c fast --no-sync
		echo "wal_keep_size = '1GB'" >>"$PGDATA/postgresql.conf"`)
	return other.start()
}

// moment returns a time between what was committed and what will be.
func moment() time.Time {
	time.Sleep(5 * time.Millisecond)       // the archive counts milliseconds
	defer time.Sleep(5 * time.Millisecond) // the archive counts milliseconds
	return time.Now()
}

// faulty is a vault in which some files are damaged, and whose disk may be full.
type faulty struct {
	Vault
	damaged sync.Map // by name; a cancelled read-ahead may still look at it
	full    atomic.Bool
	taken   atomic.Int64 // of the TiB that is free
}

func (f *faulty) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	r, err := f.Vault.Get(ctx, name)
	if _, damaged := f.damaged.Load(name); err != nil || !damaged {
		return r, err
	}
	defer r.Close()
	b, err := io.ReadAll(r)
	b[len(b)/2] ^= 0x55
	return io.NopCloser(bytes.NewReader(b)), err
}

func (f *faulty) Free() (api.Bytes, error) {
	if f.full.Load() {
		return api.MiB, nil
	}
	return api.TiB - api.Bytes(f.taken.Load()), nil
}

// kept is an archive under test.
type kept struct {
	archive
	t      *testing.T
	faults *faulty
	ids    *api.IDs
}

func newArchive(t *testing.T) *kept {
	v, err := vault.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	f := &faulty{Vault: v}
	return &kept{archiveOf(f, "VABCDEFGHIJ"), t, f, api.NewIDs(1)}
}

// following is a stream that runs.
type following struct {
	*stream
	// wait returns why it has ended. cut ends its connection first.
	wait, cut func() error
}

// try follows a server until the stream is up to date, or returns why it has ended before.
func (a *kept) try(db *server, o origin) (*following, error) {
	for {
		session, disconnect := context.WithCancel(a.t.Context())
		a.t.Cleanup(disconnect)
		o.now = time.Now()
		s, err := openStream(session, a.archive, db, o)
		if err != nil {
			return nil, err
		}
		current, ended := make(chan struct{}), make(chan error, 1)
		reached := sync.OnceFunc(func() { close(current) })
		go func() { ended <- s.run(context.Background(), func(error) { reached() }) }()
		f := &following{stream: s, wait: sync.OnceValue(func() error { return <-ended })}
		f.cut = func() error { disconnect(); return f.wait() }
		a.t.Cleanup(func() { _ = f.cut() })
		select {
		case <-current:
			return f, nil
		case <-s.done:
			if err := f.wait(); !errors.Is(err, errNextTimeline) {
				return nil, err
			}
		}
	}
}

func (a *kept) follow(db *server) *following {
	a.t.Helper()
	f, err := a.try(db, origin{})
	a.check(err)
	return f
}

func (a *kept) check(err error) {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
}

func (a *kept) fails(err error, words ...string) {
	a.t.Helper()
	for _, word := range words {
		if err == nil || !strings.Contains(err.Error(), word) {
			a.t.Errorf("want an error with %q, got %v", word, err)
		}
	}
}

func (a *kept) base(f *following) *base {
	a.t.Helper()
	b, err := f.createBase(a.t.Context(), a.ids.Backup(), 7)
	a.check(err)
	return b
}

func (a *kept) catalog() catalog {
	a.t.Helper()
	c, err := a.read(a.t.Context())
	a.check(err)
	return c
}

func (a *kept) at(t time.Time) api.Point {
	a.t.Helper()
	p, err := a.catalog().at(t)
	a.check(err)
	return p
}

func (a *kept) latest() api.Point {
	a.t.Helper()
	p, err := a.catalog().latest(time.Time{}, time.Time{})
	a.check(err)
	return p
}

// restored returns a server that runs with the data of a point.
func (a *kept) restored(p api.Point) *server {
	a.t.Helper()
	s := newServer(a.t)
	s.password = `new 'pass" $word\`
	a.check(a.load(a.t.Context(), p, target{database: s}))
	return s.start()
}

// has checks the rows of the table t at a point.
func (a *kept) has(p api.Point, rows string) {
	a.t.Helper()
	s := a.restored(p)
	s.answers("SELECT string_agg(n::text, ' ' ORDER BY n) FROM t", rows)
	s.stop("immediate")
}

func insert(n int) string { return fmt.Sprintf("INSERT INTO t VALUES (%d);", n) }

// bulk writes some megabytes of WAL, with records that are longer than a page.
const bulk = `CREATE TABLE IF NOT EXISTS bulk (x text); INSERT INTO bulk SELECT md5(i::text) FROM generate_series(1, 20000) i;
	SELECT pg_logical_emit_message(true, 'x', repeat('long ', 500000)) IS NULL;`
