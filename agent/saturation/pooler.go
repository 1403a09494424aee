package saturation

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"slipway/api"
)

// busiestDatabase asks to which database the pooler has the most connections. PgBouncer has a pool for each database,
// so this query gets through in the database postgres while the app's pool is full. The transaction stays open, which
// makes PgBouncer close the extra connection afterwards.
const busiestDatabase = `BEGIN; SELECT datname FROM pg_stat_activity WHERE client_addr = inet_client_addr()
	AND pid <> pg_backend_pid() GROUP BY datname ORDER BY count(*) DESC LIMIT 1`

// defaultDatabase is the name of an app's database, unless its manifest sets another.
const defaultDatabase = "app"

// Pooler watches one copy of PgBouncer. A pooler that has opened all its connections may be idle, busy or stuck, so
// the watch then does what the app does: it sends a query, and sees whether the query has to wait.
type Pooler struct {
	// Size is how many connections the pooler may open to one database.
	Size int
	// Query runs a query through the pooler; see Login.Query.
	Query func(database, query string) (string, error)

	database string
	chosen   time.Time // when database was chosen
	episode  episode[api.Crowd]
}

// PoolerCommand returns the command that prints a pooler's size and login in its container. The assignment is no
// reliable source: an agent that has restarted may adopt a process without its variables.
func PoolerCommand() []string {
	return []string{"sh", "-c", `printf '%s\n%s\n%s' "$POOL_SIZE" "$POOL_USER" "$POOL_PASSWORD"`}
}

// NewPooler returns the watch of the pooler at an address, or nil if settings is not the output of PoolerCommand.
func NewPooler(ctx context.Context, addr, settings string) *Pooler {
	fields := strings.SplitN(settings, "\n", 3)
	size, err := strconv.Atoi(fields[0])
	if err != nil || size < 1 || len(fields) < 3 {
		return nil
	}
	login := Login{Addr: addr, User: fields[1], Password: fields[2]}
	return &Pooler{Size: size, Query: func(database, query string) (string, error) {
		return login.Query(ctx, database, query)
	}}
}

// Look returns the figures of a full pooler, or nil. open counts the pooler's connections to Postgres, and holders
// returns its largest clients.
func (p *Pooler) Look(now time.Time, open int, holders func() []api.Holder) *api.Crowd {
	full := open >= p.Size && p.waits(now)
	return p.episode.note(now, full, func(since time.Time) *api.Crowd {
		return &api.Crowd{Since: since, Used: p.Size, Max: p.Size, Holders: holders()}
	})
}

// waits reports whether an empty query gets no connection in time.
func (p *Pooler) waits(now time.Time) bool {
	if now.Sub(p.chosen) >= renewAfter {
		name, err := p.Query("postgres", busiestDatabase)
		if errors.Is(err, errWaits) { // the app itself uses that database
			return true
		}
		p.database = cmp.Or(name, p.database, defaultDatabase)
		p.chosen = now
	}
	_, err := p.Query(p.database, ";")
	return errors.Is(err, errWaits)
}
