package releases

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
)

// Previous returns the release that a rollback returns to if none is named: the last one that was live, and has other
// code or other variables than the active one. During a deployment, it is the release that this deployment replaces.
func (mk *Maker) Previous(v *state.View, a *api.App) (*api.Release, error) {
	active, ok := v.Release(a.Release)
	if !ok {
		active = &api.Release{App: a.Name}
	}
	if d, open := v.Deployment(a.Deployment); open && !d.Status.Ended() && ok && !active.Stopped {
		if deploying, stored := v.Release(d.Release); stored {
			if other, err := mk.differs(active, deploying); other || err != nil {
				return active, err
			}
		}
	}
	for d := range v.Deployments(a.Name) {
		r, ok := v.Release(d.Release)
		if !ok || r.Stopped || d.Status != api.DeploySucceeded {
			continue
		}
		if other, err := mk.differs(r, active); other || err != nil {
			return r, err
		}
	}
	return nil, api.Errorf(api.CodeConflict, "app %s had no other release live; see: slipway releases -a %[1]s", a.Name)
}

// differs reports whether two releases have other code or other variables.
func (mk *Maker) differs(x, y *api.Release) (bool, error) {
	a, err1 := mk.Values(x)
	b, err2 := mk.Values(y)
	return x.Build != y.Build || !maps.Equal(a, b), cmp.Or(err1, err2)
}

// RolledBack returns the release that a rollback to an old one creates.
func (mk *Maker) RolledBack(
	v *state.View, a *api.App, old *api.Release, codeOnly bool, id api.ReleaseID, author string,
) (*api.Release, error) {
	description := fmt.Sprintf("rollback to %s (v%d)", old.ID, old.Number)
	if !codeOnly {
		return mk.withOldVariables(v, a, old, id, author, description)
	}
	active, ok := v.Release(a.Release)
	if !ok {
		return nil, api.Errorf(api.CodeConflict,
			"app %q has no active release whose variables could stay; run: slipway rollback v%d -a %s",
			a.Name, old.Number, a.Name)
	}
	env, err := mk.Env(active)
	if err != nil {
		return nil, err
	}
	generated, err := mk.Env(old)
	if err != nil {
		return nil, err
	}
	r, err := mk.CompileBack(v, a, old, Draft{
		ID: id, App: a.Name, Build: old.Build, Manifest: old.Manifest, Author: author, Made: generated,
		Description: fmt.Sprintf("%s, with the variables of v%d", description, active.Number),
	}, env)
	if err != nil {
		return nil, fmt.Errorf("the code of v%d is not valid with the variables of v%d, so nothing was changed: %w",
			old.Number, active.Number, err)
	}
	if err := mk.CheckDeployable(r); err != nil {
		return nil, err
	}
	return r, mk.CheckLinks(v, a, r)
}

// withOldVariables returns a new release with the build and the variables of an old one. Shared values, the
// passwords of resources, the app's name in its addresses and its data never go back.
func (mk *Maker) withOldVariables(
	v *state.View, a *api.App, old *api.Release, id api.ReleaseID, author, description string,
) (*api.Release, error) {
	env, err := mk.Env(old)
	if err != nil {
		return nil, err
	}
	renewed, err := mk.renewPasswords(v, a, old, env)
	if err != nil {
		return nil, err
	}
	kept, err := mk.keepingData(v, a, old, Draft{
		ID: id, App: a.Name, Build: old.Build, Author: author, Description: description, repeats: old,
	}, renewed)
	if err != nil {
		return nil, err
	}
	if kept != nil {
		return kept, mk.CheckDeployable(kept)
	}
	renamed := !old.Created.After(a.Returned) // a rename sets Returned
	if !renamed && maps.Equal(env, renewed) && len(v.NewerShared(a, old.ID)) == 0 {
		return mk.Again(old, id, author, description, old.Services)
	}
	return mk.compileWith(old, renewed, id, author, description)
}

// Repeated returns the release that a rollback repeats, and whose room it may take whatever the quota says. It returns
// "" if other variables make the old manifest ask for other room.
func Repeated(v *state.View, back api.ProposedChange, r *api.Release) api.ReleaseID {
	if !back.CodeOnly {
		return back.Release
	}
	if old, ok := v.Release(back.Release); ok && slices.EqualFunc(old.Services, r.Services, sameRoom) {
		return old.ID
	}
	return ""
}

// sameRoom reports whether two services count the same for a quota.
func sameRoom(a, b api.ServiceSpec) bool {
	a.Scale.Defaults = b.Scale.Defaults // quotas count default sizes in full
	return a.Name == b.Name && a.Agent == b.Agent && a.Copies == b.Copies && reflect.DeepEqual(a.Scale, b.Scale) &&
		reflect.DeepEqual(a.Devices, b.Devices)
}

// Again returns a new release like an old one, with these services.
func (mk *Maker) Again(
	old *api.Release, id api.ReleaseID, author, description string, services []api.ServiceSpec,
) (*api.Release, error) {
	release := *old
	release.ID, release.Author, release.Description, release.Services = id, author, description, services
	secrets, err := mk.cfg.Secrets.Release(old)
	if err != nil {
		return nil, err
	}
	if secrets.Resources, err = mk.passwords(old.App, "", manifest.Options{}); err != nil {
		return nil, err
	}
	if err := cmp.Or(mk.CheckLogins(mk.cfg.Store.View(), &release, secrets), mk.inherit(&release, &secrets)); err != nil {
		return nil, err
	}
	if err := mk.sealRelease(&release, secrets); err != nil {
		return nil, err
	}
	return &release, mk.CheckDeployable(&release)
}

// CompileAgain returns a new release with the build and the environment of an old one. Unlike that of Again, it
// has what the rack gives an app now: shared values, its URLs, and processes.
func (mk *Maker) CompileAgain(old *api.Release, id api.ReleaseID, author, description string) (*api.Release, error) {
	env, err := mk.Env(old)
	if err != nil {
		return nil, err
	}
	return mk.compileWith(old, env, id, author, description)
}

// compileWith returns a new release with the build of an old one, and an environment.
func (mk *Maker) compileWith(
	old *api.Release, env map[string]string, id api.ReleaseID, author, description string,
) (*api.Release, error) {
	r, err := mk.Compile(Draft{
		ID: id, App: old.App, Build: old.Build, Manifest: old.Manifest, Author: author,
		Description: description, repeats: old,
	}, env)
	if err != nil {
		return nil, err
	}
	return r, mk.CheckDeployable(r)
}
