package edit

import (
	"reflect"
	"slices"

	"slipway/api"
)

// Version is the held manifest of one build of an app.
type Version struct {
	api.Held
	// Received means that the version came from elsewhere as a whole, so nothing that is new in it is the app's own.
	Received bool
}

// followsSource reports whether a held manifest is exactly its Derived text plus its Edits.
func followsSource(h api.Held) bool { return h.Derived != "" && !isFrozen(h) }

// OwnEdits returns the changes that users made to an app itself, which a promotion from origin should keep. history has
// the app's versions, oldest first. A change that arrived with an earlier promotion still belongs to origin.
func OwnEdits(app, origin api.Held, history []Version) []api.ManifestChange {
	edits := slices.Clone(app.Edits)
	if !followsSource(app) {
		edits = additions(origin.Manifest, app.Manifest)
	}
	return slices.DeleteFunc(edits, func(c api.ManifestChange) bool {
		first := slices.IndexFunc(history, func(v Version) bool { return includes(v.Held, c) })
		return first >= 0 && history[first].Received
	})
}

// CloneEdits returns the edits of a clone that a promotion brings to its app. It leaves out those that the clone has
// only inherited, and that the app has taken back since. Both histories are oldest first.
func CloneEdits(app, clone api.Held, history, cloneHistory []Version) []api.ManifestChange {
	if !followsSource(app) || !followsSource(clone) {
		return clone.Edits
	}
	return slices.DeleteFunc(slices.Clone(clone.Edits), func(c api.ManifestChange) bool {
		first := slices.IndexFunc(history, func(v Version) bool { return includes(v.Held, c) })
		inherited := !slices.ContainsFunc(cloneHistory, func(v Version) bool { return !includes(v.Held, c) })
		return inherited && first >= 0 && !history[first].Received && !includes(app, c)
	})
}

// additions returns the edits that give a manifest the entries, volumes and links that only another one has. For an
// app without recorded edits, any other difference may be one that the promotion is meant to bring.
func additions(to, from string) []api.ManifestChange {
	docs, err := parseAll(to, from)
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(diff(docs[0].root, docs[1].root), func(c api.ManifestChange) bool {
		isEntry := c.Kind == api.SetKey && len(c.Keys) == entryDepth
		return !isEntry && c.Kind != api.AddItem || docs[0].contains(c)
	})
}

// contains reports whether a manifest has the key or the item that an edit sets, with any value.
func (d *document) contains(c api.ManifestChange) bool {
	n := d.at(keysOf(c)...)
	return n != nil && (c.Kind != api.AddItem || indexOf(n, valueOf(c), c.Keys) >= 0)
}

// includes reports whether an edit had been made in a version of a manifest.
func includes(h api.Held, c api.ManifestChange) bool {
	if followsSource(h) {
		return slices.ContainsFunc(h.Edits, func(e api.ManifestChange) bool { return reflect.DeepEqual(e, c) })
	}
	d, err := parseExpanded(h.Manifest)
	return err == nil && d.contains(c)
}

// Promote returns what the rack holds for an app after a promotion: the manifest of origin, with some of the app's own
// edits. Where both have changed a value, the app's edit wins. The notes are those of Rebase.
func Promote(app, origin api.Held, own []api.ManifestChange) (_ api.Held, notes []string, err error) {
	if !followsSource(origin) {
		return patched(origin, own)
	}
	next := origin
	if followsSource(app) { // its databases keep their settings, and its text keeps its comments
		next.Manifest, next.Derived = app.Manifest, app.Derived
	}
	theirs := slices.DeleteFunc(slices.Clone(origin.Edits), func(c api.ManifestChange) bool { return replaces(own, c) })
	next.Edits = append(theirs, own...)
	return Rebase(next, origin.Derived)
}

// patched is Promote for a manifest that does not follow a source.
func patched(h api.Held, edits []api.ManifestChange) (_ api.Held, notes []string, err error) {
	if len(edits) == 0 {
		return h, nil, nil
	}
	d, err := parseExpanded(h.Manifest)
	if err != nil {
		return h, nil, err
	}
	d.patch(edits...)
	text, err := d.write()
	if err != nil {
		return h, nil, err
	}
	h, err = Change(h, api.ManifestChange{Kind: api.SetText, Text: text})
	return h, nil, err
}
