package state

import (
	"fmt"
	"slices"
	"time"

	"slipway/api"
)

// waitGate returns the gate that opens when an app has run for a time. It has not crashed since well.
func (v *View) waitGate(a *api.App, well time.Time, wait time.Duration, now time.Time) api.Gate {
	for _, spec := range v.servicesIn(a.Release) {
		if v.format < FormatCompany || !v.mustRun(a, &spec) {
			continue
		}
		since, ready := v.readySince(api.ServiceKey{App: a.Name, Service: spec.Name})
		if !ready {
			return api.Gate{Name: api.GateWait,
				Text: fmt.Sprintf("the build must run in %s for %s, and %s has no ready copy there", a.Name, wait, spec.Name)}
		}
		if since.After(well) {
			well = since
		}
	}
	until := well.Add(wait)
	return api.Gate{Name: api.GateWait, Open: !now.Before(until), Text: fmt.Sprintf(
		"the build must run in %s without a crash until %s UTC", a.Name, until.UTC().Format(time.DateTime))}
}

// mustRun reports whether only a ready copy shows that a service works. By its manifest, it may have none, end, or
// sleep until a request comes.
func (v *View) mustRun(a *api.App, spec *api.ServiceSpec) bool {
	s, ok := v.Service(api.ServiceKey{App: a.Name, Service: spec.Name})
	switch {
	case spec.Resource != "" || spec.Once || ok && s.Done:
		return false
	case spec.Scale.Stopped || spec.Agent:
		return true
	case spec.Scale.Idle > 0:
		return ok && s.Override != nil && s.Override.Count != nil
	}
	return spec.Scale.Count > 0
}

// readySince returns since when a service has had a ready copy without a gap, as far as its processes are on record.
func (v *View) readySince(k api.ServiceKey) (since time.Time, ready bool) {
	var copies []*api.Process
	for p := range v.ProcessesOf(k) {
		if p.Kind == api.KindService && !p.ReadyAt.IsZero() {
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
