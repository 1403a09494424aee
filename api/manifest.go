package api

// Held is the manifest that the rack holds for an app whose source has none.
type Held struct {
	// Manifest is "" while the app has only Changes.
	Manifest string `json:"manifest,omitempty" since:"13"`
	// Files are what `slipway init` would write beside it, by name: a Dockerfile and its ignore list. A build gets
	// those that its source lacks.
	Files map[string]string `json:"files,omitempty" since:"13"`
	// Settled means that the manifest was live, or that somebody has written it. Until then, each deployment looks at
	// the source again, so that a wrong proposal can be mended there. Changes are then made to the new proposal too.
	Settled bool             `json:"settled,omitzero" since:"13"`
	Changes []ManifestChange `json:"changes,omitempty" since:"13"`
	// Revision counts its versions. In a request, it is that of the version that was read.
	Revision int `json:"revision,omitzero" since:"13"`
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
}

// ManifestInfo says where the manifest of an app is. That is one place at most.
type ManifestInfo struct {
	// File is the manifest or Compose file in the source, and Text what the newest build had of it.
	File string `json:"file,omitempty"`
	Text string `json:"text,omitempty"`
	// Held is set if the rack holds the manifest.
	Held *Held `json:"held,omitempty"`
}

// ManifestResult is what has come of changes to a manifest. If it is empty, they wait for the app's first source.
type ManifestResult struct {
	// Build deploys the manifest that the rack holds.
	Build *BuildInfo `json:"build,omitempty"`
	// File is the manifest in the source, which the rack cannot change. Lines are what to add there.
	File  string `json:"file,omitempty"`
	Lines string `json:"lines,omitempty"`
}
