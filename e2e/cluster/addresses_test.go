package cluster

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"

	"slipway/api"
	"slipway/e2e/bench"
	"slipway/e2e/bind"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// lan is a rack of three nodes with the app shop, and a client on their Ethernet. All hosts also have IPv6.
type lan struct {
	*rack
	v4, v6 string // free addresses
}

const shopURL = "https://shop." + rig.Domain + "/"

func startLAN(t *testing.T) *lan {
	r := &lan{v6: "2001:db8::50", rack: &rack{rig.Start(t, rig.Config{Servers: 1, Nodes: 3, Spares: 1,
		Prepare: func(r *rig.Rack) []string {
			for _, p := range slices.Concat(r.Nodes(), r.Spares()) {
				p.AddFlags("--router-host", "0.0.0.0")
				if out, err := p.Command(t.Context(), "ip", "addr", "add", sixOf(p)+"/64", "dev", "eth0", "nodad").CombinedOutput(); err != nil {
					t.Fatalf("%v: %s", err, out)
				}
			}
			return nil
		}})}}
	free := r.Nodes()[0].Host.Addr().As4()
	free[3] = 200
	r.v4 = netip.AddrFrom4(free).String()
	r.deploy("shop", 3)
	return r
}

func sixOf(p *rig.Part) string { return fmt.Sprint("2001:db8::", p.Host.Addr().As4()[3]) }

// browser returns a client on the Ethernet that sends all requests to an address.
func (r *lan) browser(addr string, connect time.Duration) *http.Client {
	c := rig.HTTP(addr)
	c.Transport.(*http.Transport).DialContext = func(_ context.Context, network, _ string) (conn net.Conn, err error) {
		err = r.Spares()[0].Within(func() error {
			conn, err = net.DialTimeout(network, net.JoinHostPort(addr, "443"), connect)
			return err
		})
		return conn, err
	}
	return c
}

// through waits until a new connection to an address gets an answer of the app.
func (r *lan) through(addr string) {
	r.T.Helper()
	c := r.browser(addr, 200*time.Millisecond)
	c.Transport.(*http.Transport).DisableKeepAlives, c.Timeout = true, 500*time.Millisecond
	if need.Size(false, true) { // nothing is measured, and the machine may be busy
		c.Timeout = 10 * time.Second
	}
	r.Await("answer at "+addr, 30*time.Second, func() (string, bool) {
		err := get(r.T.Context(), c, shopURL)
		return fmt.Sprint(err), err == nil
	})
}

// holder waits until an address is held by a node other than one, with a deputy if that is nil, and returns the node.
func (r *lan) holder(addr string, not *rig.Part) (p *rig.Part) {
	r.T.Helper()
	r.Await("holder of "+addr, time.Minute, func() (string, bool) {
		e, err := r.Edge(r.T.Context())
		for _, f := range e.Floating {
			info, err := r.Node(r.T.Context(), string(f.Holder))
			i := slices.IndexFunc(r.Nodes(), func(n *rig.Part) bool { return n.Name() == info.Node.Name })
			if err == nil && f.Addr == addr && f.State == api.FloatingHeld && r.Nodes()[i] != not && (not != nil || f.Deputy != "") {
				p = r.Nodes()[i]
			}
		}
		return fmt.Sprintf("%+v %v", e, err), p != nil
	})
	return p
}

// visit starts clients of the addresses: some keep their connections over HTTP/1 or HTTP/2, and some make new ones.
func (r *lan) visit(addrs ...string) *load {
	ctx, cancel := context.WithCancel(context.Background())
	l := &load{t: r.T, stop: cancel, slowest: map[string]time.Duration{}, excused: map[string]time.Time{}}
	for i := range 6 * len(addrs) {
		addr := addrs[i/6]
		c := r.browser(addr, 20*time.Second)
		tr := c.Transport.(*http.Transport)
		if tr.ForceAttemptHTTP2, tr.DisableKeepAlives = i%3 == 1, i%6 == 2; !tr.ForceAttemptHTTP2 {
			c.Transport = once{tr}
		}
		l.done.Go(func() {
			defer tr.CloseIdleConnections()
			l.client(ctx, addr, c, shopURL, pauseLeast)
		})
	}
	r.T.Cleanup(l.end)
	l.more(r.rack)
	return l
}

// once gives each request a body that cannot be sent again. Over HTTP/1, net/http would otherwise hide a broken
// connection by a retry.
type once struct{ http.RoundTripper }

