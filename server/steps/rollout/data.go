package rollout

import "slipway/api"

// awaitData reports whether a deployment must not begin, because a restore, an upgrade or a move has data that it
// needs. These do not wait for it meanwhile.
func (p *pass) awaitData(d api.Deployment) bool {
	switch {
	case !d.Waiting:
		return false
	case d.Cancel:
		p.startRollback(d, causeCancelled, nil)
	case p.v.HeldDeployment(&d) == nil:
		d.Waiting, d.Progress = false, p.in.Now
		p.update(d)
	default:
		p.keep(d.Previous)
	}
	return true
}
