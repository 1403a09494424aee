package certificates

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"

	"slipway/api"
	"slipway/e2e/edge/acmetest"
	"slipway/raftstore/keyring"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server/secrets"
)

// rack is a state in memory with one node, whose router answers the questions of a CA.
type rack struct {
	*statetest.Rack
	t       *testing.T
	secrets *secrets.Box
	dns     *acmetest.DNS
	ahead   atomic.Int64 // the rack's clock
	router  *httptest.Server
	secure  net.Listener // the router's, for TLS
	foreign atomic.Bool  // something else answers over HTTP
	served  atomic.Pointer[api.RouteTable]
	// onlyCA means that a proxy refuses the rack's own requests, and noHairpin that the rack cannot connect to itself.
	onlyCA, noHairpin atomic.Bool
	// patience is for tests in which something does not answer. Others wait as long as a rack does, for a busy machine.
	patience time.Duration
}

func newRack(t *testing.T) *rack {
	t.Helper()
	k, err := keyring.Place{Dir: t.TempDir()}.Create(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	r := &rack{t: t, secrets: secrets.New(k), dns: acmetest.NewDNS(t)}
	r.Rack = statetest.NewWith(t, statetest.Options{Clock: r.now})
	r.served.Store(&api.RouteTable{})
	r.router = httptest.NewServer(http.HandlerFunc(r.answerHTTP))
	t.Cleanup(r.router.Close)
	config := &tls.Config{NextProtos: []string{acmez.ACMETLS1Protocol}, GetCertificate: r.answerTLS}
	if r.secure, err = tls.Listen("tcp", "127.0.0.1:0", config); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.secure.Close() })
	go r.serveTLS()
	node := api.Node{ID: "n1", Name: "one", Addr: "192.0.2.10", Router: true}
	node.Capacity = api.Amount{CPU: 1000, Memory: api.GiB}
	r.Must(state.RegisterNode{Node: node})
	go r.route(t.Context())
	return r
}

// route gives the router each new table, and then acknowledges it.
func (r *rack) route(ctx context.Context) {
	for v := r.View(); ; {
		if table := v.RouteTable(); table.Version > r.served.Load().Version {
			r.served.Store(&table)
			r.Must(state.AckRoutes{Node: "n1", Version: table.Version})
		}
		var err error
		if v, err = r.Next(ctx, v.Index()); err != nil {
			return
		}
	}
}

// challenge returns what the router must answer.
func (r *rack) challenge(typ api.ChallengeType, matches func(q api.Challenge) bool) (api.Challenge, bool) {
	for _, q := range r.served.Load().Challenges {
		if q.Type == typ && matches(q) {
			return q, true
		}
	}
	return api.Challenge{}, false
}

func (r *rack) answerHTTP(w http.ResponseWriter, req *http.Request) {
	q, ok := r.challenge(api.ChallengeHTTP, func(q api.Challenge) bool {
		return strings.HasPrefix(req.Host, q.Host) && req.URL.Path == "/.well-known/acme-challenge/"+q.Token
	})
	if !ok || r.foreign.Load() || r.onlyCA.Load() && req.UserAgent() == "slipway" {
		http.NotFound(w, req)
		return
	}
	_, _ = io.WriteString(w, q.Answer)
}

func (r *rack) answerTLS(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	q, ok := r.challenge(api.ChallengeTLS, func(q api.Challenge) bool { return q.Host == hello.ServerName })
	if !ok {
		return nil, errors.New("no question about " + hello.ServerName)
	}
	return acmez.TLSALPN01ChallengeCert(acme.Challenge{
		Type: string(q.Type), Token: q.Token, KeyAuthorization: q.Answer,
		Identifier: acme.Identifier{Type: "dns", Value: q.Host},
	})
}

func (r *rack) serveTLS() {
	for {
		conn, err := r.secure.Accept()
		if err != nil {
			return
		}
		go func() {
			_ = conn.(*tls.Conn).Handshake() // the CA says what it thinks of it
			conn.Close()
		}()
	}
}

