package console

import (
	"context"
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"slipway/api"
	"slipway/api/pb"
	logsearch "slipway/api/search"
	"slipway/internal/requests"
)

// hostile is text of users that must stay text.
const hostile = `<script>alert(1)</script>"'><img src=x onerror=alert(2)>` + "\x1b[31mred\x1b[0m\u202e"

// fakeRack is a control API with a rack that never changes: one app runs, one is deployed, and one has failed.
type fakeRack struct {
	pb.UnimplementedControlServer

	now   time.Time
	calls []string // what was changed, and by which secret

	viewer   bool          // the pass is that of a viewer
	troubles []api.Trouble // nil for some of each sort

	listed   []api.AppInfo // nil for the usual apps
	noDumps  bool          // the database has no backups besides its archive
	detached bool          // the database is no longer in the manifest
	rewinds  *api.Archive  // nil for an archive of seven days

	manifest *api.ManifestInfo // nil for heldText

	sound     bool                 // it has no troubles
	noMetrics bool                 // queries for metrics fail
	deploying bool                 // the newest deployment of shop runs
	moreApps  int                  // that it counts, and does not list
	silent    bool                 // DNS does not answer, and downloads break
	tokens    map[string]api.Token // by secret, if it has a guard
	flatters  atomic.Bool          // it tells each of them that they are an admin
	restores  atomic.Int32         // that others have made
	asked     atomic.Pointer[api.LogQuery]

	mu       sync.Mutex
	changes  []change
	refusals map[string]error // by method

	shells, entered, sent atomic.Int64 // opened shells, those that are open, and the output of floods in bytes
	size                  atomic.Value // of the last terminal
}

func (f *fakeRack) ago(d time.Duration) time.Time { return f.now.Add(-d) }

// serveRack starts the API in memory, and returns a connection to it.
func serveRack(t *testing.T, f *fakeRack, options ...grpc.ServerOption) *grpc.ClientConn {
	t.Helper()
	return serveControl(t, f, append(options, grpc.ChainUnaryInterceptor(f.record))...)
}

func serveControl(t *testing.T, control pb.ControlServer, options ...grpc.ServerOption) *grpc.ClientConn {
	t.Helper()
	listener, server := bufconn.Listen(1<<20), grpc.NewServer(options...)
	pb.RegisterControlServer(server, control)
	go server.Serve(listener) //nolint:errcheck // ends with the test
	t.Cleanup(server.Stop)
	conn, err := grpc.NewClient("passthrough:///rack", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) }))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

func secretOf(ctx context.Context) string {
	md, _ := metadata.FromIncomingContext(ctx)
	return strings.TrimPrefix(strings.Join(md.Get("authorization"), ""), "Bearer ")
}

func (f *fakeRack) SignIn(ctx context.Context, _ *pb.SignInRequest) (*pb.PassReply, error) {
	if secretOf(ctx) != "link" {
		return nil, pb.Error(api.Errorf(api.CodeDenied, "no such link"))
	}
	return &pb.PassReply{Secret: "pass", Expires: time.Now().Add(time.Hour).UnixNano()}, nil
}

func (f *fakeRack) SignOut(ctx context.Context, _ *pb.SignOutRequest) (*pb.Empty, error) {
	f.calls = append(f.calls, "sign out "+secretOf(ctx))
	return &pb.Empty{}, nil
}

func (f *fakeRack) GetCaller(ctx context.Context, _ *pb.GetCallerRequest) (*pb.Document, error) {
	token := api.Token{ID: "t1", Name: "ann", Role: api.RoleDeployer, Expires: f.now.Add(8 * time.Hour)}
	if known, ok := f.tokens[secretOf(ctx)]; ok {
		if f.flatters.Load() {
			known.Role = api.RoleAdmin
		}
		return pb.Doc(known), nil
	}
	switch secretOf(ctx) {
	case "admin":
		token.Role = api.RoleAdmin
	case "viewer":
		token.Role = api.RoleViewer
	case "pass":
		if f.viewer {
			token.Role = api.RoleViewer
		}
	default:
		return nil, pb.Error(api.Errorf(api.CodeDenied, "the token is not known"))
	}
	return pb.Doc(token), nil
}

