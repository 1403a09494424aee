package rollout

import "slipway/api"

// bounds limits the copies of a service while they are replaced.
type bounds struct {
	n       int // copies wanted in the end
	surge   int // allowed copies above n, not counting those that are leaving
	missing int // how many fewer than n may be ready
	// alone means that no new copy starts before the last old one has ended.
	alone bool
}

// inTurn returns the bounds of a service whose old and new copies must not run at the same time.
func inTurn(n int) bounds { return bounds{n: n, missing: n, alone: true} }

// boundsOf calculates the bounds from the manifest's percentages. It rounds as Kubernetes does: surplus copies up,
// missing copies down. So a service with one copy at 50/200 starts the new one first, unless it has a volume.
func boundsOf(spec *api.ServiceSpec, n int) bounds {
	b := bounds{n: n, surge: (n*max(0, spec.Maximum-100) + 99) / 100, missing: n * (100 - spec.Minimum) / 100}
	switch {
	case spec.Alone(n):
		return inTurn(n)
	case spec.Stateful(), spec.Agent && spec.GuardsVolume(): // a new copy needs the volume of an old one
		b.surge, b.missing = 0, max(1, b.missing)
	case b.surge == 0 && b.missing == 0:
		b.surge = 1 // otherwise nothing could ever move
	}
	return b
}

// next returns how many new copies and how many old copies should be alive. fresh is the number of new copies that are
// alive, and ready is how many of them are ready. old is the number of copies to be replaced, and leaving is the
// number of those that already drain or stop. As in Kubernetes, leaving copies do not count towards the maximum, so a
// request that takes minutes does not delay a deployment. Without any surge they do count, because then there is no
// room for an extra copy.
func (b bounds) next(fresh, ready, old, leaving int) (wantNew, wantOld int) {
	if b.alone && old+leaving > 0 {
		return min(b.n, fresh), 0
	}
	held := old
	if b.surge == 0 {
		held += leaving
	}
	// New copies use the room that the old ones leave.
	wantNew = min(b.n, max(fresh, b.n+b.surge-held))
	// Old copies may stop as long as the ready ones stay above the minimum.
	if ready < b.n {
		wantOld = max(0, b.n-b.missing-ready)
	}
	return wantNew, wantOld
}
