package troubles

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

const (
	// startMax is how long a copy may take to become ready, beyond the grace of its checks. Deployments wait as long.
	startMax = 5 * time.Minute
	// downMax is that for a database of the active release, and for a service whose last copy was stopped for its
	// successor. Both have served before, so their start is an outage.
	downMax = time.Minute
	// placeMax is how long the scheduler may take to replace a copy that was stopped. backoffMax is the same for one that
	// has crashed while others serve.
	placeMax, backoffMax = time.Second, 10 * time.Second
)

// service is a service of the active release that should have copies.
type service struct {
	*census
	app    *api.App
	spec   *api.ServiceSpec
	record *api.Service
	want   int
	// exposed has its live copies on nodes that are silent or sick.
	exposed []*api.Process
	// tried is the release of the newest deployment, if that has not succeeded. Its crashes belong to the deployment.
	tried     api.ReleaseID
	deploying bool
	deployed  time.Time
}

// services finds the services and databases that are down, crash again and again, or lack copies.
func (s *search) services(a *api.App) {
	r, ok := s.v.Release(a.Release)
	if !ok {
		return // the first deployment says what is wrong
	}
	for i := range r.Services {
		if t, ok := s.serviceTrouble(a, &r.Services[i]); ok {
			t.Cause = cmp.Or(t.Cause, s.databaseCause(a, &r.Services[i]))
			s.blameDeployment(&t, a)
			s.add(t)
		}
	}
}

// service returns a service; false if it is meant to have no copy, or the deployment in progress has ended it.
func (s *search) service(a *api.App, spec *api.ServiceSpec) (*service, bool) {
	key := api.ServiceKey{App: a.Name, Service: spec.Name}
	x := &service{app: a, spec: spec, want: steps.Wanted(s.v, a.Name, spec).Count, record: &api.Service{}}
	if record, ok := s.v.Service(key); ok {
		x.record = record
	}
	if d, ok := s.v.Deployment(a.Deployment); ok {
		x.deploying, x.deployed = !d.Status.Ended(), latest(d.Created, d.Ended)
		if d.Release != a.Release {
			x.tried = d.Release
		}
		if next, stays := s.v.Spec(d.Release, spec.Name); d.Status == api.DeployRunning && len(x.record.Want) == 0 &&
			(!stays || steps.Wanted(s.v, a.Name, next).Count == 0) {
			return nil, false
		}
	}
	x.census = s.census(key)
	x.exposed = s.onFaultyNodes(key)
	s.noteStranded(x)
	return x, x.want > 0
}

// serviceTrouble returns the trouble of a service, if it has one.
func (s *search) serviceTrouble(a *api.App, spec *api.ServiceSpec) (t api.Trouble, found bool) {
	x, ok := s.service(a, spec)
	if !ok {
		return t, false
	}
	l := x.loop(s.Now)
	since, evidence, missing := s.missing(x)
	t = api.Trouble{Kind: api.TroubleService, App: a.Name, Object: string(spec.Name), Since: since,
		Next: []string{command(a.Name, "why", string(spec.Name))}}
	if spec.Resource != "" {
		t.Kind, t.Object = api.TroubleDatabase, string(spec.Name.Resource())
	}
	if l == nil && !missing {
		found = s.outOfReach(&t, x) || s.capped(&t, x)
		return t, found
	}
	if l == nil && x.sick != nil && s.tooBusy(&t, x) {
		return t, true
	}
	late := s.awaitedRouter(x)
	switch {
	case x.ready == 0 && late == nil:
		t.State, t.Summary, t.Urgent = api.TroubleDown, t.Object+" is down", true
	case l != nil:
		t.State, t.Summary, t.Urgent = api.TroubleCrashing, t.Object+" keeps crashing", true
	default:
		t.State, t.Summary = api.TroubleDegraded, t.Object+" has too few copies ready"
	}
	t.Evidence = []string{fmt.Sprintf("%d of %d copies are ready", x.ready, x.want)}
	culprit := x.culprit()
	if l != nil {
		culprit, t.Since = l.last, l.first
		t.Evidence = append(t.Evidence, l.String())
	}
	t.Reason = reasonOf(s.v, api.ServiceKey{App: a.Name, Service: spec.Name}, culprit)
	if culprit != nil && !culprit.Live() && !culprit.Stranded() {
		t.Evidence = append(t.Evidence, ending(culprit)...)
	}
	t.Evidence = append(t.Evidence, evidence...)
	s.blameNodes(&t, x, culprit, late)
	if culprit != nil {
		s.blameDisk(&t, culprit.Node)
	}
	if node, away := s.lostNode(x); away {
		t.Cause = api.TroubleKey(api.TroubleNode, "", string(node.ID))
		t.Evidence = append(t.Evidence, fmt.Sprintf("it ran on node %s, which is not responding", nodeName(node)))
	} else if culprit != nil && s.hasLogs(culprit) {
		t.Next = append(t.Next, logsOf(culprit))
	}
	if l == nil && x.record.Waiting != "" && !x.broke() {
		t.Next = append(t.Next, command(a.Name, "nodes", "explain", string(spec.Name)))
	}
	s.blameImage(&t, x)
	s.blameUpgrade(&t, api.ServiceKey{App: a.Name, Service: spec.Name})
	return t, true
}

