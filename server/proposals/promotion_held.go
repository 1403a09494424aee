package proposals

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/releases"
	"slipway/source/edit"
)

// heldPromotion works out the build of a promotion whose manifest is in no file. The app goes on following its source,
// and keeps the changes that users made to it, as far as they can run with the promoted images.
type heldPromotion struct {
	maker *releases.Maker
	view  *state.View
	app   *api.App
	// copied is the build of the other app, under the ID and the names that it has in this one.
	copied *api.Build
	files  map[string]api.SourceFile
	// running is the build that the app runs, and is empty before its first deployment.
	running      *api.Build
	ours, theirs api.Held
}

func isHeld(b *api.Build) bool { return b.Held || b.Stored != nil }

// keepKind returns the build that a promotion deploys. copied has the manifest and the images of origin.
func (rn *Runner) keepKind(
	v *state.View, a *api.App, origin, copied *api.Build, files map[string]api.SourceFile,
) *api.Build {
	p := heldPromotion{maker: rn.cfg.Releases, view: v, app: a, copied: copied, files: files, running: &api.Build{}}
	if r, ok := releases.Target(v, a); ok {
		if b, ok := v.Build(r.Build); ok {
			p.running = b
		}
	}
	from, ok := v.App(origin.App)
	if !ok || !isHeld(origin) || p.hasFile() {
		return copied
	}
	p.theirs = *state.HeldAt(from, origin)
	if isHeld(p.running) {
		p.ours = *releases.HeldWithKeptData(v, a, p.running, state.HeldAt(a, p.running))
	}
	copied.Held, copied.Stored = true, v.StoredWithBuild(&p.theirs)
	if state.OnlyPromoted(a) == nil { // a change of the manifest builds this source again
		copied.Source = origin.Source
	}
	if from.Origin == a.Name {
		p.theirs.Edits = edit.CloneEdits(p.ours, p.theirs, heldHistory(v, a), heldHistory(v, from))
	}
	return p.build()
}

// hasFile reports whether the app was deployed from a manifest or Compose file of its own.
func (p *heldPromotion) hasFile() bool {
	if p.running.ID == "" || isHeld(p.running) {
		return false
	}
	for b := range p.view.SourceBuilds(p.app.Name) {
		if b.Promoted == "" {
			return !isHeld(b)
		}
	}
	return false
}

// heldHistory returns the held manifests of an app's builds, oldest first.
func heldHistory(v *state.View, a *api.App) (all []edit.Version) {
	var oldest *api.Build
	for b := range v.SourceBuilds(a.Name) {
		if isHeld(b) && b.Status == api.BuildComplete {
			all = append(all, edit.Version{Held: *state.HeldAt(a, b), Received: b.Promoted != ""})
			oldest = b
		}
	}
	if oldest == nil {
		return nil
	}
	slices.Reverse(all)
	all[0].Received = false // its changes may be older than the records, or than the app's first deployment
	if len(slices.Collect(v.Releases(a.Name))) < a.NextRelease-1 {
		return all
	}
	if origin, ok := v.Build(oldest.Promoted); ok {
		return slices.Insert(all, 0, edit.Version{Held: *state.HeldAt(a, origin), Received: true})
	}
	all[0].Received = all[0].Derived == "" // the first manifest of an image or a template is not a change
	return all
}

// ownChanges returns the changes that users made to the app itself, including those before its first deployment.
func (p *heldPromotion) ownChanges() []api.ManifestChange {
	if p.ours.Manifest != "" {
		return edit.OwnEdits(p.ours, p.theirs, heldHistory(p.view, p.app))
	}
	wanted := p.theirs
	for _, c := range cmp.Or(p.app.Held, &api.Held{}).Changes {
		if next, err := edit.Change(wanted, c); err == nil { // otherwise the manifest has it already
			wanted = next
		}
	}
	return edit.OwnEdits(wanted, p.theirs, []edit.Version{{Held: p.theirs, Received: true}})
}

// build returns the build with as many of the app's own changes as possible. It names the others.
func (p *heldPromotion) build() *api.Build {
	own := p.ownChanges()
	if b, ok := p.with(own); ok {
		return b
	}
	best, _ := p.with(nil)
	var kept []api.ManifestChange
	for progress := true; progress; { // a change may need a later one, as a cron job needs its service
		before := len(own)
		own = slices.DeleteFunc(own, func(c api.ManifestChange) bool {
			b, ok := p.with(append(slices.Clip(kept), c))
			if ok {
				best, kept = b, append(kept, c)
			}
			return ok
		})
		progress = len(own) < before
	}
	best = cmp.Or(best, p.copied)
	if p.view.Format() >= state.FormatV07 {
		best.Dropped = edit.Describe(own)
	} else if len(own) > 0 { // a plan cannot store them until the upgrade is finished
		best.Notes = append(best.Notes, "these changes to "+string(p.app.Name)+" are not kept, because they do not "+
			"work with the promoted build: "+strings.Join(edit.Describe(own), "; "))
	}
	return best
}

// with returns the build with some of the app's own changes, or false if it could not be deployed.
func (p *heldPromotion) with(own []api.ManifestChange) (*api.Build, bool) {
	held, notes, err := edit.Promote(p.ours, p.theirs, own)
	if err != nil {
		return nil, false
	}
	b := *p.copied
	b.Stored, b.Notes = p.view.StoredWithBuild(&held), notes
	if held.Manifest == b.Manifest {
		return &b, true
	}
	request := &pb.CreateBuildRequest{App: string(b.App), Manifest: held.Manifest}
	draft := releases.Draft{Lenient: true, Files: p.files, Copied: p.copied.Services}
	loaded, err := p.maker.NewBuild(p.view, p.app, b.ID, request, draft)
	if err != nil {
		return nil, false
	}
	b.Manifest, b.Services, b.Places, b.Images = held.Manifest, loaded.Services, loaded.Places, maps.Clone(b.Images)
	return &b, p.fillPages(&b) && p.fillImages(&b)
}

// fillPages gives a build the error pages that the promoted build has read, and reports whether it needs no others.
func (p *heldPromotion) fillPages(b *api.Build) bool {
	pages := releases.PagesOf(p.copied.Services)
	for file := range releases.PagesOf(b.Services) {
		if _, ok := pages[file]; !ok {
			return false
		}
	}
	releases.SetPages(b.Services, pages)
	return true
}

// fillImages gives each service of a build its image, and reports whether that needs no new build. Code always comes
// from the promoted build, so that no service goes on with the old code.
func (p *heldPromotion) fillImages(b *api.Build) bool {
	for i := range b.Services {
		spec := &b.Services[i]
		image := imageFor(p.copied, spec)
		replacesCode := slices.ContainsFunc(p.copied.Services, func(s api.ServiceSpec) bool {
			return s.Name == spec.Name && s.Build != nil
		})
		if image.Digest == "" && spec.Build == nil && !replacesCode {
			image = imageFor(p.running, spec)
		}
		switch {
		case image.Digest != "":
			b.Images[spec.Name] = image
		case spec.Resource != "": // the deployment pulls it
			delete(b.Images, spec.Name)
		default:
			return false
		}
	}
	return true
}

// imageFor returns the image that a build has made or pulled in the way that a service asks for. It prefers the image
// of the service with the same name.
func imageFor(b *api.Build, spec *api.ServiceSpec) (image api.Image) {
	for i := range b.Services {
		s := &b.Services[i]
		if s.Image == spec.Image && reflect.DeepEqual(s.Build, spec.Build) && (image.Digest == "" || s.Name == spec.Name) {
			image = b.Images[s.Name]
		}
	}
	return image
}
