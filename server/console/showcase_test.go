package console

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"

	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/requests"
)

// showcase is the rack in the manual's pictures: a healthy shop, without the odd cases of fakeRack.
type showcase struct{ *fakeRack }

// showcaseChanges are the shop's releases, from v12 backwards.
var showcaseChanges = []struct {
	commit, title string
	ago           time.Duration
}{
	{"8c1f0a7d3e", "Show prices with tax", 22 * time.Minute}, {"41be9c02fa", "Speed up product search", 5 * time.Hour},
	{"d07a35e1b6", "Send order confirmations", 26 * time.Hour}, {"97f2c4ab08", "Add gift cards", 3 * day},
}

func (s showcase) changes() (builds []api.BuildInfo, releases []api.ReleaseInfo, deployments []api.Deployment) {
	for i, c := range showcaseChanges {
		n, at, author := 12-i, s.ago(c.ago), []string{"ann", "bob"}[i%2]
		build, release := api.BuildID(fmt.Sprint("B", n)), api.ReleaseID(fmt.Sprint("R", n))
		builds = append(builds, api.BuildInfo{ID: build, Release: release, GitSHA: c.commit, Description: c.title,
			Status: api.BuildComplete})
		releases = append(releases, api.ReleaseInfo{ID: release, Number: n, Build: build,
			EnvNames: []string{"LOG_LEVEL", "MAIL_FROM", "SESSION_SECRET", "STRIPE_KEY"}})
		deployments = append(deployments, api.Deployment{ID: api.DeploymentID(fmt.Sprint("D", n)), App: "shop",
			Release: release, Previous: api.ReleaseID(fmt.Sprint("R", n-1)), Author: author, Created: at,
			Ended: at.Add(6400 * time.Millisecond), Status: api.DeploySucceeded})
	}
	releases[0].Status = "active"
	deployments[0].Receipt = s.deployments()[2].Receipt
	deployments[0].Plan = &api.DeploymentPlan{From: "R11", Services: []api.PlannedService{
		{Service: "web", Action: api.PlanRestart, ImageChange: api.ImageBuilt},
		{Service: "worker", Action: api.PlanKeep},
	}}
	return builds, releases, deployments
}

func (s showcase) ListBuilds(context.Context, *pb.AppRequest) (*pb.Documents, error) {
	builds, _, _ := s.changes()
	return pb.Docs(builds), nil
}

func (s showcase) GetBuild(context.Context, *pb.ObjectRequest) (*pb.Document, error) {
	builds, _, _ := s.changes()
	return pb.Doc(builds[0]), nil
}

func (s showcase) ListReleases(context.Context, *pb.AppRequest) (*pb.Documents, error) {
	_, releases, _ := s.changes()
	return pb.Docs(releases), nil
}

func (s showcase) GetRelease(context.Context, *pb.ObjectRequest) (*pb.Document, error) {
	_, releases, _ := s.changes()
	return pb.Doc(releases[0]), nil
}

func (s showcase) ListDeployments(context.Context, *pb.AppRequest) (*pb.Documents, error) {
	_, _, deployments := s.changes()
	return pb.Docs(deployments), nil
}

func (s showcase) WatchDeployment(_ *pb.ObjectRequest, stream grpc.ServerStreamingServer[pb.Document]) error {
	_, _, deployments := s.changes()
	return stream.Send(pb.Doc(api.DeploymentUpdate{Deployment: deployments[0], Services: s.services("shop")}))
}

func (showcase) WatchBuild(_ *pb.WatchBuildRequest, stream grpc.ServerStreamingServer[pb.Frame]) error {
	var lines []api.LogLine
	for _, text := range []string{"[1/5] FROM docker.io/library/node:22-slim", "[2/5] COPY package*.json ./ (cached)",
		"[3/5] RUN npm ci (cached)", "[4/5] COPY . .", "[5/5] RUN npm run build", "Compiled 214 modules in 3.1 s"} {
		lines = append(lines, api.LogLine{Text: text})
	}
	return firstError(stream.Send(&pb.Frame{Kind: &pb.Frame_Lines{Lines: pb.Marshal(lines)}}),
		stream.Send(&pb.Frame{Kind: &pb.Frame_Exit{Exit: &pb.Exit{}}}))
}

func (showcase) DiffReleases(context.Context, *pb.DiffReleasesRequest) (*pb.Document, error) {
	return pb.Doc(api.ReleaseDiff{}), nil
}

func (showcase) ListOperations(context.Context, *pb.OperationRequest) (*pb.Documents, error) {
	return &pb.Documents{}, nil
}

func (showcase) ListProposals(context.Context, *pb.AppRequest) (*pb.Documents, error) {
	return &pb.Documents{}, nil
}

func (showcase) ListJobs(context.Context, *pb.AppRequest) (*pb.Documents, error) {
	return &pb.Documents{}, nil
}

func (showcase) ListDomains(context.Context, *pb.AppRequest) (*pb.Documents, error) {
	return &pb.Documents{}, nil
}

