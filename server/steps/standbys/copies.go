package standbys

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

const (
	// awayMax is how long the node of a standby may be down before another node gets one.
	awayMax = 2 * time.Minute
	// stuckMax is how long a standby that runs may take nothing before it is cloned anew, and rewindMax how long one may
	// rewind. failuresMax is how often one may fail to start.
	stuckMax    = 30 * time.Second
	rewindMax   = 30 * time.Minute
	failuresMax = 3
	// doublingsMax limits the wait after failures: to about four minutes.
	doublingsMax = 8
)

// start starts the process of a standby that has none. One that must join waits for a primary.
func (p *pass) start() state.Command {
	_, serves := p.v.Serving(p.r)
	for i := range p.r.Standbys {
		s := &p.r.Standbys[i]
		if p.wanted == 0 || s.Joining() && !serves || p.v.InUse(p.r, s.Generation) || s.Has(api.ReasonNewestData) {
			continue
		}
		if q, _ := p.v.StandbyProcess(s); q != nil && state.Crashed(q) && s.Failures > 0 && q.Release == p.release &&
			!p.over(q.Created, time.Second<<min(s.Failures, doublingsMax)) {
			continue
		}
		switch why := steps.NoRoom(p.v, p.r, s.Node, p.spec, api.Amount{}); {
		case why == "" && steps.AwaitsTasks(p.v, s.Node, p.spec):
		case why == "":
			return state.StartStandby{Database: p.db, Standby: s.Number, Process: p.in.IDs.Process(), Release: p.releaseFor(s)}
		case why != s.Problem:
			return state.NoteStandby{Database: p.db, Standby: s.Number, Problem: why}
		}
	}
	return nil
}

// releaseFor returns the release with which a standby starts. If Postgres has refused lower limits, that is the one
// with which it last ran: it must replay the restart of the primary first.
func (p *pass) releaseFor(s *api.Standby) api.ReleaseID {
	var ran *api.Process
	if last, _ := p.v.StandbyProcess(s); last != nil && last.LowersLimits() && !s.Joining() {
		for q := range p.v.ProcessesOf(p.r.Key()) {
			_, described := p.v.Spec(q.Release, q.Service)
			if described && q.Generation == s.Number && !q.Observed.Healthy.IsZero() &&
				(ran == nil || q.Created.After(ran.Created)) {
				ran = q
			}
		}
	}
	if ran == nil {
		return p.release
	}
	return ran.Release
}

// rest stops the standbys of a database that is not meant to run, after its primary.
func (p *pass) rest() state.Command {
	if p.wanted > 0 || p.v.InUse(p.r, p.r.Current) {
		return nil
	}
	for i := range p.r.Standbys {
		if q, _ := p.v.StandbyProcess(&p.r.Standbys[i]); q != nil && q.Live() && q.Desired == api.DesiredRun {
			return state.StopProcess{Process: q.ID, Cause: api.StopStandby, Reason: "its database has stopped"}
		}
	}
	return nil
}

// repair clones a standby anew that cannot follow: the primary no longer has the WAL that it needs, it has gone another
// way, or its data are damaged. It clones one at a time, for what has harmed one may harm all.
func (p *pass) repair() state.Command {
	primary, serves := p.v.Serving(p.r)
	if !serves || !p.fresh() || slices.ContainsFunc(p.r.Standbys, p.clones) {
		return nil
	}
	for i := range p.r.Standbys {
		s, reason := &p.r.Standbys[i], ""
		q, up := p.v.StandbyProcess(s)
		switch at := p.progressOf(s.Number, p.in.Now); {
		case q == nil || s.Counts() || s.Status == api.StandbyCloning || p.wasPrimary(s):
		case up && p.paused(s):
			reason = "it does not replay its WAL"
		case s.Status == api.StandbyRewinding:
			if q.Live() && p.in.Now.Sub(q.Created) > rewindMax {
				reason = "it could not be rewound"
			}
		case up:
			_, reaches := p.done(q.ID, Reach, p.x.Revision)
			if c, ok := p.done(q.ID, Follow, p.x.Revision); ok && reaches &&
				p.in.Now.Sub(at.moved) > stuckMax && p.in.Now.Sub(c.answered) > stuckMax {
				reason = "it cannot follow the primary"
			}
		case strings.Contains(strings.ToLower(state.LastWords(q)), "no space left"): // a clone needs no less
		case state.Crashed(q) && s.Failures+1 >= failuresMax &&
			p.v.SameProcesses(q.Release, primary.Release, q.Service):
			reason = state.LastWords(q)
		}
		if reason != "" {
			return state.SetStandby{Database: p.db, Standby: s.Number, Status: api.StandbyCloning, Reason: reason}
		}
	}
	return nil
}

