package rollout

import (
	"cmp"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
	"slipway/server/steps/stops"
)

// tally counts the copies of a service on its way to a release.
type tally struct {
	wanted       int            // what Want has of the release
	fresh, ready int            // copies of the release that should run; those that are ready
	keptUnready  int            // copies of it that are not ready, but older than the deployment that is rolled back
	old          int            // copies to be replaced that still use resources, including leaving ones
	leaving      int            // those that drain or stop
	stale        []*api.Process // running copies of the release that a restart replaces
	others       []api.Want     // what Want has of other releases, the most ready first

	workingOf    map[api.ReleaseID]int // copies that are worth keeping
	staleWorking int
	mayHang      bool // a busy copy is to be replaced by a deployment or a restart
	singleton    bool // one of the old copies is a singleton
	unsure       bool // a copy is on an impaired node
}

// proved reports whether the release has copies, and all of them are ready.
func (t tally) proved() bool { return t.ready > 0 && t.ready == t.fresh }

// unplaced reports whether the scheduler still has to place a copy of the release.
func (t tally) unplaced() bool { return t.wanted > t.fresh+len(t.stale) }

// singletonsMax is how many old copies are searched for a singleton. Nothing starts beside one, so it is among the
// first.
const singletonsMax = 4

func (p *pass) isSingleton(release api.ReleaseID, service api.ServiceName) bool {
	spec, ok := p.v.Spec(release, service)
	return ok && spec.Singleton
}

func (p *pass) tally(svc *api.Service, release api.ReleaseID) (t tally) {
	t.workingOf = map[api.ReleaseID]int{}
	for q := range p.v.LiveOf(svc.Key) {
		if q.Kind != api.KindService || p.side.hides(q.Service, q.Release) {
			continue
		}
		if q.Displaced != api.NotDisplaced && (q.Release == release || q.Stranded() || q.Desired != api.DesiredRun) {
			t.singleton = t.singleton || q.Release != release && p.isSingleton(q.Release, q.Service)
			continue // it has no slot, see package displace
		}
		t.unsure = t.unsure || q.HoldsSlot() && p.impaired[q.Node] != ""
		if p.worthKeeping(q) {
			t.workingOf[q.Release]++
			t.mayHang = t.mayHang || !q.Ready && (q.Release != release || q.Created.Before(svc.RestartAt))
		}
		running, stale := q.Desired == api.DesiredRun, q.Created.Before(svc.RestartAt)
		if !running && (stale || q.Release != release) {
			t.leaving++
		}
		switch {
		case q.Release != release:
			if t.old++; t.old <= singletonsMax {
				t.singleton = t.singleton || p.isSingleton(q.Release, q.Service)
			}
		case stale:
			t.old++
			if running {
				t.stale = append(t.stale, q)
				if p.worthKeeping(q) {
					t.staleWorking++
				}
			}
		case running:
			t.fresh++
			if q.Ready {
				t.ready++
			} else if q.Created.Before(p.began) {
				t.keptUnready++
			}
		}
	}
	for _, w := range svc.Want {
		if w.Release == release {
			t.wanted = w.Count
		} else if !p.side.hides(svc.Key.Service, w.Release) {
			t.others = append(t.others, w)
		}
	}
	slices.SortStableFunc(t.others, func(a, b api.Want) int {
		return cmp.Compare(t.workingOf[b.Release], t.workingOf[a.Release])
	})
	if t.fresh > t.ready { // a copy that fails its check may recover before its successor is ready
		t.staleWorking = len(slices.DeleteFunc(slices.Clone(t.stale), func(q *api.Process) bool { return p.worth(q) == 0 }))
	}
	// Copies are stopped from the end of the list: first those that are not ready, then the oldest.
	slices.SortStableFunc(t.stale, func(a, b *api.Process) int {
		return cmp.Or(cmp.Compare(p.worth(b), p.worth(a)), b.Created.Compare(a.Created), cmp.Compare(a.ID, b.ID))
	})
	return t
}

