package server

import (
	"slices"
	"strings"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/releases"
)

// sourcesInUse returns the digests of the objects that are needed: backups, the sources of unfinished builds, and the
// source of each app's newest build, which clients do not upload again if it has not changed. The sources of the active
// and the newest release stay too, because a change of the manifest or of a build argument builds them again.
func sourcesInUse(v *state.View) map[string]bool {
	keep := dumpsInUse(v)
	for b := range v.BuildsOpen() {
		keep[b.Source] = true
	}
	for a := range v.Apps() {
		for b := range v.SourceBuilds(a.Name) {
			keep[b.Source] = true
			break
		}
		active, _ := v.Release(a.Release)
		newest, _ := releases.Newest(v, a.Name)
		for _, r := range []*api.Release{active, newest} {
			if r == nil {
				continue
			}
			if b, ok := v.Build(r.Build); ok {
				keep[b.Source] = true
			}
		}
	}
	for d := range v.DeletedApps() { // it may be restored, and then needs the same
		for _, r := range d.Releases {
			i := slices.IndexFunc(d.Builds, func(b api.Build) bool { return b.ID == r.Build })
			if r.ID == d.App.Release && i >= 0 {
				keep[d.Builds[i].Source] = true
			}
		}
	}
	return keep
}

// dumpsInUse returns the digests of the database backups that the servers keep.
func dumpsInUse(v *state.View) map[string]bool {
	keep := map[string]bool{}
	for b := range v.AllBackups() {
		if !b.OnlyInBucket() {
			keep[b.Digest] = true
		}
	}
	for d := range v.DeletedApps() { // a deleted app may be restored
		for _, b := range d.Backups {
			if !b.OnlyInBucket() {
				keep[b.Digest] = true
			}
		}
	}
	return keep
}

// objectsInUse adds the files of the kept release to sourcesInUse.
func objectsInUse(v *state.View) map[string]bool {
	keep := sourcesInUse(v)
	for _, digest := range releaseFiles(v) {
		keep[digest] = true
	}
	return keep
}

// releaseFiles returns the digests of the files of the release that the rack keeps.
func releaseFiles(v *state.View) (digests []string) {
	if release := v.Rack().Release; release != nil {
		for _, f := range release.Files {
			digests = append(digests, f.Digest)
		}
	}
	return digests
}

// pinnedImages returns the digests by which the manifests of existing builds name images, as in "base@sha256:…".
func pinnedImages(v *state.View) map[string]bool {
	pinned := map[string]bool{}
	for a := range v.Apps() {
		for b := range v.Builds(a.Name) {
			for i := range b.Services {
				if _, digest, ok := strings.Cut(b.Services[i].Image, "@"); ok {
					pinned[digest] = true
				}
			}
		}
	}
	return pinned
}

// imagesInUse returns the digests that a repository must keep. The repository of an app keeps the images of the builds
// that still exist, and a release that can be rolled back to keeps its build. A build has its own copy of each pushed
// image that it uses, so a repository that belongs to no app only keeps what must be found there again.
func imagesInUse(v *state.View, repo string) map[string]bool {
	if shared(repo) {
		return pinnedImages(v)
	}
	keep := map[string]bool{}
	for a := range v.Apps() {
		if string(a.Name) != repo && (a.Rename == nil || string(a.Rename.To) != repo) {
			continue
		}
		for b := range v.Builds(a.Name) {
			for _, image := range b.Images {
				keep[image.Digest] = true
			}
		}
	}
	for d := range v.DeletedAppsNamed(api.AppName(repo)) { // a deleted app may be restored
		for _, b := range d.Builds {
			for _, image := range b.Images {
				keep[image.Digest] = true
			}
		}
	}
	return keep
}

// imagesWorthKeeping adds the base images of recent builds to imagesInUse. They can be downloaded again, so a server
// that is low on disk space treats them as garbage.
func imagesWorthKeeping(v *state.View, repo string) map[string]bool {
	keep := imagesInUse(v, repo)
	for _, pull := range releases.RecentPulls(v, api.AppName(repo)) {
		keep[pull.Image.Digest] = true
	}
	return keep
}
