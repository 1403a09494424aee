package health

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"slipway/api"
	"slipway/e2e/ports"
)

// port returns the port of an address.
func port(t *testing.T, addr net.Addr) int {
	t.Helper()
	ap, err := netip.ParseAddrPort(addr.String())
	if err != nil {
		t.Fatal(err)
	}
	return int(ap.Port())
}

// probe runs the health check of a service once.
func probe(t *testing.T, spec *api.ServiceSpec) api.ProbeResult {
	t.Helper()
	list := checks(spec, Container{}, "127.0.0.1")
	if len(list) != 1 || list[0].kind != KindHealth {
		t.Fatalf("%d checks of %+v", len(list), spec)
	}
	return list[0].run(t.Context(), time.Now)
}

// serve starts an HTTP server on a free port, and returns a service with that port.
func serve(t *testing.T, h http.HandlerFunc) *api.ServiceSpec {
	t.Helper()
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	spec := web(port(t, s.Listener.Addr()))
	spec.Health.Timeout = time.Second
	return spec
}

func TestStatuses(t *testing.T) {
	for status, healthy := range map[int]bool{200: true, 204: true, 301: true, 399: true, 400: false, 401: false, 500: false, 503: false} {
		r := probe(t, serve(t, func(w http.ResponseWriter, r *http.Request) { w.WriteHeader(status) }))
		if (r.Error == "") != healthy || r.Status != status {
			t.Errorf("status %d: %+v", status, r)
		}
	}
}

// TestProbeGoesNowhereElse: no redirect, path or proxy setting makes a probe connect to another address.
func TestProbeGoesNowhereElse(t *testing.T) {
	var lured atomic.Int64
	lure := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { lured.Add(1) }))
	defer lure.Close()
	for _, location := range []string{lure.URL, "//" + lure.Listener.Addr().String() + "/", "file:///etc/passwd"} {
		r := probe(t, serve(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Location", location)
			w.WriteHeader(http.StatusFound)
		}))
		if r.Error != "" || r.Status != http.StatusFound {
			t.Errorf("redirect to %s: %+v", location, r)
		}
	}
	t.Setenv("HTTP_PROXY", lure.URL)
	spec := serve(t, func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.Host) })
	for path, ok := range map[string]bool{
		"@" + lure.Listener.Addr().String() + "/": false, lure.URL: false, "/a\r\nHost: evil": false, "health": false,
		"//" + lure.Listener.Addr().String() + "/": true, "/a b": true, "/x?y=1": true, "": true,
	} {
		spec.Health.Path = path
		if r := probe(t, spec); (r.Error == "") != ok {
			t.Errorf("path %q: %+v", path, r)
		}
	}
	if lured.Load() > 0 {
		t.Errorf("%d requests went to another address", lured.Load())
	}
}

// TestEndlessAnswers: a probe reads only a limited part of a response, and does not wait longer than its timeout.
func TestEndlessAnswers(t *testing.T) {
	var wrote atomic.Int64
	begin := time.Now()
	r := probe(t, serve(t, func(w http.ResponseWriter, r *http.Request) {
		for {
			n, err := w.Write(make([]byte, 64<<10))
			if wrote.Add(int64(n)); err != nil {
				return
			}
		}
	}))
	if r.Error != "" || wrote.Load() > 16<<20 {
		t.Errorf("endless body: %+v after %d bytes", r, wrote.Load())
	}
	r = probe(t, serve(t, func(w http.ResponseWriter, r *http.Request) {
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	}))
	if r.Error != "" || r.Status != 200 {
		t.Errorf("a body that never comes: %+v", r)
	}
	for name, more := range map[string]string{
		"head": "X-A: 1\r\n", "silence": "", "nonsense": "\x00\x01",
	} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		go func() {
			c, err := l.Accept()
			if err != nil {
				return
			}
			defer c.Close()
			io.WriteString(c, strings.Repeat("HTTP/1.1 200 OK\r\n", len(more)/4))
			for err == nil && more != "" {
				_, err = io.WriteString(c, strings.Repeat(more, 100))
			}
			io.Copy(io.Discard, c)
		}()
		spec := web(port(t, l.Addr()))
		spec.Health.Timeout = time.Second
		if r := probe(t, spec); r.Error == "" {
			t.Errorf("%s: %+v", name, r)
		}
	}
	if took := time.Since(begin); took > 10*time.Second {
		t.Errorf("five probes of at most a second took %s", took)
	}
}

