// Package builds turns finished builds into releases, and reads and copies their sources and images.
package builds

import (
	"context"
	"io"
	"log/slog"

	"slipway/api"
)

// Objects has the uploaded sources.
type Objects interface {
	Has(digest string) bool
	Open(ctx context.Context, digest string) (io.ReadCloser, error)
}

// Images stores the images of an archive under a repository.
type Images interface {
	Load(ctx context.Context, repo string, archive io.Reader) ([]LoadedImage, error)
}

// Content gives access to the sources and images of builds.
type Content struct {
	Objects Objects
	Log     *slog.Logger
	// Images is nil if there is no registry.
	Images Images
	// SpreadImage returns when most servers have an image. It may be nil.
	SpreadImage func(ctx context.Context, app api.AppName, digest string) error
	// CopyImage gives an app an image of another app. It may be nil.
	CopyImage func(ctx context.Context, image api.Image, to api.AppName) error
}

// Commit is the source of a build that a git host has triggered.
type Commit struct {
	File, Manifest string
	// Source is an archive; nil if the manifest needs no files.
	Source io.ReadCloser
	// Set are variables that the app must get for it, and Authors the e-mail addresses in the commit.
	Set     map[string]string
	Authors []string
	// Held is set if the commit has no manifest.
	Held *api.Held
	// Notes say how the commit was read.
	Notes []string
}

// HasSource reports whether the rack still has a source.
func (ct *Content) HasSource(digest string) bool { return digest != "" && ct.Objects.Has(digest) }

// CopyBases gives an app the base images that a build has pulled, and returns their records for that app. A builder
// pulls an image that the rack no longer has by its digest.
func (ct *Content) CopyBases(ctx context.Context, bases []api.Pull, to api.AppName) (copied []api.Pull) {
	for _, pull := range bases {
		if ct.CopyImage != nil && pull.Image.Repository != string(to) {
			if err := ct.CopyImage(ctx, pull.Image, to); err != nil {
				ct.Log.Info("base image not copied", "app", to, "err", err)
			}
		}
		pull.Image.Repository = string(to)
		copied = append(copied, pull)
	}
	return copied
}