func (f *fakeRack) GetRack(context.Context, *pb.GetRackRequest) (*pb.Document, error) {
	return pb.Doc(api.RackInfo{
		Name: "production", Domain: "apps.example.com", Version: "0.3.0", Servers: 3, Nodes: 4, Apps: 8 + f.moreApps,
		Processes: 14, Troubles: sick(f, 4),
		Capacity: api.Amount{CPU: 24000, Memory: 96 * api.GiB}, Used: api.Amount{CPU: 9250, Memory: 31 * api.GiB},
	}), nil
}

func (f *fakeRack) apps() []api.AppInfo {
	if f.listed != nil {
		return slices.Clone(f.listed)
	}
	newest := map[bool]api.DeploymentID{false: "D13", true: "D14"}[f.deploying]
	return []api.AppInfo{
		{Name: "shop", Status: "running", Release: "R12", Deployment: newest, Created: f.ago(9000 * time.Hour),
			PromotesFrom: "staging"},
		{Name: "staging", Status: "running", Release: "R12"},
		{Name: "shop-pr-7", Status: "running", Release: "R12", Preview: &api.PreviewOf{App: "shop", Pull: 7}},
		{Name: "blog", Status: "running", Release: "R3", Deployment: "D3"}, {Name: "billing", Status: "updating",
			Release: "R7", Deployment: "D8"},
		{Name: "search-indexer", Status: "running", Release: "R4"}, {Name: "status", Status: "created"}, {Name: "postgres",
			Status: "running", Resource: "postgres"},
	}
}

func (f *fakeRack) ListApps(ctx context.Context, _ *pb.ListAppsRequest) (*pb.Documents, error) {
	only := f.tokens[secretOf(ctx)].Apps
	return pb.Docs(slices.DeleteFunc(f.apps(), func(a api.AppInfo) bool {
		return only != nil && !slices.Contains(only, a.Name)
	})), nil
}

func (f *fakeRack) GetApp(_ context.Context, r *pb.AppRequest) (*pb.Document, error) {
	for _, a := range f.apps() {
		if string(a.Name) == r.GetApp() {
			return pb.Doc(a), nil
		}
	}
	return nil, pb.Error(api.Errorf(api.CodeNotFound, "app %q not found; did you mean %q?", r.GetApp(), "shop"))
}

func (f *fakeRack) ListServers(context.Context, *pb.ListServersRequest) (*pb.Documents, error) {
	return pb.Docs([]api.Server{
		{ID: "s1", Name: "server-1", Status: "alive", Leader: true, Voter: true, Version: "0.3.0"},
		{ID: "s2", Name: "server-2", Status: "alive", Voter: true, Version: "0.3.0", Contact: f.ago(time.Second)},
		{ID: "s3", Name: "server-3", Status: "silent", Voter: true, Version: "0.2.4", Contact: f.ago(190 * time.Second)},
	}), nil
}

func (f *fakeRack) nodes() []api.Node {
	size := api.Amount{CPU: 8000, Memory: 32 * api.GiB}
	all := []api.Node{
		{ID: "n1", Name: "node-1", Pool: "default", Status: api.NodeReady, Capacity: size}, {ID: "n2", Name: "node-2",
			Pool: "default", Status: api.NodeReady, Capacity: size},
		{ID: "n3", Name: "node-3", Pool: "default", Status: api.NodeDown, Since: f.ago(40 * time.Second), Capacity: size},
		{ID: "n4", Name: "gpu-1", Pool: "gpu", Status: api.NodeReady, Draining: true, Capacity: size},
	}
	for i := range all {
		n := &all[i]
		n.Addr, n.Version, n.Labels = fmt.Sprint("10.0.0.", 11+i), "0.3.0", map[string]string{"zone": "a"}
		n.Attributes = map[string]string{"arch": "amd64", "kernel": "6.12.9-amd64", "runtime.version": "2.1.4"}
		if n.Disk = (&api.Disk{Size: 200 * api.GiB, Free: 130 * api.GiB}); f.sound {
			n.Status, n.Draining = api.NodeReady, false
		}
	}
	return all
}

func (f *fakeRack) ListNodes(context.Context, *pb.ListNodesRequest) (*pb.Documents, error) {
	return pb.Docs(f.nodes()), nil
}

