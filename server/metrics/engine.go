// Package metrics answers PromQL queries from the series that the nodes and servers store.
//
// A user's query sees only the series that the user's token reaches. The rack's own queries, for autoscaling, canaries
// and alerts, fail if a node does not answer, because their result would be too low.
package metrics

import (
	"context"
	"time"

	"slipway/api"
	"slipway/internal/history"
	"slipway/raftstore/state"
	"slipway/server/data/helper"
	"slipway/server/term"
)

// Callers says what the caller of a query may see.
type Callers interface {
	// TokenID identifies the caller, so that one token cannot take all turns.
	TokenID(ctx context.Context) string
	// SeesRack reports whether the caller may see the series that belong to no app.
	SeesRack(ctx context.Context) bool
	// LimitedToken returns the caller's token if it reaches only some apps.
	LimitedToken(ctx context.Context, v *state.View) (*state.Token, bool)
	// Spans returns the periods for which the caller may see the series with an app's name.
	Spans(ctx context.Context, v *state.View, app api.AppName) state.Spans
}

// Config configures an Engine.
type Config struct {
	Store   term.Views
	Agents  helper.Agents
	Callers Callers
	Now     func() time.Time
	// OpenText opens the sealed texts in the queries of releases. It may be nil.
	OpenText api.TextFunc
	// History reads the metrics of this server. It may be nil.
	History func(history.Query, func([]history.Series) error) error
	// Members lists the rack's servers. It may be nil.
	Members interface{ Servers() ([]api.Server, error) }
}

// Engine evaluates queries. It is safe for concurrent use.
type Engine struct {
	cfg    Config
	promQL promQL
}

// New returns an Engine.
func New(cfg Config) *Engine { return &Engine{cfg: cfg, promQL: newPromQL()} }

// opened returns the real text of a query of a release.
func (e *Engine) opened(query string) string {
	if e.cfg.OpenText == nil {
		return query
	}
	return e.cfg.OpenText(query)
}
