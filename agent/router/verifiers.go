package router

import (
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"slipway/agent/router/peers"
	"slipway/agent/router/routes"
	"slipway/agent/router/targets"
	"slipway/api"
	"slipway/internal/isolation"
)

const (
	// verifyTries is how often a service of the rack is asked. Its copies may just be replaced.
	verifyTries = 4
	// verifyPause is the wait for a newer table when all copies were tried.
	verifyPause = 100 * time.Millisecond
	// verifyIdle is how many idle connections are kept to each server.
	verifyIdle = 64
)

// verifiers connects to the servers that forward auth names. It follows no redirect, and uses no proxy.
type verifiers struct {
	table func() *routes.Table
	gate  *isolation.Gate
	view  func() peers.View
	// inside is for the processes of the rack, servers for its servers, and outside for everything else.
	inside, servers, outside *http.Transport
}

func newVerifiers(
	table func() *routes.Table, gate *isolation.Gate, view func() peers.View, servers *tls.Config,
) *verifiers {
	v := &verifiers{table: table, gate: gate, view: view}
	transport := func(d *net.Dialer) *http.Transport {
		return &http.Transport{DialContext: d.DialContext, DisableCompression: true, IdleConnTimeout: targets.IdleMax,
			MaxIdleConnsPerHost: verifyIdle, MaxResponseHeaderBytes: headerBytesMax, TLSHandshakeTimeout: headerReadMax}
	}
	v.inside = transport(&net.Dialer{Timeout: targets.ConnectMax})
	v.inside.TLSClientConfig = &tls.Config{InsecureSkipVerify: true} // as for all processes, see package targets
	v.servers = transport(&net.Dialer{Timeout: targets.ConnectMax})
	v.servers.TLSClientConfig = servers
	v.outside = transport(&net.Dialer{Timeout: headerReadMax, Control: v.check})
	return v
}

func (v *verifiers) close() {
	v.inside.CloseIdleConnections()
	v.servers.CloseIdleConnections()
	v.outside.CloseIdleConnections()
}

// check runs before each connection to the outside, with the address that DNS has given.
func (v *verifiers) check(_, address string, _ syscall.RawConn) error {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return err
	}
	own, err := net.InterfaceAddrs()
	if err != nil {
		return err
	}
	closed := slices.Clone(v.table().Spec.Nodes)
	for _, a := range own {
		if network, ok := a.(*net.IPNet); ok {
			closed = append(closed, network.IP.String())
		}
	}
	if !appsReach(to.Addr(), closed) || v.gate.Protects(to.Addr()) { // all apps share these connections
		return fmt.Errorf("apps may not connect to %s; for a service of the rack, write http://SERVICE.APP.RACK.local",
			to.Addr())
	}
	return nil
}

// appsReach reports whether a process could connect to an address. The router runs on the node, outside the firewall
// of processes, and must not do more for an app. Processes have no IPv6. nodes are the addresses of the nodes.
func appsReach(to netip.Addr, nodes []string) bool {
	to = to.Unmap()
	return to.Is4() && to.IsGlobalUnicast() && !slices.Contains(nodes, to.String())
}

// send sends a request to the forward auth of a route.
func (v *verifiers) send(question *http.Request, rt *routes.Route) (answer *http.Response, err error) {
	if rt.Verifier == nil {
		return v.sendByURL(question, rt.Key.App)
	}
	ctx, key := question.Context(), rt.Verifier.Key
	if err := v.checkService(rt); err != nil {
		return nil, err
	}
	if own := v.table().Service(key); own != nil { // it may sleep, or scale by its requests
		own.Traffic.Begin()
		defer own.Traffic.End()
		if own.Asleep != nil {
			own.Asleep.Wait(ctx, time.Now())
		}
	}
	err = fmt.Errorf("no process of %s is ready", key)
	var tried []string
	var asked string // the last copy that may have read the question
	for try := 0; try < verifyTries && ctx.Err() == nil; try++ {
		if now := v.table().Service(rt.Key); now != nil && now.Verifier != nil && now.Verifier.Key == key {
			rt = now
		}
		if slices.Contains(rt.Verifier.Addrs, asked) { // no deployment has stopped it, so the request may have crashed it
			break
		}
		left := bestAddrs(rt.Verifier.Addrs, tried, v.view())
		if len(left) == 0 {
			select {
			case <-ctx.Done():
			case <-time.After(verifyPause):
			}
			continue
		}
		addr := left[rand.IntN(len(left))]
		trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { asked = addr }}
		to := question.Clone(httptrace.WithClientTrace(ctx, trace)) // its Host stays
		to.URL.Host = addr
		if answer, err = v.transportTo(key).RoundTrip(to); err == nil {
			return answer, nil
		}
		tried = append(tried, to.URL.Host)
	}
	return nil, err
}

// checkService returns an error if the app of a route may not connect to the service that its forward auth names.
func (v *verifiers) checkService(rt *routes.Route) error {
	if rt.Verifier.Key == api.ConsoleKey { // no manifest can name that
		return nil
	}
	var port isolation.Port
	for _, addr := range rt.Verifier.Addrs { // they differ while a deployment changes the port
		at, _ := netip.ParseAddrPort(addr) // the servers have written it
		if at.Port() == port.Number {
			continue
		}
		port.Number = at.Port()
		if err := v.gate.CheckService(rt.Key.App, rt.Verifier.Key, port); err != nil {
			return err
		}
	}
	return nil
}

// sendByURL sends a request to a forward auth that names no service. If that has the address of a process, each request
// is checked, because all apps share the connections.
func (v *verifiers) sendByURL(question *http.Request, app api.AppName) (*http.Response, error) {
	at, err := netip.ParseAddrPort(question.URL.Host)
	if err != nil || question.URL.Scheme != "http" || !v.gate.Protects(at.Addr()) {
		return v.outside.RoundTrip(question)
	}
	if err := v.gate.CheckAddress(app, at.Addr(), isolation.Port{Number: at.Port()}); err != nil {
		return nil, err
	}
	return v.inside.RoundTrip(question)
}

func (v *verifiers) transportTo(key api.ServiceKey) *http.Transport {
	if key == api.ConsoleKey {
		return v.servers
	}
	return v.inside
}

// bestAddrs returns the untried addresses with the best standing, and never one that is gone.
func bestAddrs(all, tried []string, view peers.View) (best []string) {
	limit := peers.Lost
	for _, addr := range all {
		switch standing := view.Of("", hostOf(addr)); {
		case standing > limit || slices.Contains(tried, addr):
		case standing < limit:
			limit = standing
			best = []string{addr}
		default:
			best = append(best, addr)
		}
	}
	return best
}