func (s showcase) ListApps(context.Context, *pb.ListAppsRequest) (*pb.Documents, error) {
	return pb.Docs(slices.DeleteFunc(s.apps(), func(a api.AppInfo) bool { return a.Status != "running" })), nil
}

func (s showcase) ListServices(context.Context, *pb.AppRequest) (*pb.Documents, error) {
	web := s.services("shop")[0]
	web.Uses, web.URL = []api.ResourceName{"database"}, "https://shop.apps.example.com"
	return pb.Docs([]api.ServiceInfo{web}), nil
}

func (s showcase) ListResources(context.Context, *pb.AppRequest) (*pb.Documents, error) {
	return pb.Docs([]api.ResourceInfo{{Name: "database", Type: "postgres", Status: "running", Node: "node-2",
		Image: "postgres:17", Backup: &api.Backup{Status: api.BackupProved, Ended: s.ago(3 * time.Hour)},
		Service: "resource-database", Process: "pdatabasedb", Console: []string{"psql"}}}), nil
}

func (s showcase) QueryMetrics(ctx context.Context, r *pb.MetricsRequest) (*pb.Document, error) {
	q, err := pb.Unmarshal[api.MetricsQuery](r.GetQuery())
	if err != nil || q.Step == 0 {
		return pb.Doc(shopRoutes(q)), err
	}
	series := api.MetricsSeries{Labels: map[string]string{"service": "web"}}
	for word, size := range map[string]float64{"total{app": 42, "bucket": 110, "cpu_seconds": 38, "memory": 620} {
		if !strings.Contains(q.Query, word) || word == "total{app" && strings.Contains(q.Query, "cpu") {
			continue
		}
		for at := q.From; !at.After(q.To); at = at.Add(q.Step) {
			x := q.To.Sub(at).Minutes() / 9
			series.Points = append(series.Points,
				api.MetricsPoint{At: at, Value: size * (1 - 0.12*math.Sin(x) + 0.04*math.Sin(5*x)*math.Sin(size*x*x))})
		}
	}
	return pb.Doc(api.MetricsAnswer{Type: "matrix", Series: []api.MetricsSeries{series}}), ctx.Err()
}

// shopRoutes answers a query about the shop's requests by route.
func shopRoutes(q api.MetricsQuery) (answer api.MetricsAnswer) {
	for _, r := range []struct {
		route, bucket string
		ok, failed    float64
	}{
		{"GET /products/:id", "50", 1368, 0}, {"GET /", "25", 624, 0}, {"GET /search", "200", 342, 0},
		{"POST /cart", "100", 128, 0}, {"POST /checkout", "500", 58, 0.2},
	} {
		label, sums := "result", map[string]float64{"ok": r.ok, "router_error": r.failed}
		if strings.Contains(q.Query, requests.LatencyMetric) {
			label, sums = "bucket", map[string]float64{r.bucket: r.ok}
		}
		if strings.Contains(q.Query, fmt.Sprintf("[%dms]", requestsSpan.Milliseconds())) {
			for name := range sums {
				sums[name] *= float64(requestsSpan / recentSpan)
			}
		}
		answer.Series = append(answer.Series, routeSeries(q, r.route, label, sums)...)
	}
	return answer
}

// Session sends the shop's logs.
func (s showcase) Session(stream grpc.BidiStreamingServer[pb.Frame, pb.Frame]) error {
	open, err := stream.Recv()
	if err != nil {
		return err
	}
	q, err := pb.Unmarshal[api.LogQuery](open.GetOpen().GetQuery())
	if err != nil {
		return err
	}
	lines := s.shopLines()
	if q.Filter == requests.LinePrefix {
		lines = s.failedRequests()
	}
	if err := stream.Send(&pb.Frame{Kind: &pb.Frame_Lines{Lines: pb.Marshal(lines)}}); err != nil {
		return err
	}
	if q.Follow {
		<-stream.Context().Done()
	}
	return stream.Send(&pb.Frame{Kind: &pb.Frame_Exit{Exit: &pb.Exit{}}})
}

func (s showcase) shopLines() (lines []api.LogLine) {
	texts := []string{"GET /products/%d 200 12ms", "GET /search?q=lamp&page=%d 200 87ms", "POST /cart 201 item=%d",
		"GET /products/%d 200 9ms", "order A-10%d paid, confirmation queued"}
	for i := range 40 {
		lines = append(lines, api.LogLine{At: s.ago(time.Duration(40-i) * 1730 * time.Millisecond), App: "shop",
			Service: "web", Process: []api.ProcessID{"pqckiqeowoa", "pvtrrnlqaab", "pmoqgxmvayv"}[i%3],
			Stream: "stdout", Seq: uint64(i + 1), Text: fmt.Sprintf(texts[i%len(texts)], 2+i*37%90)})
	}
	lines[31].Text, lines[36].Text = "WARN slow query in GET /search: 870ms", "ERROR order A-1071: the card was declined"
	return lines
}