// serveGRPC starts a gRPC server with what register adds, and returns a service with its port.
func serveGRPC(t *testing.T, register func(*grpc.Server)) *api.ServiceSpec {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := grpc.NewServer()
	register(s)
	go s.Serve(l)
	t.Cleanup(s.Stop)
	spec := web(port(t, l.Addr()))
	spec.Port.Scheme, spec.Health.Timeout = api.SchemeGRPC, time.Second
	return spec
}

// TestGRPC: a gRPC server says with the health protocol whether it is healthy. One without this protocol is healthy if
// it answers at all.
func TestGRPC(t *testing.T) {
	server := health.NewServer()
	spec := serveGRPC(t, func(s *grpc.Server) { grpc_health_v1.RegisterHealthServer(s, server) })
	for status, says := range map[grpc_health_v1.HealthCheckResponse_ServingStatus]string{
		grpc_health_v1.HealthCheckResponse_SERVING: "", grpc_health_v1.HealthCheckResponse_NOT_SERVING: "answered NOT_SERVING",
		grpc_health_v1.HealthCheckResponse_UNKNOWN: "answered UNKNOWN",
	} {
		server.SetServingStatus("", status)
		if r := probe(t, spec); r.Error != says || !strings.HasPrefix(r.Target, "grpc.health.v1.Health/Check at 127.0.0.1:") {
			t.Errorf("%s: %+v", status, r)
		}
	}
	if r := probe(t, serveGRPC(t, func(*grpc.Server) {})); r.Error != "" {
		t.Errorf("without the protocol: %+v", r)
	}
	nameless := serveGRPC(t, func(s *grpc.Server) { grpc_health_v1.RegisterHealthServer(s, nothing{}) })
	if r := probe(t, nameless); r.Error != "" {
		t.Errorf("one that knows its services by name only: %+v", r)
	}
	mute := serveGRPC(t, func(s *grpc.Server) { grpc_health_v1.RegisterHealthServer(s, silence{}) })
	if r := probe(t, mute); r.Error != "no answer within 1s" {
		t.Errorf("one that does not answer: %+v", r)
	}
	odd := serve(t, func(w http.ResponseWriter, r *http.Request) {})
	odd.Port.Scheme = api.SchemeGRPC
	if r := probe(t, odd); !strings.HasPrefix(r.Error, "no answer in gRPC: ") {
		t.Errorf("HTTP/1.1: %+v", r)
	}
	odd.Port.Number = 1
	if r := probe(t, odd); r.Error != "connection refused: nothing listens there" {
		t.Errorf("closed: %+v", r)
	}
}

// nothing is a health server that knows no service. silence is one that never answers.
type (
	nothing struct {
		grpc_health_v1.UnimplementedHealthServer
	}
	silence struct {
		grpc_health_v1.UnimplementedHealthServer
	}
)

func (nothing) Check(context.Context, *grpc_health_v1.HealthCheckRequest) (*grpc_health_v1.HealthCheckResponse, error) {
	return nil, status.Error(codes.NotFound, "unknown service")
}

