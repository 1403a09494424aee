package releases

import (
	"fmt"
	"maps"
	"slices"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
	"slipway/scheduler"
	"slipway/server/troubles/risks"
)

// Notes returns what a release asks for but does not get. A release that cannot be read has no notes: the error
// is shown where it is refused.
func (mk *Maker) Notes(r *api.Release) ([]string, error) {
	if r.Manifest == "" {
		return nil, nil
	}
	read, err := mk.Summarize(r)
	if err != nil {
		return nil, err
	}
	v := mk.cfg.Store.View()
	ofCopy, err := mk.copyNotes(v, r)
	if err != nil {
		return nil, err
	}
	return slices.Concat(read.Notes, upgradeNotes(v, r), ofCopy, mk.overlayNotes(r),
		mk.riskNotes(v, r), notesAtAWS(v, r)), nil
}

// ManifestNotes returns the notes for a build that has no release.
func (mk *Maker) ManifestNotes(b *api.Build) ([]string, error) {
	secrets, err := mk.cfg.Secrets.Build(b)
	if err != nil {
		return nil, err
	}
	o := mk.Options(manifest.Options{Env: secrets.Env, SkipRequired: true, Files: secrets.Files, Places: b.Places})
	o.AllowPrivileged, o.Deployed = true, deployedReleases(mk.cfg.Store.View(), b.App)
	m, err := manifest.Load(b.Manifest, o)
	if err != nil {
		return nil, nil // it was refused for that
	}
	return notesOf(m), nil
}

// notesAtAWS says where the resources that AWS holds for a release differ from what new ones would get.
func notesAtAWS(v *state.View, r *api.Release) (notes []string) {
	a, ok := v.App(r.App)
	c, account := v.Cloud()
	if !ok || !account {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(r.Managed)) {
		for _, note := range c.Find(a, name).Notes(r.Managed[name]) {
			notes = append(notes, fmt.Sprintf("resource %s: %s", name, note))
		}
	}
	return notes
}

// upgradeNotes says which resources of a release run another version than it names.
func upgradeNotes(v *state.View, r *api.Release) (notes []string) {
	for i := range r.Services {
		spec := &r.Services[i]
		if runs := v.Upgraded(r.App, spec); runs != nil && runs.Image != spec.Image {
			notes = append(notes, fmt.Sprintf("resource %s keeps running %s, which its data need; the manifest says %s: change it",
				spec.Name.Resource(), runs.Image, spec.Image))
		}
	}
	return notes
}

// riskNotes says what a release makes worse than the active one, or than the one that it has just replaced.
func (mk *Maker) riskNotes(v *state.View, r *api.Release) []string {
	a, ok := v.App(r.App)
	if !ok {
		return nil
	}
	id := a.Release
	if d, ok := v.Deployment(a.Deployment); ok && d.Release == r.ID {
		id = d.Previous
	}
	before, ok := v.Release(id)
	if !ok || before.Number >= r.Number {
		return nil
	}
	return risks.Worse(v, before, r, scheduler.Input{Now: mk.cfg.Now(), IDs: api.NewIDs(v.Index())})
}