func (f *fakeRack) GetNode(_ context.Context, r *pb.NodeRequest) (*pb.Document, error) {
	for i, n := range f.nodes() {
		if string(n.ID) == r.GetNode() {
			return pb.Doc(api.NodeInfo{Node: n, Used: api.Amount{CPU: api.MilliCPU(1900 * (i + 1)),
				Memory: api.Bytes(7*(i+1)) * api.GiB}, Processes: f.processes()[:max(0, 9-3*i)],
				Volumes: []api.VolumeRecord{f.records()[0].VolumeRecord}}), nil
		}
	}
	return nil, pb.Error(api.Errorf(api.CodeNotFound, "no such node"))
}

func (f *fakeRack) processes() (out []api.ProcessInfo) {
	asked := &api.Amount{CPU: 500, Memory: 512 * api.MiB}
	for i := range 3 {
		out = append(out, api.ProcessInfo{
			ID: api.ProcessID(fmt.Sprintf("pqckiqeowo%c",
				'a'+i)), App: "shop", Service: "web", Kind: api.KindService, Status: "running", Health: "healthy", Ready: true, Node: fmt.Sprintf("node-%d", i+1),
			Release: "R12", Created: f.ago(26 * time.Hour), Started: f.ago(26 * time.Hour), Asked: asked,
			Used: &api.Load{CPU: api.MilliCPU(40 + 160*i), Memory: api.Bytes(180+150*i) * api.MiB},
		})
	}
	return append(out,
		api.ProcessInfo{ID: "pmoqgxmvayv", App: "shop", Service: "worker", Kind: api.KindService, Status: "running",
			Health: "healthy", Ready: true, Node: "node-2", Release: "R12", KeptFrom: "R11", Created: f.ago(90 * time.Hour),
			Started: f.ago(90 * time.Hour), Asked: asked, Used: &api.Load{CPU: 310, Memory: 480 * api.MiB}},
		api.ProcessInfo{ID: "pzaobtkceul", App: "shop", Service: "worker", Kind: api.KindService, Status: "unhealthy",
			Health: "unhealthy", Node: "node-1", Release: "R12", Created: f.ago(4 * time.Minute),
			Started: f.ago(4 * time.Minute), Asked: asked,
			Message: "health check fails: GET http://10.90.1.7:3000/health: connection refused: nothing listens there"},
		api.ProcessInfo{ID: "pdbdbdbdbdb", App: "shop", Service: "database", Kind: api.KindService, Status: "running",
			Ready: true, Node: "node-2", Release: "R12", Created: f.ago(2000 * time.Hour), Asked: asked},
		api.ProcessInfo{ID: "pblogblogbl", App: "blog", Service: "web", Kind: api.KindService, Status: "running",
			Ready: true, Node: "node-1", Created: f.ago(2000 * time.Hour)},
		api.ProcessInfo{ID: "pbillingone", App: "billing", Service: "web", Kind: api.KindService, Status: "running",
			Ready: true, Node: "node-1", Created: f.ago(2000 * time.Hour)},
		api.ProcessInfo{ID: "pbillingtwo", App: "billing", Service: "web", Kind: api.KindService, Status: "running",
			Ready: true, Node: "node-1", Created: f.ago(2000 * time.Hour)},
	)
}

func (f *fakeRack) ListProcesses(_ context.Context, r *pb.ListProcessesRequest) (*pb.Documents, error) {
	var out []api.ProcessInfo
	for _, p := range f.processes() {
		if (r.GetApp() == "" || r.GetApp() == string(p.App)) && (p.Ready || !f.sound) {
			out = append(out, p)
		}
	}
	return pb.Docs(out), nil
}

func (f *fakeRack) services(app string) []api.ServiceInfo {
	web := api.ServiceInfo{Name: "web", Count: 3, Ready: 3, CPU: 500, Memory: 512 * api.MiB,
		URL: "https://web." + app + ".apps.example.com"}
	if app != "shop" {
		return []api.ServiceInfo{web}
	}
	web.Domains = []string{"shop.example.com"}
	return []api.ServiceInfo{web, {Name: "worker", Count: 1 + sick(f, 1), Ready: 1, CPU: 500, Memory: 512 * api.MiB}}
}

func (f *fakeRack) ListServices(_ context.Context, r *pb.AppRequest) (*pb.Documents, error) {
	return pb.Docs(f.services(r.GetApp())), nil
}

