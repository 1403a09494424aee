package edit

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"slipway/api"
)

// Change makes a user's changes to a held manifest. If the manifest is derived from a source, they are also recorded
// in its Edits. Adding a resource or a volume that only the source has asked for keeps it, whatever the source says
// later.
func Change(h api.Held, changes ...api.ManifestChange) (api.Held, error) {
	for _, c := range changes {
		next, err := Apply(h.Manifest, c)
		if Check(c) == nil && onlyDerived(h, c) {
			next, err = h.Manifest, nil
		}
		if err != nil {
			return h, err
		}
		if h.Derived != "" {
			h.Edits = record(h, c, next)
		}
		h.Manifest = next
	}
	return h, nil
}

// onlyDerived reports whether the source asks for what a change adds, and the user has not asked for it yet.
func onlyDerived(h api.Held, c api.ManifestChange) bool {
	docs, err := parseAll(h.Derived, h.Manifest)
	if err != nil || !docs[0].has(c) || !docs[1].has(c) {
		return false
	}
	intent := docs[1].intent(c)
	return !slices.ContainsFunc(h.Edits, func(e api.ManifestChange) bool { return replaces(intent, e) && !isDetail(e) })
}

// has reports whether a manifest has the resource or the volume that a change adds.
func (d *document) has(c api.ManifestChange) bool {
	return c.Kind == api.AddResource && d.resourceType(string(ResourceName(c))) == c.Type ||
		c.Kind == api.AddVolume && d.volumeAt(d.serviceOf(c), c.Path) != nil
}

func (d *document) serviceOf(c api.ManifestChange) string {
	return cmp.Or(string(c.Service), cmp.Or(names(d.at("services"))...))
}

// volumeAt returns the volume that a service mounts at a path, or nil.
func (d *document) volumeAt(service, dir string) *yaml.Node {
	keys := []string{"services", service, "volumes"}
	list := cmp.Or(lookUp(d.root, keys...), &yaml.Node{})
	if i := indexOf(list, text(path.Clean(dir)), keys); i >= 0 {
		return list.Content[i]
	}
	return nil
}

// isDetail reports whether an edit changes one key inside an entry.
func isDetail(c api.ManifestChange) bool { return c.Kind != api.AddItem && len(c.Keys) > entryDepth }

// intent returns the edits that a change stands for even if the source currently says the same. The manifest has the
// change already.
func (d *document) intent(c api.ManifestChange) []api.ManifestChange {
	service := d.serviceOf(c)
	switch c.Kind {
	case api.AddResource:
		return []api.ManifestChange{{Kind: c.Kind, Name: ResourceName(c), Type: c.Type}}
	case api.SetPort:
		return []api.ManifestChange{{Kind: c.Kind, Service: api.ServiceName(service), Port: c.Port}}
	case api.AddVolume:
		keys := []string{"services", service, "volumes"}
		item := cmp.Or(d.volumeAt(service, c.Path), text(path.Clean(c.Path))) // its name says where its data is
		return []api.ManifestChange{{Kind: api.AddItem, Keys: keys, Text: encode(item)}}
	}
	return nil
}

// record returns the edits after a change that leads to the text next. A value that the user sets back to what the
// source says follows the source again. A text that edits cannot express is recorded whole.
func record(h api.Held, c api.ManifestChange, next string) []api.ManifestChange {
	whole := []api.ManifestChange{{Kind: api.SetText, Text: next}}
	if isFrozen(h) {
		h.Manifest, h.Edits = h.Derived, nil
	}
	docs, err := parseAll(h.Derived, h.Manifest, next)
	if err != nil {
		return whole
	}
	d, before, after := docs[0], docs[1], docs[2]
	intent := after.intent(c)
	touched := append(diff(before.root, after.root), intent...)
	edits := slices.DeleteFunc(slices.Clone(h.Edits), func(e api.ManifestChange) bool { return replaces(touched, e) })
	edits = append(edits, intent...)
	d.patch(edits...)
	edits = append(edits, d.become(after)...)
	if !d.writesAs(after) {
		return whole
	}
	return edits
}

// writesAs reports whether the text of a manifest means the same as another manifest.
func (d *document) writesAs(want *document) bool {
	out, err := d.write()
	if err != nil || d.err != nil {
		return false
	}
	read, err := parseExpanded(out)
	return err == nil && len(diff(read.root, want.root)) == 0
}

func isFrozen(h api.Held) bool { return len(h.Edits) == 1 && h.Edits[0].Kind == api.SetText }