// want returns what should be alive of a service on its way to a release, and whether that is so already: every copy
// is ready, and all others are leaving. A change of the scale works the same way, because a release in force is on its
// way to itself. Copies from before a requested restart count as old. They are stopped one by one,
// because they belong to the release that Want names.
func (p *pass) want(svc *api.Service, release api.ReleaseID) ([]api.Want, bool) {
	spec, ok := p.v.Spec(release, svc.Key.Service)
	if !ok {
		return p.retire(svc, release), len(svc.Want) == 0 || p.stillUsed(svc.Key.Service, release)
	}
	if spec.Resource != "" && spec.Scale.Stopped && p.needsDatabases() {
		return svc.Want, false
	}
	n := p.scale(svc, spec)
	if p.side.service == svc.Key.Service {
		n = p.side.count
	}
	of := p.sourceRelease(svc.Key.Service, release)
	if p.awaits(svc, spec, release, of) {
		if r, ok := p.v.Release(release); ok && p.hasHeir(svc, r) {
			return nil, false // what it waits for may wait for its volume
		}
		return p.rescaled(svc, spec), false
	}
	t := p.tally(svc, of)
	if (t.old > 0 || t.fresh == 0) && steps.Switches(p.v, svc.Key, spec) {
		return svc.Want, false // a standby takes over, see package standbys
	}
	if t.old > t.leaving && steps.NoSuccessor(p.v, svc, spec, release) != "" {
		return svc.Want, false
	}
	if t.old > t.leaving && t.unsure && (!spec.Agent || !p.outagesLast()) {
		return p.rescaled(svc, spec), false // until the node recovers, or its copies are displaced
	}
	b := bounds{n, stops.AllowanceOf(svc.AsUsed(spec), n)}
	if t.singleton {
		b.Allowance = stops.InTurn(n)
	}
	b.Missing = p.allowedMissing(svc, of, t, b)
	if spec.Agent && len(t.others) > 0 && t.ready == 0 {
		b.Missing = min(b.Missing, 1) // one node proves the release
	}
	_, wantOld := b.next(t.fresh, t.ready, t.old-t.leaving, t.leaving)
	old := p.oldCopies(svc, of, t, b, wantOld)
	wantOld -= total(old)
	if spec.Stateful() {
		p.stopUnreadyFirst(svc, t.others, old)
	}
	// An old copy that is about to start counts towards the maximum too.
	wantNew, _ := b.next(t.fresh, t.ready, max(t.old-t.leaving, total(old)), t.leaving)
	keep := min(wantOld, t.staleWorking)
	for _, q := range t.stale[keep:] {
		p.cmds = append(p.cmds, state.StopProcess{Process: q.ID, Cause: api.StopRestart, Reason: "the service was restarted"})
	}
	var want []api.Want
	if wantNew+keep > 0 {
		want = []api.Want{{Release: of, Count: wantNew + keep}}
	}
	return append(want, old...), t.ready+t.keptUnready >= n && t.fresh <= n && t.old == t.leaving && len(t.others) == 0
}

// hasUsers reports whether a process of the app may still use its resources. These stop last.
func (p *pass) hasUsers() bool {
	for q := range p.v.ProcessesOfApp(p.app.Name) {
		if spec, ok := p.v.Spec(q.Release, q.Service); ok && q.Live() && q.Kind != api.KindBuild && spec.Resource == "" {
			return true
		}
	}
	return false
}

// allowedMissing returns how many old copies may stop before new ones are ready. They do so only to make room: one for
// the first copy of a release, and others when that copy has proved that the release works.
func (p *pass) allowedMissing(svc *api.Service, release api.ReleaseID, t tally, b bounds) int {
	switch {
	case b.Surge == 0:
		return b.Missing
	case !p.claimsRoom(svc, release, t):
		return 0
	case t.mayHang && b.Missing == 0: // or it would block its own repair
		return 1
	case len(t.others) == 0 || t.proved():
		return b.Missing
	}
	return min(b.Missing, 1)
}

