package releases

import (
	"fmt"
	"slices"

	"slipway/api"
	"slipway/api/pb"
	"slipway/manifest"
	"slipway/manifest/copies"
	"slipway/raftstore/state"
)

// A clone, preview or test does not start with settings that lead to its original's data, unless the user allows it.
// A trial needs no check, because its node lets it reach nothing but its own services.

// copyOf prepares a release to be searched for such settings. owner is the app whose references it has.
func (mk *Maker) copyOf(
	v *state.View, owner api.AppName, r *api.Release, secrets api.ReleaseSecrets,
) (*copies.Copy, error) {
	c := &copies.Copy{Release: r, Secrets: secrets, Service: v.SpecFor}
	cloud, hasAccount := v.Cloud()
	a, exists := v.App(owner)
	if !hasAccount || !exists {
		return c, nil
	}
	var err error
	c.Values, err = mk.cfg.Secrets.Values(cloud.ValuesOf(a.Name, a.Created))
	return c, err
}

// sharedRoutes returns the routes of a copy that it can use, and that lead to data of a release of its original.
func (mk *Maker) sharedRoutes(
	v *state.View, c *copies.Copy, confined bool, original *api.Release,
) ([]copies.Route, error) {
	routes := slices.DeleteFunc(c.Routes(), func(r copies.Route) bool { return confined && r.InRack })
	if len(routes) == 0 {
		return nil, nil
	}
	secrets, err := mk.cfg.Secrets.Release(original)
	if err != nil {
		return nil, err
	}
	theirs, err := mk.copyOf(v, original.App, original, secrets)
	if err != nil {
		return nil, err
	}
	theirs.Inside = true // so that the original's own databases count
	return copies.Common(routes, theirs.Routes()), nil
}

// plannedClone returns what a new clone of a release would run.
func (mk *Maker) plannedClone(
	v *state.View, clone *api.App, origin *api.Release, chosen map[string]string,
) (*copies.Copy, error) {
	secrets, err := mk.cfg.Secrets.Release(origin)
	if err != nil {
		return nil, err
	}
	files, err := mk.FilesOf(origin.Build, origin.Manifest, nil)
	if err != nil {
		return nil, err
	}
	env := withSharedValues(CloneEnv(clone, origin.Manifest, &secrets, chosen), &secrets)
	o := mk.OptionsOf(origin, manifest.Options{
		Env: env, Files: files, SkipRequired: true, AllowPrivileged: true, Placeholders: true,
	})
	o.URL = mk.PublicURL(clone.Name, state.MainOf(origin.Services))
	m, err := manifest.Load(origin.Manifest, o)
	if err != nil {
		return nil, err
	}
	planned := &api.Release{App: clone.Name, Services: m.Specs(), Managed: m.Managed()}
	c, err := mk.copyOf(v, origin.App, planned, m.Secrets(env))
	if err != nil {
		return nil, err
	}
	c.Chosen = chosen
	return c, nil
}

// CheckCloneData refuses a clone that could write to its origin's data.
func (mk *Maker) CheckCloneData(v *state.View, clone *api.App, origin *api.Release, chosen map[string]string) error {
	c, err := mk.plannedClone(v, clone, origin, chosen)
	if err != nil {
		return err
	}
	routes, err := mk.sharedRoutes(v, c, clone.Confined, origin)
	if err != nil || len(routes) == 0 {
		return err
	}
	return api.Errorf(api.CodeConflict, "app %s was not cloned: the clone could write to its data through %s; give the "+
		"clone other values with --env NAME=VALUE, or let both apps use the same data with --share-data",
		origin.App, copies.Settings(routes))
}

// originalOf returns the active release of the app that a clone or preview is a copy of.
func originalOf(v *state.View, a *api.App) (*api.Release, bool) {
	name := a.Origin
	if a.Preview != nil {
		name = a.Preview.App
	}
	original, ok := v.App(name)
	if !ok {
		return nil, false
	}
	return v.Release(original.Release)
}

// checkPreviewData refuses a preview whose manifest leads to its app's data. All its variables count as chosen.
func (mk *Maker) checkPreviewData(v *state.View, r *api.Release, secrets api.ReleaseSecrets) error {
	a, ok := v.App(r.App)
	if !ok || a.Preview == nil {
		return nil
	}
	original, ok := originalOf(v, a)
	if !ok {
		return nil
	}
	c, err := mk.copyOf(v, a.Name, r, secrets)
	if err != nil {
		return err
	}
	c.Chosen = secrets.Env
	routes, err := mk.sharedRoutes(v, c, a.Confined, original)
	if err != nil || len(routes) == 0 {
		return err
	}
	return api.Errorf(api.CodeConflict, "the preview could write to the data of %s through %s in its manifest; use a "+
		"variable there, and set it for previews: slipway git previews enable NAME=VALUE -a %[1]s", original.App, copies.Settings(routes))
}

// CheckTestData refuses an isolated test that could write to its app's data.
func (mk *Maker) CheckTestData(v *state.View, release *api.Release, spec *api.ServiceSpec, r *pb.RunRequest) error {
	if api.TestMode(r.GetEnv()[api.TestVariable]) != api.TestIsolated || spec.Resource != "" {
		return nil
	}
	secrets, err := mk.cfg.Secrets.Release(release)
	if err != nil {
		return err
	}
	c, err := mk.copyOf(v, release.App, release, secrets.WithoutMail())
	if err != nil {
		return err
	}
	c.Inside = true
	c.Chosen = r.GetEnv()
	routes := c.RoutesOf(spec, r.GetCommand())
	if len(routes) == 0 {
		return nil
	}
	return api.Errorf(api.CodeConflict, "the tests were stopped: service %s could write to the data of %s through %s; give "+
		"the tests other values with --env NAME=VALUE, or let them use that data with --share-data",
		spec.Name, release.App, copies.Settings(routes))
}

// copyNotes says which data a clone or preview shares with its original, and which mail settings it lacks.
func (mk *Maker) copyNotes(v *state.View, r *api.Release) ([]string, error) {
	a, ok := v.App(r.App)
	if !ok {
		return nil, nil
	}
	original, ok := originalOf(v, a)
	if !ok {
		return nil, nil
	}
	secrets, err := mk.cfg.Secrets.Release(r)
	if err != nil {
		return nil, err
	}
	c, err := mk.copyOf(v, a.Name, r, secrets)
	if err != nil {
		return nil, err
	}
	notes := withheldNotes(a, &secrets)
	routes, err := mk.sharedRoutes(v, c, a.Confined, original)
	if len(routes) > 0 {
		notes = append(notes, fmt.Sprintf("%s can change the data of %s: both apps reach the same place through %s",
			a.Name, original.App, copies.Settings(routes)))
	}
	return notes, err
}
