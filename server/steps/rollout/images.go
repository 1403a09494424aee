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
		p.cmds = append(p.cmds, state.CreateBuild{Build: api.Build{
			ID: p.in.IDs.Build(), App: d.App, Author: d.Author, Deployment: d.ID, Services: wanted,
			Description: fmt.Sprintf("pulls %s for v%d", state.ImageNames(wanted), r.Number),
			Options:     api.BuildOptions{Completes: r.Build},
		}})
	case pull.Status.Ended():
		why := fmt.Sprintf("%s could not be pulled: %s", state.ImageNames(wanted),
			cmp.Or(pull.Failure, "promote the release again"))
		p.startRollback(d, why, &api.Failure{Reason: why})
	default:
		p.keep(d.Previous)
	}
	return true
}
