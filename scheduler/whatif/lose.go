package whatif

import (
	"maps"
	"slices"

	"slipway/api"
	"slipway/scheduler"
)

// Lose returns the services whose copies would have no node after some nodes have vanished together. If first has a
// release, that is promoted before. What was missing anyway does not count.
func Lose(
	s scheduler.State, services []*api.Service, first api.Change, nodes []api.NodeID, in scheduler.Input,
) (lacking []api.WhatIfService) {
	w := &question{o: newOverlay(s), in: in, keys: map[api.ServiceKey]bool{},
		results: map[api.ServiceKey]*api.WhatIfService{}}
	if first.Deploy != nil {
		_, _ = w.deploy(services, first.App, first.Deploy) // it never fails
		w.converge()
	}
	before := map[api.ServiceKey]int{}
	for _, svc := range services {
		if svc.Waiting != "" {
			before[svc.Key] = w.missing(svc.Key)
		}
	}
	for k := range w.keys {
		before[k] = w.missing(k)
	}
	for _, id := range nodes {
		for _, p := range slices.Collect(w.o.ProcessesOn(id)) {
			w.o.end(p, api.StateLost, api.DesiredStop, "its node goes")
			if p.Kind == api.KindService {
				w.keys[p.Key()] = true
			}
		}
		w.o.nodes[id] = nil
	}
	w.converge()
	for _, k := range slices.SortedFunc(maps.Keys(w.keys), byName) {
		if r := w.result(k); w.missing(k) > before[k] {
			r.Missing = w.missing(k) - before[k]
			lacking = append(lacking, *r)
		}
	}
	return lacking
}