// clones reports whether a standby is being cloned now.
func (p *pass) clones(s api.Standby) bool {
	q, _ := p.v.StandbyProcess(&s)
	return s.Status == api.StandbyCloning && q != nil && q.Live()
}

// unfit returns why a standby should be on another node; "" if it may stay.
func (p *pass) unfit(s *api.Standby) string {
	q, _ := p.v.StandbyProcess(s)
	switch n, known := p.v.Node(s.Node); {
	case !known:
		return "its node was removed"
	case n.Draining:
		return "node " + n.Name + " is draining"
	case n.Status != api.NodeReady && p.over(n.Since, awayMax):
		return "its node is " + string(n.Status)
	case n.Status == api.NodeReady && (q == nil || !q.Live()) && p.spec != nil &&
		steps.NoRoom(p.v, p.r, s.Node, p.spec, api.Amount{}) != "" && !p.v.InUse(p.r, s.Generation):
		return "its node cannot run it"
	}
	return ""
}

// fit returns the standbys that may stay where they are.
func (p *pass) fit() (all []*api.Standby) {
	for i := range p.r.Standbys {
		if s := &p.r.Standbys[i]; p.unfit(s) == "" {
			all = append(all, s)
		}
	}
	return all
}

// surplus returns a standby that is not needed; nil for none. It stays until those that replace it count. One on a node
// that is away or drains stays if no other node can take its place, because it may come back.
func (p *pass) surplus() *api.Standby {
	if p.wanted == 0 || p.r.Moving() {
		return nil
	}
	fit, counted := p.fit(), 0
	for _, s := range fit {
		if s.Status == api.StandbySync {
			counted++
		}
	}
	replaced := counted >= p.wanted-1
	for i := range p.r.Standbys {
		s := &p.r.Standbys[i]
		if _, known := p.v.Node(s.Node); p.unfit(s) != "" && (replaced || !known) {
			return s
		}
	}
	if !replaced || len(fit) <= p.wanted-1 {
		return nil
	}
	return slices.MinFunc(fit, func(a, b *api.Standby) int {
		return cmp.Or(cmp.Compare(p.worth(a), p.worth(b)), cmp.Compare(a.Number, b.Number))
	})
}

// worth orders standbys by how much they would be missed.
func (p *pass) worth(s *api.Standby) int {
	switch n, _ := p.v.Node(s.Node); {
	case s.Status != api.StandbySync:
		return 0
	case p.inZone(n.Zone()) > 1:
		return 1
	}
	return 2
}

// drop deletes a standby that is not needed, after it has left.
func (p *pass) drop() state.Command {
	s := p.surplus()
	if _, serves := p.v.Serving(p.r); s == nil || !serves || !p.fresh() {
		return nil
	}
	if s.Has(api.ReasonNewestData) && p.knowsNewer() {
		return nil
	}
	reason := cmp.Or(p.unfit(s), "the database has enough copies")
	switch s.Status {
	case api.StandbySync:
		return state.SetStandby{Database: p.db, Standby: s.Number, Status: api.StandbyLeaving, Reason: reason}
	case api.StandbyLeaving:
		return nil
	}
	return state.DropStandby{Database: p.db, Standby: s.Number, Reason: reason}
}

// parks reports whether a standby stops for the drain of its node, and keeps its data. That is so if it has nowhere to
// go, once the other standbys count.
func (p *pass) parks(s *api.Standby) bool {
	n, known := p.v.Node(s.Node)
	return known && n.Draining && p.wanted > 0 && !p.r.Moving() && p.home() == nil &&
		!slices.ContainsFunc(p.fit(), func(other *api.Standby) bool { return other.Status != api.StandbySync })
}

