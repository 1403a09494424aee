package wal

import (
	"context"
	"time"

	"slipway/api"
)

// feed copies the log of one server into its archive: a stream the WAL of Postgres, a binlog that of MySQL or MariaDB.
type feed interface {
	// run copies until the server or ctx ends, and returns why. It calls report with nil whenever the archive is known to
	// be up to date, and with an error while it falls behind. The other methods work only meanwhile.
	run(ctx context.Context, report func(error)) error
	// catchUp waits until the vault has all that the server has committed by now.
	catchUp(ctx context.Context) error
	// restorePoint returns a position after all commits so far, and its time. The vault has the log up to there.
	restorePoint(ctx context.Context, name string) (api.Position, time.Time, error)
	// createBase makes a base backup. It counts when the vault has the log up to its end.
	createBase(ctx context.Context, id api.BackupID, days int) (*base, error)
	// flavour returns the flavour that a base backup would have now.
	flavour(ctx context.Context) (string, error)
	about() *flow
}

// flow is what all feeds have. It does not change once the feed is open.
type flow struct {
	archive archive
	history string
	// done is closed when run has ended.
	done chan struct{}
}

func (f *flow) about() *flow { return f }

// unsupportedError says why a server can have no archive until it restarts.
type unsupportedError string

// Error implements error.
func (e unsupportedError) Error() string { return string(e) }
