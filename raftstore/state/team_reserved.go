package state

import (
	"slices"

	"slipway/api"
)

// A team reserves what its apps ask for, not what runs at the moment. So the extra copies of a deployment and
// replacements need no room, and no placement of a copy reads a quota. Nothing is stored: sums are made when a
// command asks for more.

// amountMax is more than any rack has. Sums stop there, so that no manifest can make them overflow.
const amountMax = 1 << 60

func plus(a, b api.Reserved) api.Reserved {
	return api.Reserved{
		Amount: api.Amount{CPU: min(a.CPU+b.CPU, amountMax), Memory: min(a.Memory+b.Memory, amountMax),
			Disk: min(a.Disk+b.Disk, amountMax)},
		GPUs: a.GPUs + b.GPUs, Apps: a.Apps + b.Apps, Previews: a.Previews + b.Previews,
	}
}

// less returns a - b for what processes reserve. Parts may be negative.
func less(a, b api.Reserved) api.Reserved {
	return api.Reserved{Amount: a.Sub(b.Amount), GPUs: a.GPUs - b.GPUs}
}

// larger returns the larger of each part of what processes reserve.
func larger(a, b api.Reserved) api.Reserved {
	return api.Reserved{GPUs: max(a.GPUs, b.GPUs),
		Amount: api.Amount{CPU: max(a.CPU, b.CPU), Memory: max(a.Memory, b.Memory), Disk: max(a.Disk, b.Disk)}}
}

func times[T ~int64](each T, n int) T {
	if n > 0 && each > amountMax/T(n) {
		return amountMax
	}
	return max(0, each) * T(n)
}

// copiesOf returns what n processes of a service reserve; spec may be nil.
func copiesOf(spec *api.ServiceSpec, ask api.Amount, n int) api.Reserved {
	r := api.Reserved{Amount: api.Amount{CPU: times(ask.CPU, n), Memory: times(ask.Memory, n), Disk: times(ask.Disk, n)}}
	if spec != nil {
		for _, d := range spec.Devices {
			if d.Kind == "gpu" {
				r.GPUs += d.Count * n
			}
		}
	}
	return r
}

// reservedByService returns what a service reserves with a record, which may be empty.
func (v *View) reservedByService(spec *api.ServiceSpec, s *api.Service) api.Reserved {
	scale := spec.Scale
	scale.Stopped = false // it starts again when its database has moved
	scale = s.Scaled(scale)
	switch {
	case spec.Agent:
		scale.Count = 0
		for n := range v.Nodes() {
			if suits(spec, n) {
				scale.Count++
			}
		}
	case scale.Idle > 0 && (s.Override == nil || s.Override.Count == nil): // a request can always wake it
		scale.Count = max(scale.Count, 1)
	}
	r := copiesOf(spec, scale.Ask, scale.Count)
	if spec.Copies > 1 {
		r = plus(r, copiesOf(spec, spec.Scale.Ask, spec.Copies-1))
	}
	if spec.Once || len(spec.Hooks) > 0 {
		r = larger(r, copiesOf(spec, spec.Scale.Ask, 1))
	}
	if slices.ContainsFunc(spec.Volumes, func(one api.Volume) bool { return one.Kept() }) { // they stay without a copy
		r.Disk = max(r.Disk, min(scale.Ask.Disk, amountMax))
	}
	return r
}

// reservedByServices returns what the services of an app reserve on its way to those in target. That is the larger of
// these and the active ones, so that a deployment can always go back. Records in changed replace the stored ones.
func (v *View) reservedByServices(a *api.App, target []api.ServiceSpec, changed []api.Service) (most api.Reserved) {
	for _, specs := range [][]api.ServiceSpec{v.servicesIn(a.Release), target} {
		var sum api.Reserved
		for i := range specs {
			k := api.ServiceKey{App: a.Name, Service: specs[i].Name}
			s, ok := v.Service(k)
			if j := slices.IndexFunc(changed, func(c api.Service) bool { return c.Key == k }); j >= 0 {
				s = &changed[j]
			} else if !ok {
				s = &api.Service{}
			}
			sum = plus(sum, v.reservedByService(&specs[i], s))
		}
		most = larger(most, sum)
	}
	return most
}

func (v *View) servicesIn(id api.ReleaseID) []api.ServiceSpec {
	if r, ok := v.Release(id); ok {
		return r.Services
	}
	return nil
}

// askedFor reports whether a process counts on its own: users have asked for it, and it is no copy. What the rack runs
// to deploy, back up and restore does not count, so that it never fails for a quota.
func askedFor(p *api.Process) bool {
	switch p.Kind {
	case api.KindService, api.KindStandby, api.KindPurge, api.KindBuild:
		return false
	}
	r := p.Run
	return r == nil || r.Hook == "" && r.Rehearsal == nil && r.Backup == "" && r.Restore == "" && r.Author != "rack"
}

// ReservedByProcess returns what a one-off, or a process like it, counts towards a quota.
func (v *View) ReservedByProcess(p *api.Process) api.Reserved {
	if j, ok := v.Job(p.Job()); ok {
		return j.Reserves()
	}
	spec, _ := v.Spec(p.Release, p.Service)
	return copiesOf(spec, p.Ask, 1)
}

// ReservedBy returns what an app counts towards the quota of its team. One that is being deleted counts nothing.
func (v *View) ReservedBy(a *api.App) api.Reserved {
	if a.Deleting {
		return api.Reserved{}
	}
	r := v.reservedByServices(a, v.servicesIn(v.TargetRelease(a)), nil)
	for p := range v.ProcessesOfApp(a.Name) {
		if p.Kind != api.KindService && p.Live() && p.Desired == api.DesiredRun && askedFor(p) {
			r = plus(r, v.ReservedByProcess(p))
		}
	}
	if isPreview(a) {
		r.Previews = 1
	} else {
		r.Apps = 1
	}
	return r
}

func isPreview(a *api.App) bool { return a.Preview != nil }

// ReservedByTeam returns what counts towards the quota of a team: its apps, and its builds but one.
func (v *View) ReservedByTeam(team api.TeamName) (all api.Reserved) {
	for a := range v.AppsOf(team) {
		all = plus(all, v.ReservedBy(a))
	}
	builds := v.buildsOfTeam(team)
	for _, p := range builds[min(1, len(builds)):] {
		all = plus(all, copiesOf(nil, p.Ask, 1))
	}
	return all
}

// buildsOfTeam returns the processes that build for a team on some node.
func (v *View) buildsOfTeam(team api.TeamName) (all []*api.Process) {
	for b := range v.BuildsOpen() {
		a, known := v.App(b.App)
		if p, ok := v.Process(b.Process); ok && known && a.Team == team && p.Live() && p.Node != "" {
			all = append(all, p)
		}
	}
	return all
}