// hasLogs reports whether a process has started, and the node with its logs is still in the rack.
func (s *search) hasLogs(p *api.Process) bool {
	_, known := s.v.Node(p.Node)
	return known && !p.Observed.Started.IsZero()
}

// missing reports whether copies are missing that are not simply on their way, since when, and why.
func (s *search) missing(x *service) (since time.Time, evidence []string, missing bool) {
	servingIsSick := x.sick != nil && x.sick.Release != x.tried // the deployment does not report that
	if x.ready >= x.want || x.ready > 0 && x.deploying && !servingIsSick {
		return since, nil, false
	}
	var lastEnd time.Time
	if x.last != nil {
		lastEnd = ended(x.last)
	}
	waits := cmp.Or(x.record.Waiting, steps.Awaited(s.v, x.app, x.app.Release, x.spec),
		steps.WaitsFor(s.v, x.app, s.v.TargetRelease(x.app), x.spec))
	switch {
	case x.sick != nil:
		if probe := x.sick.Observed.Probe; probe != nil {
			since = probe.At
		}
		return since, unready(x.sick), true
	case x.ready == 0 && x.broke():
		return lastEnd, []string{waits}, true
	case x.starting != nil && s.Now.Sub(x.starting.Created) > patience(x.spec):
		return x.starting.Created, unready(x.starting), true
	case x.awaitsSuccessor() && s.Now.Sub(lastEnd) > downMax:
		return lastEnd, unready(x.starting), true
	case !x.leaving.IsZero() && x.spec.Database() != "":
		return x.leaving, []string{waits}, s.Now.Sub(x.leaving) > downMax
	case !x.leaving.IsZero(): // the successor of a singleton waits for it
		return x.leaving, []string{waits}, s.Now.Sub(x.leaving) > x.spec.Drain+x.spec.Grace+startMax
	case waits != "" && x.ready > 0:
		return latest(lastEnd, x.changed()), []string{waits}, s.Now.Sub(lastEnd) > backoffMax
	case waits != "" && x.starting == nil:
		return latest(lastEnd, x.changed()), []string{waits}, s.Now.Sub(lastEnd) > placeMax
	}
	since = latest(lastEnd, x.changed())
	return since, []string{"no copy has been scheduled"}, x.live == 0 && s.Now.Sub(since) > startMax
}

// broke reports whether the last thing that happened to the copies is that one crashed or was lost.
func (x *service) broke() bool {
	return x.last != nil && (x.last.Desired == api.DesiredRun || x.last.Failed()) && !x.leaving.After(ended(x.last))
}

// awaitsSuccessor reports whether the rack has stopped the last copy to replace it, and no new copy is ready yet. A
// service that starts because it was scaled up from 0 replaces nothing.
func (x *service) awaitsSuccessor() bool {
	if x.ready > 0 || x.starting == nil || x.last == nil {
		return false
	}
	if x.deploying {
		return !ended(x.last).Before(x.deployed)
	}
	return !ended(x.last).Before(x.changed())
}

