package control

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/releases"
)

// newestParent is the parent that a caller names to save a change with the build that waits to be promoted, if any.
const newestParent = "newest"

// envPlan is the effect of a changed environment on the existing releases. The new release has the build that was
// deployed last, so that a changed variable never starts code that nobody promoted. If a newer build waits to be
// promoted, it gets the change too, in a new release that becomes the newest one.
type envPlan struct {
	release releases.Draft // the new one, without its ID and author
	env     map[string]string
	pending pending // what the new release may pass over
}

// planEnv plans a change of the environment when base is the newest release.
func (s *Server) planEnv(v *state.View, a *api.App, base *api.Release, r *pb.SetEnvRequest) (next envPlan, err error) {
	named := r.GetParent() != "" && r.GetParent() != newestParent
	live, _ := releases.Target(v, a)
	if named {
		live, _ = v.Release(a.Release)
	}
	if next.pending, err = s.pendingOn(v, base, live); err != nil {
		return next, err
	}
	code, old, origin := cmp.Or(live, base), next.pending.Env, ""
	if named {
		if code, err = releases.Find(v, a, r.GetParent()); err != nil {
			return next, err
		}
		if old, err = s.releases.Env(code); err != nil {
			return next, err
		}
		origin = fmt.Sprintf(", from v%d", code.Number)
	} else if r.GetParent() == newestParent {
		code = next.pending.Code()
	}
	from := old
	if !named {
		from = next.pending.Correcting(r.GetSet(), r.GetUnset())
	}
	if next.env, err = releases.ChangedEnv(withUnset(from, base, r), r); err != nil {
		return next, err
	}
	if err := releases.KeepGenerated(code.Manifest, old, next.env, r.GetUnset()); err != nil {
		return next, err
	}
	next.release = releases.Draft{
		App: a.Name, Build: code.Build, Manifest: code.Manifest,
		Description: envDescription(old, next.env) + origin, Lenient: true,
	}
	if err := next.release.SetBuild(v, a, r.GetBuild()); err != nil {
		return next, err
	}
	if w := next.pending.Waiting; w != nil && (r.GetBuild() != "" || w.Build == code.Build) {
		next.pending.Waiting = nil
	}
	changed := slices.AppendSeq(releases.NewChanges(old, next.env).Names(), maps.Keys(r.GetSet()))
	next.pending.saved = next.pending.saved.Without(func(name string) bool { // only a named parent passes over them
		return !named || r.GetBuild() != "" || slices.Contains(changed, name)
	})
	return next, nil
}

// withUnset adds to env the variables that a request unsets and that the newest release has. Removing a variable whose
// deployment has failed is no error, although it is gone already.
func withUnset(env map[string]string, newest *api.Release, r *pb.SetEnvRequest) map[string]string {
	all := map[string]string{}
	for _, name := range r.GetUnset() {
		if slices.Contains(newest.EnvNames, name) {
			all[name] = ""
		}
	}
	maps.Copy(all, env)
	return all
}

// existingRelease returns an existing release that is the same as what the change would create: the newest one or, if
// nothing would change at all, the target release.
func (s *Server) existingRelease(v *state.View, a *api.App, next envPlan) (*api.Release, bool, error) {
	start := next.pending.Start
	if start.Outdated || !releases.NewChanges(start.Env, next.env).Empty() {
		return nil, false, nil
	}
	like := start.Newest
	if like.Build != next.release.Build {
		like, _ = releases.Target(v, a)
	}
	if like == nil || like.ID == "" || like.Build != next.release.Build || len(v.NewerShared(a, like.ID)) > 0 {
		return nil, false, nil
	}
	env, err := s.releases.Env(like)
	return like, err == nil && maps.Equal(env, next.env), err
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
		if named.ID == newest.ID || releases.CarriedID(named.ID) == newest.ID && releases.Before(v, newest).ID == named.ID {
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
