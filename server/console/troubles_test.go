package console

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"slipway/api"
	"slipway/api/pb"
)

func (f *fakeRack) ListTroubles(_ context.Context, r *pb.AppRequest) (*pb.Documents, error) {
	all := f.troubles
	if all == nil && !f.sound {
		all = []api.Trouble{
			{Key: "node/n3", Kind: api.TroubleNode, Object: "n3", State: "away", Summary: "node node-3 is away", Urgent: true,
				Since: f.ago(40 * time.Second), Evidence: []string{"its agent does not answer"},
				Next: []string{"slipway nodes info n3"}, Advice: "If it is gone for good: slipway nodes remove n3"},
			{Key: "database/blog/database", Kind: api.TroubleDatabase, App: "blog", Object: "database", State: api.TroubleDown,
				Summary: "database is down", Urgent: true, Since: f.ago(40 * time.Second), Cause: "node/n3",
				Evidence: []string{"0 of 1 copies are ready"}, Next: []string{"slipway why resource-database -a blog"}},
			{Key: "service/shop/worker", Kind: api.TroubleService, App: "shop", Object: "worker", State: api.TroubleCrashing,
				Summary: "worker keeps crashing", Urgent: true, Since: f.ago(9 * time.Minute),
				Undo:     &api.TroubleUndo{Release: "R11", Number: 11},
				Evidence: []string{"copy 2 has crashed 11 times", "pyyyyyyyyyy exited by itself with code 7", "last line: " + hostile},
				Next:     []string{"slipway why worker -a shop", "slipway logs --process pyyyyyyyyyy --last 50 --no-follow -a shop"}},
			{Key: "build/status/status", Kind: api.TroubleBuild, App: "status", Object: "status", State: "failed",
				Summary: "the last build has failed", Since: f.ago(time.Hour), Evidence: []string{"build B15: RUN make: exit code 2"},
				Next: []string{"slipway builds logs B15 -a status"}},
		}
	}
	var list []api.Trouble
	for _, t := range all {
		if r.GetApp() == "" || r.GetApp() == string(t.App) {
			list = append(list, t)
		}
	}
	return pb.Docs(list), nil
}

func (f *fakeRack) failedBuild() api.BuildInfo {
	return api.BuildInfo{ID: "B15", Status: api.BuildFailed, Author: "ann", Description: hostile, Created: f.ago(time.Hour),
		Started: f.ago(time.Hour), Ended: f.ago(59 * time.Minute), Failure: "RUN make: exit code 2\nmain.c:3: " + hostile}
}

func (f *fakeRack) ListBuilds(context.Context, *pb.AppRequest) (*pb.Documents, error) {
	return pb.Docs([]api.BuildInfo{
		{ID: "B16", Status: api.BuildRunning, Author: "ci", Created: f.ago(time.Minute)}, f.failedBuild(),
		{ID: "B14", Status: api.BuildComplete, Author: "ann", Release: "R14", Description: "Faster search", Created: f.ago(20 * time.Hour)},
	}), nil
}

func (f *fakeRack) WatchBuild(r *pb.WatchBuildRequest, stream grpc.ServerStreamingServer[pb.Frame]) error {
	if r.GetBuild() == "B14" {
		return pb.Error(api.Errorf(api.CodeUnavailable, "node node-3 is down"))
	}
	lines := []api.LogLine{{Text: "[2/3] RUN make"}, {Text: "cc -o shop main.c"}, {Text: hostile}, {Text: "make: *** Error 1"}}
	if r.GetBuild() == "B12" {
		lines = append(slices.Repeat([]api.LogLine{{Text: "cc -c cart.c"}}, 250), lines[:3]...)
	}
	if err := stream.Send(&pb.Frame{Kind: &pb.Frame_Lines{Lines: pb.Marshal(lines)}}); err != nil {
		return err
	}
	return stream.Send(&pb.Frame{Kind: &pb.Frame_Exit{Exit: &pb.Exit{Code: 1}}})
}

// has checks what a page says. A text with a ! in front must not be there.
func (s *site) has(t *testing.T, path string, texts ...string) {
	t.Helper()
	_, body := s.get(t, path)
	for _, text := range texts {
		if text, not := strings.CutPrefix(text, "!"); strings.Contains(body, text) == not {
			t.Errorf("page %q, %q: want it there: %v\n%s", path, text, !not, body)
		}
	}
}

func TestAnAppInTroubleIsNotGreen(t *testing.T) {
	s := newSite(t)
	s.has(t, "", "!Nothing is wrong", "because node node-3 is away", `<i class="bad"></i>shop <small>crashing</small>`,
		`<span class="is bad">down</span>`, `<i class="bad"></i>status <small>failed</small>`, `<i class="ok"></i>postgres`)
	s.has(t, "apps/shop", `<p id="health"><span class="is bad">`, "has crashed 11 times", "with code 7",
		"last line: ", "slipway why worker -a shop", "!database is down")
	s.has(t, "apps/shop", `<h2>worker</h2><span class="is bad">crashing`, `database</a></h2><span class="is ok">`)
	s.has(t, "apps/blog", `database</a></h2><span class="is bad">down`)
	s.has(t, "apps/status", "the last build has failed", "/console/apps/status/builds")
	s.has(t, "apps/postgres", `<p id="health"><span class="is ok">`, "!Current troubles")
}

func TestALargeRackNamesItsAppsInTrouble(t *testing.T) {
	s := newSite(t)
	s.rack.moreApps = 992
	s.has(t, "apps/postgres/timers", "All 1,000 apps", `<i class="bad"></i>shop <small>crashing`, `<i class="ok"></i>postgres`,
		"!search-indexer")
}

func TestNothingIsWrongOnlyIfTheListIsEmpty(t *testing.T) {
	s := newSite(t)
	s.rack.troubles = []api.Trouble{}
	s.has(t, "", "Nothing is wrong")
	for i := range troublesShown + 3 { // of apps that the page does not show
		s.rack.troubles = append(s.rack.troubles, api.Trouble{App: api.AppName(fmt.Sprint("zoo", i)), Summary: "it is late"})
	}
	s.has(t, "?find=shop", "!Nothing is wrong", "zoo0", "3 more troubles")
}

func TestBuildsHaveTheirLogs(t *testing.T) {
	s := newSite(t)
	s.has(t, "apps/shop/deployments", "RUN make: exit code 2", "/console/apps/shop/builds/B15", `<span class="is go">building`, "v14")
	s.has(t, "apps/shop/builds/B15", `<span class="is bad">failed`, "cc -o shop main.c", "!could not be loaded")
	s.has(t, "apps/shop/builds/B14", "The log could not be loaded: node node-3 is down", "!The log is empty")
}

// TestAVariableThatNoServiceGets is named where it is set, before and after.
func TestAVariableThatNoServiceGets(t *testing.T) {
	u, _ := newUser(t)
	const address = "apps/shop/variables/set"
	answers(t, u.post(address, filled(u.get(address), url.Values{"text": {"API_KEY=abc"}})), http.StatusOK,
		"No service will receive API_KEY")
	answers(t, u.get("apps/shop/variables"), http.StatusOK, "Not passed to any service", "manifest/variable?name=MAIL_FROM")
}
