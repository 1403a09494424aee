package router

import (
	"context"
	"net/http"
	"net/netip"
	"slices"
	"strconv"

	"slipway/agent/router/peers"
	"slipway/agent/router/routes"
	"slipway/api"
)

// watchPeers runs the monitor until ctx ends, or a successor needs its port.
func (r *Router) watchPeers(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-r.handedOver:
			cancel()
		case <-ctx.Done():
		}
	}()
	r.peers.Run(ctx)
}

// peersChanged applies the monitor's newest view to the current table.
func (r *Router) peersChanged() {
	r.applying.Lock()
	defer r.applying.Unlock()
	r.mark(r.table.Load(), r.peers.View())
}

// mark gives each target its standing. The table stays as it is, so nothing drains and open connections go on.
func (r *Router) mark(t *routes.Table, v peers.View) {
	t.Mark(v.Of)
	t.Rescue()
	r.balancers.Mark(v.Of)
	r.peers.SetCoverage(coverage(&t.Spec, v))
}

// coverage returns how much of a table the router can serve.
func coverage(t *api.RouteTable, v peers.View) (c peers.Coverage) {
	confirmed := func(t api.Target) bool { return v.Confirms(t.Process, hostOf(t.Addr)) }
	exists := func(t api.Target) bool { return v.Of(t.Process, hostOf(t.Addr)) != peers.Gone }
	var hasTargets, serves bool
	for i := range t.Routes {
		if route := &t.Routes[i]; len(route.Targets) > 0 && route.Key != api.ConsoleKey { // that leads to the servers
			hasTargets = true
			serves = serves || slices.ContainsFunc(route.Targets, confirmed)
			c.Gaps = c.Gaps || !slices.ContainsFunc(route.Targets, exists)
		}
	}
	c.Nothing = hasTargets && !serves
	return c
}

func hostOf(addr string) netip.Addr {
	at, _ := netip.ParseAddrPort(addr) // the compiler reports an invalid one
	return at.Addr()
}

// activity returns what requests and connections have shown about each node since the last call.
func (r *Router) activity(v peers.View) map[netip.Prefix]peers.Activity {
	all := map[netip.Prefix]peers.Activity{}
	add := func(addr netip.Addr, a peers.Activity) {
		sum := all[v.Subnet(addr)]
		all[v.Subnet(addr)] = peers.Activity{Waiting: sum.Waiting || a.Waiting, Answered: sum.Answered || a.Answered,
			Failed: sum.Failed || a.Failed}
	}
	for id, tg := range r.table.Load().Targets {
		if a := tg.TakeActivity(); a != (peers.Activity{}) {
			add(hostOf(id.Addr), a)
		}
	}
	for _, addr := range r.balancers.Suspects() {
		add(addr, peers.Activity{Failed: true})
	}
	return all
}

// unhealthy returns why the router fails its health check; "" if it passes.
func (r *Router) unhealthy(t *routes.Table, check *http.Request) string {
	if t.Spec.Draining {
		return "the node drains, or the other nodes do not reach it"
	}
	return string(r.peers.Problem(check.Header.Get(peers.BalancerHeader)))
}

// postPeers takes the agent's word on its session, and responds when the verdict about the peers has changed.
func (r *Router) postPeers(req *http.Request) (any, error) {
	q := req.URL.Query()
	after, err := strconv.ParseUint(q.Get("after"), 10, 64)
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "after=%q is not a revision", q.Get("after"))
	}
	// The agent's word may be a moment older than the router's table, or a moment newer. The next call makes up for that.
	current := q.Get("newest") == strconv.FormatUint(r.table.Load().Spec.Version, 10)
	return r.peers.Await(req.Context(), after, current), nil
}
