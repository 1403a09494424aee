package agent

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/delta"
	"slipway/internal/writebehind"
)

const (
	// routerRetry is the wait before a retry when the router does not answer.
	routerRetry = 100 * time.Millisecond
	// certifyMax is how long a table may wait for certificates. Certificates are checked again after certifyRetry if
	// one failed, and after certifyEvery otherwise.
	certifyMax   = 5 * time.Second
	certifyRetry = time.Minute
	certifyEvery = time.Hour
	// routesMax is how long processes that the rack has replaced may wait for the router, and routesPoll how often they
	// check.
	routesMax  = 500 * time.Millisecond
	routesPoll = 5 * time.Millisecond
)

// heartbeat returns a heartbeat with the status of the router.
func (a *Agent) heartbeat() api.Heartbeat {
	a.mu.Lock()
	defer a.mu.Unlock()
	beat := api.Heartbeat{Node: a.id, Router: a.router, At: a.now()}
	if a.cfg.WireGuard != nil {
		beat.WireGuard = a.cfg.WireGuard()
	}
	if a.cfg.Paths != nil {
		beat.Paths = a.cfg.Paths()
	}
	if len(a.reaches) > 0 {
		beat.Reaches = new(a.reaches)
	}
	beat.Inventory = a.inventory.Load()
	beat.Conditions = a.conditions.list()
	if a.disk != nil {
		beat.Disk, beat.VolumesPending = new(*a.disk), a.oversized == nil
		beat.Disk.Oversized = a.oversized
	}
	if a.cfg.Floating != nil {
		beat.Edge = a.cfg.Floating.Report()
	}
	return beat
}

// takeRoutes takes a route table from the server: the whole one, or its difference to the last. After an error, a new
// session brings the whole one.
func (w *worker) takeRoutes(m *pb.Routes) (err error) {
	table := m.Table
	if len(m.Change) > 0 {
		if table, err = delta.Apply(w.routes, m.Change); err != nil {
			return fmt.Errorf("route table %d: %w", m.Version, err)
		}
	}
	w.routes = table
	w.agent.sessionTable.Store(new(m.Version))
	w.agent.mu.Lock()
	w.agent.toldVersion = m.Version
	w.agent.mu.Unlock()
	keepNewest(w.agent.tables, table)
	return nil
}

// publish gives the newest table to the router. It begins with the stored one, so that a router that lost its table
// can serve without servers. It also renews the router's certificates.
func (a *Agent) publish(ctx context.Context) {
	var disk writebehind.Queue
	defer disk.Finish()
	doc, err := a.store.routes()
	if err != nil {
		a.log.Error("routes not read", "err", err)
	}
	fresh := time.NewTimer(certifyEvery)
	defer fresh.Stop()
	var table api.RouteTable
	var unreached []netip.Prefix
	hand := func() {
		if doc == nil {
			return
		}
		next, err := pb.Unmarshal[api.RouteTable](doc)
		if err != nil {
			a.log.Error("route table not read", "err", err)
			return
		}
		table = next
		a.takeEdge(&table)
		avoid(table.Routes, unreached)
		fresh.Reset(a.applyTable(ctx, table))
	}
	hand()
	for {
		select {
		case <-ctx.Done():
			return
		case newest := <-a.tables:
			doc = newest
			hand()
			a.saveLater(&disk, "routes", func() error { return a.store.saveRoutes(newest) })
		case <-a.pathsChanged:
			if now := a.cfg.Unreached(); !slices.Equal(now, unreached) {
				unreached = now
				hand()
			}
		case <-a.routerStale:
			a.log.Warn("router serves an old table, it gets the newest again")
			clear(a.certified) // it may have lost its certificates too
			clear(a.given)
			hand()
		case <-fresh.C:
			fresh.Reset(a.certify(ctx, table))
		}
	}
}

// saveLater stores a table in the background, so that a disk that hangs does not hold up the next one.
func (a *Agent) saveLater(disk *writebehind.Queue, what string, save func() error) {
	disk.Go(what, func() error {
		if err := save(); err != nil {
			a.log.Error(what+" not saved", "err", err)
		}
		return nil
	})
}

// avoid takes the targets in some subnets out of the routes that have others. The last ones stay: small requests may
// still get through, and a route without a target would mean a service that sleeps.
func avoid(routes []api.Route, subnets []netip.Prefix) {
	unreached := func(t api.Target) bool {
		addr, _ := netip.ParseAddrPort(t.Addr) // the router tells of one that is wrong
		return slices.ContainsFunc(subnets, func(s netip.Prefix) bool { return s.Contains(addr.Addr()) })
	}
	for i := 0; len(subnets) > 0 && i < len(routes); i++ {
		if left := slices.DeleteFunc(slices.Clone(routes[i].Targets), unreached); len(left) > 0 {
			routes[i].Targets = left
		}
	}
}

// applyTable gives one table to the router, with retries until the router has it or a newer one arrives. It returns
// when to check the certificates again.
func (a *Agent) applyTable(ctx context.Context, table api.RouteTable) (again time.Duration) {
	for ctx.Err() == nil && len(a.tables) == 0 {
		again = a.certify(ctx, table)
		status, err := a.cfg.Ingress.Apply(ctx, table)
		newer := api.CodeOf(err) == api.CodeConflict // the router has a newer one
		if newer {
			status, err = a.cfg.Ingress.Status(ctx)
		}
		if err == nil {
			a.mu.Lock()
			a.appliedVersion, a.appliedEmpty = max(table.Version, status.Version), len(table.Routes) == 0 && !newer
			a.mu.Unlock()
			a.setRouterStatus(status)
			return again
		}
		a.log.Debug("router does not answer", "err", err)
		select {
		case <-ctx.Done():
		case <-time.After(routerRetry):
		}
	}
	return certifyEvery
}

// awaitRoutes waits until the router has the newest table, but not for long. If the rack has given this node up, it did
// not wait for this router, which may still lead to processes that the node has to end now.
func (a *Agent) awaitRoutes(ctx context.Context) {
	for range routesMax / routesPoll {
		a.mu.Lock()
		has := a.cfg.Ingress == nil || a.appliedVersion >= a.toldVersion
		a.mu.Unlock()
		if has || ctx.Err() != nil {
			return
		}
		time.Sleep(routesPoll) // polls
	}
}

// routerDrained reports whether the node's router has no routes and has finished draining, or there is no router.
func (a *Agent) routerDrained() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.cfg.Ingress == nil || a.appliedEmpty && (a.router == nil || len(a.router.Draining) == 0)
}

// watchRouter follows the router's status, so that the end of a drain is noticed at once.
func (a *Agent) watchRouter(ctx context.Context) {
	for ctx.Err() == nil {
		if err := a.cfg.Ingress.Watch(ctx, a.setRouterStatus); err != nil {
			a.log.Debug("router does not answer", "err", err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(routerRetry):
		}
	}
}

// setRouterStatus records the router's status and triggers a heartbeat with it.
func (a *Agent) setRouterStatus(s api.RouterStatus) {
	a.mu.Lock()
	a.router = &s
	lost := s.Version < a.appliedVersion
	a.mu.Unlock()
	keepNewest(a.moved, struct{}{})
	if lost {
		keepNewest(a.routerStale, struct{}{})
	}
}