func (silence) Check(ctx context.Context, _ *grpc_health_v1.HealthCheckRequest) (*grpc_health_v1.HealthCheckResponse, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

// TestConnect: with health.tcp, or a port with the scheme tcp, the check only opens a connection.
func TestConnect(t *testing.T) {
	l, err := net.Listen("tcp", ports.Addr(t))
	if err != nil {
		t.Fatal(err)
	}
	open := port(t, l.Addr())
	specs := map[string]*api.ServiceSpec{"health.tcp": web(open), "scheme tcp": web(open), "grpc with health.tcp": web(open), "udp with health.tcp": web(open)}
	specs["health.tcp"].Health.TCP = true
	specs["scheme tcp"].Port.Scheme = api.SchemeTCP
	specs["grpc with health.tcp"].Port.Scheme = api.SchemeGRPC
	specs["grpc with health.tcp"].Health.TCP = true
	specs["udp with health.tcp"].Port.Scheme = api.SchemeUDP
	specs["udp with health.tcp"].Health.TCP = true
	for name, spec := range specs {
		if r := probe(t, spec); r.Error != "" || !strings.HasPrefix(r.Target, "connect to ") {
			t.Errorf("%s: %+v", name, r)
		}
	}
	l.Close()
	for name, spec := range specs {
		if r := probe(t, spec); r.Error != "connection refused: nothing listens there" {
			t.Errorf("%s, closed: %+v", name, r)
		}
	}
}

func TestChecked(t *testing.T) {
	for name, c := range map[string]struct {
		edit    func(*api.ServiceSpec)
		checked bool
		target  string
	}{
		"a port":                     {func(*api.ServiceSpec) {}, true, "GET http://[fd00::1]:80/check"},
		"no port":                    {func(s *api.ServiceSpec) { s.Port.Number = 0 }, false, ""},
		"disabled":                   {func(s *api.ServiceSpec) { s.Health.Disabled = true }, false, ""},
		"https":                      {func(s *api.ServiceSpec) { s.Port.Scheme = api.SchemeHTTPS }, true, "GET https://[fd00::1]:80/check"},
		"udp":                        {func(s *api.ServiceSpec) { s.Port.Scheme = api.SchemeUDP }, false, ""},
		"udp with a port of its own": {func(s *api.ServiceSpec) { s.Port.Scheme, s.Health.Port = api.SchemeUDP, 9 }, true, "GET http://[fd00::1]:9/check"},
		"tcp with a port of its own": {func(s *api.ServiceSpec) { s.Port.Scheme, s.Health.Port = api.SchemeTCP, 9 }, true, "GET http://[fd00::1]:9/check"},
		"no port but a check's":      {func(s *api.ServiceSpec) { s.Port.Number, s.Health.Port = 0, 9 }, true, "GET http://[fd00::1]:9/check"},
	} {
		spec := web(80)
		c.edit(spec)
		if Checked(spec) != c.checked {
			t.Errorf("%s: checked is %v", name, !c.checked)
		}
		if list := checks(spec, Container{}, "fd00::1"); c.checked && (len(list) != 1 || list[0].target != c.target) {
			t.Errorf("%s: %+v, want %s", name, list, c.target)
		}
	}
}

// TestUncheckedIsHealthy: a process without a check is healthy at once, and is not probed.
func TestUncheckedIsHealthy(t *testing.T) {
	spec := web(0)
	ctx, cancel := context.WithCancel(t.Context())
	Watch(ctx, spec, Container{}, "127.0.0.1", time.Now(), func(r api.ProbeResult) { t.Errorf("probed: %+v", r) }, func(v Status) {
		if v.Health != api.HealthHealthy {
			t.Errorf("%+v", v)
		}
		cancel()
	})
	if ctx.Err() == nil {
		t.Error("nothing was reported")
	}
	cancel()
}

// TestProbesAskForAHostThatTheAppKnows: some apps answer only requests for certain hosts. The probe uses health.host,
// in HTTP and in gRPC. If an app refuses it over HTTP, the error says which host it was and how to set another.
func TestProbesAskForAHostThatTheAppKnows(t *testing.T) {
	spec := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Host != "shop.test" {
			w.WriteHeader(http.StatusBadRequest)
		}
	})
	spec.Liveness = &api.Probe{Path: "/", Timeout: time.Second}
	rpc := serveGRPC(t, func(s *grpc.Server) { grpc_health_v1.RegisterHealthServer(s, choosy{}) })
	for host, says := range map[string][2]string{
		"shop.test": {},
		"other.test": {
			"answered 400 Bad Request when asked for the host other.test; if it does not know that name, set health.host to one that it knows",
			"answered PermissionDenied: [other.test]",
		},
		"": {"answered 400 Bad Request", "answered PermissionDenied: [127.0.0.1:"},
	} {
		spec.Health.Host, rpc.Health.Host = host, host
		for _, c := range checks(spec, Container{}, "127.0.0.1") {
			if r := c.run(t.Context(), time.Now); r.Error != says[0] {
				t.Errorf("%s under %q: %+v", c.kind, host, r)
			}
		}
		if r := probe(t, rpc); !strings.HasPrefix(r.Error, says[1]) || (r.Error == "") != (says[1] == "") {
			t.Errorf("gRPC under %q: %+v", host, r)
		}
	}
}

// choosy is a health server that only answers requests for shop.test.
type choosy struct {
	grpc_health_v1.UnimplementedHealthServer
}

func (choosy) Check(ctx context.Context, _ *grpc_health_v1.HealthCheckRequest) (*grpc_health_v1.HealthCheckResponse, error) {
	md, _ := metadata.FromIncomingContext(ctx)
	if host := md.Get(":authority"); len(host) != 1 || host[0] != "shop.test" {
		return nil, status.Error(codes.PermissionDenied, fmt.Sprint(host))
	}
	return &grpc_health_v1.HealthCheckResponse{Status: grpc_health_v1.HealthCheckResponse_SERVING}, nil
}
