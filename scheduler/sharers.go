package scheduler

import (
	"fmt"

	"slipway/api"
	"slipway/internal/room"
)

// sharers returns a service and the others that keep their volumes in its home.
func sharers(s State, k api.ServiceKey, spec *api.ServiceSpec) []api.ServiceKey {
	all := []api.ServiceKey{k}
	for _, other := range s.Sharers(spec.HomeIn(k.App)) {
		if other.Name != k.Service {
			all = append(all, api.ServiceKey{App: k.App, Service: other.Name})
		}
	}
	return all
}

// hasVolumesOf reports whether a process of a release has volumes in the home of a spec.
func hasVolumesOf(s State, p *api.Process, spec *api.ServiceSpec) bool {
	its, ok := s.Spec(p.Release, p.Service)
	return ok && keepsData(its) && its.Home() == spec.Home() && (p.Kind == api.KindService || its.LendsVolumes())
}

// settle notes the node where this plan places a process with volumes. Those that share them follow it.
func (r *run) settle(app api.AppName, spec *api.ServiceSpec, node api.NodeID) {
	if r.settled == nil {
		r.settled = map[api.ServiceKey]api.NodeID{}
	}
	r.settled[spec.HomeIn(app)] = node
}

// together lets a request follow the services that share its volumes. If it is the first, it gets a node that can take
// all of them, because the others will have no choice.
func (r *run) together(q *request) {
	if q.volumeNode != "" || !keepsData(q.spec) {
		return
	}
	home := q.spec.HomeIn(q.key.App)
	all := r.state.Sharers(home)
	if len(all) < 2 {
		return
	}
	if q.volumeNode = r.settled[home]; q.volumeNode != "" {
		return
	}
	inFull, byUse := r.needOf(q.key.App, all, false), r.needOf(q.key.App, all, true)
	q.barred = func(id api.NodeID) string {
		i := r.cluster.index[id]
		for _, spec := range all {
			if n := r.cluster.nodes[i]; !spec.Suits(n) || !n.Runs(spec.Platforms) {
				return fmt.Sprintf("not suited to %s, which shares its volumes", spec.Name)
			}
		}
		need, free := inFull, r.cluster.table[i].free
		if q.byUse {
			need, free = byUse, room.Positive(r.cluster.freeByUse(r.state, i))
		}
		if !need.Fits(free) {
			return fmt.Sprintf("without %s and %s for all services that share its volumes", need.CPU, need.Memory)
		}
		return ""
	}
}

// needOf returns what services reserve together. Of those that run once, only the largest counts.
func (r *run) needOf(app api.AppName, specs []*api.ServiceSpec, byUse bool) (all api.Amount) {
	var once api.Amount
	for _, spec := range specs {
		scale := spec.Scale
		if svc, ok := r.state.Service(api.ServiceKey{App: app, Service: spec.Name}); ok {
			scale = svc.Scaled(scale)
		}
		if byUse {
			scale.Ask = room.CountedCopy(r.state, app, spec)
		}
		if spec.Once {
			once = api.Amount{CPU: max(once.CPU, scale.Ask.CPU), Memory: max(once.Memory, scale.Ask.Memory)}
		} else {
			all = all.Add(scale.Total())
		}
	}
	return all.Add(once)
}
