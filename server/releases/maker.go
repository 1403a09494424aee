// Package releases makes a release from a build and an environment, and checks whether it can be deployed.
//
// It returns records, and leaves it to its callers to store them: the control API, the finisher of builds and the
// runner of proposals.
package releases

import (
	"context"
	"log/slog"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/secrets"
	"slipway/server/term"
)

// Config configures a Maker.
type Config struct {
	Store   term.Proposer
	Secrets *secrets.Box
	Now     func() time.Time
	Log     *slog.Logger
	// AllowPrivileged accepts services that can take over their node.
	AllowPrivileged bool
	// ImageEnv returns the variables that an image in the registry sets. It may be nil.
	ImageEnv func(ctx context.Context, repo, digest string) ([]string, error)
	// ImageVolumes returns the volumes that an image declares, sorted by path and without names. It may be nil.
	ImageVolumes func(ctx context.Context, image api.Image) ([]api.Volume, error)
	// SharedImages lists the images that were pushed to the rack. It may be nil.
	SharedImages func(ctx context.Context) ([]api.SharedImage, error)
	// Development means that new resources default to the images that were pushed to the rack.
	Development bool
	// SwitchLosses asks a database what it would lose if a standby took over, one sentence each. It may be nil.
	SwitchLosses func(ctx context.Context, v *state.View, database api.ServiceKey) []string
}

// Maker makes and reads releases. It is safe for concurrent use.
type Maker struct {
	cfg       Config
	summaries summaryCache
}

// New returns a Maker.
func New(cfg Config) *Maker { return &Maker{cfg: cfg} }
