package saturation

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

const (
	// waitMax is how long a login or a query may take.
	waitMax = 3 * time.Second
	// messageMax limits the memory that a pooler can demand of the agent, because its image is the user's choice.
	messageMax = 8 << 10
)

// errWaits means that the pooler has accepted the login, but has not answered the query in time.
var errWaits = errors.New("the query waits for a connection")

// Login is how an app reaches its pooler.
type Login struct{ Addr, User, Password string }

// Query logs in and runs a query that has at most one column. It returns the value of the last row.
func (l Login) Query(ctx context.Context, database, query string) (value string, err error) {
	conn, err := l.connect(ctx, database)
	if err != nil {
		return "", fmt.Errorf("log in: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, waitMax)
	defer cancel()
	defer conn.Conn().Close() // at once, also after a timeout
	defer conn.Close(ctx)
	results := conn.Exec(ctx, query)
	for results.NextResult() {
		for rows := results.ResultReader(); rows.NextRow(); {
			for _, column := range rows.Values() {
				value = string(column)
			}
		}
	}
	err = results.Close()
	if errors.Is(err, context.DeadlineExceeded) {
		return "", errWaits
	}
	return value, err
}

func (l Login) connect(ctx context.Context, database string) (*pgconn.PgConn, error) {
	cfg, err := pgconn.ParseConfig("host=127.0.0.1 user=none sslmode=disable")
	if err != nil {
		return nil, err
	}
	cfg.User, cfg.Password, cfg.Database = l.User, l.Password, database
	cfg.RuntimeParams = nil
	cfg.ConnectTimeout = waitMax
	cfg.MaxProtocolMessageBodyLen = messageMax
	// After a timeout, the library would connect again to cancel the query. A full pooler could only queue that too.
	dialed := false
	cfg.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) {
		if dialed {
			return nil, net.ErrClosed
		}
		dialed = true
		return new(net.Dialer).DialContext(ctx, "tcp", l.Addr)
	}
	return pgconn.ConnectConfig(ctx, cfg)
}
