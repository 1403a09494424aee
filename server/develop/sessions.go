// Package develop tracks the sessions of slipway start, and ends those whose client does not come back.
package develop

import (
	"context"
	"log/slog"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/secrets"
	"slipway/server/term"
)

// Sessions knows which apps developers are working on, and what each app returns to afterwards.
type Sessions struct {
	Store   term.Store
	Secrets *secrets.Box
	Now     func() time.Time
	Log     *slog.Logger
	// End returns the app of an abandoned session to what it was.
	End func(ctx context.Context, app api.AppName) error
	// Clients has the connected clients. The call that serves a session enters its client here.
	Clients term.Presences
	// Syncers has those of them that sync their files into one-offs.
	Syncers term.Presences
}

// Argument is the build argument that says what the app returns to: a release, or one of the words below.
const Argument = "SLIPWAY_START"

const (
	// toNothing is for an app that existed, but had no active release: its processes stop.
	toNothing = "nothing"
	// ToDeleted is for an app that was created for the session.
	ToDeleted = "deleted"
)

// Before returns what an app returns to after the session. If an earlier session has not been ended yet, it is
// what that one would have returned to.
func (s *Sessions) Before(v *state.View, a *api.App, created bool) string {
	if to, ok := s.ReturnsTo(v, a); ok {
		return to
	}
	switch {
	case a.Release != "":
		return string(a.Release)
	case created:
		return ToDeleted
	}
	return toNothing
}

// ReturnsTo returns what an app returns to, if a developer's build is active or would be the first.
func (s *Sessions) ReturnsTo(v *state.View, a *api.App) (to string, ok bool) {
	if r, ok := v.Release(a.Release); ok {
		if !runs(r) {
			return "", false
		}
		b, ok := v.Build(r.Build)
		return s.ArgumentOf(b, ok)
	}
	for b := range v.SourceBuilds(a.Name) {
		return s.ArgumentOf(b, true)
	}
	_, to, _ = s.Clients.Of(a.Name) // there was no time for a build
	return to, to == ToDeleted
}

// runs reports whether a release has any processes.
func runs(r *api.Release) bool {
	for i := range r.Services {
		if s := &r.Services[i]; s.Agent || s.Scale.Count > 0 {
			return true
		}
	}
	return false
}

// ArgumentOf returns what a build says. The option for development comes first, because it needs no key to read.
func (s *Sessions) ArgumentOf(b *api.Build, ok bool) (to string, started bool) {
	if !ok || !b.Options.Development {
		return "", false
	}
	secrets, err := s.Secrets.Build(b)
	to = secrets.Args[Argument]
	return to, err == nil && to != ""
}

// SyncsRuns reports whether a client is connected that syncs its files into the one-offs of an app.
func (s *Sessions) SyncsRuns(app api.AppName) bool {
	_, _, here := s.Syncers.Of(app)
	return here
}

// Deploys reports whether the deployment in progress is one of a developer.
func (s *Sessions) Deploys(v *state.View, a *api.App) bool {
	d, ok := v.Deployment(a.Deployment)
	if !ok || d.Status.Ended() {
		return false
	}
	r, ok := v.Release(d.Release)
	if !ok {
		return false
	}
	b, ok := v.Build(r.Build)
	_, started := s.ArgumentOf(b, ok)
	return started
}

const (
	// developAway is how long a client may be away: a laptop changes its network, or a server restarts.
	developAway = 2 * time.Minute
	// developEvery is how often the leader looks for clients that did not come back.
	developEvery = 30 * time.Second
)

// Run ends sessions whose clients do not come back, until ctx ends. Only the leader runs it.
func (s *Sessions) Run(ctx context.Context) error {
	began := s.Now()
	for range term.Ticks(ctx, developEvery) {
		s.checkDevelop(ctx, began)
	}
	return nil
}

// checkDevelop ends the sessions whose clients have been away for too long. A new leader gives every client time to
// come back.
func (s *Sessions) checkDevelop(ctx context.Context, leader time.Time) {
	v, now := s.Store.View(), s.Now()
	for a := range v.Apps() {
		left, _, here := s.Clients.Of(a.Name)
		if left.Before(leader) {
			left = leader
		}
		if here || a.Deleting || now.Sub(left) < developAway {
			continue
		}
		if _, ok := s.ReturnsTo(v, a); !ok && !s.Deploys(v, a) {
			s.Clients.Forget(a.Name)
			continue
		}
		if err := s.End(ctx, a.Name); err != nil && ctx.Err() == nil {
			s.Log.Warn("session of a developer not ended yet", "app", a.Name, "err", err)
		}
	}
}
