package standbys

import (
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// joinMax is how long the commits of a strict database wait for a standby that is cloned or rewound.
const joinMax = time.Minute

// strict reports whether the release wants no commit to be acknowledged without a standby.
func (p *pass) strict() bool { return p.wanted > 1 && p.spec.Strict }

// bind makes a database strict, or not. A strict one refuses writes when they have waited for a standby for stallMax.
func (p *pass) bind() state.Command {
	if p.wanted == 0 {
		return nil
	}
	strict := p.strict()
	refusing := strict && p.x.Refusing
	switch {
	case !strict || !p.fresh():
		p.accompanied = p.in.Now
	case slices.ContainsFunc(p.r.Standbys, p.accompanies):
		p.accompanied, refusing = p.in.Now, false
	case slices.ContainsFunc(p.r.Standbys, p.joins):
		p.accompanied = p.in.Now
	case p.over(p.accompanied, stallMax):
		refusing = true
	}
	if strict == p.x.Strict && refusing == p.x.Refusing {
		return nil
	}
	return state.SetStrict{Database: p.db, Strict: strict, Refusing: refusing}
}

// accompanies reports whether a standby acknowledges commits now.
func (p *pass) accompanies(s api.Standby) bool {
	return s.Status == api.StandbySync && p.sends(s.Number) &&
		p.in.Now.Sub(p.progressOf(s.Number, p.in.Now).moved) < stepMax
}

// joins reports whether a standby may acknowledge commits in a moment.
func (p *pass) joins(s api.Standby) bool {
	q, _ := p.v.StandbyProcess(&s)
	return !s.Counts() && s.Problem == "" && q != nil && q.Live() && p.in.Now.Sub(q.Created) < joinMax
}

// awaited reports whether the last standby of a strict database keeps counting although it is away. It has every
// commit, so a failover stays safe. One whose node is there leaves after a while, because it may need a new clone.
func (p *pass) awaited(s *api.Standby) bool {
	primary, _ := p.lead()
	n, known := p.v.Node(s.Node)
	return p.x.Strict && p.x.Safe && !primary.Held && known && len(p.sync()) == 1 &&
		(n.Status == api.NodeDown || !p.over(p.progressOf(s.Number, p.in.Now).moved, awayMax))
}
