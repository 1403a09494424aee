package visitors

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"slipway/api"
)

// scene is one case on a rack.
type scene struct {
	*rack
	toRack, toControl *http.Client
	twins             []twin
	twinsEnded        sync.WaitGroup
	repairs           []func() error
	deployment        *api.Deployment // which must succeed in spite of the fault
	job               api.JobID       // whose tasks run during the fault

	observing context.Context
	observers sync.WaitGroup
	mu        sync.Mutex // guards the lists that observers add to
	seen      record
}

// play causes the fault of a case under visitors, repairs it, waits until the rack has healed, and judges the record.
func (r *rack) play(c faultCase) record {
	s := &scene{rack: r, seen: record{terms: c.terms}}
	defer s.stopControl()
	s.prepare(c)
	stop := s.observe()
	defer func() { // also if the case ends early
		s.repair()
		stop()
		if s.T.Failed() {
			s.explain(s.seen)
		}
	}()
	if c.deploying {
		s.beginDeployment()
	}
	primary := s.nodeOf(database)
	s.seen.began = time.Now()
	c.fault(s)
	s.repair()
	if err := s.awaitHealing(); err != nil {
		s.seen.unhealed = err.Error()
	} else {
		s.seen.failedOver = s.nodeOf(database) != primary
		s.awaitTicks()
	}
	stop()
	s.endJob()
	s.seen.stored = s.readBack()
	r.reusable = s.seen.unhealed == "" && !c.spoils && !r.distrusts && len(s.seen.missedTicks()) == 0
	for _, p := range promises {
		if found := p.check(s.seen); len(found) > 0 && !c.compared {
			s.T.Errorf("BROKEN %s: %s", p.name, strings.Join(found, "; "))
		}
	}
	for _, of := range streams {
		if name := s.seen.knownGap(of); name != "" {
			s.T.Logf("KNOWN GAP %s: %s; %d more %s failed than in the control", c.name, name, s.seen.excess(of), of.name)
		}
	}
	s.T.Logf("RESULT %s %s passed=%t", c.name, s.seen.result(), !s.T.Failed())
	return s.seen
}

// prepare waits until both the rack and the control serve every stream, through every node and the load balancer.
func (s *scene) prepare(c faultCase) {
	if c.before != nil {
		c.before(s)
	}
	s.check(s.until(deployMax, s.whole))
	s.startJob()
	s.seen.censuses = []census{s.census()}
	s.startControl(s.seen.censuses[0])
	s.toRack = s.browser("unix", s.socket(rackPort))
	s.toControl = s.browser("unix", s.socket(controlPort))
	for _, m := range s.nodes() {
		for _, port := range []int{rackPort, controlPort} {
			s.check(s.until(time.Minute, s.answers(s.browser("tcp", m.at(port)), "/up", streams...)))
		}
	}
	s.check(s.until(time.Minute, s.answers(s.toRack, "/", streams...)))
	s.check(s.until(time.Minute, s.answers(s.toControl, "/", streams...)))
}

// answers returns the condition that one request of each kind succeeds.
func (s *scene) answers(c *http.Client, path string, kinds ...stream) func() error {
	return func() error {
		for _, kind := range kinds {
			if v := kind.visit(c, path, newKey()); v.failed() {
				return fmt.Errorf("%s fail: %s", kind.name, v.problem)
			}
		}
		return nil
	}
}

// observe fills the record until stop is called.
func (s *scene) observe() (stop func()) {
	ctx, cancel := context.WithCancel(s.T.Context())
	s.observing = ctx
	s.seen.began = time.Now()
	s.watchStatus()
	s.sendVisitors()
	s.every(time.Second, func() { note(s, &s.seen.censuses, s.census()) })
	return func() {
		cancel()
		s.observers.Wait()
		s.seen.ended = time.Now()
	}
}

// sofar returns the record as it is now.
func (s *scene) sofar() record {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.seen
}