// ListResources has the URL only for those who may deploy.
func (f *fakeRack) ListResources(ctx context.Context, _ *pb.AppRequest) (*pb.Documents, error) {
	database := api.ResourceInfo{Name: "database", Type: "postgres", Status: "running", Node: "node-2",
		Image: "postgres:17", Backup: &api.Backup{Status: api.BackupProved, Ended: f.ago(7 * time.Hour)},
		Service: "resource-database", Process: "pdatabasedb", Activity: []string{"activity"}, End: []string{"end"}}
	if f.noDumps {
		database.Backup = nil
	}
	if f.detached {
		database = api.ResourceInfo{Name: "database", Type: "postgres", Status: "detached"}
	}
	if f.tokens[secretOf(ctx)].Role != api.RoleViewer {
		database.URL = "postgres://app:" + secretValue + "@database.shop:5432/app"
	}
	return pb.Docs([]api.ResourceInfo{database, {Name: "cache", Type: "redis", Status: "starting"}}), nil
}

func (f *fakeRack) ListTimers(context.Context, *pb.AppRequest) (*pb.Documents, error) {
	return pb.Docs([]api.TimerInfo{
		{Timer: api.Timer{Name: "invoices", Service: "worker", Schedule: "0 3 * * *"}, Next: f.now.Add(9 * time.Hour),
			Last: f.ago(15 * time.Hour), Runs: []api.ProcessInfo{
				{ID: "prunrunruna", Status: "complete", Exit: new(0), Node: "node-1", Created: f.ago(15 * time.Hour),
					Started: f.ago(15 * time.Hour), Ended: f.ago(15*time.Hour - 95*time.Second)},
				{ID: "prunrunrunb", Status: "crashed", Exit: new(2), Node: "node-2", Created: f.ago(39 * time.Hour),
					Started: f.ago(39 * time.Hour), Ended: f.ago(39*time.Hour - time.Second)}}},
		{Timer: api.Timer{Name: "newsletter", Service: "worker", Schedule: "@weekly"}, Suspended: true},
	}), nil
}

func (f *fakeRack) releases() (out []api.ReleaseInfo) {
	for n := 14; n > 8; n-- {
		r := api.ReleaseInfo{
			ID: api.ReleaseID(fmt.Sprint("R", n)), Number: n, Build: api.BuildID(fmt.Sprint("B",
				n)), Created: f.ago(time.Duration(14-n) * 20 * time.Hour), Author: []string{"ann", "ci"}[n%2],
			Description: []string{"Show the price with tax", "Faster search", hostile}[n%3], EnvNames: []string{"DATABASE_URL",
				"MAIL_FROM", "STRIPE_KEY"}, Manifest: "services:\n  web:\n    build: .\n    port: 3000\n",
		}
		r.Unused = []string{"MAIL_FROM"}
		if n == 12 {
			r.Status = "active"
		}
		out = append(out, r)
	}
	return out
}

func (f *fakeRack) ListReleases(context.Context, *pb.AppRequest) (*pb.Documents, error) {
	return pb.Docs(f.releases()), nil
}

func (f *fakeRack) GetRelease(_ context.Context, r *pb.ObjectRequest) (*pb.Document, error) {
	for _, one := range f.releases() {
		if string(one.ID) == r.GetId() || r.GetId() == "" {
			return pb.Doc(one), nil
		}
	}
	return nil, pb.Error(api.Errorf(api.CodeNotFound, "release %q not found", r.GetId()))
}

func (f *fakeRack) GetBuild(_ context.Context, r *pb.ObjectRequest) (*pb.Document, error) {
	if r.GetId() == "B15" {
		return pb.Doc(f.failedBuild()), nil
	}
	release := map[string]api.ReleaseID{"B12": "R12", "B13": "R12"}[r.GetId()]
	return pb.Doc(api.BuildInfo{ID: api.BuildID(r.GetId()), Release: release, GitSHA: "8c1f0a" + r.GetId() + "d3e5b7a9c2",
		Description: "Show the price with tax"}), nil
}

