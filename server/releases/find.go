package releases

import (
	"strconv"
	"strings"

	"slipway/api"
	"slipway/raftstore/state"
)

// Newest returns the newest release of an app, or false if there is none.
func Newest(v *state.View, app api.AppName) (*api.Release, bool) {
	for r := range v.Releases(app) {
		return r, true
	}
	return nil, false
}

// Target returns the release that the app should run: that of the deployment in progress, or else the active
// one.
func Target(v *state.View, a *api.App) (*api.Release, bool) {
	if d, ok := v.Deployment(a.Deployment); ok && d.Status == api.DeployRunning && !d.Cancel {
		return v.Release(d.Release)
	}
	return v.Release(a.Release)
}

// Before returns the release that was the newest one of its app when made was created.
func Before(v *state.View, made *api.Release) *api.Release {
	for r := range v.Releases(made.App) {
		if r.Number < made.Number {
			return r
		}
	}
	return &api.Release{App: made.App}
}

// Find returns a release of an app by its ID or its number ("v3"); "" is the newest.
func Find(v *state.View, a *api.App, ref string) (*api.Release, error) {
	if ref == "" {
		if r, ok := Newest(v, a.Name); ok {
			return r, nil
		}
		return nil, api.Errorf(api.CodeNotFound, "app %q has no releases; make one with: slipway deploy -a %s", a.Name,
			a.Name)
	}
	if r, ok := v.Release(api.ReleaseID(ref)); ok && r.App == a.Name {
		return r, nil
	}
	number, err := strconv.Atoi(strings.TrimPrefix(ref, "v"))
	var known []string
	for r := range v.Releases(a.Name) {
		if err == nil && r.Number == number {
			return r, nil
		}
		known = append(known, string(r.ID))
	}
	if err == nil && number > 0 && number < a.NextRelease || wasPruned(v, a, ref) {
		return nil, api.Errorf(api.CodeNotFound, "release %s of app %q was deleted, because it was old or its disk "+
			"space was needed; deploy that code again, or choose another release: slipway releases -a %[2]s", ref, a.Name)
	}
	return nil, api.NotFoundSee("release", ref, known, "slipway releases -a "+string(a.Name))
}

// wasPruned reports whether an app had a release with an ID, and lost it for lack of disk space.
func wasPruned(v *state.View, a *api.App, id string) bool {
	e := v.LastEvent(state.EventReleasePruned, id)
	return e != nil && e.App == a.Name
}

// FindBuild returns a build of an app; "" is the newest.
func FindBuild(v *state.View, a *api.App, id string) (*api.Build, error) {
	var known []string
	for b := range v.Builds(a.Name) {
		if id == "" && !b.Options.OnlyImages() || string(b.ID) == id {
			return b, nil
		}
		known = append(known, string(b.ID))
	}
	if id == "" {
		return nil, api.Errorf(api.CodeNotFound, "app %q has no builds; make one with: slipway builds create -a %s", a.Name, a.Name)
	}
	return nil, api.NotFoundSee("build", id, known, "slipway builds -a "+string(a.Name))
}

// activeRelease returns the active release of an app; nil if it has none.
func activeRelease(v *state.View, app api.AppName) *api.Release {
	a, ok := v.App(app)
	if !ok {
		return nil
	}
	r, _ := v.Release(a.Release)
	return r
}
