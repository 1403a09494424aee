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
		if len(r.Hosts) > 0 && !r.Barrier { // else it has only balancers, or is not for this router
			hosts[r.Key.App] = append(hosts[r.Key.App], r.Hosts...)
		}
		for _, p := range r.Paths {
			if p.Host != "" {
				hosts[r.Key.App] = append(hosts[r.Key.App], p.Host)
			}
		}
	}
	again = certifyEvery
	for app, names := range hosts {
		slices.Sort(names)
		names = slices.Compact(names)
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
				// NotFound means that the certificate was removed, and a newer table follows.
				if status.Code(err) != codes.NotFound {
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