// replaces reports whether one of some edits makes an older edit needless.
func replaces(edits []api.ManifestChange, older api.ManifestChange) bool {
	below := keysOf(older)
	return slices.ContainsFunc(edits, func(c api.ManifestChange) bool {
		keys := keysOf(c)
		if len(below) < len(keys) || !slices.Equal(below[:len(keys)], keys) {
			return false
		}
		isItem := c.Kind == api.AddItem || c.Kind == api.RemoveItem
		return !isItem || itemName(valueOf(c), keys) == itemName(valueOf(older), keys)
	})
}

// Rebase applies the user's edits to a newly derived manifest. Where both have changed a value, the user wins. The
// notes say what could not follow the source.
func Rebase(h api.Held, derived string) (_ api.Held, notes []string, err error) {
	if isFrozen(h) {
		return h, []string{"the manifest does not follow the source, because the edited text is too large or is not " +
			"plain YAML; put quotes around its ${VARIABLES}, or move it into the source: slipway init"}, nil
	}
	docs, err := parseAll(derived, h.Manifest)
	if err != nil {
		return h, nil, err
	}
	next, old := docs[0], docs[1]
	if skipped := newlySkipped(h, next.patch(h.Edits...)); len(skipped) > 0 {
		notes = append(notes, "these changes of yours have no effect, because the source no longer has what they "+
			"apply to: "+strings.Join(Describe(skipped), "; "))
	}
	if hiding := hidingEdits(h, derived, next); len(hiding) > 0 {
		notes = append(notes, "the source has changed, but these changes of yours override it: "+
			strings.Join(Describe(hiding), "; ")+"; to follow the source, edit the manifest under Settings in the console")
	}
	if h.Settled {
		notes = append(notes, next.keepDatabases(old)...)
	}
	changes := diff(old.root, next.root)
	old.patch(changes...) // the old text has the user's comments
	switch {
	case len(changes) == 0:
	case h.Manifest == h.Derived && len(h.Edits)+len(notes) == 0:
		h.Manifest = derived
	case old.writesAs(next):
		h.Manifest, err = old.write()
	default:
		h.Manifest, err = next.write()
	}
	h.Derived = derived
	return h, notes, cmp.Or(next.err, err)
}

// newlySkipped leaves out the edits that had no effect with the previous source either, so that the user hears of each
// only once.
func newlySkipped(h api.Held, skipped []api.ManifestChange) []api.ManifestChange {
	previous, err := parseExpanded(h.Derived)
	if err != nil {
		return skipped
	}
	known := previous.patch(h.Edits...)
	return slices.DeleteFunc(skipped, func(c api.ManifestChange) bool { return replaces(known, c) })
}

// hidingEdits returns the user's edits that keep a change of the source out of the resulting manifest.
func hidingEdits(h api.Held, derived string, result *document) (hiding []api.ManifestChange) {
	docs, err := parseAll(h.Derived, derived)
	if err != nil {
		return nil
	}
	for _, c := range h.Edits {
		if c.Kind != api.SetKey && c.Kind != api.RemoveKey {
			continue
		}
		before, now := docs[0].at(c.Keys...), docs[1].at(c.Keys...)
		if now != nil && len(diff(before, now, c.Keys...)) > 0 && len(diff(now, result.at(c.Keys...), c.Keys...)) > 0 {
			hiding = append(hiding, c)
		}
	}
	return hiding
}

// keepDatabases leaves existing resources with the settings that their data was written with. The source only hints
// at these settings, often in a Compose file for development.
func (d *document) keepDatabases(old *document) (notes []string) {
	for _, name := range names(d.at("resources")) {
		if old.resourceType(name) != d.resourceType(name) {
			continue
		}
		for _, setting := range [][]string{{"image"}, {"login"}, {"options", "version"}} {
			keys := append([]string{"resources", name}, setting...)
			back := diff(d.at(keys...), old.at(keys...), keys...)
			if len(back) > 0 && d.at(keys...) != nil {
				notes = append(notes, fmt.Sprintf("resource %s keeps its %s, although the source suggests another; to "+
					"change it, edit the manifest under Settings in the console", name, keys[len(keys)-1]))
			}
			d.patch(back...)
		}
	}
	for _, name := range names(d.at("services")) { // a database may also run as a service with a volume
		keys := []string{"services", name, "image"}
		if d.at(keys...) == nil || old.at(keys...) == nil || old.at("services", name, "volumes") == nil {
			continue
		}
		if back := diff(d.at(keys...), old.at(keys...), keys...); len(back) > 0 {
			notes = append(notes, fmt.Sprintf("service %s keeps the image that its data was written with; to change it, "+
				"edit the manifest under Settings in the console", name))
			d.patch(back...)
		}
	}
	return notes
}
