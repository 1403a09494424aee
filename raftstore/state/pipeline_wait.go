package state

import (
	"fmt"
	"slices"
	"time"

	"slipway/api"
)

// waitGate returns the gate that opens when an app has run the build of a proposal for a time. It has not crashed
// since well.
func (v *View) waitGate(p *Proposal, a *api.App, well time.Time, wait time.Duration, now time.Time) api.Gate {
	closed := func(why string) api.Gate {
		return api.Gate{Name: api.GateWait, Text: fmt.Sprintf("the build must run in %s for %s, and %s", a.Name, wait, why)}
	}
	runs := false
	for _, spec := range v.servicesIn(a.Release) {
		if v.older().waitGateIgnoresCopies() || !v.mustRun(p, a, &spec) {
			continue
		}
		since, ready := v.readySince(a, spec.Name)
		if !ready {
			return closed(string(spec.Name) + " has no ready copy there")
		}
		runs = true
		if since.After(well) {
			well = since
		}
	}
	if !runs && !v.older().waitGateIsLenient() {
		return closed("no service has a copy there")
	}
	until := well.Add(wait)
	return api.Gate{Name: api.GateWait, Open: !now.Before(until), Text: fmt.Sprintf(
		"the build must run in %s without a crash until %s UTC", a.Name, until.UTC().Format(time.DateTime))}
}

// mustRun reports whether only a ready copy shows that a service works. One that ends by design needs none, nor
// does one that has no copies in either app.
func (v *View) mustRun(p *Proposal, a *api.App, spec *api.ServiceSpec) bool {
	s, ok := v.Service(api.ServiceKey{App: a.Name, Service: spec.Name})
	switch {
	case spec.Resource != "" || spec.Once || ok && s.Done:
		return false
	case spec.Scale.Stopped || spec.Agent:
		return true
	case !v.older().waitGateIsLenient():
		return spec.Scale.Count > 0 || spec.Scale.Idle > 0 || ok && s.Scaled(spec.Scale).Count > 0 ||
			slices.Contains(p.Runs, spec.Name)
	case spec.Scale.Idle > 0:
		return ok && s.Override != nil && s.Override.Count != nil
	}
	return spec.Scale.Count > 0
}

// readySince returns since when a service has had a ready copy without a gap, as far as its processes are on record.
func (v *View) readySince(a *api.App, service api.ServiceName) (since time.Time, ready bool) {
	var copies []*api.Process
	for p := range v.ProcessesOf(api.ServiceKey{App: a.Name, Service: service}) {
		if p.Kind == api.KindService && !p.ReadyAt.IsZero() &&
			(v.older().waitGateIsLenient() || v.runsActiveBuild(a, p)) {
			copies = append(copies, p)
		}
	}
	slices.SortFunc(copies, func(a, b *api.Process) int { return b.ReadyAt.Compare(a.ReadyAt) })
	for _, p := range copies {
		serves := p.Live() && p.Ready && p.Desired == api.DesiredRun
		if serves || ready && (p.Live() || !p.Observed.Finished.Before(since)) {
			since, ready = p.ReadyAt, true
		}
	}
	return since, ready
}

// runsActiveBuild reports whether a copy runs the active build of its app, and not one that is still being deployed or
// was rolled back.
func (v *View) runsActiveBuild(a *api.App, p *api.Process) bool {
	r, ok := v.Release(p.Release)
	return ok && r.Build == v.ActiveBuild(a) || v.SameProcesses(p.Release, a.Release, p.Service)
}

// AwaitedByPipeline reports whether a promotion depends on how long an app has run. Its services must not sleep then.
func (v *View) AwaitedByPipeline(staging api.AppName) bool {
	for p := range v.ProposalsWaiting() {
		if a, ok := v.App(p.App); ok && p.Change.From == staging && a.Pipeline != nil && a.Pipeline.Wait > 0 {
			return true
		}
	}
	return false
}