// park stops such a standby after it has left. It catches up when its node takes processes again.
func (p *pass) park() state.Command {
	if _, serves := p.v.Serving(p.r); !serves || !p.fresh() {
		return nil
	}
	for i := range p.r.Standbys {
		s := &p.r.Standbys[i]
		switch q, _ := p.v.StandbyProcess(s); {
		case !p.parks(s):
		case s.Status == api.StandbySync:
			return state.SetStandby{Database: p.db, Standby: s.Number, Status: api.StandbyLeaving, Reason: p.unfit(s)}
		case !s.Counts() && q != nil && q.Live() && q.Desired == api.DesiredRun:
			return state.StopProcess{Process: q.ID, Cause: api.StopStandby, Reason: p.unfit(s)}
		}
	}
	return nil
}

// add gives a database a standby that it lacks.
func (p *pass) add() state.Command {
	if primary, serves := p.v.Serving(p.r); !serves || !primary.Ready || len(p.fit()) >= p.wanted-1 ||
		len(p.r.Current.Used) == 0 || p.r.Moving() {
		return nil
	}
	if n := p.home(); n != nil {
		return state.AddStandby{Database: p.db, Node: n.ID, Suffix: p.in.IDs.Suffix()}
	}
	return nil
}

// home returns the node for another standby: in the zone with the fewest copies, the one with the most free memory. It
// is nil if no node has room. A sick node is the last choice.
func (p *pass) home() (best *api.Node) {
	free := func(n *api.Node) api.Bytes { return p.v.RoomOn(n).Memory }
	fitsInFull := func(n *api.Node) bool { return p.spec.Scale.Ask.Fits(p.v.RoomOn(n)) }
	healthy := func(n *api.Node) bool { return n.Conditions.With(api.NodeEffectAvoid) == nil }
	for n := range p.v.Nodes() {
		if state.HasCopyOn(p.r, n.ID) || n.DiskAtLeast(api.DiskNearlyFull) ||
			steps.NoRoom(p.v, p.r, n.ID, p.spec, api.Amount{}) != "" {
			continue
		}
		if best != nil && healthy(n) != healthy(best) {
			if healthy(n) {
				best = n
			}
			continue
		}
		if best != nil && fitsInFull(n) != fitsInFull(best) {
			if fitsInFull(n) {
				best = n
			}
			continue
		}
		if best == nil ||
			cmp.Or(cmp.Compare(p.inZone(n.Zone()), p.inZone(best.Zone())), cmp.Compare(free(best), free(n))) < 0 {
			best = n
		}
	}
	return best
}

// inZone counts the copies in a zone that stay there.
func (p *pass) inZone(zone string) (count int) {
	nodes := []api.NodeID{p.r.Current.Node}
	for _, s := range p.fit() {
		nodes = append(nodes, s.Node)
	}
	for _, id := range nodes {
		if n, ok := p.v.Node(id); ok && !n.Draining && n.Zone() == zone {
			count++
		}
	}
	return count
}

// renew restarts one standby at a time that the release changes, or that is older than a requested restart.
func (p *pass) renew() state.Command {
	if !p.fresh() || p.wanted == 0 || p.x.Confirmed != p.x.Revision {
		return nil
	}
	var next state.Command
	for i := range p.r.Standbys {
		s := &p.r.Standbys[i]
		q, up := p.v.StandbyProcess(s)
		switch {
		case s.Counts() && (!p.inStep(s) || !p.sends(s.Number)):
			return nil
		case next != nil || q == nil || !q.Live() || q.Desired != api.DesiredRun || p.outdated(q) == "":
		case up && steps.NoRoom(p.v, p.r, s.Node, p.spec, q.Ask) == "" && !p.failing():
			next = state.StopProcess{Process: q.ID, Cause: api.StopStandby, Reason: p.outdated(q)}
		}
	}
	return next
}

// failing reports whether a standby does not get going with the release, before the primary has it. Then the standbys
// are left alone.
func (p *pass) failing() bool {
	primary, _ := p.lead()
	if p.outdated(primary) != "" && steps.LowersLimits(p.v, p.r) {
		return true
	}
	return p.outdated(primary) != "" && slices.ContainsFunc(p.r.Standbys, func(s api.Standby) bool {
		q, up := p.v.StandbyProcess(&s)
		return q != nil && !up && s.Failures > 0 && !p.v.SameProcesses(q.Release, primary.Release, q.Service)
	})
}