// beginDeployment returns when the first copy of a new release is starting.
func (s *scene) beginDeployment() {
	old := s.census().of(web)
	s.deployment = new(s.promote("shop", s.nextShop()))
	s.check(s.until(deployMax, func() error {
		return unless(missing("+", s.census().of(web), old) != "", "no copy of the new release starts")
	}))
}

// blame notes that machines are at fault, and how the fault is repaired.
func (s *scene) blame(repair func() error, culprits ...*machine) {
	s.repairs = append(s.repairs, repair)
	for _, m := range culprits {
		if !slices.Contains(s.seen.culprits, m.Name()) {
			s.seen.culprits = append(s.seen.culprits, m.Name())
		}
	}
}

// repair ends all faults, the newest first.
func (s *scene) repair() {
	repairs := s.repairs
	s.repairs = nil
	for _, undo := range slices.Backward(repairs) {
		if err := undo(); err != nil {
			s.T.Errorf("repair: %v", err)
		}
	}
	if len(repairs) > 0 || s.seen.repaired.IsZero() {
		s.seen.repaired = time.Now()
	}
	s.supervise()
}

// served returns the condition that no request of some streams has failed for as long as calm, counted from a time.
func (s *scene) served(since time.Time, kinds ...stream) func() error {
	return func() error {
		for _, v := range s.sofar().visits {
			if v.failed() && time.Since(v.done) < calm && slices.Contains(kinds, v.stream) {
				return fmt.Errorf("%s still fail: %s", v.stream.name, v.problem)
			}
		}
		return unless(time.Since(since) >= calm, "it is too early to tell")
	}
}

func (s *scene) awaitHealing() error {
	if s.deployment != nil {
		if err := s.deployed(*s.deployment); err != nil {
			return err
		}
	}
	served := s.served(s.seen.repaired, streams...)
	return s.until(deployMax, func() error {
		if err := served(); err != nil {
			return err
		}
		return s.whole()
	})
}

// expect fails the case, but lets it go on, unless a condition holds within a limit.
func (s *scene) expect(limit time.Duration, condition func() error) {
	s.T.Helper()
	if err := s.until(limit, condition); err != nil {
		s.T.Errorf("BROKEN at second %.0f: %v", time.Since(s.seen.began).Seconds(), err)
	}
}

// expectService keeps the fault until all streams that can be served elsewhere are.
func (s *scene) expectService() {
	s.T.Helper()
	movable := where(streams, func(kind stream) bool { return !s.sofar().pinned(kind) })
	left := max(0, time.Until(s.seen.began.Add(healMax)))
	s.expect(left+patience+calm, s.served(time.Now(), movable...))
}

// expectNamed keeps the fault until the status names a machine at fault.
func (s *scene) expectNamed() {
	s.T.Helper()
	s.expect(time.Until(s.seen.began.Add(tellMax)), func() error {
		_, named := s.sofar().named()
		return unless(named, "the status does not name %s", s.seen.culprits)
	})
}

// expectCommand runs the CLI, which must succeed within a minute.
func (s *scene) expectCommand(line string) {
	s.T.Helper()
	if out, err := s.command(time.Minute, line); err != nil {
		s.T.Errorf("BROKEN slipway %s: %v\n%s", line, err, out)
	}
}

// runsOn returns the condition that an instance runs on one of some machines.
func (s *scene) runsOn(what role, machines ...*machine) func() error {
	return func() error {
		all := s.census().of(what)
		there := slices.ContainsFunc(all, func(i instance) bool { return slices.Contains(machines, s.machine(i.machine)) })
		return unless(there, "%s does not run on the expected node, only as %v", what, all)
	}
}

// nodeOf returns the node of the database's primary, or a node on which something else ran at the start.
func (s *scene) nodeOf(what role) *machine {
	if what == database {
		v, err := s.databaseVolume()
		s.check(err)
		return s.machine(v.Current.NodeName)
	}
	all := s.sofar().censuses[0].of(what)
	s.check(unless(len(all) > 0, "%s does not run", what))
	return s.machine(all[0].machine)
}
