package room

import (
	"slices"

	"slipway/api"
)

// Surging reports whether one of a service's copies on a node is there only to replace another.
type Surging func(s State, copies []*api.Process) bool

// MayBeSurging is true of all copies among which one may replace another. A copy that is only planned has no ID.
func MayBeSurging(s State, copies []*api.Process) bool {
	svc, ok := s.Service(copies[0].Key())
	return !ok || slices.ContainsFunc(copies, func(p *api.Process) bool {
		return p.Release != copies[0].Release || p.ID != "" && p.Created.Before(svc.RestartAt)
	})
}

// Promised returns the sum of the written sizes that a node must have room for. It leaves out what may run beyond the
// node's capacity for a while: builds, one-offs, timer runs, and the smallest copy of each service that is surging.
func Promised(s State, processes []*api.Process, surging Surging) (sum api.Amount) {
	copies := map[api.ServiceKey][]*api.Process{}
	for _, p := range processes {
		if IsCopy(p) || p.Kind == api.KindTask {
			sum = sum.Add(Written(p.Ask, DefaultsOf(s, p)))
		}
		if p.Kind == api.KindService {
			copies[p.Key()] = append(copies[p.Key()], p)
		}
	}
	for _, all := range copies {
		if len(all) > 1 && surging(s, all) {
			sum = sum.Sub(smallest(s, all))
		}
	}
	return sum
}

// smallest returns the least that is written for any of the copies, of each resource.
func smallest(s State, copies []*api.Process) api.Amount {
	least := copies[0].Ask
	for _, p := range copies {
		w := Written(p.Ask, DefaultsOf(s, p))
		least = api.Amount{CPU: min(least.CPU, w.CPU), Memory: min(least.Memory, w.Memory), Disk: min(least.Disk, w.Disk)}
	}
	return least
}

// Allows reports whether a node still has room for all written sizes when a process joins the others.
func Allows(s State, n *api.Node, others []*api.Process, p *api.Process, surging Surging) bool {
	before := Promised(s, others, surging)
	after := Promised(s, append(slices.Clip(others), p), surging)
	return Written(p.Ask, DefaultsOf(s, p)).Fits(n.Available()) &&
		after.Sub(before).Fits(Positive(n.Available().Sub(before)))
}
