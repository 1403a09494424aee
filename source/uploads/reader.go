package uploads

import (
	"context"
	"io"

	"slipway/api"
)

// Upload is a source that is unpacked on a server: from a browser, the API or a git host.
type Upload struct {
	App api.AppName
	// Dir has the files. None of its links leads out of it, and the directory above it has nothing else.
	Dir string
	// File is the manifest or Compose file, below Dir; "" for the usual names.
	File string
	// Committed means that the files are those of a commit.
	Committed bool
	// Alone means that the upload is a single file. Nobody has such a Compose file in a repository, so the rack holds
	// its manifest.
	Alone bool
	// Earlier returns the newest manifest of the app, and its variables with those that were just given.
	Earlier func() (manifest string, env map[string]string, err error)
	// Manifest says where the manifest of the app is. Changes are for a source that has none.
	Manifest func() (api.ManifestInfo, error)
	Changes  []api.ManifestChange
}

// Reader reads an upload.
type Reader func(ctx context.Context, u Upload) (*Source, error)

// Source is an upload that was read as `slipway deploy` reads a directory.
type Source struct {
	File, Manifest string
	// Held is set if the source has no manifest, so that the rack holds this one.
	Held *api.Held
	// Set are the variables that the app must get for it.
	Set   map[string]string
	Notes []string
	// Pack returns the files that a build needs as an archive; nil if it needs none.
	Pack func(ctx context.Context) (io.ReadCloser, error)
}
