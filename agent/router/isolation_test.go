package router

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/internal/durable"
	"slipway/internal/isolation"
)

// closeTo writes the table of a policy.
func closeTo(t *testing.T, file string, apps map[api.AppName]isolation.App) {
	writeTable(t, file, isolation.Table{Network: netip.MustParsePrefix("10.88.0.0/16"), SubnetBits: 24, Policy: isolation.Policy{Apps: apps}})
}

func writeTable(t *testing.T, file string, table isolation.Table) {
	doc, _ := json.Marshal(table)
	if err := durable.WriteFile(file, doc); err != nil {
		t.Fatal(err)
	}
}

func TestForwardAuthDoesNotCallAClosedService(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "isolation")
	g := newRig(t, func(c *Config) { c.IsolationFile = file })
	rt, _ := guarded(t, backend(t, func(http.ResponseWriter, *http.Request) {}))
	rt.Verifier.Key.App = "login"
	g.apply(rt)
	for want, allow := range map[int][]api.AppName{http.StatusOK: {rt.Key.App}, http.StatusServiceUnavailable: nil} {
		closeTo(t, file, map[api.AppName]isolation.App{"login": {Allow: map[api.ServiceName][]api.AppName{"auth": allow}}})
		if resp, _ := g.get("/"); resp.StatusCode != want {
			t.Errorf("with allow %v: %s", allow, resp.Status)
		}
	}
}

// onLoopback returns a table in which the address 127.0.0.2 is that of a process.
func onLoopback(process api.ServiceKey, apps map[api.AppName]isolation.App) isolation.Table {
	return isolation.Table{Network: netip.MustParsePrefix("127.0.0.0/16"), SubnetBits: 24,
		Policy:    isolation.Policy{ByDefault: true, Apps: apps},
		Processes: map[api.ServiceKey][]netip.Addr{process: {netip.MustParseAddr("127.0.0.2")}}}
}

func TestAProcessAmongTrustedProxiesDoesNotPassAWhitelist(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "isolation")
	g := newRig(t, trustProxies("127.0.0.0/8"), func(c *Config) { c.IsolationFile = file })
	rt := routeTo(backend(t, func(http.ResponseWriter, *http.Request) {}))
	rt.Whitelist = []string{"192.0.2.0/24"}
	writeTable(t, file, onLoopback(api.ServiceKey{App: "tunnel", Service: "web"}, nil))
	g.apply(rt)
	for want, allow := range map[string][]api.AppName{"200": {"tunnel"}, "403": nil} {
		writeTable(t, file, onLoopback(api.ServiceKey{App: "tunnel", Service: "web"},
			map[api.AppName]isolation.App{rt.Key.App: {Allowances: map[api.ServiceName][]api.AppName{rt.Key.Service: allow}}}))
		for _, request := range []string{
			"GET / HTTP/1.0\r\nHost: app.test\r\nX-Forwarded-For: 192.0.2.1\r\n\r\n",
			"PROXY TCP4 192.0.2.1 192.0.2.2 1000 80\r\nGET / HTTP/1.0\r\nHost: app.test\r\n\r\n",
		} {
			c, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}).Dial("tcp", g.router.HTTPAddr())
			if err != nil {
				t.Fatal(err)
			}
			c.SetDeadline(time.Now().Add(deadline))
			io.WriteString(c, request)
			answer, _ := io.ReadAll(c)
			c.Close()
			if status, _, _ := strings.Cut(string(answer), "\r\n"); !strings.Contains(status, want) {
				t.Errorf("with the allowances %v, %q gets %q", allow, request, status)
			}
		}
	}
}

func TestForwardAuthReachesOnlyDeclaredPorts(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.2:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go http.Serve(l, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	port, auth := uint16(l.Addr().(*net.TCPAddr).Port), api.ServiceKey{App: "login", Service: "auth"}
	byName, _ := guarded(t, l.Addr().String())
	byName.Verifier.Key = auth
	byAddress, _ := guarded(t)
	byAddress.Verifier, byAddress.HTTP.ForwardAuth.URL = nil, "http://"+l.Addr().String()+"/verify"
	for _, rt := range []api.Route{byName, byAddress} {
		file := filepath.Join(t.TempDir(), "isolation")
		g := newRig(t, func(c *Config) { c.IsolationFile = file })
		g.apply(rt)
		for _, declared := range []uint16{port, port + 1} { // the second time, the router has an open connection
			writeTable(t, file, onLoopback(auth, map[api.AppName]isolation.App{auth.App: {
				Services: map[api.ServiceName]isolation.Service{auth.Service: {Ports: []isolation.Port{{Number: declared}}}}}}))
			if resp, _ := g.get("/"); (resp.StatusCode == http.StatusOK) != (declared == port) {
				t.Errorf("%s, with port %d declared: %s", rt.HTTP.ForwardAuth.URL, declared, resp.Status)
			}
		}
	}
}
