// Package watch collects what package troubles needs besides the state, and remembers since when each trouble exists.
package watch

import (
	"context"
	"time"

	"slipway/api"
	"slipway/server/auth/logins"
	"slipway/server/term"
	"slipway/server/troubles"
)

// Metrics answers a query about all apps. complete is false if some nodes did not answer.
type Metrics interface {
	AllApps(ctx context.Context, query string) (series []api.MetricsSeries, complete bool, err error)
}

// Config configures a Watcher.
type Config struct {
	Store   term.Views
	Metrics Metrics
	Issuers *logins.Issuers
	Now     func() time.Time
	// Drains returns the log drains, with the counts of the machines that answer.
	Drains func(context.Context) []api.Drain

	// The other fields are optional. Each fills a part of troubles.Input.
	Members interface{ Servers() ([]api.Server, error) }
	Disks   interface{ Findings() troubles.Disks }
	Panics  func() map[string]troubles.Panics
	Files   func() troubles.Files
	Seen    func(name string) troubles.Sighting
	Secrets func(*api.Release) (api.ReleaseSecrets, error)

	Unprotected func(*api.Release) ([]string, error)
	NeedsBucket bool
}

// Watcher finds troubles. The leader runs both of its loops, Run and RunRequests.
type Watcher struct {
	cfg    Config
	memory memory
}

// New returns a Watcher.
func New(cfg Config) *Watcher { return &Watcher{cfg: cfg} }
