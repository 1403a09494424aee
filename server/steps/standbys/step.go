package standbys

import (
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// No clock decides whether a commit is safe. These times only say how soon the rack acts.
const (
	// pollEvery is the time between two polls, and pollSoon that while clients or a change of roles wait for one.
	pollEvery = time.Second
	pollSoon  = 25 * time.Millisecond
	// orderAgain is the wait after an order has failed.
	orderAgain = 500 * time.Millisecond
	// slotsEvery is the time between two copies of the logical slots.
	slotsEvery = 5 * time.Second
	// unreachedMax is how long a primary that has served may be silent. startMax is that for one that has not yet.
	unreachedMax = 5 * time.Second
	startMax     = 30 * time.Second
)

// Decision is the result of a step.
type Decision struct {
	// Command is nil for none. The next step must see its result.
	Command state.Command
	Orders  []Order
	// Wake is when to step again, if neither the state changes nor an answer arrives; zero for never.
	Wake time.Time
}

// pass is one step for one database.
type pass struct {
	*Watch
	Decision
	v  *state.View
	r  *api.VolumeRecord
	x  *api.Replication
	db state.Database
	in steps.Input
	// wanted is how many copies there should be, of the release with spec. spec is nil if wanted is 0.
	wanted  int
	release api.ReleaseID
	spec    *api.ServiceSpec
}

// Step returns what is to do for a database now.
func (w *Watch) Step(v *state.View, r *api.VolumeRecord, in steps.Input) Decision {
	p := &pass{Watch: w, v: v, r: r, x: r.Replication, db: state.DatabaseOf(r), in: in, wanted: v.CopiesWanted(r)}
	if a, ok := v.App(r.App); ok && p.wanted > 0 {
		p.release = v.TargetRelease(a)
		p.spec, _ = v.Spec(p.release, r.Service)
	}
	if p.x == nil && p.strict() && v.Leading(r) != nil {
		return Decision{Command: state.SetStrict{Database: p.db, Strict: true}}
	}
	if p.x == nil {
		return Decision{Command: p.add()}
	}
	w.begin(v, p.x, in.Now)
	rules := []func() state.Command{
		p.recall, p.adopt, p.doubt, p.failOver, p.tend, p.bind, p.confirm, p.leave, p.enter, p.giveUpMove, p.start, p.rest,
		p.repair, p.drop, p.park, p.add, p.renew, p.plan, p.note,
	}
	if r.Switching() {
		rules = []func() state.Command{p.recall, p.doubt, p.promote, p.abort, p.giveUpMove, p.start}
	}
	for _, rule := range rules {
		if p.Command = rule(); p.Command != nil {
			return p.Decision
		}
	}
	p.instruct()
	return p.Decision
}

// over reports whether a time has passed since another. If not, the step is repeated then.
func (p *pass) over(since time.Time, d time.Duration) bool {
	at := since.Add(d)
	if p.in.Now.Before(at) {
		p.Wake = steps.Sooner(p.Wake, at)
		return false
	}
	return true
}

// lead returns the process of the primary, and whether it has come up and still runs. It need not be healthy: when
// commits wait for a standby, their clients soon take all connections.
func (p *pass) lead() (*api.Process, bool) {
	q, ok := p.v.Process(p.x.Primary)
	return q, ok && q.Live() && q.Desired == api.DesiredRun && !q.Observed.Healthy.IsZero() && !p.r.Switching()
}

// sync returns the standbys that may acknowledge commits.
func (p *pass) sync() (all []int32) {
	for _, s := range p.r.Standbys {
		if s.Status == api.StandbySync {
			all = append(all, s.Number)
		}
	}
	return all
}

// send gives an order, unless the last one of its kind is under way. After a success, one for the same revision is
// repeated only if every is set.
func (p *pass) send(o Order, every time.Duration) {
	o.Revision = p.x.Revision
	key := callKey{o.Process.ID, o.Kind}
	switch c := p.calls[key]; {
	case c == nil:
	case c.answered.IsZero():
		return
	case c.revision != o.Revision:
	case c.answer.Problem != "":
		if !p.over(c.answered, o.Kind.again()) {
			return
		}
	case every == 0 || !p.over(c.answered, every):
		return
	}
	p.calls[key] = &call{revision: o.Revision, sent: p.in.Now}
	p.Orders = append(p.Orders, o)
}

// instruct gives each copy the settings of the revision, and asks the primary how its standbys do.
func (p *pass) instruct() {
	if p.r.Switching() {
		p.fence()
		return
	}
	primary, up := p.lead()
	if !up {
		return
	}
	o := Order{
		Kind: Lead, Process: primary, Sync: p.sync(), Safe: p.x.Safe, Alone: len(p.r.Standbys) == 0 && !p.x.Strict,
		Strict: p.x.Strict, Refusing: p.x.Refusing,
	}
	p.send(o, 0)
	if _, watched := p.watched(); watched {
		p.send(Order{Kind: Write, Process: primary}, writeEvery)
	}
	switch c, led := p.done(primary.ID, Lead, p.x.Revision); {
	case !led:
	case p.x.Confirmed != p.x.Revision && p.in.Now.Sub(c.answered) < unreachedMax:
		o.Kind = Poll
		p.send(o, pollSoon)
	case p.x.Confirmed != p.x.Revision || !o.Alone:
		o.Kind = Poll
		p.send(o, pollEvery)
	}
	p.instructStandbys(primary)
}

func (p *pass) instructStandbys(primary *api.Process) {
	for i := range p.r.Standbys {
		s := &p.r.Standbys[i]
		switch q, up := p.v.StandbyProcess(s); {
		case up:
			p.send(Order{Kind: Follow, Process: q, Standby: s.Number, Primary: primary}, 0)
			if copied, asked := p.slots[q.ID]; s.Counts() && p.polled.Logical && (!asked || copied+p.polled.Slots > 0) {
				p.send(Order{Kind: Slots, Process: q, Standby: s.Number, Primary: primary}, slotsEvery)
			}
			if s.Status == api.StandbyBehind && p.over(p.progressOf(s.Number, p.in.Now).moved, unreachedMax) {
				p.send(Order{Kind: Reach, Process: q, Standby: s.Number, Primary: primary}, unreachedMax)
			}
		case q != nil && s.Joining() && !primary.Held && q.Desired == api.DesiredRun && q.Observed.State == api.StateRunning:
			if c := p.calls[callKey{q.ID, Join}]; c == nil || c.answer.Problem != "" { // once: it goes on by itself
				p.send(Order{Kind: Join, Process: q, Standby: s.Number, Primary: primary, Safe: p.x.Safe}, 0)
			}
		}
	}
}

// doubt notices that a copy does not have the settings of the revision.
func (p *pass) doubt() state.Command {
	if c, ok := p.done(p.x.Primary, Poll, p.x.Revision); ok && !c.answer.Obeys {
		return state.DoubtStandbys{Database: p.db, Reason: "somebody has changed synchronous_standby_names of the primary"}
	}
	// The servers were restored to an earlier state. That does no harm if the primary is still the same, as it shows by
	// taking its role. One that has become a standby refuses, and must go on refusing. So must those of a newer one.
	newest := uint64(0)
	_, led := p.done(p.x.Primary, Lead, p.x.Revision)
	for k, c := range p.calls {
		if c.revision == p.x.Revision && (led || k.kind == Lead) {
			newest = max(newest, c.answer.Newer)
		}
	}
	if newest > p.x.Revision && !p.superseded() {
		return state.DoubtStandbys{Database: p.db, Above: newest, Reason: "a copy has roles that the servers have forgotten"}
	}
	return nil
}

// note records what keeps a copy from its role.
func (p *pass) note() state.Command {
	led, ok := p.last(p.x.Primary, Lead, p.x.Revision)
	if ok && (led.answer.Problem == "") != (p.x.Problem == "") && !p.replaced() {
		return state.NoteStandby{Database: p.db, Problem: led.answer.Problem}
	}
	if !p.fresh() {
		return nil
	}
	for _, s := range p.r.Standbys {
		if s.Has(api.ReasonNewestData) {
			continue
		}
		var reason api.Reason
		unfit := false
		problem, at := "", p.progressOf(s.Number, p.in.Now)
		for _, kind := range []Kind{Join, Follow} {
			if c, ok := p.last(s.Process, kind, p.x.Revision); ok && c.answer.Problem != "" {
				problem, unfit = c.answer.Problem, c.answer.Unfit
				if c.answer.WasPrimary {
					reason = api.ReasonWasPrimary
				}
			}
		}
		if s.Status == api.StandbySync && !at.goalAt.IsZero() && p.in.Now.Sub(at.goalAt) > lagMax {
			problem = "it is more than " + lagMax.String() + " behind"
		}
		if problem != "" && s.Problem == "" || unfit && problem != s.Problem ||
			problem == "" && s.Problem != "" && p.inStep(&s) {
			return state.NoteStandby{Database: p.db, Standby: s.Number, Problem: problem, Reason: reason}
		}
	}
	return nil
}
