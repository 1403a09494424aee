package control

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/releases"
)

// newestParent is the parent that a caller names to start from the newest release, whichever is active. If the build of
// that release has failed to deploy, the change gets the deployed build, as it does without a parent.
const newestParent = "newest"

// envPlan is the effect of a changed environment on the existing releases. The new release has the build that was
// deployed last, so that a changed variable never starts code that nobody promoted. If a newer release waits to be
// promoted, it gets the change too, in a new release that becomes the newest one.
type envPlan struct {
	release    releases.Draft // the new one, without its ID and author
	env        map[string]string
	parent     api.ReleaseID     // the release whose environment it is based on
	parentEnv  map[string]string // that environment
	pending    *api.Release      // nil for none
	pendingEnv map[string]string // its environment, with what the caller sets
	unchanged  bool              // nothing would change at all
}

// planEnv plans a change of the environment when base is the newest release.
func (s *Server) planEnv(v *state.View, a *api.App, base *api.Release, r *pb.SetEnvRequest) (next envPlan, err error) {
	deployed, any := releases.Target(v, a)
	build, env, origin := base, base, ""
	switch r.GetParent() {
	case newestParent:
		if any && failedToDeploy(v, base) {
			build = deployed
		}
	case "":
		if any {
			build = deployed
		}
	default:
		if env, err = releases.Find(v, a, r.GetParent()); err != nil {
			return next, err
		}
		build, origin = env, fmt.Sprintf(", from v%d", env.Number)
	}
	next.parent = env.ID
	if next.parentEnv, err = s.releases.Env(env); err != nil {
		return next, err
	}
	if next.env, err = releases.ChangedEnv(next.parentEnv, r); err != nil {
		return next, err
	}
	if err := releases.KeepGenerated(build.Manifest, next.parentEnv, next.env, r.GetUnset()); err != nil {
		return next, err
	}
	next.release = releases.Draft{
		App: a.Name, Build: build.Build, Manifest: build.Manifest,
		Description: envDescription(next.parentEnv, next.env) + origin, Lenient: true,
	}
	active, ok := v.Release(a.Release)
	newer := base.ID != "" && (!ok || base.Number > active.Number)
	succeeded := env.ID == base.ID && build.Build == base.Build // the new release itself replaces base
	if newer && !succeeded && r.GetBuild() == "" {
		if err := next.setPending(s, base, r); err != nil {
			return next, err
		}
	}
	return next, next.release.SetBuild(v, a, r.GetBuild())
}

// failedToDeploy reports whether the last deployment of a release's build has failed.
func failedToDeploy(v *state.View, r *api.Release) bool {
	for d := range v.Deployments(r.App) {
		if tried, ok := v.Release(d.Release); ok && tried.Build == r.Build {
			return d.Status == api.DeployFailed
		}
	}
	return false
}

// setPending records the release that still waits to be promoted.
func (n *envPlan) setPending(s *Server, waiting *api.Release, r *pb.SetEnvRequest) error {
	env, err := s.releases.Env(waiting)
	if err != nil {
		return err
	}
	n.pending, n.pendingEnv = waiting, maps.Clone(env)
	if n.pendingEnv == nil {
		n.pendingEnv = map[string]string{}
	}
	if !r.GetReplace() {
		maps.Copy(n.pendingEnv, r.GetSet())
	}
	n.unchanged = maps.Equal(n.parentEnv, n.env) && maps.Equal(n.pendingEnv, env)
	return nil
}

// existingRelease returns an existing release that is the same as what the change would create: the newest one or, if
// nothing would change at all, the target release.
func (s *Server) existingRelease(
	v *state.View, a *api.App, base *api.Release, next envPlan,
) (*api.Release, bool, error) {
	like := base
	if next.unchanged {
		like, _ = releases.Target(v, a)
	}
	if like == nil || like.ID == "" || like.Build != next.release.Build || len(v.NewerShared(a, like.ID)) > 0 {
		return nil, false, nil
	}
	if like.ID == next.parent { // whose environment is decrypted already
		return like, maps.Equal(next.parentEnv, next.env), nil
	}
	env, err := s.releases.Env(like)
	return like, err == nil && maps.Equal(env, next.env), err
}

