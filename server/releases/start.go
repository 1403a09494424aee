package releases

import (
	"cmp"
	"maps"
	"slices"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
)

// Start is what the next release of an app starts from: what is live, plus the saved changes that were never tried.
// Every release is made from the Start of its time, so this is the newest release without what has failed since.
type Start struct {
	// Newest is the newest release. It has no ID if the app has no release.
	Newest *api.Release
	// Live is the release that the app runs, or is being deployed with; nil for none.
	Live *api.Release
	// Waiting is the newest release if its build waits to be promoted, and nil otherwise.
	Waiting *api.Release
	// Env has the variables as they were written.
	Env map[string]string
	// Outdated means that Newest has a build or variables that have failed to deploy.
	Outdated bool
	// AfterFailure is the api.Release.AfterFailure of a release that is made from this.
	AfterFailure uint64
	// attempts are the changes of the live code's variables that Env leaves out, one for each failed deployment.
	attempts []Changes
}

// Correcting returns the variables to which a change applies. Whoever corrects one of the values that have failed
// together has found the cause, and still wants the others.
func (s Start) Correcting(set map[string]string, unset []string) map[string]string {
	env := s.Env
	for _, failed := range s.attempts {
		changed := withValueOf(failed.To, set, slices.AppendSeq(slices.Clone(unset), maps.Keys(set))...)
		if slices.ContainsFunc(failed.Names(), func(name string) bool { return !sameValue(name, changed, failed.To) }) {
			env = failed.AppliedTo(env)
		}
	}
	return env
}

// Code returns the release with the build that a saved change gets.
func (s Start) Code() *api.Release { return cmp.Or(s.Waiting, s.Live, s.Newest) }

// Start returns what the next release of an app starts from.
func (mk *Maker) Start(v *state.View, app api.AppName) (Start, error) {
	newest, ok := Newest(v, app)
	if !ok {
		newest = &api.Release{App: app}
	}
	var live *api.Release
	if a, ok := v.App(app); ok {
		live, _ = Target(v, a)
	}
	return mk.StartAt(v, newest, live)
}

// StartAt is Start for a given newest and live release. With nothing live, there is nothing to return to, so the app
// keeps its newest build and all its variables, however often they have failed.
func (mk *Maker) StartAt(v *state.View, newest, live *api.Release) (s Start, err error) {
	s = Start{Newest: newest, Live: live, AfterFailure: lastFailure(v, newest.App)}
	if s.Env, err = mk.Env(newest); err != nil || live == nil || newest.Number <= live.Number {
		return s, err
	}
	if newest.Build != live.Build {
		s.Waiting = newest
	}
	settled := live.Number // a release that is live or being deployed overrules the failures up to it
	for d := range v.Deployments(newest.App) {
		tried, ok := v.Release(d.Release)
		if ok && !d.Status.Ended() && !didNotGoLive(d) && tried.Number <= newest.Number {
			settled = max(settled, tried.Number)
		}
		since := d.Release == newest.ID || d.Sequence > newest.AfterFailure
		if !ok || !didNotGoLive(d) || !since || tried.Number <= settled {
			continue
		}
		if s.Waiting != nil && tried.Build == newest.Build {
			s.Waiting, s.Outdated = nil, true
		}
		failed, err := mk.failedChanges(v, live, tried)
		if err != nil {
			return s, err
		}
		failed = failed.Without(func(name string) bool { return !sameValue(name, s.Env, failed.To) })
		if failed.Empty() {
			continue
		}
		s.Env, s.Outdated = withValueOf(s.Env, failed.From, failed.Names()...), true
		if sameCode(v, live, tried) && !GoesBack(v, live, tried) {
			s.attempts = append(s.attempts, failed)
		}
	}
	return s, nil
}

// didNotGoLive reports whether a deployment has failed, was cancelled or was superseded, or is about to end that way.
func didNotGoLive(d *api.Deployment) bool {
	return d.Status != api.DeploySucceeded && (d.Status != api.DeployRunning || d.Cancel)
}

// lastFailure returns the Sequence of an app's last deployment that did not go live; 0 if there is none.
func lastFailure(v *state.View, app api.AppName) uint64 {
	for d := range v.Deployments(app) {
		if didNotGoLive(d) {
			return d.Sequence
		}
	}
	return 0
}

// HasFailed reports whether a deployment of a release did not go live.
func HasFailed(v *state.View, r *api.Release) bool {
	for d := range v.Deployments(r.App) {
		if d.Release == r.ID && didNotGoLive(d) {
			return true
		}
	}
	return false
}

