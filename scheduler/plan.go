package scheduler

import (
	"time"

	"slipway/api"
)

// moreMax limits how much memory is allocated in advance for further copies of a group, because the rack may be full
// after the first.
const moreMax = 1024

// draft is an unfinished plan.
type draft struct {
	plan  api.Plan
	wake  time.Time
	moved int // number of copies placed or stopped
}

// place adds a copy to the group of its service and release. more is how many copies may follow, to allocate memory
// for them.
func (d *draft) place(key api.ServiceKey, release api.ReleaseID, ask api.Amount, c api.Copy, more int) {
	if n := len(d.plan.Place); n == 0 || d.plan.Place[n-1].Key != key || d.plan.Place[n-1].Release != release {
		d.plan.Place = append(d.plan.Place,
			api.Group{Key: key, Release: release, Ask: ask, Copies: make([]api.Copy, 0, 1+min(more, moreMax))})
	}
	g := &d.plan.Place[len(d.plan.Place)-1]
	g.Copies = append(g.Copies, c)
	d.moved++
}

func (d *draft) stop(p *api.Process, cause api.StopCause, reason string) {
	d.moved++
	d.plan.Stop = append(d.plan.Stop, api.Stop{Process: p.ID, Cause: cause, Reason: reason})
}

// wakeAt requests that Schedule be called again at a time, or earlier.
func (d *draft) wakeAt(at time.Time) {
	if d.wake.IsZero() || at.Before(d.wake) {
		d.wake = at
	}
}
