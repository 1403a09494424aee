// Package proposals describes proposed changes, takes them through their gates, and carries them out.
package proposals

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/builds"
	"slipway/server/data/helper"
	"slipway/server/releases"
	"slipway/server/secrets"
	"slipway/server/term"
)

// Calls has the rules that a proposal shares with the API calls that make the same change directly.
type Calls interface {
	// PlanScale returns the command that sets the number of copies which a proposal asks for.
	PlanScale(v *state.View, a *api.App, p *state.Proposal) (*state.SetScale, error)
	// PlanRestart returns the commands that restart a service, or all services if name is "".
	PlanRestart(v *state.View, a *api.App, name api.ServiceName) ([]state.RestartService, error)
	// PlanDiscards returns the files outside of volumes that a restart or a scale discards; nil if that needs no consent.
	PlanDiscards(v *state.View, a *api.App, change *api.ProposedChange) *api.DeploymentPlan
	// CheckHosts refuses services whose host names, ports or certificates are not available.
	CheckHosts(ctx context.Context, v *state.View, app api.AppName, services []api.ServiceSpec) error
	// NewRun returns the record of a one-off process that the rack itself starts.
	NewRun(v *state.View, a *api.App, r *pb.RunRequest) (*api.Process, error)
	// CarryPending keeps saved variables and a build that waits, after made has replaced an older release.
	CarryPending(ctx context.Context, author string, replaced, made api.ReleaseID) error
	// BackupParts returns an ID for each part of an app's backup.
	BackupParts(v *state.View, a *api.App, ids *api.IDs) []api.BackupID
}

// Scheduler predicts the effects of a change.
type Scheduler interface {
	WhatIf(v *state.View, c api.Change, now time.Time, ids *api.IDs) (api.WhatIf, error)
}

// Config configures a Runner.
type Config struct {
	Store     term.Store
	Secrets   *secrets.Box
	Releases  *releases.Maker
	Content   *builds.Content
	Agents    helper.Agents
	Scheduler Scheduler
	Calls     Calls
	Rand      func() uint64
	Now       func() time.Time
	Log       *slog.Logger
	// Confirmed returns when a node last confirmed what the state says about its processes. It may be nil.
	Confirmed func(api.NodeID) time.Time
}

// Runner describes proposals for API calls, and advances them on the leader.
type Runner struct {
	cfg Config
	// stalled has why the last step of a proposal has failed, by its state.ProposalKey.
	stalled sync.Map
}

// New returns a Runner.
func New(cfg Config) *Runner { return &Runner{cfg: cfg} }

// Forget drops the last failure of a proposal that has ended.
func (rn *Runner) Forget(key state.ProposalKey) { rn.stalled.Delete(key) }