// failedChanges returns the changes of variables that count as tried when a release has failed to replace the live one.
// If its code is known to work, these are all of them. New code takes the blame itself, along with the values that its
// build has brought. The variables that somebody has saved for that code stay saved for its next attempt.
func (mk *Maker) failedChanges(v *state.View, live, tried *api.Release) (Changes, error) {
	all, err := mk.changesBetween(live, tried)
	if err != nil || GoesBack(v, live, tried) || sameCode(v, live, tried) && hasWorked(v, live, tried) {
		return all, err
	}
	var built api.BuildSecrets
	if b, ok := v.Build(tried.Build); ok && tried.Build != live.Build {
		built, err = mk.cfg.Secrets.Build(b)
	}
	return all.Without(func(name string) bool {
		_, brought := built.Set[name]
		return !brought || !sameValue(name, all.To, built.Set)
	}), err
}

// GoesBack reports whether a release has older code than the live one, or other code that was live before.
func GoesBack(v *state.View, live, r *api.Release) bool {
	return r.Build != live.Build && (builtEarlier(v, r, live) || LastLive(v, r.App, r.Build) != nil)
}

// sameCode reports whether two releases have the same manifest and the same images. Images that were built again from
// the same source, as for a changed build argument, count as the same.
func sameCode(v *state.View, x, y *api.Release) bool {
	if x.Build == y.Build {
		return true
	}
	a, stored := v.Build(x.Build)
	b, ok := v.Build(y.Build)
	if !stored || !ok || x.Manifest != y.Manifest {
		return false
	}
	sameSource := a.Source != "" && a.Source == b.Source || a.Promoted != "" && a.Promoted == b.Promoted
	return !slices.ContainsFunc(b.Services, func(s api.ServiceSpec) bool {
		return a.Images[s.Name].Digest != b.Images[s.Name].Digest && (s.Build == nil || !sameSource)
	})
}

// hasWorked reports whether the live release has shown that the services of another release with its code can run. It
// has not if it is active although its deployment failed, or if it has only the resources of an imported app.
func hasWorked(v *state.View, live, tried *api.Release) bool {
	for d := range v.Deployments(live.App) {
		if d.Release == live.ID {
			if d.Stays {
				return false
			}
			break
		}
	}
	ofApp := func(spec api.ServiceSpec) bool { return spec.Resource == "" }
	return slices.ContainsFunc(live.Services, ofApp) || !slices.ContainsFunc(tried.Services, ofApp)
}

// Changes are the differences between two sets of variables.
type Changes struct{ From, To map[string]string }

// NewChanges returns the changes between two environments. The values of a Compose file belong to builds, and are left
// out.
func NewChanges(from, to map[string]string) Changes {
	return Changes{manifest.WithoutFileValues(from), manifest.WithoutFileValues(to)}
}

func (mk *Maker) changesBetween(from, to *api.Release) (Changes, error) {
	before, err1 := mk.Env(from)
	after, err2 := mk.Env(to)
	return NewChanges(before, after), cmp.Or(err1, err2)
}

// Diff lists the changes without their values.
func (c Changes) Diff() []api.ValueDiff { return DiffValues(c.From, c.To, false) }

// Names returns the names of the variables that change.
func (c Changes) Names() (names []string) {
	for _, d := range c.Diff() {
		names = append(names, d.Name)
	}
	return names
}

// Empty reports whether nothing changes.
func (c Changes) Empty() bool { return maps.Equal(c.From, c.To) }

// Without leaves out the changes of some variables.
func (c Changes) Without(omit func(name string) bool) Changes {
	c.To = withValueOf(c.To, c.From, slices.DeleteFunc(c.Names(), func(name string) bool { return !omit(name) })...)
	return c
}

// AppliedTo returns a copy of an environment with the changes.
func (c Changes) AppliedTo(env map[string]string) map[string]string {
	return withValueOf(env, c.To, c.Names()...)
}

// withValueOf returns a copy of env in which some variables are as in other. Those that other lacks are removed.
func withValueOf(env, other map[string]string, names ...string) map[string]string {
	out := map[string]string{}
	maps.Copy(out, env)
	for _, name := range names {
		if value, ok := other[name]; ok {
			out[name] = value
		} else {
			delete(out, name)
		}
	}
	return out
}

// sameValue reports whether two environments have the same value for a variable, or both lack it.
func sameValue(name string, x, y map[string]string) bool {
	a, inX := x[name]
	b, inY := y[name]
	return a == b && inX == inY
}
