package state

import (
	"maps"
	"slices"
	"strings"

	"slipway/api"
)

// MissingImages returns the images that a release needs and that its build does not have, as the services of a build
// that would pull them. That happens if the build was imported, or if it was made while a resource was elsewhere.
func (v *View) MissingImages(id api.ReleaseID) (missing []api.ServiceSpec) {
	r, b := v.buildOfRelease(id)
	if b == nil || v.older().missingImagesStayMissing() {
		return nil
	}
	for i := range r.Services {
		spec := &r.Services[i]
		if spec.Resource != "" && v.ImageOf(v.VersionIn(id, spec.Name), spec.Name).Digest == "" {
			missing = append(missing, *spec)
		}
		if name := api.InitImage(spec.Name); spec.InitContainer != nil && b.Images[name].Digest == "" {
			if at := slices.IndexFunc(b.Services, func(s api.ServiceSpec) bool { return s.Name == name }); at >= 0 {
				missing = append(missing, b.Services[at])
			}
		}
	}
	return missing
}

// missingClients is MissingImages for the client programs of databases at AWS. A release can run without them, so only
// the first deployment of an imported build asks for them.
func (v *View) missingClients(d *api.Deployment) (missing []api.ServiceSpec) {
	r, b := v.buildOfRelease(d.Release)
	if b == nil || v.older().missingImagesStayMissing() || d.Previous != "" || b.Process != "" || len(r.Managed) == 0 {
		return nil
	}
	for _, spec := range b.Services {
		if strings.HasSuffix(string(spec.Name), api.ClientImage) && b.Images[spec.Name].Digest == "" {
			missing = append(missing, spec)
		}
	}
	return missing
}

// buildOfRelease returns a release and its build. The build is nil if it is gone or has no images.
func (v *View) buildOfRelease(id api.ReleaseID) (*api.Release, *api.Build) {
	r, ok := v.Release(id)
	if !ok {
		return nil, nil
	}
	if b, ok := v.Build(r.Build); ok && len(b.Images) > 0 {
		return r, b
	}
	return r, nil
}

// PullFor returns the images that a deployment waits for, and the build that pulls them; nil if that has not been
// created. If that build has ended, it has failed to pull these images.
func (v *View) PullFor(d *api.Deployment) (wanted []api.ServiceSpec, pull *api.Build) {
	needed := v.MissingImages(d.Release)
	wanted = slices.Concat(needed, v.missingClients(d))
	if len(wanted) == 0 {
		return nil, nil
	}
	r, _ := v.Release(d.Release)
	for b := range v.Builds(d.App) {
		switch {
		case b.Options.Completes != r.Build:
		case !b.Status.Ended():
			return wanted, b
		case b.Deployment == d.ID:
			return needed, b
		}
	}
	return wanted, nil
}

// heldForImages returns the blocker of a deployment whose images are being pulled; nil if it has them all.
func (v *View) heldForImages(d *api.Deployment) *api.Blocker {
	wanted, pull := v.PullFor(d)
	if len(wanted) == 0 {
		return nil
	}
	b := &api.Blocker{Text: "the rack is pulling " + ImageNames(wanted)}
	if pull != nil {
		b.Kind, b.ID = api.OpBuild, api.OperationID(pull.ID)
	}
	return b
}

// ImageNames lists the images of some services for a message.
func ImageNames(specs []api.ServiceSpec) string {
	var names []string
	for i := range specs {
		names = append(names, specs[i].Image)
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), ", ")
}

// completeBuild gives the images of a build that has ended to the build that it completes, if there is one. An image
// that this build already has never changes.
func (c *change) completeBuild(pull *api.Build) {
	known, ok := c.Build(pull.Options.Completes)
	if !ok {
		return
	}
	mark(&c.changes.Apps, pull.App) // its deployment waits for the result
	if pull.Status != api.BuildComplete {
		return
	}
	b := *known
	b.Images = maps.Clone(b.Images)
	for name, image := range pull.Images {
		if b.Images[name].Digest == "" && image.Digest != "" {
			b.Images[name] = image
		}
	}
	c.saveBuild(b)
}