// rebasedRelease creates the release that comes after made and replaces the pending one. env is the newest environment.
func (s *Server) rebasedRelease(
	next envPlan, made api.ReleaseID, author string, env map[string]string,
) (*api.Release, error) {
	waits := next.pending
	old, err := s.releases.Env(waits)
	if err != nil {
		return nil, err
	}
	env = rebase(next.pendingEnv, next.parentEnv, env)
	r, err := s.releases.Compile(releases.Draft{
		ID: rebasedID(made), App: waits.App, Build: waits.Build, Manifest: waits.Manifest, Author: author,
		Description: fmt.Sprintf("%s, with the build of v%d", envDescription(old, env), waits.Number), Lenient: true,
	}, env)
	if err != nil {
		return nil,
			fmt.Errorf("release %s (v%d) is not promoted yet, and is not valid with this environment; to give it up, run: slipway releases create-from --use-active-release-build -a %s: %w",
				waits.ID, waits.Number, waits.App, err)
	}
	return r, nil
}

// rebasePending makes the pending release the newest one again, with what has changed since. made is the
// release that was created after it.
func (s *Server) rebasePending(ctx context.Context, req request, next envPlan, made api.ReleaseID) error {
	if next.pending == nil {
		return nil
	}
	return s.retryConflicts(ctx, func(try string) (overtaken bool, err error) {
		v, a, err := s.readApp(ctx, string(next.release.App))
		if err != nil {
			return false, err
		}
		newest, _ := releases.Newest(v, a.Name)
		if _, done := v.Release(rebasedID(made)); done || newest.Build != next.release.Build {
			return false, nil // the newest release has another build now
		}
		env, err := s.releases.Env(newest)
		if err != nil {
			return false, err
		}
		r, err := s.rebasedRelease(next, made, req.actor, env)
		if err != nil {
			return false, err
		}
		_, err = s.propose(ctx, req, "carry/"+try, state.CreateRelease{Release: *r, Base: &newest.ID})
		return s.baseChanged(ctx, err, a.Name, newest.ID), err
	})
}

// rebasedID returns the ID of the release that rebasePending creates after made. It depends only on made, so others can
// find it.
func rebasedID(made api.ReleaseID) api.ReleaseID {
	sum := sha256.Sum256([]byte(made))
	return api.NewIDs(binary.BigEndian.Uint64(sum[:])).Release()
}

// rebase applies to env what changed between from and to.
func rebase(env, from, to map[string]string) map[string]string {
	out := maps.Clone(env)
	for name, value := range to {
		if old, was := from[name]; !was || old != value {
			out[name] = value
		}
	}
	for name := range from {
		if _, is := to[name]; !is {
			delete(out, name)
		}
	}
	return out
}

// noRelease is what a caller names to create the first release of an app.
const noRelease = "none"

// baseOf returns the newest release of an app, or one without an ID if there is none. wanted is the release that it
// must be: "" allows any, and noRelease means that there must be none.
func baseOf(v *state.View, a *api.App, wanted string) (*api.Release, error) {
	newest, exists := releases.Newest(v, a.Name)
	if !exists {
		newest = &api.Release{App: a.Name}
	}
	if wanted == "" || wanted == noRelease && !exists {
		return newest, nil
	}
	if wanted != noRelease {
		named, err := releases.Find(v, a, wanted)
		if err != nil {
			return nil, err
		}
		if named.ID == newest.ID || rebasedID(named.ID) == newest.ID && releases.Before(v, newest).ID == named.ID {
			return newest, nil
		}
	}
	return nil, api.Errorf(api.CodeConflict,
		"the newest release of app %q is %s (v%d) and not %s: somebody changed the app meanwhile; nothing was set; see: slipway releases -a %s",
		a.Name, newest.ID, newest.Number, wanted, a.Name)
}

// baseChanged reports whether a release was refused because base is no longer the newest one of the app.
func (s *Server) baseChanged(ctx context.Context, refused error, app api.AppName, base api.ReleaseID) bool {
	if api.CodeOf(refused) != api.CodeConflict {
		return false
	}
	v, err := s.read(ctx)
	if err != nil {
		return false
	}
	newest, ok := releases.Newest(v, app)
	return ok && newest.ID != base
}
