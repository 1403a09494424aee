package state

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	"slipway/api"
)

// HoldChanges keeps changes for the manifest of an app that has none yet. Revision is that of the changes before.
type HoldChanges struct {
	App      api.AppName
	Changes  []api.ManifestChange
	Revision int
}

// Type is the name of the command in the log.
func (HoldChanges) Type() string { return "hold_changes" }

func (cmd HoldChanges) apply(c *change) *api.Error {
	a, err := c.app(cmd.App)
	if err != nil {
		return err
	}
	return c.holdManifest(a, api.Held{Changes: cmd.Changes, Revision: cmd.Revision})
}

// holdManifest replaces what the rack holds for an app, unless that has changed since next was made from it.
func (c *change) holdManifest(a api.App, next api.Held) *api.Error {
	var old api.Held
	if a.Held != nil {
		old = *a.Held
	}
	same := sameHeld(next, old)
	if same && (old.Settled || !next.Settled && reflect.DeepEqual(next.Changes, old.Changes)) {
		return nil
	}
	if next.Revision != old.Revision {
		return api.Errorf(api.CodeConflict, "somebody has changed the manifest of app %s meanwhile; try again", a.Name).
			Because(api.ReasonManifestChanged)
	}
	next.Revision++
	if next.Settled = next.Settled || old.Settled; next.Settled {
		next.Changes = nil
	}
	a.Held = &next
	c.saveApp(a)
	c.event("manifest.changed", a.Name, string(a.Name), "")
	return nil
}

// sameHeld reports whether two versions give the same builds, now and after the source has changed.
func sameHeld(a, b api.Held) bool {
	return a.Manifest == b.Manifest && maps.Equal(a.Files, b.Files) && a.Derived == b.Derived &&
		slices.EqualFunc(a.Edits, b.Edits, func(x, y api.ManifestChange) bool { return reflect.DeepEqual(x, y) })
}

// StoredWithBuild returns what a build keeps of a held manifest, which may be nil. The build has the text itself.
func (v *View) StoredWithBuild(h *api.Held) *api.Held {
	if h == nil || v.older().buildsKeepNoEdits() {
		return nil
	}
	return &api.Held{
		Files: h.Files, Derived: h.Derived, Edits: h.Edits, SourceDate: h.SourceDate, Decisions: h.Decisions,
		HookDeclared: h.HookDeclared,
	}
}

// HeldAt returns what the rack holds for an app while a build with a held manifest is live.
func HeldAt(a *api.App, b *api.Build) *api.Held {
	now := cmp.Or(a.Held, &api.Held{})
	held := *cmp.Or(b.Stored, &api.Held{Files: now.Files}) // version 0.4 stored nothing with its builds
	held.Manifest, held.Settled, held.Revision = b.Manifest, true, now.Revision
	return &held
}

// restoreManifest lets the rack hold what it held when a build was made.
func restoreManifest(a *api.App, b *api.Build) {
	held := HeldAt(a, b)
	if a.Held == nil || !sameHeld(*held, *a.Held) {
		held.Revision++
	}
	a.Held = held
}

// activateManifest is settleManifest, except that it leaves a change whose build is still running.
func (c *change) activateManifest(a *api.App) {
	for b := range c.SourceBuilds(a.Name) {
		if b.Stored != nil && !b.Status.Ended() && a.Held != nil && a.Held.Manifest == b.Manifest {
			restoreManifest(a, b)
			return
		}
		break
	}
	c.settleManifest(a)
}

// settleManifest decides where the manifest of an app is, when a release has become active. A manifest in the source
// takes the place of the one that the rack holds. Otherwise the rack holds what is live, also after a rollback.
func (c *change) settleManifest(a *api.App) {
	r, ok := c.Release(a.Release)
	if !ok {
		return
	}
	b, ok := c.Build(r.Build)
	if ok && !c.older().buildsKeepNoEdits() && (b.Held || b.Stored != nil) {
		restoreManifest(a, b)
		return
	}
	if a.Held == nil {
		return
	}
	switch held := *a.Held; {
	case r.Manifest == held.Manifest:
		held.Settled, held.Changes = true, nil
		a.Held = &held
	case ok && (b.Held || b.Options.Moves != ""):
		held.Manifest, held.Settled, held.Changes = r.Manifest, true, nil
		held.Derived, held.Edits = "", nil // the next build finds the edits in the text
		held.Revision++
		a.Held = &held
	case ok:
		a.Held = nil
		c.event("manifest.replaced", a.Name, string(a.Name),
			"by "+b.ManifestFile+" in the source; what was added in the rack counts no more")
	}
}

// dropManifest takes a change back whose build or deployment has failed, so that the next one does not bring it along.
// An app that was never live keeps it, to be mended.
func (c *change) dropManifest(app api.AppName, failed string) {
	a, err := c.app(app)
	if err != nil || a.Held == nil || a.Held.Manifest != failed {
		return
	}
	if r, ok := c.Release(a.Release); ok && (r.Manifest != failed || !c.older().buildsKeepNoEdits()) {
		c.settleManifest(&a)
		c.saveApp(a)
	}
}
