package agent

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"slipway/agent/router/certificates"
	"slipway/api"
	"slipway/api/pb"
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
	if a.disk != nil {
		beat.Disk, beat.VolumesPending = new(*a.disk), a.oversized == nil
		beat.Disk.Oversized = a.oversized
	}
	return beat
}

// publish gives the newest table to the router. It begins with the stored one, so that a router that lost its table
// can serve without servers. It also renews the router's certificates.
func (a *Agent) publish(ctx context.Context) {
	doc, err := a.store.routes()
	if err != nil {
		a.log.Error("routes not read", "err", err)
	}
	fresh := time.NewTimer(certifyEvery)
	defer fresh.Stop()
	var table api.RouteTable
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
		fresh.Reset(a.applyTable(ctx, table))
	}
	hand()
	for {
		select {
		case <-ctx.Done():
			return
		case doc = <-a.tables:
			hand()
			if err := a.store.saveRoutes(doc); err != nil {
				a.log.Error("routes not saved", "err", err)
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

// certified describes a certificate that the router has.
type certified struct {
	hosts string    // sorted, separated by spaces
	from  time.Time // when it becomes valid; later than now if it was signed while a clock was ahead
	renew time.Time // after two thirds of its lifetime
}

// certify requests a certificate for each app whose hosts changed or whose certificate is due for renewal, and gives
// it to the router. The rack has a certificate too, for clients that ask for no app's host. An error does not hold up
// the table for long: the app is served with what the router has, and certify must run again after the returned time.
func (a *Agent) certify(ctx context.Context, t api.RouteTable) (again time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, certifyMax)
	defer cancel()
	hosts := map[api.AppName][]string{rackItself: nil}
	for _, r := range t.Routes {
		if len(r.Hosts) > 0 { // else it has only balancers
			hosts[r.Key.App] = append(hosts[r.Key.App], r.Hosts...)
		}
	}
	again = certifyEvery
	for app, names := range hosts {
		slices.Sort(names)
		known := strings.Join(names, " ")
		if c := a.certified[app]; c.hosts == known && a.now().Before(c.renew) && !a.now().Before(c.from) {
			continue
		}
		leaf, err := a.certifyApp(ctx, app, names)
		if err != nil {
			a.log.Warn("certificate not renewed", "app", app, "err", err)
			again = certifyRetry
			continue
		}
		a.certified[app] = certified{known, leaf.NotBefore, leaf.NotBefore.Add(leaf.NotAfter.Sub(leaf.NotBefore) / 3 * 2)}
	}
	return min(again, a.giveCertificates(ctx, t))
}

// giveCertificates gives the router the certificates of the table that it does not have yet. Until then, the router
// serves what it has. It returns when to continue. A newer table need not wait for all certificates of this one.
func (a *Agent) giveCertificates(ctx context.Context, t api.RouteTable) (again time.Duration) {
	given, added, stop := make(map[string]uint64, len(t.Certificates)), 0, false
	for _, c := range t.Certificates {
		if a.given[c.ID] != c.Version {
			if stop {
				continue
			}
			if err := a.giveCertificate(ctx, c.ID); err != nil {
				// If the time is up, or the router or the server is away, the others would fail too.
				stop = ctx.Err() != nil || api.CodeOf(err) == api.CodeUnavailable
				// The server may have the previous version, or the certificate was removed and a newer table follows.
				if code := status.Code(err); code != codes.Unimplemented && code != codes.NotFound {
					a.log.Warn("certificate not given to the router", "certificate", c.ID, "err", err)
				}
				continue
			}
			added, stop = added+1, len(a.tables) > 0
		}
		given[c.ID] = c.Version
	}
	a.given = given // the router deletes the others when it gets the table
	switch {
	case len(given) == len(t.Certificates):
		return certifyEvery
	case stop && added > 0:
		return routerRetry
	}
	return certifyRetry
}

// giveCertificate requests a certificate of the table and gives it to the router.
func (a *Agent) giveCertificate(ctx context.Context, id string) error {
	reply, err := pb.NewAgentsClient(a.cfg.Server).GetCertificate(ctx, &pb.GetCertificateRequest{Id: id})
	if err != nil {
		return pb.FromError(err)
	}
	return a.cfg.Ingress.SetCertificate(ctx, certificates.Name(id), reply.Pem)
}

// rackItself is the key of the rack's own certificate among those of the apps.
const rackItself api.AppName = ""

// certifyApp requests one certificate for all hosts of an app, gives it to the router and returns it.
func (a *Agent) certifyApp(ctx context.Context, app api.AppName, hosts []string) (*x509.Certificate, error) {
	reply, err := pb.NewAgentsClient(a.cfg.Server).IssueCertificate(ctx, &pb.IssueCertificateRequest{Host: hosts})
	if err != nil {
		return nil, pb.FromError(err)
	}
	block, _ := pem.Decode(reply.Pem)
	if block == nil {
		return nil, api.Errorf(api.CodeInternal, "the server's answer is no certificate")
	}
	leaf, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("read the server's certificate: %w", err)
	}
	if err := a.cfg.Ingress.SetCertificate(ctx, certificates.OwnName(app), reply.Pem); err != nil {
		return nil, err
	}
	return leaf, nil
}
