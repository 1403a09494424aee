package real

import (
	"cmp"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/bench"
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

func startForge(t *testing.T, cfg rig.Config, images ...string) *forge {
	if !*all {
		t.Skip("takes long; see: make real")
	}
	f := &forge{Test: rig.Start(t, cfg), drop: new(atomic.Bool), delivered: new(atomic.Int64),
		follower: new(atomic.Pointer[string]), pushed: new(atomic.Pointer[time.Time])}
	f.BaseImages(append(images, "busybox")...)
	f.gitea = gitea.Start(t, filepath.Join(*giteaDir, "1.25.5", "bin", "gitea"))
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

// clone is a working copy of a new repository of ann.
type clone struct {
	*forge
	name, dir string
}

const pageManifest = `environment: [SECRET=none]
services:
  web:
    build: .
    port: 3000
    command: sh -c 'echo "$(cat /page) $SECRET" > /tmp/index.html; exec httpd -f -p 3000 -h /tmp'
    init: true
    termination: {grace: 1}
    scale: {cpu: 10, memory: 16}
`

func (f *forge) newRepository(name string) clone {
	c := clone{f, name, f.T.TempDir()}
	f.gitea.Call("ann", "POST /user/repos", fmt.Sprintf(`{"name": %q, "private": true, "default_branch": "main"}`, name), nil)
	c.call("ann", "PUT /collaborators/bot", `{"permission": "admin"}`, nil)
	c.git("init", "-q", "-b", "main")
	c.write("slipway.yml", pageManifest)
	c.write("Dockerfile", "FROM busybox\nCOPY page /page\n")
	return c
}

func (c clone) call(user, call, body string, into any) {
	c.T.Helper()
	method, path, _ := strings.Cut(call, " ")
	c.gitea.Call(user, method+" /repos/ann/"+c.name+path, body, into)
}

func (c clone) git(args ...string) string {
	c.T.Helper()
	cmd := exec.Command("git", append([]string{"-c", "user.name=Ann", "-c", "user.email=ann@example.test", "-c",
		"http.extraHeader=Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte("ann:"+gitea.Password))}, args...)...)
	cmd.Dir = c.dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		c.T.Fatalf("git %q: %v\n%s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (c clone) write(name, text string) {
	must(c.T, os.WriteFile(filepath.Join(c.dir, name), []byte(text), 0o644))
}

// commit commits a page, and returns the hash.
func (c clone) commit(page string) string {
	c.write("page", page)
	c.git("add", "-A")
	c.git("commit", "-qm", "<b>"+page+"</b> $(id)")
	return c.git("rev-parse", "HEAD")
}

func (c clone) push(branch string) {
	c.git("push", "-qf", c.gitea.URL+"/ann/"+c.name+".git", "HEAD:refs/heads/"+branch)
}

// begin pushes the first commit, and waits until Gitea has taken it in. Until then, it answers 500 for the branch.
func (c clone) begin() (commit string) {
	commit = c.commit("one")
	c.push("main")
	c.Await("the first branch", 30*time.Second, func() (string, bool) {
		var repository struct{ Empty bool }
		c.call("ann", "GET ", "", &repository)
		return "", !repository.Empty
	})
	return commit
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

func (c clone) awaitStatus(commit, state, link string) {
	c.T.Helper()
	c.Await("status "+state, 30*time.Second, func() (string, bool) {
		var got struct {
			State    string
			Statuses []struct {
				Link string `json:"target_url"`
			}
		}
		c.call("ann", "GET /commits/"+commit+"/status", "", &got)
		return fmt.Sprint(got), got.State == state && strings.Contains(fmt.Sprint(got.Statuses), link)
	})
}

// awaitComment waits until the only comment of the rack in a pull request has a text.
func (c clone) awaitComment(pull int, text string) {
	c.T.Helper()
	c.Await("comment with "+text, 30*time.Second, func() (string, bool) {
		var all []struct{ Body string }
		c.call("ann", fmt.Sprintf("GET /issues/%d/comments", pull), "", &all)
		all = slices.DeleteFunc(all, func(c struct{ Body string }) bool { return !strings.HasPrefix(c.Body, "<!--") })
		return fmt.Sprint(all), len(all) == 1 && strings.Contains(all[0].Body, text)
	})
}

func (c clone) merge(pull int) (commit string) {
	c.Await("a pull request that can be merged", 30*time.Second, func() (string, bool) {
		var p struct{ Mergeable bool }
		c.call("ann", fmt.Sprint("GET /pulls/", pull), "", &p)
		return "", p.Mergeable
	})
	c.call("ann", fmt.Sprintf("POST /pulls/%d/merge", pull), `{"Do": "merge"}`, nil)
	c.git("pull", "-q", "--ff-only", c.gitea.URL+"/ann/"+c.name+".git", "main")
	return c.git("rev-parse", "HEAD")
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

// TestGit takes a change from its push to production, on three servers: with webhooks through the router and at a
// follower, without any, and while one leader after the other is killed.
func TestGit(t *testing.T) {
	f := startForge(t, rig.Config{Place: rig.OnLoopback, Servers: 3, Nodes: 1})
	for _, way := range []struct{ name, poll string }{
		{"hooks", "1h"}, {"dropped", "1s"}, {"follower", "1h"}, {"killed", "1s"},
	} {
		t.Run(way.name, func(t *testing.T) {
			f := *f
			f.Test = f.On(t)
			f.drop.Store(way.name == "dropped")
			f.addHost(way.poll)
			before, step := f.delivered.Load(), func() {}
			switch way.name {
			case "follower":
				f.findLeader()
			case "killed":
				f.findLeader()
				step = func() { f.failOver(way.name) }
			}
			fromPushToProduction(f.newRepository(way.name), step)
			if got := f.delivered.Load() - before; way.name != "dropped" && got == 0 || way.name == "dropped" && got > 1 {
				t.Errorf("the rack got %d webhooks", got) // one of the way before may have been on its way
			}
		})
	}
	t.Run("fork", func(t *testing.T) {
		f.Test = f.On(t)
		f.addHost("1s")
		throughAFork(f.newRepository("open"))
	})
}

func fromPushToProduction(c clone, step func()) {
	staging, production := c.name, c.name+"-production"
	follow := func(target, commit string) api.GitRun {
		for _, status := range []api.GitRunStatus{api.RunQueued, api.RunBuilding, api.RunDeploying} {
			c.awaitRun(staging, target, commit, status)
			step()
		}
		return c.awaitRun(staging, target, commit, api.RunLive)
	}
	first := c.begin()
	for _, app := range []string{staging, production} {
		c.Must("apps", "create", app)
		c.Must("env", "set", "SECRET="+app, "-a", app)
	}
	for range 2 {
		c.Must("git", "connect", "ann/"+c.name, "-a", staging)
	}
	c.Must("previews", "enable", "SECRET=preview", "--seed", "test -f /page", "-a", staging)
	c.awaitRun(staging, staging, first, api.RunLive)
	c.Must("pipeline", "set", "-a", production, "--from", staging, "--automatic", "--approval")

	second := c.commit("two")
	c.push("main")
	run := follow(staging, second)
	c.awaitStatus(second, "success", "/console/apps/"+staging+"/deployments/"+string(run.Deployment))
	c.shows(staging, "two "+staging)

	proposed, preview := c.commit("three"), staging+"-pr-1"
	c.push("feature/$(x)<b>")
	c.call("ann", "POST /pulls", `{"base": "main", "head": "feature/$(x)<b>", "title": "<script> ; rm"}`, nil)
	step()
	follow(preview, proposed)
	c.shows(preview, "three preview")
	c.awaitComment(1, "web."+preview+".")
	c.once(preview, proposed)
	for from, to := range map[string]string{staging: preview, preview: staging} {
		calls := func(app string) bool {
			_, code := c.Slipway("exec", "web", "-a", from, "--", "timeout", "3", "wget", "-qO-", "http://web."+app+":3000")
			return code == 0
		}
		if !calls(from) || calls(to) {
			c.T.Errorf("%s reaches itself: %t, and %s: %t", from, calls(from), to, calls(to))
		}
	}

	merged := c.merge(1)
	step()
	follow(staging, merged)
	c.shows(staging, "three "+staging)
	c.approve(production, merged, step)
	c.shows(production, "three "+production)
	c.awaitComment(1, "removed")
	if said, code := c.Slipway("apps", "info", preview); code != 4 {
		c.T.Errorf("the preview is still there: %s", said)
	}
	c.awaitStatus(merged, "success", "/deployments/")
	c.once(staging, first, second, merged)
	c.once(production, merged)
	var hooks []struct{ ID int }
	if c.call("ann", "GET /hooks", "", &hooks); len(hooks) != 1 {
		c.T.Errorf("the repository has %d hooks", len(hooks))
	}
	c.Must("git", "disconnect", "-a", staging)
}

// throughAFork also renames the repository, and lets a commit wait for a check.
func throughAFork(c clone) {
	first := c.begin()
	c.call("ann", "PATCH ", `{"private": false}`, nil)
	c.Must("git", "connect", c.gitea.URL+"/ann/open.git", "-a", "open", "--check", "tests")
	c.Must("previews", "enable", "SECRET=preview", "-a", "open")
	c.call("ann", "POST /statuses/"+first, `{"context": "tests", "state": "failure"}`, nil)
	c.awaitRun("open", "open", first, api.RunBlocked)
	c.call("ann", "POST /statuses/"+first, `{"context": "tests", "state": "success"}`, nil)
	c.awaitRun("open", "open", first, api.RunLive)

	c.call("stranger", "POST /forks", `{}`, nil)
	var made struct{ Commit struct{ SHA string } }
	c.gitea.Call("stranger", "POST /repos/stranger/open/contents/more", `{"content": "eA=="}`, &made)
	c.call("stranger", "POST /pulls", `{"base": "main", "head": "stranger:main", "title": "more"}`, nil)
	approval := "/slipway approve " + made.Commit.SHA
	c.call("stranger", "POST /issues/1/comments", fmt.Sprintf(`{"body": %q}`, approval), nil)
	c.awaitComment(1, approval)
	c.call("ann", "PATCH ", `{"name": "renamed"}`, nil)
	c.name = "renamed"
	c.Await("the new name", 30*time.Second, func() (string, bool) {
		said := c.Must("git", "list")
		return said, strings.Contains(said, "ann/renamed")
	})
	if said := c.Must("previews", "-a", "open"); !strings.Contains(said, "approves") {
		c.T.Fatalf("a stranger has approved: %s", said)
	}
	c.call("ann", "POST /issues/1/comments", fmt.Sprintf(`{"body": %q}`, approval), nil)
	c.awaitRun("open", "open-pr-1", made.Commit.SHA, api.RunLive)
	c.shows("open-pr-1", "one none")
	approved := made.Commit.SHA
	c.gitea.Call("stranger", "POST /repos/stranger/open/contents/later", `{"content": "eA=="}`, &made)
	c.awaitComment(1, "/slipway approve "+made.Commit.SHA)
	c.once("open-pr-1", approved)
	c.once("open", first)
}

// TestGitMask gives a preview the data of its app, which the code of the pull request sees only when they are masked.
func TestGitMask(t *testing.T) {
	f := startForge(t, rig.Config{Place: rig.InOneProcess}, "postgres")
	f.addHost("1s")
	c := f.newRepository("shop")
	c.write("slipway.yml", "resources: {db: {type: postgres, image: postgres}}\n"+pageManifest+`    resources: [db]
  tools:
    image: postgres
    resources: [db]
    scale: {count: 0}
`)
	first := c.begin()
	c.Must("git", "connect", "ann/shop", "-a", "shop")
	c.awaitRun("shop", "shop", first, api.RunLive)
	sql := func(app, text string) string {
		return c.Must("run", "tools", "-a", app, "--", "sh", "-c", `psql "$DB_URL" -Atc "`+text+`"`)
	}
	sql("shop", "create table people as select 'ann' || '-in-production' as name")
	c.Must("resources", "backup", "db", "-a", "shop")
	c.Must("previews", "enable", "-a", "shop", "--service", "tools", "--mask", "false")
	second := c.commit("two")
	c.push("feature")
	c.call("ann", "POST /pulls", `{"base": "main", "head": "feature", "title": "two"}`, nil)
	if run := c.awaitRun("shop", "shop-pr-1", second, api.RunFailed); !strings.Contains(run.Message, "mask command") {
		t.Fatalf("%+v", run)
	}
	c.Must("previews", "enable", "-a", "shop", "--mask", `psql "$DB_URL" -c "update people set name = 'masked'"`)
	c.Must("git", "deploy", "-a", "shop", "--pull", "1")
	if preview, own := sql("shop-pr-1", "table people"), sql("shop", "table people"); !strings.Contains(preview, "masked") ||
		!strings.Contains(own, "ann") {
		t.Errorf("the preview has %q, the app %q", preview, own)
	}
	c.awaitRun("shop", "shop-pr-1", second, api.RunLive)
	// A superuser can read the files of the database, with its dead tuples and its WAL.
	inFiles := func(app string) bool {
		said := sql(app, "checkpoint; create temp table found (file text); "+
			"copy found from program 'grep -rla ann-in-pro[d]uction . || true'; select 'files: ' || count(*) from found")
		if !strings.Contains(said, "files: ") {
			t.Fatal(said)
		}
		return !strings.Contains(said, "files: 0")
	}
	if preview, own := inFiles("shop-pr-1"), inFiles("shop"); preview || !own {
		t.Errorf("the row of production is in the files of the preview: %t, and of the app: %t", preview, own)
	}
}

// TestBenchPush compares the times from a push, and from `slipway deploy`, until a commit is live.
func TestBenchPush(t *testing.T) {
	report := bench.To(t, "SLIPWAY_BENCH_PUSH")
	*all, *giteaDir = true, cmp.Or(*giteaDir, "../../bin/tools/gitea")
	f := startForge(t, rig.Config{Place: rig.InOneProcess})
	f.addHost("1h")
	c := f.newRepository("speed")
	c.Must("apps", "create", "typed")
	c.begin()
	c.Must("git", "connect", "ann/speed", "-a", "speed")
	var pushed, hooked, typed []float64
	for i := range 6 {
		commit := c.commit(fmt.Sprint("pushed ", i))
		c.push("main")
		began := time.Now()
		c.awaitRun("speed", "speed", commit, api.RunLive)
		pushed = append(pushed, time.Since(began).Seconds())
		hooked = append(hooked, time.Since(*cmp.Or(f.pushed.Load(), &began)).Seconds())
		c.commit(fmt.Sprint("typed ", i)) // the same commit would find its build in the cache
		began = time.Now()
		c.Must("deploy", c.dir, "-a", "typed")
		typed = append(typed, time.Since(began).Seconds())
	}
	report.Add("push to live", bench.Median(pushed[1:]), "s", "slipway deploy", bench.Median(typed[1:]),
		"from the end of git push to Gitea; the goal is at most 1 s more")
	report.Add("webhook to live", bench.Median(hooked[1:]), "s", "slipway deploy", bench.Median(typed[1:]),
		"the same, without the time that Gitea takes to send its webhook")
}