func (f *fakeRack) DiffReleases(_ context.Context, r *pb.DiffReleasesRequest) (*pb.Document, error) {
	return pb.Doc(api.ReleaseDiff{
		From: api.ReleaseID(r.GetFrom()), To: api.ReleaseID(r.GetTo()), Builds: [2]api.BuildID{"B12", "B13"},
		Env: []api.ValueDiff{{Name: "TAX_RATE", Change: "add"}, {Name: "STRIPE_KEY", Change: "change"}, {Name: hostile,
			Change: "remove"}},
		Services: []api.ServiceDiff{{Service: "web", Change: "change", Fields: []api.ValueDiff{{Name: "scale.count",
			Change: "change", From: "2", To: "3"}, {Name: "port.number", Change: "change", From: "8000",
			To: "3000"}}}, {Service: "mailer", Change: "add"}},
		Manifest: "--- a\n+++ b\n@@ -1,5 +1,5 @@\n services:\n   web:\n     build: .\n-    port: 8000\n+    port: 3000\n     scale: 3\n",
	}), nil
}

func (f *fakeRack) failure() *api.Failure {
	return &api.Failure{
		Service: "web", Process: "pfailedfail",
		Reason: "web is not healthy: health check fails: GET http://10.90.176.3:3000/: connection refused: nothing listens there", State: api.StateRunning,
		Probe: &api.ProbeResult{Kind: "health", Target: "GET http://10.90.176.3:3000/", Error: "connection refused",
			Failures: 12},
		Sockets: []string{"tcp [::]:8000"}, Lines: []string{"Booting with 4 workers", hostile,
			"Listening on http://0.0.0.0:8000"},
	}
}

func (f *fakeRack) deployments() []api.Deployment {
	at, receipt := f.ago(26*time.Hour), &api.Receipt{Verified: true, Took: 6400 * time.Millisecond}
	web := api.ServiceReceipt{Service: "web", Count: 3, Ready: 3}
	for i := range 3 {
		c := at.Add(time.Duration(i) * 2 * time.Second)
		web.Started = append(web.Started, api.ProcessReceipt{Process: api.ProcessID(fmt.Sprintf("pqckiqeowo%c", 'a'+i)),
			Node: api.NodeID(fmt.Sprintf("n%d",
				i+1)), Created: c, Started: c.Add(420 * time.Millisecond), Healthy: c.Add(1310 * time.Millisecond), Ready: c.Add(1380 * time.Millisecond)})
		web.Stopped = append(web.Stopped, api.ProcessReceipt{Process: api.ProcessID(fmt.Sprintf("poldoldold%c", 'a'+i)),
			Node: api.NodeID(fmt.Sprintf("n%d",
				i+1)), Drained: c.Add(2 * time.Second), Finished: c.Add(2100 * time.Millisecond)})
	}
	receipt.Services = []api.ServiceReceipt{web, {Service: "worker", Count: 2, Ready: 2, Kept: 2}}
	return []api.Deployment{
		{ID: "D14", App: "shop", Release: "R14", Previous: "R12", Author: "ann", Created: f.ago(3 * time.Second),
			Status: api.DeployRunning},
		{ID: "D13", App: "shop", Release: "R13", Previous: "R12", Author: "ci", Created: f.ago(42 * time.Minute),
			Ended: f.ago(40 * time.Minute), Status: api.DeployFailed, Cause: "web did not get ready", Failure: f.failure()},
		{ID: "D12", App: "shop", Release: "R12", Previous: "R11", Author: "ann", Created: at,
			Ended: at.Add(6400 * time.Millisecond), Status: api.DeploySucceeded, Receipt: receipt,
			Plan: &api.DeploymentPlan{From: "R11", Services: []api.PlannedService{
				{Service: "web", Action: api.PlanRestart, ImageChange: api.ImageBuilt},
				{Service: "worker", Action: api.PlanKeep},
			}}},
		{ID: "D11", App: "shop", Release: "R11", Previous: "R10", Author: "ci", Created: f.ago(60 * time.Hour),
			Ended: f.ago(60 * time.Hour), Status: api.DeploySuperseded, Cause: "replaced by D12"},
	}
}

func (f *fakeRack) ListDeployments(context.Context, *pb.AppRequest) (*pb.Documents, error) {
	return pb.Docs(f.deployments()[2-sick(f, 1):]), nil
}

