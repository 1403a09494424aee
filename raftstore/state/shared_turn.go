package state

import (
	"slices"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// SharedTurn says how far new shared values have come on their way to the apps. They reach one app after the other, so
// that a wrong value harms one at most.
type SharedTurn struct {
	// Next is the app to deploy now; nil for none.
	Next *api.App
	// Failed is, for each value that goes no further, the app that could not be deployed with it.
	Failed map[SharedKey]*api.App
}

// SharedTurn returns whose turn it is. Apps with gates get none: a person deploys them. A stopped app gets the values
// when it starts.
func (v *View) SharedTurn() (turn SharedTurn) {
	if table.Len(v.shared) == 0 {
		return turn
	}
	turn.Failed = map[SharedKey]*api.App{}
	var due []*api.App
	busy := map[SharedKey]bool{}
	for a := range v.Apps() {
		newer := v.AwaitedShared(a)
		d, ok := v.Deployment(a.Deployment)
		if len(newer) == 0 || !ok {
			continue
		}
		lacking := v.NewerShared(a, d.Release)
		for _, s := range newer {
			r, _ := v.Release(d.Release)
			switch tried := r != nil && r.Shared[s.Reference] != 0 && !slices.Contains(lacking, s); {
			case tried && !d.Status.Ended():
				busy[s.SharedKey] = true
			case tried, s.RefusedBy == a.Name:
				turn.Failed[s.SharedKey] = a
			}
		}
		if v.rebuildsWithShared(a) {
			for _, s := range newer {
				busy[s.SharedKey] = true
			}
		} else if d.Status.Ended() && a.Pipeline == nil {
			due = append(due, a)
		}
	}
	waits := func(s *Shared) bool { return busy[s.SharedKey] || turn.Failed[s.SharedKey] != nil }
	for _, a := range due {
		if !slices.ContainsFunc(v.AwaitedShared(a), waits) {
			turn.Next = a
			break
		}
	}
	return turn
}

// BlockingShared returns a failed value that keeps an app from getting any new shared value, or nil if there is none.
// An app always gets all of its new values in one deployment.
func (v *View) BlockingShared(turn SharedTurn, a *api.App) *Shared {
	for _, s := range v.AwaitedShared(a) {
		if turn.Failed[s.SharedKey] != nil {
			return s
		}
	}
	return nil
}

// AwaitedShared returns the shared values of which the processes of an app have another version.
func (v *View) AwaitedShared(a *api.App) []*Shared {
	if r, ok := v.Release(a.Release); !ok || r.Stopped || a.Deleting || a.Rename != nil {
		return nil
	}
	return v.NewerShared(a, a.Release)
}

// rebuildsWithShared reports whether an app without gates builds its images again for the newest shared values.
func (v *View) rebuildsWithShared(a *api.App) bool {
	return a.Pipeline == nil && slices.ContainsFunc(v.waitingOf(a.Name), func(p *Proposal) bool {
		return p.Change.Kind == api.ProposeRelease && p.Plan.Rebuilds() && !p.Asked && !p.Unconfirmed &&
			len(v.NewerShared(a, p.Change.Release)) == 0
	})
}
