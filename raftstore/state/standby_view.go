package state

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// Replicated iterates over the records of the databases that have had standbys, or should have some: those of an app,
// or all if it is "".
func (v *View) Replicated(app api.AppName) iter.Seq[*api.VolumeRecord] {
	return func(yield func(*api.VolumeRecord) bool) {
		for r := range table.Values(v.volumes, strings.TrimPrefix(string(app)+"/", "/")) {
			if api.CanHaveStandbys(r.Resource) && (r.Replication != nil || v.CopiesWanted(r) > 1) && !yield(r) {
				return
			}
		}
	}
}

// CopiesWanted returns how many copies a database should have, with its primary; 0 if it should not run.
func (v *View) CopiesWanted(r *api.VolumeRecord) int {
	a, ok := v.App(r.App)
	if !ok || a.Deleting {
		return 0
	}
	if spec, ok := v.Spec(v.TargetRelease(a), r.Service); ok && !spec.Scale.Stopped {
		return max(1, spec.Copies)
	}
	return 0
}

// Serving returns the process of a database that clients reach.
func (v *View) Serving(r *api.VolumeRecord) (*api.Process, bool) {
	for _, p := range v.liveOn(r, r.Current) {
		if Endpoint(p) != "" {
			return p, true
		}
	}
	return nil, false
}

// liveOn returns the live primaries and standbys on a generation.
func (v *View) liveOn(r *api.VolumeRecord, g api.Generation) (all []*api.Process) {
	for p := range v.LiveOf(r.Key()) {
		if (p.Kind == api.KindService || p.Kind == api.KindStandby) && p.Node == g.Node && max(1, p.Generation) == g.Number {
			all = append(all, p)
		}
	}
	return all
}

// InUse reports whether a primary or a standby may still run on a generation.
func (v *View) InUse(r *api.VolumeRecord, g api.Generation) bool { return len(v.liveOn(r, g)) > 0 }

// StandbyProcess returns the newest process of a standby, or nil, and whether it accepts connections.
func (v *View) StandbyProcess(s *api.Standby) (p *api.Process, up bool) {
	p, ok := v.Process(s.Process)
	return p, ok && Up(p)
}

// Up reports whether a process is healthy, and is to keep running.
func Up(p *api.Process) bool {
	return p.Live() && p.Desired == api.DesiredRun && p.Observed.Health == api.HealthHealthy && !p.Stranded()
}

// Usable returns the standbys that have data and accept connections.
func (v *View) Usable(r *api.VolumeRecord) []api.Standby {
	return slices.DeleteFunc(slices.Clone(r.Standbys), func(s api.Standby) bool {
		_, up := v.StandbyProcess(&s)
		return !up || s.Joining()
	})
}

// Readers returns the processes that the read name of a database leads to: the standbys that are in step, or else the
// primary.
func (v *View) Readers(k api.ServiceKey) (all []*api.Process) {
	for _, r := range v.RecordedVolumes(k) {
		for _, s := range v.Usable(r) {
			if p, _ := v.Process(s.Process); s.Status == api.StandbySync && !r.Switching() {
				all = append(all, p)
			}
		}
	}
	if len(all) > 0 {
		return all
	}
	return slices.DeleteFunc(slices.Collect(v.LiveOf(k)), func(p *api.Process) bool { return Endpoint(p) == "" })
}

// LastWords returns how a process has ended, with the last error in its log, or else the last line.
func LastWords(p *api.Process) string {
	lines := p.Observed.Lines.All()
	for _, line := range slices.Backward(lines) {
		for _, level := range []string{"PANIC:", "FATAL:", "error:"} {
			if _, words, found := strings.Cut(line, level); found && !strings.Contains(words, "the database system is") {
				return joinWords(p.Observed.Message, strings.TrimSpace(words))
			}
		}
	}
	if len(lines) == 0 {
		return p.Observed.Message
	}
	return joinWords(p.Observed.Message, lines[len(lines)-1])
}

// CopiesOf describes the copies of a database; nil if it has no standbys and should have none.
func (v *View) CopiesOf(r *api.VolumeRecord) *api.CopiesInfo {
	info := &api.CopiesInfo{Wanted: v.CopiesWanted(r), Standbys: []api.StandbyInfo{}, Why: v.WhyUnsafe(r)}
	if x := r.Replication; info.Why == "" && x.Sick != nil {
		info.Why = x.Sick.Withheld
	}
	info.Safe = info.Why == ""
	info.Headless = v.LossOf(r) != nil || v.Leading(r) == nil
	if info.Wanted < 2 && len(r.Standbys) == 0 {
		return nil
	}
	if f := v.ForgottenOf(r); f != nil && f.Newest != nil {
		info.Why += "; to go on with them: " + strings.Join(f.Next, "; then: ")
	}
	for _, s := range r.Standbys {
		one := api.StandbyInfo{Node: s.NodeName, Status: s.Status, Problem: s.Problem}
		p, _ := v.StandbyProcess(&s)
		n, known := v.Node(s.Node)
		if known {
			one.Zone = n.Zone()
		}
		switch {
		case !known:
			one.Problem = "its node was removed"
		case n.Status == api.NodeDown:
			one.Problem = "its node is down"
		case p != nil && p.Live():
			one.Process = p.ID
			if !Up(p) && s.Counts() {
				one.Problem = cmp.Or(one.Problem, "it takes no connections")
			}
		case p != nil && Crashed(p) && !s.Has(api.ReasonNewestData):
			one.Problem = LastWords(p)
		default:
			one.Problem = cmp.Or(one.Problem, "it does not run")
		}
		info.Standbys = append(info.Standbys, one)
	}
	return info
}
