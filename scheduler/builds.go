package scheduler

import (
	"cmp"
	"fmt"
	"slices"

	"slipway/api"
)

// buildsMax is the most builds that a node runs at once.
const buildsMax = 4

// builder is who takes turns at building: a team, or an app that has none.
type builder struct {
	team api.TeamName
	app  api.AppName
}

// plannedBuild is a build that a plan starts. slot means that it counts towards buildsMax.
type plannedBuild struct {
	builder
	slot bool
}

func (r *run) builderOf(p *api.Process) builder {
	if t := r.state.TeamOf(p.App); t != nil {
		return builder{team: t.Name}
	}
	return builder{app: p.App}
}

// buildersOn returns the builder of each build on a node, with those that this plan starts.
func (r *run) buildersOn(node api.NodeID) (all []builder) {
	for _, b := range r.builds[node] {
		if b.slot {
			all = append(all, b.builder)
		}
	}
	for p := range r.state.TransientOn(node) {
		if p.Kind == api.KindBuild && !r.onlyCopies(p) {
			all = append(all, r.builderOf(p))
		}
	}
	return all
}

// onlyCopies reports whether the process of a build just copies images. That takes no slot.
func (r *run) onlyCopies(p *api.Process) bool {
	b, ok := r.state.Build(p.Build)
	return ok && b.OnlyCopies()
}

// inTurns returns the pending processes with the builds among them in their order: first that of the builder with the
// fewest that run, and of one builder the oldest.
func (r *run) inTurns(pending []*api.Process) []*api.Process {
	var builds []*api.Process
	for _, p := range pending {
		if p.Kind == api.KindBuild {
			builds = append(builds, p)
		}
	}
	if len(builds) < 2 {
		return pending
	}
	ahead, turn := map[builder]int{}, map[api.ProcessID]int{}
	for n := range r.state.Nodes() {
		for _, b := range r.buildersOn(n.ID) {
			ahead[b]++
		}
	}
	slices.SortStableFunc(builds, func(a, b *api.Process) int { return a.Created.Compare(b.Created) })
	for _, p := range builds {
		b := r.builderOf(p)
		turn[p.ID] = ahead[b]
		ahead[b]++
	}
	slices.SortStableFunc(builds, func(a, b *api.Process) int { return cmp.Compare(turn[a.ID], turn[b.ID]) })
	pending = slices.Clone(pending)
	for i, p := range pending {
		if p.Kind == api.KindBuild {
			pending[i], builds = builds[0], builds[1:]
		}
	}
	return pending
}

// busyBuilding returns why a node cannot take a build now; "" if it can. Its last slot is for a builder that has none
// of the others: a build may take an hour, so turns alone would not help.
func (r *run) busyBuilding(p *api.Process, node api.NodeID) string {
	switch all := r.buildersOn(node); {
	case r.onlyCopies(p):
	case len(all) > 0 && r.cluster.isNearlyFull(node):
		return "busy with a build, and short of free disk space for another"
	case len(all) >= buildsMax:
		return fmt.Sprintf("busy with %d builds", buildsMax)
	case len(all) == buildsMax-1 && slices.Contains(all, r.builderOf(p)):
		return fmt.Sprintf("busy with %d builds, and keeping a slot for others", len(all))
	}
	return ""
}

// buildLacks returns why the quota of its team keeps a build waiting; "" if it does not.
func (r *run) buildLacks(p *api.Process) string {
	mine, planned := r.builderOf(p), 0
	if mine.team == "" {
		return ""
	}
	for _, all := range r.builds {
		for _, b := range all {
			if b.builder == mine {
				planned++
			}
		}
	}
	return r.state.BuildLacks(p, planned)
}
