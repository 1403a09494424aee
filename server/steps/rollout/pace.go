package rollout

import "slipway/server/steps/stops"

// bounds limits the copies of a service while they are replaced.
type bounds struct {
	n int // copies wanted in the end
	stops.Allowance
}

// next returns how many new copies and how many old copies should be alive. fresh is the number of new copies that are
// alive, and ready is how many of them are ready. old is the number of copies to be replaced, and leaving is the
// number of those that already drain or stop. As in Kubernetes, leaving copies do not count towards the maximum, so a
// request that takes minutes does not delay a deployment. Without any surge they do count, because then there is no
// room for an extra copy.
func (b bounds) next(fresh, ready, old, leaving int) (wantNew, wantOld int) {
	if b.Alone && old+leaving > 0 {
		return min(b.n, fresh), 0
	}
	held := old
	if b.Surge == 0 {
		held += leaving
	}
	// New copies use the room that the old ones leave.
	wantNew = min(b.n, max(fresh, b.n+b.Surge-held))
	// Old copies may stop as long as the ready ones stay above the minimum.
	if ready < b.n {
		wantOld = max(0, b.n-b.Missing-ready)
	}
	return wantNew, wantOld
}
