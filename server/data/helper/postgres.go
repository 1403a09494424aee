package helper

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"slipway/api"
	"slipway/api/pb"
	"slipway/server/panics"
)

// Login is how to log in to Postgres. Parameters are those of the session, such as application_name.
type Login struct {
	User, Password, Database string
	Parameters               map[string]string
	// Gather is how long the node may hold back what the server sends, to pass on more at once.
	Gather time.Duration
}

// LoginOf returns the login of the owner of a Postgres server, from the variables of its process.
func LoginOf(env map[string]string) Login {
	return Login{User: env["POSTGRES_USER"], Password: env["POSTGRES_PASSWORD"], Database: "postgres"}
}

// postgresPort is the port of each Postgres that the rack runs.
const postgresPort = 5432

// Postgres connects to the server in a process, which sees a client at 127.0.0.1. The connection ends with ctx.
//
// If all connections are taken, it takes one of those for replication. Such a session speaks SQL too, but only with
// PgConn.Exec.
func Postgres(ctx context.Context, agents Agents, p *api.Process, login Login) (*pgconn.PgConn, error) {
	const tooManyConnections = "53300"
	cfg, err := pgconn.ParseConfig(fmt.Sprintf("host=127.0.0.1 port=%d user=none sslmode=disable", postgresPort))
	if err != nil {
		return nil, fmt.Errorf("connect to process %s: %w", p.ID, err)
	}
	cfg.User, cfg.Password, cfg.Database = login.User, login.Password, login.Database
	cfg.RuntimeParams = map[string]string{"application_name": "slipway", "pg_stat_statements.track": "none"}
	maps.Copy(cfg.RuntimeParams, login.Parameters)
	cfg.DialFunc = func(context.Context, string, string) (net.Conn, error) {
		return dial(ctx, agents, p, postgresPort, login.Gather)
	}
	conn, err := pgconn.ConnectConfig(ctx, cfg)
	if full, ok := errors.AsType[*pgconn.PgError](err); ok && full.Code == tooManyConnections {
		cfg.RuntimeParams["replication"] = cmp.Or(cfg.RuntimeParams["replication"], "database")
		return pgconn.ConnectConfig(ctx, cfg)
	}
	return conn, err
}

// Dial connects to a TCP port of a process. The connection ends with ctx. If the port refuses it, the first read or
// write fails.
func Dial(ctx context.Context, agents Agents, p *api.Process, port int) (net.Conn, error) {
	return dial(ctx, agents, p, port, 0)
}

func dial(ctx context.Context, agents Agents, p *api.Process, port int, gather time.Duration) (net.Conn, error) {
	ctx, stop := context.WithCancel(ctx)
	stream, err := agents.OpenStream(ctx, p.Node, &pb.Open{
		Kind: "proxy", App: string(p.App), Process: string(p.ID), Service: string(p.Service), Port: uint32(port),
		Stdin: true, GatherMs: uint32(gather.Milliseconds()),
	})
	if err != nil {
		stop()
		return nil, err
	}
	near, far := net.Pipe()
	context.AfterFunc(ctx, func() { far.Close() })
	go func() { // ends when either side is closed
		defer stop()
		defer panics.Recover(ctx)
		buf := make([]byte, 32<<10)
		for {
			n, err := far.Read(buf)
			if err != nil || stream.Send(&pb.Frame{Kind: &pb.Frame_Stdin{Stdin: bytes.Clone(buf[:n])}}) != nil {
				return
			}
		}
	}()
	go func() { // ends with the stream
		defer stop()
		defer panics.Recover(ctx)
		for {
			f, err := stream.Recv()
			if err != nil || f.GetExit() != nil || f.GetFailure() != nil {
				return
			}
			if data := f.GetStdout(); len(data) > 0 {
				if _, err := far.Write(data); err != nil {
					return
				}
			}
		}
	}()
	return near, nil
}
