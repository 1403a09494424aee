package pools

import (
	"fmt"
	"slices"
	"time"

	"slipway/api"
	"slipway/api/pools"
	"slipway/internal/condition"
	"slipway/raftstore/state"
	"slipway/server/steps/edge"
)

// advance moves a machine on by what has happened to it.
func (s *step) advance(m *pools.Machine) {
	n, joined := s.v.Node(m.ID)
	listed := s.List.Machines[m.ID]
	switch m.Phase {
	case pools.Asked, pools.Listed, pools.Joined:
		s.await(m, n, listed > 0)
	case pools.Ready, pools.Unneeded, pools.Cordoned, pools.Drained:
		switch {
		case !joined:
			s.move(m, pools.Removing, Remove, "its node was removed from the rack")
		case n.Status != api.NodeReady:
			s.replace(m, n)
		case m.Phase == pools.Cordoned || m.Phase == pools.Drained:
			s.empty(m, n)
		case n.Ending != "" && n.Draining:
			s.move(m, pools.Cordoned, "", "%s", n.Ending)
		case unusable(n) != nil:
			s.retire(m, unusable(n))
		case listed > 1 && !s.many() && !s.keepsData(m.ID):
			s.move(m, pools.Cordoned, "", "its provider has made %d machines of this name, so another one replaces them", listed)
		}
	case pools.Removing:
		switch again := s.Now.Sub(m.Asked) >= askAgain; {
		case !s.List.Began.After(m.Asked):
		case listed == 0:
			s.move(m, pools.Gone, "", "its provider has ended it")
		case again:
			s.move(m, pools.Removing, Remove, "%s", m.Reason)
		}
	}
}

// lingerMax is how long a machine may take to end.
const lingerMax = 5 * time.Minute

// Lingers returns an error if a machine has not ended long after its provider was first asked for that.
func Lingers(f *state.Fleet, id api.NodeID, now time.Time) error {
	i, known := f.Machine(id)
	if !known || f.Machines[i].Phase != pools.Removing || now.Sub(f.Machines[i].Since) < lingerMax {
		return nil
	}
	return api.Errorf(api.CodeConflict, "its provider says that it has removed it, but still lists it, so it may cost "+
		"money beside the %s that the pool may have; end it there", nodes(f.Max))
}

// await moves on a machine that is not ready yet, and gives it up if that takes too long.
func (s *step) await(m *pools.Machine, n *api.Node, listed bool) {
	limit := max(joinMax, 2*s.f.Slowest)
	switch {
	case n != nil && m.Phase != pools.Joined:
		s.move(m, pools.Joined, "", "it has joined")
	case n != nil && n.Status == api.NodeReady && !condition.IsConnecting(n):
		s.move(m, pools.Ready, "", "it has joined")
	case s.since(m.Since) >= limit:
		s.move(m, pools.Removing, Remove, "it was not ready after %s%s", limit, prefixed(": ", whyUnready(m, n)))
		if i, _ := s.f.Machine(m.ID); len(s.f.Machines[i].Hash) == 0 {
			return // the rack has not asked for it
		}
		s.plan.Acts[len(s.plan.Acts)-1].Move.Next = s.Now.Add(min(retryMin<<min(s.f.Failures, 10), retryMax))
	case m.Phase == pools.Asked && listed && m.Problem != "" && !s.f.Names(): // the next phase begins without a problem
		s.move(m, pools.Listed, "", "its provider lists it, but has failed: %s", m.Problem)
	case m.Phase == pools.Asked && listed:
		s.move(m, pools.Listed, "", "%s", m.Reason)
	case m.Phase == pools.Asked && s.since(m.Asked) >= askAgain && s.List.Began.Sub(m.Asked) > 0:
		s.move(m, pools.Asked, Add, "%s", m.Reason) // with the same name, so that there are never two
	}
}

// whyUnready returns what is known about a machine that has not become ready. n is its node; nil if it has not joined.
func whyUnready(m *pools.Machine, n *api.Node) string {
	if n != nil && condition.IsConnecting(n) {
		return fmt.Sprintf("WireGuard did not connect it to the other nodes; open UDP port %d between the machines",
			api.WireGuardPort)
	}
	return m.Problem
}

