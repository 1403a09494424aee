package real

import (
	"cmp"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/gitea"
	"slipway/e2e/rig"
)

// forge is a rack and a real Gitea. The user ann has the repositories, and the rack acts as the user bot.
type forge struct {
	*rig.Test
	gitea *gitea.Server
	// drop loses the webhooks, and delivered counts those that the rack has accepted.
	drop      *atomic.Bool
	delivered *atomic.Int64
	// follower is the address of the server that gets the webhooks. Without one, they go through the router.
	follower *atomic.Pointer[string]
	// pushed is when the last webhook about a push came.
	pushed *atomic.Pointer[time.Time]
	token  string
	hooks  string
}

// startForge starts both. Gitea gets some more lines in its settings.
func startForge(t *testing.T, cfg rig.Config, settings ...string) *forge {
	f := &forge{Test: rig.Start(t, cfg), drop: new(atomic.Bool), delivered: new(atomic.Int64),
		follower: new(atomic.Pointer[string]), pushed: new(atomic.Pointer[time.Time])}
	f.BaseImages("busybox")
	f.gitea = gitea.Start(t, giteaProgram(t, "1.25.5"), settings...)
	f.gitea.AddUser("ann")
	f.gitea.AddUser("stranger")
	f.token = f.gitea.AddUser("bot")
	f.Must("console", "publish", "console")
	rack, err := f.Client.Rack(t.Context())
	must(t, err)
	relay := httptest.NewServer(&httputil.ReverseProxy{ // in the place of DNS and a public certificate
		Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true, ServerName: "console." + rack.Domain}},
		Rewrite: func(r *httputil.ProxyRequest) {
			if r.In.Header.Get("X-Gitea-Event") == "push" {
				f.pushed.Store(new(time.Now()))
			}
			r.SetURL(&url.URL{Scheme: "https", Host: *cmp.Or(f.follower.Load(), new(fmt.Sprint("127.0.0.1:", f.HTTPS)))})
			if r.Out.Host = "console." + rack.Domain; f.drop.Load() {
				r.Out.URL.Path = "/lost"
			}
		},
		ModifyResponse: func(r *http.Response) error {
			if r.StatusCode == http.StatusAccepted {
				f.delivered.Add(1)
			}
			return nil
		},
	})
	t.Cleanup(relay.Close)
	f.hooks = relay.URL
	return f
}

func (f *forge) addHost(poll string) {
	f.In(f.token).Must("git", "hosts", "add", f.gitea.URL, "--kind", "gitea", "--hook-url", f.hooks, "--poll", poll)
}

// findLeader waits for a leader that runs, and lets the webhooks go to another server that runs.
func (f *forge) findLeader() (leader *rig.Part) {
	f.T.Helper()
	f.Await("leader", 30*time.Second, func() (string, bool) {
		servers, err := f.Client.Servers(f.T.Context())
		for _, s := range servers {
			for _, p := range f.Servers() {
				if s.Leader && s.Addr == p.Addr() && p.PID() != 0 {
					leader = p
				}
			}
		}
		for _, s := range servers {
			for _, p := range f.Servers() {
				if leader != nil && p != leader && s.Addr == p.Addr() && p.PID() != 0 {
					f.follower.Store(&s.Registry)
				}
			}
		}
		return fmt.Sprint(servers, err), leader != nil
	})
	return leader
}

// failOver kills the leader, and starts it again only when another server has taken over.
func (f *forge) failOver(app string) {
	f.T.Helper()
	old := f.findLeader()
	all, err := f.GitConnections(f.T.Context(), api.AppName(app))
	old.Kill()
	must(f.T, err)
	next := f.findLeader()
	run := all[0].Runs[0]
	f.T.Logf("%s takes over from %s; run %d for %s was %s", next.Name(), old.Name(), run.Number, run.Target, run.Status)
	must(f.T, old.Start())
}

// awaitRun waits until the newest run of a commit for a target has come at least as far as a status.
func (f *forge) awaitRun(app, target, commit string, status api.GitRunStatus) (run api.GitRun) {
	f.T.Helper()
	order := []api.GitRunStatus{api.RunWaiting, api.RunQueued, api.RunBuilding, api.RunDeploying, api.RunLive}
	f.Await(fmt.Sprint(status, " run for ", target), time.Minute, func() (string, bool) {
		all, err := f.GitConnections(f.T.Context(), api.AppName(app))
		for _, g := range all {
			for _, run = range g.Runs {
				if string(run.Target) != target || run.Commit != commit {
					continue
				}
				if run.Status == api.RunFailed && status != api.RunFailed {
					f.T.Fatalf("%+v", run)
				}
				at := slices.Index(order, status)
				return fmt.Sprintf("%+v", g), run.Status == status || at > 0 && slices.Index(order, run.Status) > at
			}
		}
		return fmt.Sprintf("%v %+v", err, all), false
	})
	return run
}

func (f *forge) shows(app, text string) {
	f.T.Helper()
	f.Await(app+" showing "+text, 30*time.Second, func() (string, bool) {
		services, err := f.Services(f.T.Context(), api.AppName(app))
		if err != nil || len(services) == 0 {
			return fmt.Sprint(err), false
		}
		answer, err := rig.HTTP("127.0.0.1").Get(services[0].URL)
		if err != nil {
			return err.Error(), false
		}
		defer answer.Body.Close()
		page, _ := io.ReadAll(answer.Body)
		return string(page), strings.TrimSpace(string(page)) == text
	})
}

// once checks that an app has one build and one deployment for each commit, and no others.
func (f *forge) once(app string, commits ...string) {
	f.T.Helper()
	builds, err := f.Builds(f.T.Context(), api.AppName(app))
	must(f.T, err)
	deployments, err := f.Deployments(f.T.Context(), api.AppName(app))
	must(f.T, err)
	var got []string
	for _, b := range slices.Backward(builds) {
		got = append(got, b.GitSHA)
	}
	if !slices.Equal(got, commits) || len(deployments) != len(commits) {
		f.T.Errorf("%s has %d deployments, and builds of %q; want one of each of %q", app, len(deployments), got, commits)
	}
}

// approve approves the proposal of a commit as a second person.
func (f *forge) approve(app, commit string, step func()) {
	f.T.Helper()
	id := ""
	f.Await("proposal", time.Minute, func() (string, bool) {
		said := f.Must("proposals", "-a", app, "--json")
		var all []struct{ ID, Status, Commit string }
		must(f.T, json.Unmarshal([]byte(said), &all))
		for _, p := range all {
			if p.Commit == commit && p.Status == "waiting" {
				id = p.ID
			}
		}
		return said, id != ""
	})
	step()
	f.Must("proposals", "approve", id, "-a", app)
}
