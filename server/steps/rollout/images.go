package rollout

import (
	"cmp"
	"fmt"

	"slipway/api"
	"slipway/raftstore/state"
)

// awaitImages reports whether a deployment must not begin, because its release needs images that its build does not
// have. It starts a build that pulls them, and fails the deployment if that build fails.
func (p *pass) awaitImages(d api.Deployment) bool {
	wanted, pull := p.v.PullFor(&d)
	switch {
	case len(wanted) == 0:
		return false
	case d.Cancel:
		p.startRollback(d, causeCancelled, nil)
	case pull == nil:
		p.keep(d.Previous)
		r, _ := p.v.Release(d.Release) // PullFor has found it
		id := p.in.IDs.Build()
		p.cmds = append(p.cmds, state.CreateBuild{Build: api.Build{
			ID: id, App: d.App, Author: d.Author, Deployment: d.ID, Services: wanted,
			Description: fmt.Sprintf("pulls %s for v%d", state.ImageNames(wanted), r.Number),
			Options:     api.BuildOptions{Completes: r.Build},
		}})
		if images := p.keptImages(&d, r, wanted); images != nil {
			p.cmds = append(p.cmds, state.EndBuild{Build: id, Images: images})
		}
	case pull.Status.Ended():
		why := fmt.Sprintf("%s could not be pulled: %s", state.ImageNames(wanted),
			cmp.Or(pull.Failure, "promote the release again"))
		p.startRollback(d, why, &api.Failure{Reason: why})
	default:
		p.keep(d.Previous)
	}
	return true
}

// keptImages returns the images of the running resources that a rollback has added to the manifest of an earlier build,
// so that it needs neither a builder nor a registry. It returns nil if the release needs any other image.
func (p *pass) keptImages(d *api.Deployment, r *api.Release, wanted []api.ServiceSpec) map[api.ServiceName]api.Image {
	if b, ok := p.v.Build(r.Build); !ok || b.Manifest == r.Manifest {
		return nil
	}
	images := map[api.ServiceName]api.Image{}
	for i := range wanted {
		spec := &wanted[i]
		running := p.v.VersionIn(d.Previous, spec.Name)
		images[spec.Name] = p.v.ImageOf(running, spec.Name)
		if running.Image != spec.Image || images[spec.Name].Digest == "" {
			return nil
		}
	}
	return images
}
