package edge

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"slipway/e2e/edge/acmetest"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// TestRenewalWhileTheLeaderChanges: three routers serve a certificate that is renewed while requests run. The leader is
// killed when the authority gets the order. The next one continues, all routers get the new certificate, and no request
// fails.
func TestRenewalWhileTheLeaderChanges(t *testing.T) {
	need.Rack(t)
	var authority *acmetest.Authority
	asked := make(chan struct{}, 100) // more than there are orders
	r := rig.Start(t, rig.Config{Servers: 3, Nodes: 3, Prepare: func(r *rig.Rack) []string {
		up, err := r.Uplink()
		if err != nil {
			t.Fatal(err)
		}
		dns := acmetest.NewDNSAt(t, up.String())
		dns.Set(host, r.Nodes()[0].Host.Addr().String())
		authority = acmetest.New(t, acmetest.Config{
			Addr: up.String(), DNS: dns, HTTPPort: 80, TLSPort: 443, Before: func(next http.Handler) http.Handler {
				return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
					next.ServeHTTP(w, req)
					if req.URL.Path == "/order-plz" {
						asked <- struct{}{}
					}
				})
			},
		})
		return []string{"--resolver", dns.Addr}
	}})
	roots := filepath.Join(r.Dir, "roots.pem")
	if err := os.WriteFile(roots, []byte(authority.Roots), 0o600); err != nil {
		t.Fatal(err)
	}
	r.Must("certs", "authority", "set", "--directory", authority.Directory, "--roots", roots)
	r.Must("apps", "create", "shop")
	r.Must("deploy", r.Source("shop", "services:\n  web:\n    build: .\n    port: 3000\n    health: /check\n    domain: "+host+"\n"), "-a", "shop")

	all := make([]*router, len(r.Nodes()))
	for i, n := range r.Nodes() {
		all[i] = newRouter(authority, n.Host.Addr().String())
	}
	first := served(r, all, "")
	for len(asked) > 0 {
		<-asked
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var clients sync.WaitGroup
	for _, c := range all {
		clients.Go(func() { c.load(ctx) })
	}
	r.Must("certs", "renew", host)
	<-asked
	leader := leader(r)
	leader.Kill()
	served(r, all, first)
	stop()
	clients.Wait()
	for _, c := range all {
		if c.failed.Load() > 0 || c.requests.Load() == 0 {
			t.Errorf("router %s: %d of %d requests failed, the last one with: %v", c.addr, c.failed.Load(), c.requests.Load(), c.problem.Load())
		}
	}
	if err := leader.Start(); err != nil {
		t.Fatal(err)
	}
}

// leader returns the server that leads.
func leader(r *rig.Test) (leader *rig.Part) {
	r.T.Helper()
	r.Await("leader", 20*time.Second, func() (string, bool) {
		servers, err := r.Client.Servers(r.T.Context())
		for _, s := range servers {
			for _, p := range r.Servers() {
				if s.Leader && s.Name == p.Name() {
					leader = p
				}
			}
		}
		return fmt.Sprint(servers, err), leader != nil
	})
	return leader
}

// served waits until all routers serve the same trusted certificate, which is not the old one, and returns its number.
func served(r *rig.Test, all []*router, old string) (serial string) {
	r.T.Helper()
	r.Await("the same new certificate at all routers", time.Minute, func() (string, bool) {
		var found []string
		for _, c := range all {
			s, err := c.ask(r.T.Context())
			if err != nil {
				return fmt.Sprintf("%s: %v", c.addr, err), false
			}
			found = append(found, s)
		}
		serial = found[0]
		same := serial != old
		for _, s := range found {
			same = same && s == serial
		}
		return fmt.Sprint(found), same
	})
	return serial
}

// router is a client of one router, which trusts only the authority.
type router struct {
	*http.Client
	addr             string
	requests, failed atomic.Int64
	problem          atomic.Value
}

func newRouter(a *acmetest.Authority, addr string) *router {
	return &router{addr: addr, Client: &http.Client{Timeout: 20 * time.Second, Transport: &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: a.Signers},
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(addr, "443"))
		},
	}}}
}

// ask sends a request over a new connection, and returns the number of the certificate.
func (c *router) ask(ctx context.Context) (serial string, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+host+"/check", nil)
	if err != nil {
		return "", err
	}
	res, err := c.Do(req)
	if err != nil {
		return "", err
	}
	res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return "", fmt.Errorf("status %s", res.Status)
	}
	return res.TLS.PeerCertificates[0].SerialNumber.String(), nil
}

// load sends requests until ctx ends.
func (c *router) load(ctx context.Context) {
	for ctx.Err() == nil {
		_, err := c.ask(context.WithoutCancel(ctx))
		c.requests.Add(1)
		if err != nil {
			c.failed.Add(1)
			c.problem.Store(err.Error())
		}
		select {
		case <-ctx.Done():
		case <-time.After(20 * time.Millisecond): // a steady load that leaves the machine its time
		}
	}
}