func (o once) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Body, r.ContentLength = io.NopCloser(strings.NewReader("x")), 1
	return o.RoundTripper.RoundTrip(r)
}

// more waits for some more requests.
func (l *load) more(r *rack) {
	count := func() int {
		l.mu.Lock()
		defer l.mu.Unlock()
		return l.count
	}
	before := count()
	r.Await("requests", 30*time.Second, func() (string, bool) { return fmt.Sprint(count()), count() > before+100 })
}

func (r *lan) health(p *rig.Part) int {
	r.T.Helper()
	resp, err := r.browser(sixOf(p), 20*time.Second).Get("https://[" + sixOf(p) + "]/slipway/health")
	if err != nil {
		r.T.Fatal(err)
	}
	resp.Body.Close()
	return resp.StatusCode
}

func (r *lan) refused(want string, args ...string) {
	r.T.Helper()
	if out, code := r.Slipway(args...); code == 0 || !strings.Contains(out, want) {
		r.T.Errorf("slipway %q: exit code %d, want %q in: %s", args, code, want, out)
	}
}

func TestAddresses(t *testing.T) {
	need.Long(t)
	r := startLAN(t)
	const name = "*.apps." + bind.Zone
	names := bind.Start(t, r.Servers()[0].Host, "5353", "*.apps 5 A 198.51.100.9")
	records := func(nodes ...*rig.Part) {
		t.Helper()
		want := []string{"198.51.100.9/5"}
		for _, p := range nodes {
			want = append(want, p.Host.Addr().String()+"/5", sixOf(p)+"/5")
		}
		slices.Sort(want)
		r.Await(fmt.Sprint("records ", want), time.Minute, func() (string, bool) {
			return fmt.Sprint(names.Records(name)), slices.Equal(names.Records(name), want)
		})
	}
	but := func(not ...*rig.Part) []*rig.Part {
		return slices.DeleteFunc(slices.Clone(r.Nodes()), func(p *rig.Part) bool { return slices.Contains(not, p) })
	}

	r.refused("another machine has this address", "addresses", "add", r.Spares()[0].Host.Addr().String())
	r.refused("another machine has this address", "addresses", "add", sixOf(r.Spares()[0]))
	r.refused("none of its networks contains", "addresses", "add", "198.51.100.1")
	if e, err := r.Edge(t.Context()); err != nil || len(e.Floating) > 0 {
		t.Fatalf("refused addresses stay: %+v, %v", e, err)
	}
	r.Must("addresses", "add", r.v4)
	r.Must("addresses", "add", r.v6)
	variables := ""
	for variable, value := range names.Variables() {
		variables += variable + "=" + value + "\n"
	}
	r.In(variables).Must("certs", "dns", "set", "rfc2136")
	for _, p := range r.Nodes() {
		r.Must("nodes", "label", p.Name(), "public-ipv6="+sixOf(p))
	}
	t.Log(r.Must("addresses", "add", name, "--ttl", "5s"))
	records(r.Nodes()...)

	first := r.holder(r.v4, nil)
	r.drainUnderLoad(first)
	if records(but(first)...); r.health(first) != http.StatusServiceUnavailable {
		t.Error("a drained node is healthy")
	}
	r.Must("nodes", "uncordon", first.Name())
	if records(r.Nodes()...); r.health(first) != http.StatusOK {
		t.Error("a node that is back is not healthy")
	}

	hung := r.holder(r.v4, nil)
	resume := r.stopRouter(hung)
	r.holder(r.v4, hung)
	records(but(hung)...)
	resume()
	records(r.Nodes()...)

	dead := r.holder(r.v4, nil)
	r.loses(dead)
	r.through(r.v4)
	r.through(r.v6)
	records(but(dead)...)
	t.Log(r.Must("addresses"))

	// Without servers, the holder keeps the address for longer than its lease, and the deputy still takes over.
	last := r.holder(r.v4, nil)
	r.complete("shop", 3)
	l := r.visit(r.v4)
	r.loses(r.Servers()[0])
	for range 10 {
		l.more(r.rack)
	}
	if l.end(); len(l.failed) > 0 {
		t.Errorf("without servers: %v", l.failed)
	}
	r.loses(last)
	r.through(r.v4)
}

func (r *lan) loses(p *rig.Part) {
	r.T.Helper()
	if err := p.PowerOff(); err != nil {
		r.T.Fatal(err)
	}
}

