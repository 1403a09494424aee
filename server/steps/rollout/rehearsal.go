package rollout

import (
	"slices"

	"slipway/api"
)

// awaitRehearsal reports whether a deployment must not go on, because its rehearsal has not passed. The app stays on
// the previous release meanwhile, also its databases. The loop that rehearses has its own time limits.
func (p *pass) awaitRehearsal(d api.Deployment) bool {
	switch r := d.Rehearsal; {
	case r == nil || r.Status == api.RehearsalPassed:
		return false
	case d.Cancel:
		p.startRollback(d, causeCancelled, nil)
	case d.Failure != nil:
		p.startRollback(d, d.Failure.Reason, d.Failure)
	default:
		p.stay(&d)
	}
	return true
}

// stay keeps the app on the previous release. But a database that only the new one has is started if it has data, such
// as that of a first deployment that failed: the rehearsal can copy only one that runs.
func (p *pass) stay(d *api.Deployment) {
	var stored []api.ServiceName
	for _, r := range p.v.Volumes(p.app.Name) {
		_, before := p.v.Spec(d.Previous, r.Service)
		if _, next := p.v.Spec(d.Release, r.Service); next && !before && r.Resource != "" {
			stored = append(stored, r.Service)
		}
	}
	for _, name := range slices.Compact(stored) {
		p.moveService(name, d.Release)
	}
	for _, name := range p.services(d.Previous) {
		if !slices.Contains(stored, name) {
			p.moveService(name, d.Previous)
		}
	}
}
