package control

import (
	"cmp"
	"context"
	"fmt"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/releases"
)

// The next release starts from the newest one, and `slipway promote` deploys the newest one. If a release passes over
// saved variables or over a build that waits, as a rollback does, another release follows it that still has them.

// pending is what waits for a deployment.
type pending struct {
	releases.Start
	saved  releases.Changes
	author string
}

func (p pending) empty() bool { return p.Waiting == nil && p.saved.Empty() }

// pendingOn returns what the newest release of an app has in addition to live, which may be nil.
func (s *Server) pendingOn(v *state.View, newest, live *api.Release) (p pending, err error) {
	if p.Start, err = s.releases.StartAt(v, newest, live); err != nil {
		return p, err
	}
	if live == nil {
		live, p.Waiting = &api.Release{App: newest.App}, newest
	}
	p.author = newest.Author
	if newest.Number <= live.Number {
		return p, nil
	}
	env, err := s.releases.Env(live)
	p.saved = releases.NewChanges(env, p.Env)
	return p, err
}

// carryPending keeps what waits for a deployment, after a request has made a release to replace the active one. A
// rollback to other code gives up a build that waits.
func (s *Server) carryPending(ctx context.Context, req request, active, id api.ReleaseID) error {
	v := s.cfg.Store.View()
	made, ok := v.Release(id)
	from, known := v.Release(active)
	if !ok || !known {
		return nil
	}
	p, err := s.pendingOn(v, releases.Before(v, made), from)
	if err != nil {
		return err
	}
	if releases.GoesBack(v, from, made) {
		p.Waiting = nil
	}
	return s.carry(ctx, req, p, made, releases.CarriedID(id))
}

// carryRetried follows the new deployment of a release that has failed before. What has been saved since then lacks the
// changes of that release, and would undo them. v is from before the deployment.
func (s *Server) carryRetried(ctx context.Context, req request, v *state.View, d *api.Deployment) error {
	newest, _ := releases.Newest(v, d.App)
	retried, stored := v.Release(d.Release)
	live, ok := v.Release(d.Previous)
	if !stored || !ok || newest.ID == retried.ID || live.ID == retried.ID {
		return nil
	}
	p, err := s.pendingOn(v, newest, live)
	if err != nil {
		return err
	}
	return s.carry(ctx, req, p, retried, releases.CarriedID(api.ReleaseID(d.ID)))
}

// withoutFailures returns the release to deploy when r is promoted. That is a new one if r is the newest release, has
// not been tried itself, and was saved with a build or variables that have failed since.
func (s *Server) withoutFailures(ctx context.Context, v *state.View, r *api.Release) (*api.Release, error) {
	start, err := s.releases.Start(v, r.App)
	if err != nil || start.Newest.ID != r.ID || !start.Outdated || releases.HasFailed(v, r) {
		return r, err
	}
	code, req := start.Code(), s.request(ctx, "")
	fresh, err := s.releases.Compile(releases.Draft{
		ID: req.ids.Release(), App: r.App, Build: code.Build, Manifest: code.Manifest, Author: r.Author, Lenient: true,
		Description: fmt.Sprintf("v%d, without what has failed to deploy", r.Number),
	}, start.Env)
	if err != nil {
		return nil, err
	}
	fresh.AfterFailure = start.AfterFailure
	if _, err := s.propose(ctx, req, "release", state.CreateRelease{Release: *fresh, Base: &r.ID}); err != nil {
		return nil, err
	}
	if stored, ok := s.cfg.Store.View().Release(fresh.ID); ok {
		return stored, nil
	}
	return nil, api.NotFound("release", string(fresh.ID), nil)
}

// carry stores a release that is like made and has what is pending, unless the newest release already is that.
func (s *Server) carry(ctx context.Context, req request, p pending, made *api.Release, id api.ReleaseID) error {
	if p.empty() && made.Number > p.Newest.Number {
		return nil
	}
	return s.retryConflicts(ctx, func(try string) (overtaken bool, err error) {
		v := s.cfg.Store.View()
		newest, exists := releases.Newest(v, made.App)
		if _, done := v.Release(id); done || !exists {
			return false, nil
		}
		r, err := s.carried(p, made, newest, id)
		if r == nil {
			return false, err
		}
		_, err = s.propose(ctx, req, "carry/"+try, state.CreateRelease{Release: *r, Base: &newest.ID})
		return s.baseChanged(ctx, err, made.App, newest.ID), err
	})
}

// carried returns the release that carry stores after newest, or nil if none is needed.
func (s *Server) carried(p pending, made, newest *api.Release, id api.ReleaseID) (*api.Release, error) {
	ofMade, err1 := s.releases.Env(made)
	ofNewest, err2 := s.releases.Env(newest)
	if err := cmp.Or(err1, err2); err != nil {
		return nil, err
	}
	env, code, afterFailure := p.saved.AppliedTo(ofMade), made, p.AfterFailure
	if newest.ID != p.Newest.ID { // it is made, or a change that somebody has based on it meanwhile
		env, code, afterFailure = releases.NewChanges(ofMade, ofNewest).AppliedTo(env), newest, newest.AfterFailure
	}
	description := fmt.Sprintf("the variables that were saved in v%d", p.Newest.Number)
	if p.Waiting != nil && p.Waiting.Build != "" && p.Waiting.Build != made.Build && code.Build == made.Build {
		code, description = p.Waiting, fmt.Sprintf("v%d again, which is not live", p.Waiting.Number)
		if !releases.NewChanges(p.Env, env).Empty() {
			description = fmt.Sprintf("%s, with the build of v%d", envDescription(p.Env, env), p.Waiting.Number)
		}
	}
	if code.Build == newest.Build && releases.NewChanges(ofNewest, env).Empty() {
		return nil, nil
	}
	r, err := s.releases.Compile(releases.Draft{
		ID: id, App: made.App, Build: code.Build, Manifest: code.Manifest, Author: p.author,
		Description: description, Lenient: true,
	}, env)
	if err != nil {
		return nil, fmt.Errorf("release %s (v%d) is not promoted yet, and is not valid with this change; to give it up, "+
			"run: slipway releases create-from --use-active-release-build -a %s: %w",
			p.Newest.ID, p.Newest.Number, made.App, err)
	}
	r.AfterFailure = afterFailure
	return r, nil
}