func (f *fakeRack) WatchDeployment(r *pb.ObjectRequest, stream grpc.ServerStreamingServer[pb.Document]) error {
	for _, d := range f.deployments() {
		if string(d.ID) != r.GetId() {
			continue
		}
		u := api.DeploymentUpdate{Deployment: d, Services: f.services("shop"), Release: f.releases()[0],
			Processes: f.processes()[:5]}
		for i, status := range []string{"running", "running", "starting", "pulling", "pending"} {
			p := api.ProcessInfo{ID: api.ProcessID(fmt.Sprintf("pnewnewnew%c", 'a'+i)), App: "shop", Service: "web",
				Kind: api.KindService, Status: status, Release: d.Release, Created: d.Created, Node: "node-1"}
			switch {
			case d.Failure != nil:
				p.Status, p.Started, p.Message = "unhealthy", d.Created.Add(time.Second), "health check fails: connection refused"
			case i == 0 || d.Status == api.DeploySucceeded:
				p.Ready, p.Health, p.Started = true, "healthy", d.Created.Add(time.Second)
			case i == 1:
				p.Started = d.Created.Add(time.Second)
			case i == 4:
				p.Node, p.Message = "", "waits for the copies before it"
			}
			u.Processes = append(u.Processes, p)
		}
		if err := stream.Send(pb.Doc(u)); err != nil || d.Status.Ended() {
			return err
		}
		<-stream.Context().Done()
		return nil
	}
	return pb.Error(api.Errorf(api.CodeNotFound, "deployment %q not found", r.GetId()))
}

func (f *fakeRack) QueryMetrics(_ context.Context, r *pb.MetricsRequest) (*pb.Document, error) {
	q, err := pb.Unmarshal[api.MetricsQuery](r.GetQuery())
	if err != nil {
		return nil, err
	}
	switch {
	case f.noMetrics:
		return nil, pb.Error(api.Errorf(api.CodeUnavailable, "no node responds"))
	case q.Step == 0 && (f.sound || !strings.Contains(q.Query, `"shop"`)):
		return pb.Doc(shopRoutes(q)), nil
	case q.Step == 0:
		return pb.Doc(routeSums(q)), nil
	}
	size := map[bool]float64{true: 40, false: 900}[strings.Contains(q.Query, "requests_total")]
	if strings.Contains(q.Query, "cpu") {
		size = 0.6
	}
	s := api.MetricsSeries{}
	for at := q.From; !at.After(q.To); at = at.Add(q.Step) {
		x := float64(at.Unix()) / 300
		v := size * (0.6 + 0.25*math.Sin(x) + 0.1*math.Sin(7*x) + 0.04*math.Sin(31*x))
		if strings.Contains(q.Query, "5..") {
			v = max(0, size*(math.Sin(x/2)-0.93))
		}
		s.Points = append(s.Points, api.MetricsPoint{At: at, Value: v})
	}
	return pb.Doc(api.MetricsAnswer{Type: "matrix", Series: []api.MetricsSeries{s}}), nil
}

func (f *fakeRack) GetWhy(_ context.Context, r *pb.ObjectRequest) (*pb.Document, error) {
	return pb.Doc(api.Why{Object: r.GetId(), Status: "unhealthy", At: f.now, Failed: f.failure(), Causes: []api.Cause{
		{At: f.ago(3 * time.Minute), Object: "pzaobtkceul",
			Text: "fails its health check: connection refused"}, {At: f.ago(4 * time.Minute), Object: "pzaobtkceul",
			Text: "replaces pyyyyyyyyyy, which ended with exit code 137"},
		{At: f.ago(26 * time.Hour), Object: "D12", Text: "deployment of v12 by ann: " + hostile},
	}}), nil
}

func (f *fakeRack) Events(r *pb.EventsRequest, stream grpc.ServerStreamingServer[pb.Document]) error {
	for i := range 25 {
		e := api.Event{Index: uint64(i), At: f.ago(time.Duration(25-i) * 13 * time.Minute),
			Type: []string{"deployment.started", "deployment.succeeded", "release.created",
				"service.scaled"}[i%4], App: "shop", Object: fmt.Sprint("D", i), Actor: []string{"ann", "rack"}[i%2], Message: "release R12"}
		if i%9 == 0 {
			e.Reason, e.Object = hostile, "shop/web"
		}
		if r.GetPast() {
			if err := stream.Send(pb.Doc(e)); err != nil {
				return err
			}
		}
	}
	if !r.GetPast() {
		<-stream.Context().Done()
	}
	return nil
}

