package rollout

import (
	"time"

	"slipway/api"
	"slipway/server/steps"
)

// markMax is how long the first hook of a deployment waits for the restore points of the databases.
const markMax = 30 * time.Second

// awaitsMarks asks for a restore point in each database of the app, and reports whether the first hook has to wait for
// one. Package slipway/server/data/wal writes them.
func (p *pass) awaitsMarks(d *api.Deployment) bool {
	if len(p.v.Unmarked(d)) == 0 {
		return false
	}
	if d.Marking.IsZero() {
		d.Marking = p.in.Now
		p.update(*d)
	}
	deadline := p.in.Since(d.Marking).Add(markMax)
	if !p.in.Now.Before(deadline) {
		return false
	}
	p.wake = steps.Sooner(p.wake, deadline)
	return true
}