// stopRouter makes the router of a node hang.
func (r *lan) stopRouter(p *rig.Part) (resume func()) {
	r.T.Helper()
	list, err := p.Processes()
	for _, one := range list {
		if len(one.Args) > 1 && one.Args[1] == "router" && syscall.Kill(one.PID, syscall.SIGSTOP) == nil {
			return func() { _ = syscall.Kill(one.PID, syscall.SIGCONT) } // the agent may have replaced it
		}
	}
	r.T.Fatalf("no router among %v: %v", list, err)
	return nil
}

// drainUnderLoad drains the holder of the addresses. No request fails, and a connection that is idle while the address
// moves still works afterwards, and holds up the drain.
func (r *lan) drainUnderLoad(p *rig.Part) {
	t, ctx := r.T, r.T.Context()
	l, idle := r.visit(r.v4, r.v6), r.browser(r.v4, 20*time.Second)
	idle.Transport = once{idle.Transport}
	if err := get(ctx, idle, shopURL); err != nil {
		t.Fatal(err)
	}
	// Its copy must not be on the node, or it would end with that.
	r.Must("nodes", "cordon", p.Name())
	r.deploy("chat", 1)
	socket, _, err := websocket.Dial(ctx, "https://chat."+rig.Domain+"/echo", &websocket.DialOptions{HTTPClient: r.browser(r.v4, 20*time.Second)})
	if err != nil {
		t.Fatal(err)
	}
	defer socket.CloseNow()
	if err := get(ctx, idle, shopURL); err != nil {
		t.Fatal(err)
	}
	r.Must("nodes", "drain", p.Name(), "--yes", "--no-wait")
	r.holder(r.v4, p)
	l.more(r.rack)
	if info, err := r.Node(ctx, p.Name()); err != nil || !strings.Contains(fmt.Sprint(info.Traffic), "open connections") {
		t.Errorf("the drain does not wait for connections: %v, %v", info.Traffic, err)
	}
	if err := get(ctx, idle, shopURL); err != nil {
		t.Errorf("a connection that was idle: %v", err)
	}
	if err = socket.Write(ctx, websocket.MessageText, []byte("hello")); err == nil {
		_, _, err = socket.Read(ctx)
	}
	if socket.CloseNow(); err != nil {
		t.Errorf("a WebSocket: %v", err)
	}
	t.Log(r.Must("nodes", "drain", p.Name()))
	if info, err := r.Node(ctx, p.Name()); err != nil || len(info.Traffic) > 0 {
		t.Errorf("after the drain: %v, %v", info.Traffic, err)
	}
	l.more(r.rack)
	if l.end(); len(l.failed) > 0 {
		t.Errorf("%d of %d requests failed in the drain: %v", len(l.failed), l.count, l.failed)
	}
	r.Must("apps", "delete", "chat", "--yes")
}

// TestBenchFloating measures what clients of a floating address notice of a loss of power, and of a drain.
func TestBenchFloating(t *testing.T) {
	report := bench.To(t, "SLIPWAY_BENCH_FLOATING")
	r := startLAN(t)
	r.Must("addresses", "add", r.v4)
	const rounds = 3
	var away, noticed []float64
	failed, requests := 0, 0
	for range rounds {
		p, l := r.holder(r.v4, nil), r.visit(r.v4)
		r.Must("nodes", "drain", p.Name(), "--yes")
		l.more(r.rack)
		l.end()
		failed, requests = failed+len(l.failed), requests+l.count
		r.Must("nodes", "uncordon", p.Name())
		r.whole("shop", 3)

		p = r.holder(r.v4, nil)
		began := time.Now()
		r.loses(p)
		r.through(r.v4)
		away = append(away, time.Since(began).Seconds())
		r.Await("node that is down", time.Minute, func() (string, bool) {
			info, err := r.Node(t.Context(), p.Name())
			if info.Node.Status == api.NodeDown {
				noticed = append(noticed, info.Node.Since.Sub(began).Seconds())
			}
			return fmt.Sprint(info.Node.Status, err), info.Node.Status == api.NodeDown
		})
		if err := p.PowerOn(); err != nil {
			t.Fatal(err)
		}
		r.whole("shop", 3)
	}
	report.Add("floating address: power loss to answer", slices.Max(away), "s", "until the node is down", slices.Max(noticed),
		fmt.Sprintf("the longest of %d, for a client that tries new connections; the aim is 5 s", rounds))
	report.Add("floating address: failed in drains", float64(failed), "requests", "all requests", float64(requests),
		"HTTP/1 and HTTP/2, on kept and on new connections")
}