// replace gives back a machine whose node is silent. A node with data stays on record until an operator removes it.
func (s *step) replace(m *pools.Machine, n *api.Node) {
	since := silentSince(n)
	if (s.vanished(n) || s.overdue(since)) && !s.keepsData(m.ID) {
		s.move(m, pools.Removing, Remove, "its node has been %s for %s", n.Status, s.Now.Sub(since).Round(time.Second))
	}
}

// retire drains a machine that stays unusable, so that it is given back. Its copies may still be serving.
func (s *step) retire(m *pools.Machine, c *api.NodeCondition) {
	if s.overdue(c.Since) && !s.keepsData(m.ID) {
		s.move(m, pools.Cordoned, "", "its node has been unusable for %s: %s", s.Now.Sub(c.Since).Round(time.Second),
			condition.Label(c))
	}
}

// overdue reports whether a machine has been out of order for long enough to be replaced.
func (s *step) overdue(since time.Time) bool {
	return s.since(since) >= downMax && !s.many() || s.since(since) >= manyMax && !s.replacing()
}

func unusable(n *api.Node) *api.NodeCondition { return n.Conditions.With(api.NodeEffectUnusable) }

// silentSince returns when a node fell silent. It may have changed between unreachable and down since then.
func silentSince(n *api.Node) time.Time {
	if n.Outage != nil {
		return n.Outage.Since
	}
	return n.Since
}

// vanished reports whether the machine of a node is gone: the node is silent, and its provider no longer lists it.
func (s *step) vanished(n *api.Node) bool {
	if n.Status == api.NodeReady || s.List.Machines[n.ID] > 0 {
		return false
	}
	_, provided := s.f.Machine(n.ID) // no provider lists a node that an operator has added
	return provided && s.List.Began.After(silentSince(n)) && s.since(silentSince(n)) >= unlisted
}

// replacing reports whether a machine comes or goes, or the last new one has failed to join.
func (s *step) replacing() bool {
	for _, m := range s.f.Machines {
		n, joined := s.v.Node(m.ID)
		retires := joined && n.Status == api.NodeReady && n.Draining && unusable(n) != nil
		if m.Phase.Coming() || m.Phase == pools.Removing || retires {
			return true
		}
	}
	return len(s.plan.Acts) > 0 || s.f.Failures > 0
}

// empty waits until a node has drained, and then gives its machine back. An operator may have ended the drain.
func (s *step) empty(m *pools.Machine, n *api.Node) {
	live := len(n.RoutesDraining) > 0
	for range s.v.AssignedTo(n.ID) {
		live = true
	}
	live = live || s.awaitsData(n.ID) || edge.Awaits(s.v, n)
	switch why := s.stuckData(n.ID); {
	case !n.Draining:
		s.move(m, pools.Ready, "", "its drain was ended")
	case why != "" && n.Ending == "" && s.since(m.Since) >= stuckMax:
		s.move(m, pools.Ready, "", "it keeps its data: %s", why)
	case m.Phase == pools.Cordoned && !live:
		s.move(m, pools.Drained, "", "%s", m.Reason)
	case m.Phase == pools.Drained && !live && n.Ending == "" && s.keptData(n.ID) != "":
		s.move(m, pools.Ready, "", "%s", s.keptData(n.ID))
	case m.Phase == pools.Drained && !live && s.awaitsLastBackups(m, n):
	case m.Phase == pools.Drained && !live && s.since(m.Since) >= settle && (!s.many() || unusable(n) != nil) &&
		!s.serves(m):
		s.move(m, pools.Removing, Remove, "%s%s", m.Reason, s.unsavedNote(m))
	}
}

// serves reports whether a machine waits for a load balancer.
func (s *step) serves(m *pools.Machine) bool {
	return s.Serves != nil && s.since(m.Since) < servesMax && s.Serves(m.ID)
}

// keepsData reports whether a node has volumes, of services that run there or did. Per-node volumes count only if they
// are to have backups, and their machine still exists.
func (s *step) keepsData(id api.NodeID) bool {
	n, known := s.v.Node(id)
	gone := known && s.vanished(n)
	onNode := func(dir state.Directory) bool { return dir.Node == id }
	for r := range s.v.AllVolumes() {
		counts := !r.PerNode || !gone && s.needsLastBackup(r)
		if counts && slices.ContainsFunc(state.Directories([]*api.VolumeRecord{r}), onNode) {
			return true
		}
	}
	for d := range s.v.DeletedApps() { // it may be restored
		if slices.ContainsFunc(lastingDirectories(d), onNode) {
			return true
		}
	}
	return false
}
