package state

import (
	"cmp"
	"slices"
	"strings"

	"slipway/api"
)

// A volume starts with the files that the copies before it wrote at its path. The rollout stops these copies before
// anything mounts the volume, the scheduler puts the volume on their node, and that node moves the files. None of this
// is stored: it follows from the releases and the processes.

// Donor is a copy without a volume at a path where its service has one in a later release.
type Donor struct {
	*api.Process
	Volume api.Volume
	// Heir is its service in that release.
	Heir *api.ServiceSpec
}

// Running reports whether the copy may still write, and has not been asked to stop.
func (d Donor) Running() bool { return d.Live() && d.Desired == api.DesiredRun }

// Donors returns the donors of the volumes that a release keeps in a home. Copies that get requests come first.
func (v *View) Donors(release api.ReleaseID, home api.ServiceName) (all []Donor) {
	r, ok := v.Release(release)
	if !ok {
		return nil
	}
	for i := range r.Services {
		if heir := &r.Services[i]; heir.LendsVolumes() && heir.Home() == home {
			all = append(all, v.donorsOf(r.App, heir)...)
		}
	}
	rank := func(d Donor) int {
		if d.Heir.Routed() {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(all, func(a, b Donor) int { return cmp.Compare(rank(a), rank(b)) })
	return all
}

// donorsOf returns the donors of one service, by slot.
func (v *View) donorsOf(app api.AppName, heir *api.ServiceSpec) (all []Donor) {
	for _, p := range v.lastCopies(app, heir) {
		old, _ := v.Spec(p.Release, p.Service)
		for _, volume := range heir.Gains(old) {
			if !volume.Inherited || v.Seen(p).WroteBelow(volume.Path) { // a stateless copy keeps serving
				all = append(all, Donor{p, volume, heir})
			}
		}
	}
	return all
}

// lastCopies returns the copies of a service that have its newest files: the live ones, and the last one that served in
// each slot where none serves now. If the service ran when the app's last deployment began, no copy that had ended by
// then counts.
func (v *View) lastCopies(app api.AppName, spec *api.ServiceSpec) (all []*api.Process) {
	last := map[int]*api.Process{}
	copies := v.copiesUnderAnyName(app, spec)
	for _, p := range copies {
		known := last[p.Slot]
		if !p.Observed.Healthy.IsZero() &&
			(known == nil || p.Live() || !known.Live() && p.Observed.Finished.After(known.Observed.Finished)) {
			last[p.Slot] = p
		}
	}
	all = slices.DeleteFunc(copies, func(p *api.Process) bool { return !p.Live() && last[p.Slot] != p })
	if d, ok := v.lastDeployment(app); ok {
		since := d.Created.Add(-api.StraysKept)
		if slices.ContainsFunc(all, func(p *api.Process) bool {
			return p.Created.Before(d.Created) && (p.Live() || p.Observed.Finished.After(d.Created))
		}) {
			since = d.Created
		}
		all = slices.DeleteFunc(all, func(p *api.Process) bool { return !p.Live() && p.Observed.Finished.Before(since) })
	}
	slices.SortStableFunc(all, func(a, b *api.Process) int { return cmp.Compare(a.Slot, b.Slot) })
	return all
}

// copiesUnderAnyName returns the copies of a service whose nodes can be reached, also from before it was renamed.
func (v *View) copiesUnderAnyName(app api.AppName, spec *api.ServiceSpec) (all []*api.Process) {
	names := []api.ServiceName{spec.Name, spec.DataName(), cmp.Or(api.ServiceName(spec.RenamedFrom), spec.Name)}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		for p := range v.ProcessesOf(api.ServiceKey{App: app, Service: name}) {
			if p.Kind != api.KindService || p.Stranded() || p.Observed.State == api.StateLost {
				continue
			}
			if its, ok := v.Spec(p.Release, name); ok && (name == spec.Name || its.DataName() == spec.DataName()) {
				all = append(all, p)
			}
		}
	}
	return all
}

func (v *View) lastDeployment(app api.AppName) (*api.Deployment, bool) {
	a, ok := v.App(app)
	if !ok {
		return nil, false
	}
	return v.Deployment(a.Deployment)
}

// Returned returns the donors of a service whose deployment is rolling back to a release, if it has stopped them. Their
// successors in that release get the files back.
func (v *View) Returned(k api.ServiceKey, release api.ReleaseID) (all []Donor) {
	d, ok := v.lastDeployment(k.App)
	if !ok || d.Status != api.DeployRollingBack || !v.SameProcesses(release, d.Previous, k.Service) {
		return nil
	}
	old, _ := v.Spec(release, k.Service)
	heir, ok := v.HeirIn(d.Release, old)
	if !ok {
		return nil
	}
	gained := heir.Gains(old)
	for p := range v.ProcessesOf(k) {
		if p.Kind == api.KindService && p.Desired != api.DesiredRun && !p.Observed.Healthy.IsZero() &&
			(p.Live() || !p.Observed.Finished.Before(d.Created)) && v.SameProcesses(p.Release, release, k.Service) {
			for _, volume := range gained {
				all = append(all, Donor{p, volume, heir})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b Donor) int { return cmp.Compare(a.Slot, b.Slot) })
	return all
}

// HeirIn returns the service that continues another one in a release, perhaps under a new name. old may be nil.
func (v *View) HeirIn(release api.ReleaseID, old *api.ServiceSpec) (*api.ServiceSpec, bool) {
	r, ok := v.Release(release)
	if !ok || old == nil {
		return nil, false
	}
	if i := slices.IndexFunc(r.Services, func(s api.ServiceSpec) bool { return s.DataName() == old.DataName() }); i >= 0 {
		return &r.Services[i], true
	}
	return v.Spec(release, old.Name)
}

// HandoverNode returns the node with the files that a new process of a service must start with; "" if there is none, or
// if it cannot run there. It is for a service whose volumes have no node yet.
func (v *View) HandoverNode(k api.ServiceKey, release api.ReleaseID, slot int) api.NodeID {
	spec, ok := v.Spec(release, k.Service)
	if !ok {
		return ""
	}
	var donors []Donor
	if spec.LendsVolumes() {
		donors = v.Donors(release, spec.Home())
	} else if donors = v.Returned(k, release); len(donors) > 0 && donors[0].Slot != donors[len(donors)-1].Slot {
		return "" // replicas spread out again
	}
	var cordoned api.NodeID
	for _, d := range donors {
		switch n, ok := v.Node(d.Node); {
		case !ok, !v.SuitsSharers(n, release, spec), d.Observed.Healthy.IsZero(), spec.Stateful() && d.Slot != slot:
		case n.Eligible():
			return d.Node
		case v.handsOverCordoned(n):
			cordoned = cmp.Or(cordoned, d.Node)
		}
	}
	return cordoned
}

// handsOverCordoned reports whether only a cordon keeps processes from a node. Those that need the files of an old copy
// start there anyway, like those whose volumes are there.
func (v *View) handsOverCordoned(n *api.Node) bool {
	open := *n
	open.Cordoned = false
	return n.Cordoned && open.Eligible() && !v.older().cordonsPreventHandovers()
}

// awaitsHandover reports whether a cordoned node has the files that the next copies of a service start with.
func (v *View) awaitsHandover(home api.ServiceKey, n *api.Node) bool {
	a, ok := v.App(home.App)
	if !ok || !v.handsOverCordoned(n) {
		return false
	}
	release := v.TargetRelease(a)
	return slices.ContainsFunc(slices.Concat(v.Donors(release, home.Service), v.Returned(home, release)),
		func(d Donor) bool { return d.Node == n.ID })
}

// SuitsSharers reports whether a node suits a service, and all that share its volumes in a release.
func (v *View) SuitsSharers(n *api.Node, release api.ReleaseID, spec *api.ServiceSpec) bool {
	r, ok := v.Release(release)
	return ok && spec.Suits(n) && !slices.ContainsFunc(r.Services, func(other api.ServiceSpec) bool {
		return spec.LendsVolumes() && other.LendsVolumes() && other.Home() == spec.Home() && !other.Suits(n)
	})
}

// HeirNode returns the node that has or will get the volume of a donor in a release; "" if any node may.
func (v *View) HeirNode(d Donor, release api.ReleaseID) api.NodeID {
	if d.Heir.Agent {
		return d.Node
	}
	slot := volumeSlot(d.Heir, d.Slot)
	for _, r := range v.RecordedVolumes(d.Heir.HomeIn(d.App)) {
		if r.Slot == slot && r.Current.Node != "" {
			return r.Current.Node
		}
	}
	return v.HandoverNode(api.ServiceKey{App: d.App, Service: d.Heir.Name}, release, slot)
}

// HandoverLevel is the level of the first agents that move the files of an old copy into a new volume.
const HandoverLevel api.Level = 16

// forgetTakenStrays is for a process that has just started. If a new volume of it has taken the strays of a copy that
// ended earlier, as in a stopped app, nobody should be told to restore them. Only the first donor's files are certain
// to be in the volume. used are the volumes that are not new.
func (c *change) forgetTakenStrays(p *api.Process, spec *api.ServiceSpec, used []string) {
	fresh := slices.DeleteFunc(KeptVolumes(spec, volumeSlot(spec, p.Slot)), func(dir string) bool {
		return slices.Contains(used, dir)
	})
	if n, ok := c.Node(p.Node); len(fresh) == 0 || !ok || agentLevel(n) < HandoverLevel {
		return
	}
	for _, d := range c.Donors(p.Release, spec.Home()) {
		i := slices.Index(fresh, d.Volume.Directory(d.Slot))
		if i < 0 || d.Node != p.Node || d.Live() {
			continue
		}
		fresh = slices.Delete(fresh, i, i+1)
		if known := c.Seen(d.Process); known != nil {
			seen := *known
			seen.Strays = slices.DeleteFunc(slices.Clone(seen.Strays), func(s api.Stray) bool {
				return s.Lost == "" && strings.HasPrefix(s.Path+"/", d.Volume.Path+"/")
			})
			c.noteSeen(d.Process, &seen)
		}
	}
}
