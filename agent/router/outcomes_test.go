package router

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"slipway/api"
)

// allNew returns a route on which all clients get the new release of a canary.
func allNew(addr string) api.Route {
	rt := routeTo(addr)
	rt.Canary = &api.RouteCanary{ID: api.CanaryID{Deployment: "D1", Service: "web"}, Share: 100, New: []api.ProcessID{process(addr)}}
	return rt
}

// tallied waits until the new release has these counts, and a time for each request that has ended.
func (g *rig) tallied(t *testing.T, requests, errors, abandoned, clientErrors, open uint64) {
	t.Helper()
	eventually(t, "the counts of the canary", func() (bool, string) {
		c, timed := g.router.Status().Canaries[0].New, uint64(0)
		for _, n := range c.Times {
			timed += n
		}
		return c.Requests == requests && c.Errors == errors && c.Abandoned == abandoned && c.ClientErrors == clientErrors &&
			c.Open == open && timed == requests, fmt.Sprintf("%+v", c)
	})
}

// measured waits until the metrics of the router have a value for a series of the service.
func (g *rig) measured(t *testing.T, name, labels, want string) {
	t.Helper()
	eventually(t, name, func() (bool, string) {
		b, err := g.client.Metrics(t.Context())
		seen := metricLine(string(b), "slipway_router_"+name+`{app="app",`+labels+"}")
		return seen == want, fmt.Sprintf("%s is %q, want %s; %v", labels, seen, want, err)
	})
}

// TestCanarySeesHangsAndRefusals: a request that hangs is open, and abandoned when its client leaves.
func TestCanarySeesHangsAndRefusals(t *testing.T) {
	t.Parallel()
	g := newRig(t)
	rt := allNew(backend(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/hang":
			<-r.Context().Done()
		case "/gone":
			http.NotFound(w, r)
		}
	}))
	rt.Timeout = deadline
	g.apply(rt)
	g.get("/")
	g.get("/gone")
	c, err := net.Dial("tcp", g.router.HTTPAddr())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	fmt.Fprint(c, "GET /hang HTTP/1.1\r\nHost: app.test\r\n\r\n")
	g.tallied(t, 2, 0, 0, 1, 1)
	c.Close()
	g.tallied(t, 3, 0, 1, 1, 0)
}

// TestCanaryTellsClientsApartByTheirCookie, although all have the same address.
func TestCanaryTellsClientsApartByTheirCookie(t *testing.T) {
	t.Parallel()
	g := newRig(t)
	g.apply(allNew(backend(t, http.NotFound)))
	for _, cookie := range []string{"", "", "", "loop", "loop", "loop", "loop"} {
		c, err := net.Dial("tcp", g.router.HTTPAddr())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		fmt.Fprintf(c, "GET / HTTP/1.1\r\nHost: app.test\r\nCookie: SLIPWAYCLIENT=%s\r\n\r\n", cookie)
	}
	g.tallied(t, 7, 0, 0, 7, 0)
	clients := g.router.Status().Canaries[0].New.Clients
	for _, c := range clients {
		if len(clients) == 1 && c == (api.CanaryClient{Requests: 4, ClientErrors: 4}) {
			return
		}
	}
	t.Errorf("the clients are %+v", clients)
}

// statuses ends each call with the status that the request names. A stream has a message first.
type statuses struct {
	grpc_health_v1.UnimplementedHealthServer
}

func (statuses) Check(_ context.Context, r *grpc_health_v1.HealthCheckRequest) (*grpc_health_v1.HealthCheckResponse, error) {
	return &grpc_health_v1.HealthCheckResponse{}, status.Error(map[string]codes.Code{"internal": codes.Internal, "missing": codes.NotFound}[r.GetService()], "as asked")
}

func (statuses) Watch(r *grpc_health_v1.HealthCheckRequest, stream grpc_health_v1.Health_WatchServer) error {
	if err := stream.Send(&grpc_health_v1.HealthCheckResponse{}); err != nil {
		return err
	}
	if r.GetService() == "endless" {
		<-stream.Context().Done()
	}
	return status.Error(codes.Unavailable, "as asked")
}