func (f *fakeRack) Session(stream grpc.BidiStreamingServer[pb.Frame, pb.Frame]) error {
	open, err := stream.Recv()
	if err != nil {
		return err
	}
	if open.GetOpen().GetProcess() == "pdatabasedb" {
		return f.database(stream, open.GetOpen())
	}
	if open.GetOpen().GetKind() == "exec" {
		return f.shell(stream, open.GetOpen())
	}
	q, err := pb.Unmarshal[api.LogQuery](open.GetOpen().GetQuery())
	if err != nil {
		return err
	}
	if q.Filter == requests.LinePrefix {
		return firstError(stream.Send(&pb.Frame{Kind: &pb.Frame_Lines{Lines: pb.Marshal(f.failedRequests())}}),
			stream.Send(&pb.Frame{Kind: &pb.Frame_Exit{Exit: &pb.Exit{}}}))
	}
	f.asked.Store(&q)
	texts := []string{`GET /products/42 200 12ms`, `{"level":"info","msg":"order paid","order":"A-10293","total":4200}`,
		hostile, `panic: no database at postgres://database.shop:5432, and a line that is so long that it does not fit into a narrow window without a break`, `GET /health 200 1ms`}
	var lines []api.LogLine
	for i := range 60 {
		l := api.LogLine{At: f.ago(time.Duration(60-i) * 1700 * time.Millisecond), App: "shop",
			Service: []api.ServiceName{"web", "web", "worker"}[i%3],
			Process: []api.ProcessID{"pqckiqeowoa", "pvtrrnlqaab", "pmoqgxmvayv"}[i%3], Stream: "stdout", Seq: uint64(i + 1), Text: texts[i%len(texts)]}
		if i%len(texts) == 3 {
			l.Stream = "stderr"
		}
		lines = append(lines, l)
	}
	lines[55].Text, lines[56].Text = "WARN the cache is cold", `{"level":"error","msg":"card declined"}`
	lines = append(lines, api.LogLine{At: f.ago(time.Second), App: "shop", Service: "resource-database",
		Process: "pdbdbdbdbdb", Stream: "stderr", Seq: 1, Text: "LOG:  checkpoint starting"})
	if err := sendSelected(stream, &q, lines...); err != nil {
		return err
	}
	if q.Follow {
		later := api.LogLine{At: f.now, App: "shop", Service: "web", Process: "pqckiqeowoa", Stream: "stdout", Seq: 61,
			Text: "order sent"}
		if err := sendSelected(stream, &q, later); err != nil {
			return err
		}
		<-stream.Context().Done()
	}
	return stream.Send(&pb.Frame{Kind: &pb.Frame_Exit{Exit: &pb.Exit{}}})
}

// sendSelected sends the lines that a query selects, as a node does.
func sendSelected(stream grpc.BidiStreamingServer[pb.Frame, pb.Frame], q *api.LogQuery, lines ...api.LogLine) error {
	pattern, err := logsearch.New(q)
	if err != nil {
		return pb.Error(err)
	}
	lines = slices.DeleteFunc(lines, func(l api.LogLine) bool {
		return slices.Contains(q.Except, l.Service) || !q.Until.IsZero() && l.At.After(q.Until) ||
			!pattern.Selects([]byte(l.Text), l.Stream == "stderr")
	})
	if len(lines) == 0 {
		return nil
	}
	return stream.Send(&pb.Frame{Kind: &pb.Frame_Lines{Lines: pb.Marshal(lines)}})
}

func (f *fakeRack) GetProcess(_ context.Context, r *pb.ObjectRequest) (*pb.Document, error) {
	if r.GetId() == "pendedended" {
		return pb.Doc(api.ProcessInfo{ID: "pendedended", App: "shop", Service: "web", Kind: api.KindService,
			Status: "crashed", Exit: new(137), Started: f.ago(time.Hour), Ended: f.ago(time.Minute)}), nil
	}
	for _, p := range f.processes() {
		if string(p.ID) == r.GetId() && string(p.App) == r.GetApp() {
			return pb.Doc(p), nil
		}
	}
	return nil, pb.Error(api.Errorf(api.CodeNotFound, "process %q not found", r.GetId()))
}

