package releases

import (
	"maps"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
)

// Unbuilt returns the release that a new build would lead to. The images that the app runs stand in for those of the
// build, so that only the manifest and the variables make a difference.
func (mk *Maker) Unbuilt(v *state.View, a *api.App, b *api.Build) (Candidate, error) {
	secrets, err := mk.cfg.Secrets.Build(b)
	if err != nil {
		return Candidate{}, err
	}
	images := placeholderImages(b)
	if running, ok := Target(v, a); ok {
		maps.Copy(images, Images(v, running))
	}
	draft := Draft{
		ID: api.ReleaseID(b.ID), App: b.App, Build: b.ID, Manifest: b.Manifest, Lenient: true,
		Images: images, Files: secrets.Files, Built: b.Services, Places: b.Places,
	}
	r, err := mk.Compile(draft, secrets.Env)
	return Candidate{Release: r, Build: b, Unbuilt: true}, err
}

// RunningFiles describes the source files that a manifest names as they are in the running release; nil if that lacks
// any of them.
func (mk *Maker) RunningFiles(v *state.View, a *api.App, text string) (map[string]api.SourceFile, error) {
	running, ok := Target(v, a)
	if !ok {
		return nil, nil
	}
	files, err := mk.FilesOf(running.Build, running.Manifest, nil)
	for _, config := range manifest.SourceFiles(text) {
		if _, ok := files[config.File]; !ok {
			return nil, err
		}
	}
	return files, err
}
