package risks

import (
	"cmp"
	"fmt"
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/scheduler"
)

// comparedMax is for how many of the fullest zones and nodes Worse asks the scheduler.
const comparedMax = 5

// Worse says, one sentence each, how a release makes the loss of a node or zone worse than it is with the one before.
func Worse(v *state.View, before, next *api.Release, in scheduler.Input) (notes []string) {
	was, is := scaled(v, before), scaled(v, next)
	all := places(v, nil)
	several := len(slices.DeleteFunc(slices.Clone(all), func(p place) bool { return p.kind != "node" })) > 1
	grows := false
	for i := range is {
		old := slices.IndexFunc(was, func(s api.ServiceSpec) bool { return s.Name == is[i].Name })
		if old < 0 {
			grows = true
			continue
		}
		grows = grows || needsMore(&was[old], &is[i])
		notes = append(notes, weakened(&was[old], &is[i], several)...)
	}
	if grows && several {
		notes = append(notes, crowded(v, all, next.App, was, is, in)...)
	}
	for i := range notes {
		notes[i] = "risk: " + notes[i] + "; see: slipway rack risks"
	}
	return notes
}

// scaled returns the services of a release with the scale that users and autoscaling have given them.
func scaled(v *state.View, r *api.Release) []api.ServiceSpec {
	specs := slices.Clone(r.Services)
	for i := range specs {
		if s, ok := v.Service(api.ServiceKey{App: r.App, Service: specs[i].Name}); ok {
			specs[i].Scale = s.Scaled(specs[i].Scale)
		}
	}
	return specs
}

func needsMore(was, is *api.ServiceSpec) bool {
	return is.Scale.Count > was.Scale.Count || !is.Scale.Ask.Fits(was.Scale.Ask) || is.Pool != was.Pool ||
		!slices.Equal(is.Constraints, was.Constraints)
}

// weakened says what protects a service less than before. several means that the rack has more than one node.
func weakened(was, is *api.ServiceSpec, several bool) (notes []string) {
	name := string(is.Name)
	if is.Resource != "" {
		name = string(is.Name.Resource())
	}
	say := func(when bool, text string) {
		if when {
			notes = append(notes, name+" "+text)
		}
	}
	unsaved := was.Pinned() && is.Pinned() && was.Backups >= 0 && is.Backups < 0
	say(unsaved, "is no longer backed up, so new data would be lost if its node is lost")
	say(!unsaved && was.HistoryDays() > 0 && is.HistoryDays() == 0,
		"no longer has an archive, so up to a day of data would be lost if its node is lost")
	say(several && was.Copies > 1 && is.Copies <= 1, "no longer has a standby, so it goes down if its node is lost")
	say(several && was.Copies > 2 && is.Copies == 2,
		"has only one standby now, so it cannot fail over while that standby is down")
	say(several && !was.Pinned() && is.Pinned(),
		"has a volume now, so if its node is lost, it stays down until you restore it")
	say(several && !is.Pinned() && !is.Agent && (was.Scale.Count > 1 || was.Agent) && is.Scale.Count == 1,
		"has only one copy now, so it goes down briefly if its node is lost")
	return notes
}

// crowded names the first place after whose loss more copies would have no node than with the release before.
func crowded(v *state.View, all []place, app api.AppName, was, is []api.ServiceSpec, in scheduler.Input) []string {
	used := func(p *place) (memory api.Bytes) {
		for _, n := range p.nodes {
			memory += v.Used(n.ID).Memory
		}
		return memory
	}
	slices.SortStableFunc(all, func(a, b place) int { return cmp.Compare(used(&b), used(&a)) })
	services := slices.Collect(v.AllServices())
	lacking := func(p *place, specs []api.ServiceSpec) (n int) {
		for _, u := range unplaced(v, services, api.Change{App: app, Deploy: specs}, p, in) {
			n += u.Copies
		}
		return n
	}
	nodes, tried := 0, map[string]int{}
	for _, p := range all {
		if p.kind == "node" {
			nodes++
		}
	}
	for _, p := range all {
		if tried[p.kind]++; tried[p.kind] > comparedMax || len(p.nodes) == nodes {
			continue
		}
		if now := lacking(&p, is); now > 0 && lacking(&p, was) == 0 {
			return []string{fmt.Sprintf(
				"if %s %s is lost, the other nodes no longer have capacity for %d of the copies", p.kind, p.name, now)}
		}
	}
	return nil
}
