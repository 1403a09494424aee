package api

import "time"

// Held is the manifest that the rack holds for an app whose source has none.
type Held struct {
	// Manifest is "" while the app has only Changes.
	Manifest string `json:"manifest,omitempty" since:"13"`
	// Files are what `slipway init` would write beside it, by name: a Dockerfile and its ignore list. A build gets
	// those that its source lacks.
	Files map[string]string `json:"files,omitempty" since:"13"`
	// Settled means that the manifest was live, or that somebody has written it. Changes are those made before then.
	Settled bool             `json:"settled,omitzero" since:"13"`
	Changes []ManifestChange `json:"changes,omitempty" since:"13"`
	// Revision counts its versions. In a request, it is that of the version that was read.
	Revision int `json:"revision,omitzero" since:"13"`
	// Derived is the manifest that the last build derived from the source, and Edits are the user's changes to it.
	// Each build derives the manifest again and applies Edits. Derived is "" for an app without a source, and for a
	// manifest that version 0.4 stored.
	Derived string           `json:"derived,omitempty" since:"14"`
	Edits   []ManifestChange `json:"edits,omitempty" since:"14"`
	// SourceDate is the date of the last commit, if that was over a year old at the first deployment. It selects the
	// language version when no file names one.
	SourceDate time.Time `json:"source_date,omitzero" since:"14"`
	// Decisions are the guesses that led to Derived and Files. They are unknown for what version 0.5 derived.
	Decisions []Guess `json:"decisions,omitempty" since:"15"`
	// HookDeclared means that the hook in Derived is no guess: the user wrote it into a file such as Procfile.
	HookDeclared bool `json:"hook_declared,omitzero" since:"15"`
}

// Guess is something that was concluded from a source without a manifest, and the evidence for it.
type Guess struct {
	What string `json:"what,omitempty" since:"15"`
	From string `json:"from,omitempty" since:"15"`
}

// ManifestChangeKind says what a change of a manifest does. Later versions may add kinds.
type ManifestChangeKind string

// The kinds of changes, with the fields that they use.
const (
	AddResource  ManifestChangeKind = "resource"  // Name, Type; all services of the app get its URL
	AddVolume    ManifestChangeKind = "volume"    // Service, Path
	AddVariables ManifestChangeKind = "variables" // Variables; all services get them
	SetPort      ManifestChangeKind = "port"      // Service, Port
	SetImage     ManifestChangeKind = "image"     // Service, Image
	SetText      ManifestChangeKind = "text"      // Text, which replaces all
	// SetResourceImage has the Name and Type of a resource, and its Image or Version.
	SetResourceImage ManifestChangeKind = "resource_image"
)

// The kinds of changes that the rack computes from an edited text. They appear only in Held.Edits.
const (
	SetKey     ManifestChangeKind = "set_key"     // Keys, and the value as YAML in Text
	RemoveKey  ManifestChangeKind = "remove_key"  // Keys
	AddItem    ManifestChangeKind = "add_item"    // Keys of a list, and the item as YAML in Text
	RemoveItem ManifestChangeKind = "remove_item" // the same
)

// ManifestChange is one change of a manifest.
type ManifestChange struct {
	Kind ManifestChangeKind `json:"kind,omitempty" since:"13"`
	// Service is "" for the first one.
	Service ServiceName `json:"service,omitempty" since:"13"`
	// Name is "" for the usual one: database, or the name of the type.
	Name ResourceName `json:"name,omitempty" since:"13"`
	Type string       `json:"type,omitempty" since:"13"`
	// Port is 0 for a service that takes no requests.
	Port      int      `json:"port,omitzero" since:"13"`
	Path      string   `json:"path,omitempty" since:"13"`
	Image     string   `json:"image,omitempty" since:"13"`
	Variables []string `json:"variables,omitempty" since:"13"`
	Text      string   `json:"text,omitempty" since:"13"`
	// Keys is a path in the manifest, such as services, web, port.
	Keys []string `json:"keys,omitempty" since:"14"`
	// Version is the tag of a resource's image.
	Version string `json:"version,omitzero" since:"16"`
}

// ManifestInfo says where the manifest of an app is. That is one place at most.
type ManifestInfo struct {
	// File is the manifest or Compose file in the source, and Text what the newest build had of it.
	File string `json:"file,omitempty"`
	Text string `json:"text,omitempty"`
	// Held is set if the rack holds the manifest.
	Held *Held `json:"held,omitempty"`
	// Development means that File was last deployed by a development build, as `slipway start` makes them.
	Development bool `json:"development,omitzero"`
	// StoresEdits means that the rack can store Held.Edits, so a client may derive the manifest again. It is always
	// true, except in a rack of version 0.6.0 whose upgrade from 0.4 is not finished.
	StoresEdits bool `json:"stores_edits,omitzero"`
	// Original is the first version of a manifest that version 0.4 stored, if the rack still has it. It tells the
	// user's changes from those of the source.
	Original string `json:"original,omitempty"`
}

// ManifestResult is what has come of changes to a manifest. If it is empty, they wait for the app's first source.
type ManifestResult struct {
	// Build deploys the manifest that the rack holds.
	Build *BuildInfo `json:"build,omitempty"`
	// File is the manifest in the source, which the rack cannot change. Lines are what to add there.
	File  string `json:"file,omitempty"`
	Lines string `json:"lines,omitempty"`
}