// startCA starts a CA that asks the router, and tells the rack to use it.
func (r *rack) startCA(cfg acmetest.Config) *acmetest.Authority {
	r.t.Helper()
	cfg.DNS, cfg.HTTPPort = r.dns, r.router.Listener.Addr().(*net.TCPAddr).Port
	cfg.TLSPort = r.secure.Addr().(*net.TCPAddr).Port
	a := acmetest.New(r.t, cfg)
	r.Must(state.PutCertifier{Certifier: state.Certifier{CertificateAuthority: api.CertificateAuthority{
		Directory: a.Directory, Roots: a.Roots, Email: "ops@shop.test",
	}}})
	return a
}

// deploy lets an app have one domain.
func (r *rack) deploy(app api.AppName, domain string) {
	r.t.Helper()
	release, id := api.ReleaseID("R-"+app), api.DeploymentID("D-"+app)
	web := api.ServiceSpec{Name: "web", Port: api.Port{Number: 80}, Domains: []string{domain}}
	r.Must(state.CreateApp{App: api.App{Name: app}})
	r.Must(state.CreateRelease{Release: api.Release{ID: release, App: app, Services: []api.ServiceSpec{web}}})
	r.Must(state.CreateDeployment{Deployment: api.Deployment{ID: id, App: app, Release: release}})
	d, _ := r.View().Deployment(id)
	ended := *d
	ended.Status, ended.Receipt = api.DeploySucceeded, &api.Receipt{Verified: true}
	r.Must(state.UpdateDeployment{Deployment: ended})
}

// lead runs the loop until the test ends or stop is called.
func (r *rack) lead() (stop func()) {
	ctx, cancel := context.WithCancel(r.t.Context())
	wait := r.leadUntil(ctx)
	stop = sync.OnceFunc(func() {
		cancel()
		wait()
	})
	r.t.Cleanup(stop)
	return stop
}

// leadUntil runs the loop until a context ends, and returns a function that waits for its end.
func (r *rack) leadUntil(ctx context.Context) (wait func()) {
	ended := make(chan error, 1)
	dns := NewDNS(DNSConfig{Resolver: r.dns.Addr, Dial: r.dial, Programs: "/"})
	go func() {
		ended <- Run(ctx, Config{
			Store: r, Secrets: r.secrets, Resolver: r.dns.Resolver(), Dial: r.dial, Now: r.now,
			Zones: func(name string, variables map[string]string) (Zones, error) { return dns.Open(name, variables) },
			Log:   slog.New(slog.DiscardHandler), patience: r.patience, pause: time.Millisecond, spread: 3 * time.Second,
		})
	}()
	return func() {
		if err := <-ended; err != nil {
			r.t.Error(err)
		}
	}
}

// dial connects to port 80 of the address that all domains have, and to the DNS server, which is also the name server.
func (r *rack) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if addr == "127.0.0.1:53" || addr == r.dns.Addr {
		return new(net.Dialer).DialContext(ctx, network, r.dns.Addr)
	}
	if addr != "127.0.0.1:80" || r.noHairpin.Load() {
		return nil, fmt.Errorf("%s is no address of the test", addr)
	}
	return new(net.Dialer).DialContext(ctx, network, r.router.Listener.Addr().String())
}

func (r *rack) now() time.Time { return time.Now().Add(time.Duration(r.ahead.Load())) }

// forward lets time pass. The loop looks at the clock after each change.
func (r *rack) forward(d time.Duration) {
	r.t.Helper()
	r.ahead.Add(int64(d))
	r.Must(state.UpdateNode{Node: "n1"})
}

// await waits until a certificate is as the test wants it.
func (r *rack) await(host string, what string, ok func(c *state.Certificate) bool) *state.Certificate {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.t.Context(), time.Minute)
	defer cancel()
	var c *state.Certificate
	for v := r.View(); ; {
		if found, known := v.Certificate(host); known {
			if c = found; ok(c) {
				return c
			}
		}
		var err error
		if v, err = r.Next(ctx, v.Index()); err != nil {
			r.t.Fatalf("%s: %s expected, but the state has %+v", host, what, c)
		}
	}
}

// obtained waits for a certificate that is newer than another one.
func (r *rack) obtained(host string, after uint64) *state.Certificate {
	r.t.Helper()
	return r.await(host, "a certificate", func(c *state.Certificate) bool { return c.Version > after })
}

// failed waits until requests have failed for a reason.
func (r *rack) failed(host, reason string) *state.Certificate {
	r.t.Helper()
	return r.await(host, fmt.Sprintf("a problem with %q", reason), func(c *state.Certificate) bool {
		return strings.Contains(c.Problem, reason)
	})
}
