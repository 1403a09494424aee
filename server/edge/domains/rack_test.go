package domains

import (
	"context"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// rack is a state in memory with one router, and a network in which only the test's own servers exist.
type rack struct {
	*statetest.Rack
	t       *testing.T
	prover  *Prover
	servers map[string]string // the real address of each address and port

	mu     sync.Mutex
	tables int      // how often the tokens were changed
	stuck  bool     // the router takes no new route table
	dialed []string // all attempts to connect
}

func newRack(t *testing.T, domain, node string, dns Resolver) *rack {
	r := &rack{t: t, servers: map[string]string{}}
	r.Rack = statetest.NewWith(t, statetest.Options{Settings: state.Rack{Name: "test", Domain: domain}})
	r.prover = &Prover{Purpose: ForLists, Store: r, Resolver: dns, Dial: r.dial, Now: time.Now}
	capacity := api.Amount{CPU: 1000, Memory: api.GiB}
	r.Must(state.RegisterNode{Node: api.Node{ID: "n1", Name: "one", Addr: node, Router: true, Capacity: capacity}})
	return r
}

func (r *rack) check(names ...Name) []Finding {
	return r.prover.Check(r.t.Context(), r.View(), names)
}

// serve starts a server for an address and a port, with TLS if that is 443.
func (r *rack) serve(addr string, handler http.HandlerFunc) {
	s := httptest.NewUnstartedServer(handler)
	s.Config.ErrorLog = log.New(io.Discard, "", 0) // the prover hangs up when the other port has answered
	if _, port, _ := net.SplitHostPort(addr); port == "443" {
		s.StartTLS()
	} else {
		s.Start()
	}
	r.t.Cleanup(s.Close)
	r.servers[addr] = s.Listener.Addr().String()
}

// router answers challenges as routers do.
func (r *rack) router(w http.ResponseWriter, req *http.Request) {
	r.mu.Lock()
	stuck := r.stuck
	r.mu.Unlock()
	for _, q := range r.View().RouteTable().Challenges {
		if !stuck && q.Host == req.Host && req.URL.Path == "/.well-known/acme-challenge/"+q.Token {
			_, _ = io.WriteString(w, q.Answer)
			return
		}
	}
	http.NotFound(w, req)
}

func (r *rack) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	r.mu.Lock()
	r.dialed = append(r.dialed, addr)
	r.mu.Unlock()
	if to, ok := r.servers[addr]; ok {
		return new(net.Dialer).DialContext(ctx, network, to)
	}
	return nil, errors.New("no route to host")
}

// attempts returns the addresses to which the prover has tried to connect.
func (r *rack) attempts() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.dialed
}

// Propose applies a command, and lets the router acknowledge new tokens.
func (r *rack) Propose(_ context.Context, e state.Entry) (state.Result, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	res := r.Apply(e)
	if _, tokens := e.Command.(state.SetChallenges); tokens && !r.stuck {
		r.tables++
		r.Try(state.AckRoutes{Node: "n1", Version: r.View().RoutesVersion()})
	}
	return res, nil
}

// Next gives up at once, because only Propose changes the state.
func (r *rack) Next(context.Context, uint64) (*state.View, error) {
	return nil, context.DeadlineExceeded
}
