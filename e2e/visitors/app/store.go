package main

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// store is a durable set of keys.
type store interface {
	add(ctx context.Context, key string) error
	keys(ctx context.Context) ([]string, error)
}

func newStore() store {
	if os.Getenv("DATABASE_URL") != "" {
		return newPostgres()
	}
	return files{dir: os.Getenv("DATA"), replicas: strings.Fields(os.Getenv("REPLICAS"))}
}

// postgres keeps the keys in a table.
type postgres struct{ idle chan *pgconn.PgConn }

func newPostgres() postgres { return postgres{idle: make(chan *pgconn.PgConn, 1)} }

func (p postgres) migrate(ctx context.Context) error {
	_, err := p.query(ctx, "CREATE TABLE IF NOT EXISTS entries (key text)")
	return err
}

// add inserts a row even if an earlier attempt did, because only a commit that writes waits for a standby.
func (p postgres) add(ctx context.Context, key string) error {
	_, err := p.query(ctx, "INSERT INTO entries VALUES ($1)", []byte(key))
	return err
}

func (p postgres) keys(ctx context.Context) ([]string, error) {
	return p.query(ctx, "SELECT key FROM entries")
}

func (p postgres) query(ctx context.Context, sql string, args ...[]byte) (column []string, err error) {
	var conn *pgconn.PgConn
	select {
	case conn = <-p.idle:
	default:
		if conn, err = pgconn.Connect(ctx, os.Getenv("DATABASE_URL")); err != nil {
			return nil, err
		}
	}
	result := conn.ExecParams(ctx, sql, args, nil, nil, nil).Read()
	if result.Err != nil {
		conn.Conn().Close()
		return nil, result.Err
	}
	select {
	case p.idle <- conn:
	default:
		conn.Close(ctx)
	}
	for _, row := range result.Rows {
		column = append(column, string(row[0]))
	}
	return column, nil
}

// files keeps each key in a file, if it has a directory. If it has replicas, one of them must acknowledge the key too.
// The control uses that in place of a database with synchronous standbys.
type files struct {
	dir      string
	replicas []string
}

func (f files) add(ctx context.Context, key string) (err error) {
	if f.dir != "" {
		if err := f.write(key); err != nil {
			return err
		}
	}
	answers := make(chan error, len(f.replicas))
	for _, addr := range f.replicas {
		go func() { answers <- forward(addr, key) }()
	}
	for range f.replicas {
		select {
		case err = <-answers:
		case <-ctx.Done():
			return ctx.Err()
		}
		if err == nil {
			break
		}
	}
	return err
}

func (f files) write(key string) error {
	file, err := os.Create(filepath.Join(f.dir, filepath.Base(key)))
	if err != nil {
		return err
	}
	_, err = file.WriteString(key)
	return errors.Join(err, file.Sync(), file.Close())
}

func forward(addr, key string) error {
	client := http.Client{Timeout: attemptMax}
	answer, err := client.Post("http://"+addr+"/?"+key, "", nil)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return errors.New(answer.Status)
	}
	return nil
}

func (f files) keys(context.Context) (keys []string, err error) {
	entries, err := os.ReadDir(f.dir)
	for _, entry := range entries {
		keys = append(keys, entry.Name())
	}
	return keys, err
}