// culprit returns the process whose lines most likely say what is wrong; nil for none.
func (x *service) culprit() *api.Process {
	switch {
	case x.sick != nil:
		return x.sick
	case x.ready == 0 && x.broke():
		return x.last
	}
	return x.starting
}

// changed returns when somebody last asked for other copies.
func (x *service) changed() time.Time {
	at := latest(x.deployed, x.record.RestartAt)
	if o := x.record.Override; o != nil {
		at = latest(at, o.At)
	}
	if auto := x.record.Auto; auto != nil {
		at = latest(at, auto.At)
	}
	return at
}

// loop returns the newest crash loop of a release that is still wanted; nil for none.
func (x *service) loop(now time.Time) *loop {
	for i := range x.loops {
		l := &x.loops[i]
		wanted := slices.ContainsFunc(x.record.Want, func(w api.Want) bool {
			return w.Release == l.last.Release && w.Count > 0
		})
		if wanted && l.last.Release != x.tried && now.Before(l.over) {
			return l
		}
	}
	return nil
}

// String says how often the slot has crashed.
func (l *loop) String() string {
	least := ""
	if l.more {
		least = "at least "
	}
	return fmt.Sprintf("copy %d has crashed %s%d times, most recently at %s",
		l.last.Slot, least, l.crashes, stamp(ended(l.last)))
}

// patience returns how long a copy may take to become ready.
func patience(spec *api.ServiceSpec) time.Duration {
	if spec.Database() != "" {
		return downMax
	}
	d := startMax + spec.Health.Grace + spec.Watched()
	if p := spec.Startup; p != nil {
		d += p.Grace + time.Duration(p.FailureThreshold)*(p.Interval+p.Timeout)
	}
	return d
}

// unready describes a live copy that is not ready.
func unready(p *api.Process) []string {
	o := &p.Observed
	text := fmt.Sprintf("%s is %s and not ready%s", p.ID, o.State, AfterColon(o.Message))
	if o.Probe != nil {
		text = fmt.Sprintf("%s is failing its %s", p.ID, CauseOfProbe(o.Probe))
	}
	return withOutput(text, o.Lines.All())
}

// lostNode returns the node of the last copy, if that is away and copies are missing since.
func (s *search) lostNode(x *service) (*api.Node, bool) {
	if x.last == nil || x.ready >= x.want || x.sick != nil || x.last.Observed.State != api.StateLost && x.live > 0 {
		return nil, false
	}
	n, ok := s.v.Node(x.last.Node)
	return n, ok && isAway(n)
}

// databaseCause returns the key of the trouble of a database that a service uses; "" if they have none.
func (s *search) databaseCause(a *api.App, spec *api.ServiceSpec) string {
	for _, link := range spec.Resources {
		name, _, _ := strings.Cut(link, ":")
		resource := api.ResourceName(name)
		if r, asked := s.v.Managed(a, a.Release, resource); asked && r != nil && !r.Usable() && atAWS(r) != "" {
			return api.TroubleKey(api.TroubleAWS, a.Name, r.ID)
		}
		if database, ok := s.v.Spec(a.Release, spec.LinkedService(link)); ok && database != spec {
			if t, found := s.serviceTrouble(a, database); found {
				return api.TroubleKey(t.Kind, t.App, t.Object)
			}
		}
	}
	return ""
}

// reasonOf returns why a service lacks copies, from the one that is to blame, which may be nil; "" if that is not
// known.
func reasonOf(v *state.View, k api.ServiceKey, culprit *api.Process) api.Reason {
	switch s, ok := v.Service(k); {
	case culprit == nil && ok && s.Waiting != "":
		return api.ReasonNotPlaced
	case culprit == nil:
	case culprit.Observed.OOM:
		return api.ReasonOutOfMemory
	case culprit.Observed.NoVolume:
		return api.ReasonVolumeMissing
	case state.Crashed(culprit):
		return api.ReasonCrashed
	case culprit.Observed.Health == api.HealthUnhealthy:
		return api.ReasonUnhealthy
	}
	return ""
}
