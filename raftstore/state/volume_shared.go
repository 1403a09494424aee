package state

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// Services that share a volume keep all their volumes in one record, so that they are on one node, and are backed up,
// restored and moved together. The service of that record is their home, see api.ServiceSpec.Home.

// Sharers returns the services that keep their volumes in a home, of the release that SpecFor reads.
func (v *View) Sharers(home api.ServiceKey) (all []*api.ServiceSpec) {
	r, ok := v.releaseFor(home.App)
	if !ok {
		return nil
	}
	for i := range r.Services {
		if spec := &r.Services[i]; spec.Home() == home.Service && keepsVolumes(spec) {
			all = append(all, spec)
		}
	}
	return all
}

// mayHaveOtherUsers reports whether a record can be in use without the service that it is named after, which may have
// been renamed.
func (v *View) mayHaveOtherUsers(r *api.VolumeRecord) bool {
	return len(r.Shared) > 0 || !r.Serves() && !v.older().servicesKeepTheirNames()
}

func keepsVolumes(spec *api.ServiceSpec) bool {
	return slices.ContainsFunc(spec.Volumes, func(v api.Volume) bool { return v.Kept() })
}

// SpecAt returns the one of the Sharers whose settings count for their record: that which keeps the most backups.
func (v *View) SpecAt(home api.ServiceKey) (*api.ServiceSpec, bool) {
	all := v.Sharers(home)
	if len(all) == 0 {
		return nil, false
	}
	return slices.MaxFunc(all, func(a, b *api.ServiceSpec) int {
		return cmp.Compare(cmp.Or(a.Backups, api.BackupsDefault), cmp.Or(b.Backups, api.BackupsDefault))
	}), true
}

// HomeOf returns the key of the records of the volumes of a service.
func (v *View) HomeOf(k api.ServiceKey) api.ServiceKey {
	if spec, ok := v.SpecFor(k); ok {
		return spec.HomeIn(k.App)
	}
	return k
}

// ProcessesAt iterates over the processes, live and ended, that keep volumes in the home of a record, with their specs.
// The service whose name the home has may have none any more.
func (v *View) ProcessesAt(r *api.VolumeRecord) iter.Seq2[*api.Process, *api.ServiceSpec] {
	all := v.ProcessesOf(r.Key())
	if r.Resource == "" {
		all = v.ProcessesOfApp(r.App)
	}
	return func(yield func(*api.Process, *api.ServiceSpec) bool) {
		for p := range all {
			spec, ok := v.Spec(p.Release, p.Service)
			if ok && spec.Home() == r.Service && keepsVolumes(spec) && !yield(p, spec) {
				return
			}
		}
	}
}

// listAt returns ProcessesAt as a list, which stays the same while they are changed.
func (v *View) listAt(r *api.VolumeRecord) (all []*api.Process) {
	for p := range v.ProcessesAt(r) {
		all = append(all, p)
	}
	return all
}

// wantedOn returns the services of which a copy should run on the volumes of a record now.
func (v *View) wantedOn(r *api.VolumeRecord) (all []api.ServiceKey) {
	for s := range v.Services(r.App) {
		wanted := 0
		for _, w := range s.Want {
			if spec, ok := v.Spec(w.Release, s.Key.Service); ok && spec.Home() == r.Service && keepsVolumes(spec) {
				wanted += w.Count
			}
		}
		if wanted >= r.Slot || v.comesBack(s, r) {
			all = append(all, s.Key)
		}
	}
	return all
}

// comesBack reports whether the scale of a service asks for a copy on the volumes of a record, in the active release
// and in the next. Want does not show that while an old copy must end before its successor starts.
func (v *View) comesBack(s *api.Service, r *api.VolumeRecord) bool {
	a, ok := v.App(r.App)
	if !ok || a.Deleting || v.older().gapsFreeVolumes() {
		return false
	}
	asks := func(release api.ReleaseID) bool {
		spec, ok := v.Spec(release, s.Key.Service)
		return ok && spec.Home() == r.Service && keepsVolumes(spec) && !spec.Once && !spec.Agent &&
			s.Scaled(spec.Scale).Count >= r.Slot
	}
	return asks(a.Release) && asks(v.TargetRelease(a))
}

// Serves reports whether copies run on the generation in use, of each service that should have one, and are good.
func (v *View) Serves(r *api.VolumeRecord, good func(*api.Process) bool) bool {
	served := map[api.ServiceKey]bool{}
	for _, p := range v.UsersOf(r) {
		if p.Kind == api.KindService && max(1, p.Generation) == r.Current.Number && good(p) {
			served[p.Key()] = true
		}
	}
	return len(served) > 0 && !slices.ContainsFunc(v.wantedOn(r), func(k api.ServiceKey) bool { return !served[k] })
}

// placedApart returns a reason if a process would be the first on shared volumes, and another one is about to be that
// on another node.
func (v *View) placedApart(p *api.Process, spec *api.ServiceSpec) string {
	if len(v.Sharers(spec.HomeIn(p.App))) < 2 {
		return ""
	}
	for q, its := range v.ProcessesAt(&api.VolumeRecord{App: p.App, Service: spec.Home()}) {
		if q.Live() && q.Desired == api.DesiredRun && q.Node != "" && q.Node != p.Node && UsesVolumes(q, its) {
			return fmt.Sprintf("it shares its volumes with %s, on node %s", q.Service, v.NodeName(q.Node))
		}
	}
	return ""
}

// sharing checks that the live processes on a generation with shared volumes are on its node.
func (c *checker) sharing(app api.AppName) {
	for r := range table.Values(c.v.volumes, string(app)+"/") {
		if len(r.Shared) == 0 || r.Current.Node == "" || len(c.v.RecordedVolumes(r.Key())) > 1 {
			continue
		}
		for p, spec := range c.v.ProcessesAt(r) {
			if p.Live() && p.Desired == api.DesiredRun && p.Node != "" && p.Node != r.Current.Node &&
				len(spec.SharedVolumes()) > 0 && max(1, p.Generation) == r.Current.Number {
				c.say("process %s is on node %s, and the volumes that it shares are on %s", p.ID, p.Node, r.Current.Node)
			}
		}
	}
}

// union returns the names of two lists, sorted. It changes neither.
func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}