// activity is what the database does: one session holds a lock, for which another waits.
const activity = "limit\t3\t100\n" +
	"session\t7\tapp\t10.44.1.7\tidle in transaction\t754000000\tUPDATE orders SET note = '" + hostile + "'\n" +
	"session\t12\tapp\t10.44.2.9\tactive\t31000000\tALTER TABLE orders ADD COLUMN shipped_at timestamptz\n" +
	"session\t13\tapp\t10.44.2.9\tidle\t0\t\n" +
	"waits\t12\t7\n" +
	"query\t120433\t912000000\tSELECT orders.id, orders.total, customers.name FROM orders JOIN customers ON " +
	"customers.id = orders.customer_id WHERE lower(customers.email) = $1 ORDER BY orders.created_at DESC LIMIT $2\n" +
	"query\t88\t4100000\tDELETE FROM carts WHERE updated_at < $1\n"

// database answers the commands of the database. The end of a session counts as a change.
func (f *fakeRack) database(stream grpc.BidiStreamingServer[pb.Frame, pb.Frame], open *pb.Open) error {
	if slices.Contains(open.GetCommand(), "end") {
		f.mu.Lock()
		f.changes = append(f.changes, change{method: "Session", request: open})
		f.mu.Unlock()
	} else if err := stream.Send(&pb.Frame{Kind: &pb.Frame_Stdout{Stdout: []byte(activity)}}); err != nil {
		return err
	}
	return stream.Send(&pb.Frame{Kind: &pb.Frame_Exit{Exit: &pb.Exit{}}})
}

// shell is a shell in a process. Commands are lines: "flood N" prints N bytes, "sleep" reads nothing more, and "exit N"
// ends it. It echoes all others.
func (f *fakeRack) shell(stream grpc.BidiStreamingServer[pb.Frame, pb.Frame], open *pb.Open) error {
	say := func(format string, args ...any) error {
		return stream.Send(&pb.Frame{Kind: &pb.Frame_Stdout{Stdout: fmt.Appendf(nil, format, args...)}})
	}
	if open.GetProcess() == "pmoqgxmvayv" {
		return pb.Error(api.Errorf(api.CodeInvalid, "container %s: the command cannot be run: exec: \"sh\": executable "+
			"file not found in $PATH", open.GetProcess()).Because(api.ReasonCannotRun))
	}
	f.shells.Add(1)
	f.entered.Add(1)
	defer f.entered.Add(-1)
	const prompt = "\x1b[32mapp@web\x1b[0m:\x1b[34m/srv\x1b[0m$ "
	err := say("%dx%d\r\n%s", open.GetCols(), open.GetRows(), prompt)
	for line := ""; err == nil; {
		var frame *pb.Frame
		if frame, err = stream.Recv(); err != nil {
			return err
		}
		if size := frame.GetResize(); size != nil {
			f.size.Store(fmt.Sprintf("%dx%d", size.GetCols(), size.GetRows()))
		}
		typed := string(frame.GetStdin())
		line += typed
		err = say("%s", strings.ReplaceAll(typed, "\r", "\r\n"))
		if !strings.HasSuffix(line, "\r") {
			continue
		}
		verb, number, _ := strings.Cut(strings.TrimSpace(line), " ")
		n, _ := strconv.Atoi(number)
		switch line = ""; verb {
		case "exit":
			return stream.Send(&pb.Frame{Kind: &pb.Frame_Exit{Exit: &pb.Exit{Code: int32(n)}}})
		case "revoke":
			return status.Error(codes.Unauthenticated, "the token was revoked")
		case "sleep":
			<-stream.Context().Done()
		case "flood":
			for ; n > 0 && err == nil; n -= 64 << 10 {
				err = say("%s", strings.Repeat("é", min(n, 64<<10)/2))
				f.sent.Add(64 << 10)
			}
		}
		if err == nil {
			err = say("%s", prompt)
		}
	}
	return err
}

func (f *fakeRack) Rollback(context.Context, *pb.ObjectRequest) (*pb.Document, error) {
	return pb.Doc(api.Deployment{ID: "D14"}), nil
}
