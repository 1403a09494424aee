package standbys

import (
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

const (
	// stepMax is how far a standby may be behind to be in step. lagMax is that for one that is worth a word.
	stepMax = 3 * time.Second
	lagMax  = time.Minute
	// stallMax is how long commits wait for a standby that takes nothing.
	stallMax = 10 * time.Second
	// pausedMax is how long a standby may replay nothing of what it takes. Queries can hold it up for 30 seconds.
	pausedMax = 2 * time.Minute
)

// fresh reports whether the primary has just answered a poll for the revision.
func (p *pass) fresh() bool {
	_, up := p.lead()
	c, ok := p.done(p.x.Primary, Poll, p.x.Revision)
	return up && ok && p.in.Now.Sub(c.sent) < stepMax
}

// inStep reports whether a standby has what the primary had a moment ago.
func (p *pass) inStep(s *api.Standby) bool {
	_, up := p.v.StandbyProcess(s)
	return up && p.in.Now.Sub(p.progressOf(s.Number, p.in.Now).caught) < stepMax && !p.paused(s)
}

// paused reports whether a standby takes WAL, but has stopped to replay it. It could not be promoted.
func (p *pass) paused(s *api.Standby) bool {
	return p.sends(s.Number) && p.in.Now.Sub(p.progressOf(s.Number, p.in.Now).replayedAt) > pausedMax
}

// deaf reports whether a standby has taken no connections for long, while another could stand in. It would hold up a
// failover.
func (p *pass) deaf(s *api.Standby) bool {
	at := p.progressOf(s.Number, p.in.Now)
	if _, up := p.v.StandbyProcess(s); up {
		at.upAt = p.in.Now
	}
	return p.in.Now.Sub(at.upAt) >= stallMax &&
		slices.ContainsFunc(p.v.Usable(p.r), func(other api.Standby) bool { return other.Status == api.StandbySync })
}

// confirm ends a change of roles, when each standby for which the primary waits has all that came before.
func (p *pass) confirm() state.Command {
	if p.x.Confirmed == p.x.Revision || p.marked != p.x.Revision || !p.fresh() || p.heldBack() {
		return nil
	}
	for _, number := range p.sync() {
		if !slices.ContainsFunc(p.polled.Senders, func(s Sender) bool {
			return s.Standby == number && s.Sync && s.Flushed >= p.mark
		}) {
			return nil
		}
	}
	return state.ConfirmStandbys{Database: p.db}
}

// leave lets commits go on without a standby that takes nothing. If it is the last one, no failover is possible
// afterwards. So the primary must have answered since the standby went away: both may have lost their power.
func (p *pass) leave() state.Command {
	if !p.fresh() {
		return nil
	}
	poll, _ := p.done(p.x.Primary, Poll, p.x.Revision)
	for _, s := range p.r.Standbys {
		reason := ""
		switch n, known := p.v.Node(s.Node); {
		case s.Status != api.StandbySync, p.awaited(&s):
		case !known:
			reason = "its node was removed"
		case p.wasPrimary(&s) && !p.overtaken(p.timelineOf(&s)):
		case p.heldBack(): // no commit waits, and adopt needs to know that the primary has made none alone
		case n.Status == api.NodeDown && poll.sent.After(n.Since):
			reason = "its node is down"
		case n.Status == api.NodeUnreachable && poll.sent.After(n.Since) && p.hasOtherWitness(&s):
			reason = "its node is unreachable"
		case poll.sent.Sub(p.progressOf(s.Number, p.in.Now).moved) >= stallMax:
			reason = "it has taken nothing for " + stallMax.String()
		case p.deaf(&s):
			reason = "it takes no connections"
		case p.paused(&s):
			reason = "it does not replay its WAL"
		}
		if reason != "" {
			return state.SetStandby{Database: p.db, Standby: s.Number, Status: api.StandbyLeaving, Reason: reason}
		}
	}
	return nil
}

// enter lets standbys count: first for their data, and for commits when they are in step.
func (p *pass) enter() state.Command {
	for i := range p.r.Standbys {
		s := &p.r.Standbys[i]
		switch _, up := p.v.StandbyProcess(s); {
		case up && s.Joining():
			delete(p.progress, s.Number)
			return state.SetStandby{Database: p.db, Standby: s.Number, Status: api.StandbyBehind}
		case s.Status != api.StandbySync && p.fresh() && p.inStep(s) && p.surplus() != s && !p.parks(s) &&
			p.sends(s.Number) && (p.heard(s) || !p.hasOtherWitness(s)):
			return state.SetStandby{Database: p.db, Standby: s.Number, Status: api.StandbySync}
		}
	}
	return nil
}

// sends reports whether a standby was connected at the last poll.
func (p *pass) sends(standby int32) bool {
	return slices.ContainsFunc(p.polled.Senders, func(s Sender) bool { return s.Standby == standby })
}

// heard reports whether the leader can give orders to a standby. A failover needs that of each one that counts.
func (p *pass) heard(s *api.Standby) bool {
	n, known := p.v.Node(s.Node)
	return known && n.Status == api.NodeReady
}

// hasOtherWitness reports whether another standby, which the leader hears, acknowledges commits.
func (p *pass) hasOtherWitness(s *api.Standby) bool {
	return slices.ContainsFunc(p.v.Usable(p.r), func(other api.Standby) bool {
		return other.Number != s.Number && other.Status == api.StandbySync && p.heard(&other)
	})
}