// TestStatusOfCalls: canaries and metrics have what became of a gRPC call, although HTTP says 200.
func TestStatusOfCalls(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	grpc_health_v1.RegisterHealthServer(server, statuses{})
	go server.Serve(l)
	t.Cleanup(server.Stop)
	g, rt := newRig(t), allNew(l.Addr().String())
	rt.Scheme = api.SchemeGRPC
	g.apply(rt)
	cc, err := grpc.NewClient("passthrough:///"+g.router.HTTPAddr(), grpc.WithAuthority("app.test"), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer cc.Close()
	client := grpc_health_v1.NewHealthClient(cc)
	for service, want := range map[string]codes.Code{"": codes.OK, "internal": codes.Internal, "missing": codes.NotFound} {
		if _, err := client.Check(t.Context(), &grpc_health_v1.HealthCheckRequest{Service: service}); status.Code(err) != want {
			t.Errorf("the client gets %v, want %s", err, want)
		}
	}
	g.tallied(t, 3, 1, 0, 1, 0)
	watch := func(ctx context.Context, service string) {
		stream, err := client.Watch(ctx, &grpc_health_v1.HealthCheckRequest{Service: service})
		if err == nil {
			_, err = stream.Recv()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	watch(t.Context(), "") // its status is in the trailers
	g.tallied(t, 4, 2, 0, 1, 0)
	enough, leave := context.WithCancel(t.Context())
	watch(enough, "endless")
	leave() // this is how clients end streams
	g.tallied(t, 5, 2, 0, 1, 0)
	watch(t.Context(), "endless")
	server.Stop()
	g.tallied(t, 6, 3, 0, 1, 0)
	g.measured(t, "responses_cut_total", `service="web"`, "1")
	for code, name := range map[string]string{"500": "INTERNAL", "404": "NOT_FOUND", "503": "UNAVAILABLE"} {
		g.measured(t, "requests_total", `code="`+code+`",service="web"`, "1")
		g.measured(t, "grpc_calls_total", `service="web",status="`+name+`"`, "1")
	}
}

// TestRefusedRequestsAreNoLoad: what the router answers by a rule of the service neither scales it, nor keeps it awake,
// nor makes it look fast.
func TestRefusedRequestsAreNoLoad(t *testing.T) {
	t.Parallel()
	up := backend(t, func(http.ResponseWriter, *http.Request) {})
	for status, c := range map[int]struct {
		rule     func(*api.Route)
		admitted uint64
	}{
		403: {func(rt *api.Route) { rt.Whitelist = []string{"192.0.2.0/24"} }, 0},
		429: {func(rt *api.Route) { rt.HTTP = &api.HTTP{RateEvery: time.Hour, RateBurst: 2} }, 2},
		401: {func(rt *api.Route) { rt.HTTP = &api.HTTP{Logins: []api.Login{{User: "anna"}}} }, 0},
		413: {func(rt *api.Route) { rt.HTTP = &api.HTTP{BodyMax: 1} }, 0},
		302: {func(rt *api.Route) {
			rt.Hosts, rt.Redirects = []string{"new.test"}, []api.Redirect{{From: "app.test", To: "new.test", Status: 302}}
		}, 0},
	} {
		g, rt := newRig(t), sleeper(up)
		c.rule(&rt)
		g.apply(rt)
		for i := range uint64(5) {
			if resp, _ := g.do("POST", "/", strings.NewReader("body")); resp.StatusCode != status && i >= c.admitted {
				t.Fatalf("status %d, want %d", resp.StatusCode, status)
			}
		}
		g.measured(t, "refused_total", `service="web"`, fmt.Sprint(5-c.admitted))
		g.measured(t, "request_seconds_count", `service="web"`, fmt.Sprint(c.admitted))
		if s := g.router.Status().Services[0]; s.Requests != c.admitted || s.Open != 0 {
			t.Errorf("with the status %d, the load is %+v", status, s)
		}
	}
}

// TestCountingAllocatesNothing: neither with a canary, nor for a gRPC call.
func TestCountingAllocatesNothing(t *testing.T) { // not parallel, or it would count what other tests allocate
	rt := allNew("127.0.0.1:1")
	g := newRig(t)
	g.apply(rt)
	f := &proxyRequest{router: g.router, route: g.router.table.Load().Find("app.test"), admitted: true, r: &http.Request{}}
	f.counter = f.route.Split.Counter(rt.Targets[0].Process)
	call := &grpcCall{proxyRequest: f, response: &http.Response{
		Header: http.Header{"Content-Type": {"application/grpc"}}, Trailer: http.Header{"Grpc-Status": {"13"}},
		StatusCode: http.StatusOK,
	}}
	if n := testing.AllocsPerRun(1000, func() {
		f.status = http.StatusOK
		f.counter.Begin()
		call.ended(io.EOF)
		g.router.record(f, time.Now())
	}); n != 0 || f.status != http.StatusInternalServerError {
		t.Errorf("%g allocations, status %d", n, f.status)
	}
}