// claimsRoom reports whether copies of a release wait for a node, and may take the room of old copies.
func (p *pass) claimsRoom(svc *api.Service, release api.ReleaseID, t tally) bool {
	switch {
	case svc.Waiting == "", svc.Reason == api.ReasonTasksGiveWay:
		return false
	case len(p.impaired) > 0 && !p.outagesLast():
		return false // there may be room again in a moment
	case len(t.others) == 0:
		return true
	case !t.unplaced():
		return false // only old copies wait
	case t.proved():
		return true
	}
	var since time.Time
	if d, ok := p.v.Deployment(p.app.Deployment); ok {
		since = d.Created
	}
	for q := range p.v.ProcessesOf(svc.Key) {
		if q.Kind == api.KindService && q.Release == release && !q.Created.Before(since) {
			return false // the release has had its first copy
		}
	}
	return true
}

// awaits reports whether a service must wait before it starts copies of a release, see waits.
func (p *pass) awaits(svc *api.Service, spec *api.ServiceSpec, release, of api.ReleaseID) bool {
	if slices.ContainsFunc(svc.Want, func(w api.Want) bool { return w.Release == of }) {
		return false
	}
	return p.waits(spec, release) ||
		len(steps.LiveDonors(p.v, release, spec)) > 0 && steps.Wanted(p.v, p.app.Name, spec).Count > 0
}

// resourcesReady reports whether the resources that a service uses are ready.
func (p *pass) resourcesReady(spec *api.ServiceSpec, release api.ReleaseID) bool {
	if steps.Awaited(p.v, p.app, release, spec) != "" {
		return false
	}
	for _, link := range spec.Resources {
		resource := api.ServiceKey{App: p.app.Name, Service: spec.LinkedService(link)}
		its, runs := p.v.Spec(release, resource.Service)
		if !runs || its.Resource == api.TypeMailbox && its.Scale.Max == 0 {
			continue // the rack does not run it
		}
		if !spec.Once && steps.Wanted(p.v, p.app.Name, its).Count == 0 && steps.Wanted(p.v, p.app.Name, spec).Count == 0 {
			continue // the release stops both
		}
		if s, ok := p.v.Service(resource); !ok || p.tally(s, p.sourceRelease(resource.Service, release)).ready == 0 {
			return false
		}
	}
	return true
}

// scale returns how many copies a service should have.
func (p *pass) scale(svc *api.Service, spec *api.ServiceSpec) int {
	if spec.Once {
		return 0
	}
	if !spec.Agent || spec.Scale.Stopped {
		return svc.Scaled(spec.Scale).Count
	}
	hosts, runs := map[api.NodeID]bool{}, map[api.NodeID]bool{}
	for q := range p.v.LiveOf(svc.Key) {
		hosts[q.Node] = hosts[q.Node] || q.Kind == api.KindService
		runs[q.Node] = runs[q.Node] || q.HoldsSlot()
	}
	n := 0
	for node := range p.v.Nodes() {
		stays := node.Status != api.NodeDown && hosts[node.ID] && (!node.Draining || runs[node.ID])
		if spec.Suits(node) && (node.Eligible() || stays) {
			n++
		}
	}
	return n
}

// retire returns what is wanted of a service that a release does not have. Its copies stay until all services of the
// release are in force, because old copies may call them. The copies of a resource stay until the last old copy has
// ended, and all other work that may use it.
func (p *pass) retire(svc *api.Service, release api.ReleaseID) []api.Want {
	r, ok := p.v.Release(release)
	if !ok || p.hasHeir(svc, r) {
		return nil
	}
	if p.stillUsed(svc.Key.Service, release) {
		return svc.Want
	}
	resource := slices.ContainsFunc(svc.Want, func(w api.Want) bool {
		spec, ok := p.v.Spec(w.Release, svc.Key.Service)
		return ok && spec.Resource != ""
	})
	for i := range r.Services {
		s, ok := p.v.Service(api.ServiceKey{App: p.app.Name, Service: r.Services[i].Name})
		if !ok {
			return p.rescaled(svc, nil)
		}
		t := p.tally(s, p.sourceRelease(s.Key.Service, release))
		if t.ready < p.scale(s, &r.Services[i]) || len(t.others) > 0 || resource && t.old > t.leaving {
			return p.rescaled(svc, nil)
		}
	}
	return nil
}
