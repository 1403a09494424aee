package control

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// ListBalancers lists the TCP and UDP ports that lead to services of the apps that the caller may see, or of one app.
func (s *Server) ListBalancers(ctx context.Context, r *pb.AppRequest) ([]api.BalancerInfo, error) {
	v, err := s.read(ctx)
	if err == nil && r.GetApp() != "" {
		_, err = s.findApp(ctx, v, r.GetApp())
	}
	if err != nil {
		return nil, err
	}
	list := []api.BalancerInfo{}
	for _, b := range s.balancers(v) {
		if (r.GetApp() == "" || r.GetApp() == string(b.App)) && s.cfg.Callers.Visible(ctx, b.App) {
			list = append(list, b)
		}
	}
	return list, nil
}

// balancers lists all balancers of the route table, by port.
func (s *Server) balancers(v *state.View) (list []api.BalancerInfo) {
	var reported map[api.NodeID][]api.BalancerStatus
	if s.cfg.Balancers != nil {
		reported = s.cfg.Balancers()
	}
	for _, r := range v.RouteTable().Routes {
		for i := range r.Balancers {
			b := api.BalancerInfo{Balancer: r.Balancers[i].Balancer, App: r.Key.App, Service: r.Key.Service}
			for _, t := range r.Targets {
				if r.Balancers[i].PortOf(t.Process) != 0 {
					b.Ready++
				}
			}
			b.Add(reported)
			list = append(list, b)
		}
	}
	slices.SortFunc(list, func(x, y api.BalancerInfo) int {
		return cmp.Or(cmp.Compare(x.Port, y.Port), cmp.Compare(x.Protocol, y.Protocol))
	})
	return list
}

// closedPorts adds the nodes that do not listen on a port of the service.
func (w *whyBuilder) closedPorts(key api.ServiceKey) {
	for _, b := range w.balancers {
		if b.App != key.App || b.Service != key.Service {
			continue
		}
		for _, node := range slices.Sorted(maps.Keys(b.Problems)) {
			w.add(time.Time{}, string(key.Service), "gets nothing from port %d/%s of node %s: %s", b.Port, b.Protocol,
				w.node(node), b.Problems[node])
		}
	}
}
