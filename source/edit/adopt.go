package edit

import (
	"strings"

	"slipway/api"
)

// Adopt finds the user's edits in a manifest that version 0.4 stored whole. original is its first version. If that is
// "", every difference from the derived manifest counts as an edit, so that none is lost.
//
// This happens at the app's next build, and not in a migration, because it needs the manifest that is derived from that
// build's source. A rollback to a build of version 0.4 also brings the old shape back.
func Adopt(h api.Held, derived, original string) api.Held {
	base := api.Held{Derived: derived, Manifest: derived}
	if edits, ok := firstEdits(derived, original); ok {
		base = api.Held{Derived: original, Manifest: original, Edits: edits}
	}
	h.Derived, h.Edits = base.Derived, record(base, api.ManifestChange{Kind: api.SetText}, h.Manifest)
	return h
}

// firstEdits returns what a user may have added before the first build: resources, volumes, variables and ports. ok is
// false if the original is unknown, or runs a database as a service that is no longer derived.
func firstEdits(derived, original string) (edits []api.ManifestChange, ok bool) {
	docs, err := parseAll(derived, original)
	if err != nil || original == "" {
		return nil, false
	}
	for _, c := range docs[0].become(docs[1]) {
		keys := keysOf(c)
		last := keys[len(keys)-1]
		switch {
		case keys[0] == "services" && find(valueOf(c), "image") != nil:
			return nil, false
		case keys[0] == "resources" || keys[0] == "volumes" || keys[0] == "configs":
			if c.Kind != api.RemoveKey {
				edits = append(edits, c)
			}
		case last == "port", c.Kind == api.AddItem && !strings.Contains(c.Text, "="):
			edits = append(edits, c)
		case last == "tcp" && c.Kind == api.SetKey && lookUpText(derived, keys[0], keys[1], "port") == nil:
			edits = append(edits, c) // it came with the port
		}
	}
	return edits, true
}
