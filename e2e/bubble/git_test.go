package bubble

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/need"
	"slipway/server"
)

// version returns a manifest that differs from those of other versions.
func version(n int) string { return manifest(1, fmt.Sprintf("    command: serve %d\n", n)) }

// connect pushes a first commit, and lets the app shop follow it.
func (f *forge) connect(s api.GitSettings) (commit string) {
	commit, s.Repository = f.push(version(1)), "acme/shop"
	f.r.must(f.r.CreateApp(f.r.ctx, "shop"))
	f.r.must(f.r.ConnectGit(f.r.ctx, "shop", s, ""))
	return commit
}

func (f *forge) info() api.GitInfo {
	all, err := f.r.GitConnections(f.r.ctx, "shop")
	f.r.must(nil, err)
	return all[0]
}

// becomes waits until the newest run of a commit has a status, and the host knows that as a state.
func (f *forge) becomes(commit string, status api.GitRunStatus, state string) (run api.GitRun) {
	f.r.t.Helper()
	for end := time.Now().Add(5 * time.Minute); ; time.Sleep(200 * time.Millisecond) { // virtual time
		runs, told := f.info().Runs, ""
		if i := slices.IndexFunc(runs, func(r api.GitRun) bool { return r.Commit == commit }); i >= 0 {
			run = runs[i]
		}
		f.with(func() {
			told = f.statuses[commit]["slipway/test/shop"] + f.statuses[commit]["slipway/test/shop/preview"]
		})
		if run.Status == status && told == state {
			return run
		}
		if time.Now().After(end) {
			f.r.t.Fatalf("the run is not %s, or the host has %q: %+v\n%+v\n%s", status, told, run, f.info(), f.r.picture())
		}
	}
}

// built checks the commits that an app has builds of.
func (f *forge) built(app api.AppName, want ...string) {
	f.r.t.Helper()
	builds, err := f.r.Builds(f.r.ctx, app)
	var got []string
	for _, b := range slices.Backward(builds) {
		got = append(got, b.GitSHA)
	}
	if err != nil || !slices.Equal(got, want) {
		f.r.t.Errorf("%s has builds of %q, want %q: %v", app, got, want, err)
	}
}

// troubled waits until the only trouble about git has a text, or with "" until there is none.
func (f *forge) troubled(text string) {
	f.r.t.Helper()
	f.r.await("trouble with "+text, 15*time.Minute, func() bool {
		all, err := f.r.Troubles(f.r.ctx, "shop")
		all = slices.DeleteFunc(all, func(t api.Trouble) bool { return t.Kind != api.TroubleGit })
		return err == nil && (len(all) == 0) == (text == "") && strings.Contains(fmt.Sprint(all), text)
	})
}

func TestGitWebhooksAreOnlyHints(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		f := r.newForge()
		defer f.stop()
		first := f.connect(api.GitSettings{})
		f.becomes(first, api.RunLive, "success")
		if b, err := r.Build(r.ctx, "shop", ""); err != nil || b.Project == nil ||
			!slices.Equal(b.Project.Remotes, []string{"127.0.0.1/acme/shop"}) || b.Project.Dir != "" {
			t.Errorf("the build is of the project %+v: %v", b.Project, err)
		}
		r.must(r.ConnectGit(r.ctx, "shop", api.GitSettings{Repository: "http://127.0.0.1:3000/acme/shop.git"}, ""))
		time.Sleep(time.Second) // virtual time
		second, secret := f.push(version(2)), ""
		f.with(func() { secret = f.secret })
		const about = `{"repository": {"id": 1}, "after": "nothing to go by"}`
		got := []int{f.deliver("", about, 0), f.deliver("wrong", about, 0), f.deliver(secret, about, 100<<20),
			f.deliver(secret, `{"repository": {"id": 2, "full_name": "acme/shop"}}`, 0), f.deliver(secret, "no JSON", 0)}
		time.Sleep(5 * time.Second) // virtual time
		if f.built("shop", first); !slices.Equal(got, []int{401, 401, 413, 202, 202}) {
			t.Errorf("the answers are %v", got)
		}
		began := time.Now()
		f.deliver(secret, about, 0)
		f.deliver(secret, about, 0)
		if f.becomes(second, api.RunLive, "success"); time.Since(began) > 5*time.Second {
			t.Errorf("the push took %s", time.Since(began))
		}
		third := f.push(version(3)) // its delivery is lost, and an old one comes late
		f.becomes(third, api.RunLive, "success")
		f.deliver(secret, about, 0)
		f.with(func() { f.heads["1/main"] = second }) // a force push
		f.r.await("the older commit", 5*time.Minute, func() bool { return f.info().Runs[0].Commit == second })
		f.becomes(second, api.RunLive, "success")
		f.built("shop", first, second, third, second)
		f.with(func() {
			if f.hooks != 1 {
				t.Errorf("%d hooks were added", f.hooks)
			}
		})
	})
}

func TestGitTellsTheTruthAboutEachCommit(t *testing.T) {
	need.Race(t)
	inBubble(t, []string{"n1"}, func(r *rack) {
		f := r.newForge()
		defer f.stop()
		first := f.connect(api.GitSettings{Paths: []string{"convox.yml"}})
		f.becomes(first, api.RunLive, "success")
		f.becomes(f.push(version(1)), api.RunSkipped, "success")
		crashing := strings.Replace(version(2), "MODE=", "MODE=crash", 1)
		f.becomes(f.push(crashing), api.RunFailed, "failure")
		f.becomes(f.push(crashing), api.RunFailed, "failure") // it is compared with what is deployed
		f.becomes(f.push("services: ["), api.RunFailed, "failure")
		f.troubled("was not built")

		f.with(func() { f.slow = time.Hour })
		slow := f.push(version(3))
		f.becomes(slow, api.RunQueued, "pending")
		f.with(func() { f.slow = 10 * time.Second })
		last := f.push(version(4))
		f.becomes(slow, api.RunSuperseded, "error")
		r.stopServer() // during the fetch
		r.startServer()
		f.becomes(last, api.RunLive, "success")
		f.troubled("")
		if builds, _ := r.Builds(r.ctx, "shop"); len(builds) != 4 {
			t.Errorf("there are %d builds", len(builds))
		}
	})
}

func TestGitWaitsForChecks(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		f := r.newForge()
		defer f.stop()
		commit := f.connect(api.GitSettings{Wait: true})
		time.Sleep(2 * time.Minute) // virtual time: its own status is no check
		f.becomes(commit, api.RunWaiting, "pending")
		f.with(func() { f.statuses[commit]["lint"], f.statuses[commit]["tests"] = "success", "failure" })
		f.becomes(commit, api.RunBlocked, "error")
		f.built("shop")
		f.with(func() { f.statuses[commit]["tests"] = "success" })
		f.becomes(commit, api.RunLive, "success")
	})
}

func TestGitIgnoresDependabotUnlessItIsRequired(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		f := r.newForge()
		defer f.stop()
		commit := f.connect(api.GitSettings{Checks: []string{"Dependabot"}})
		f.becomes(commit, api.RunWaiting, "pending")
		f.with(func() { f.statuses[commit]["test"], f.statuses[commit]["Dependabot"] = "success", "failure" })
		f.becomes(commit, api.RunBlocked, "error")
		r.types("slipway git connect acme/shop --wait-for-checks -a shop")
		f.becomes(commit, api.RunLive, "success")
	})
}

func TestGitOutlastsItsHost(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		f := r.newForge()
		defer f.stop()
		first := f.connect(api.GitSettings{})
		f.becomes(first, api.RunLive, "success")
		f.with(func() { delete(f.heads, "1/main") })
		f.troubled(`no branch "main"`)
		f.with(func() {
			f.refuse = func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) }
		})
		f.troubled("502")
		f.with(func() {
			f.refuse = func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Retry-After", "600")
				w.WriteHeader(http.StatusTooManyRequests)
			}
		})
		f.troubled("limits")
		f.with(func() { f.refuse, f.calls = nil, 0 })
		time.Sleep(5 * time.Minute) // virtual time
		second := f.push(version(2))
		f.with(func() {
			if f.calls > 0 {
				t.Errorf("%d calls were made while the host wanted none", f.calls)
			}
			f.names["1"], f.names["2"], f.heads["2/main"] = "acme/store", "acme/shop", first // another takes its name
		})
		f.troubled("")
		f.becomes(second, api.RunLive, "success")
		if f.built("shop", first, second); f.info().Repository != "acme/store" {
			t.Errorf("the repository is %s", f.info().Repository)
		}
	})
}

func TestGitHostsAllowOnlySomeRepositories(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		f := r.newForge("acme/*=shop")
		defer f.stop()
		f.push(version(1))
		_, secret, err := r.CreateToken(r.ctx, client.NewToken{Name: "bob", Role: api.RoleDeployer})
		r.must(nil, err)
		bob, err := client.Dial(r.ctx, client.Context{Addr: grpcAddr, CA: r.file(server.TrustFile), Token: secret, Dial: r.dial})
		r.must(nil, err)
		defer bob.Close()
		r.must(bob.CreateApp(r.ctx, "shop"))
		r.must(bob.CreateApp(r.ctx, "blog"))
		for _, c := range []struct {
			app  api.AppName
			set  api.GitSettings
			want api.Code
		}{
			{"shop", api.GitSettings{Repository: "other/shop"}, api.CodeDenied},
			{"blog", api.GitSettings{Repository: "acme/shop"}, api.CodeDenied},
			{"shop", api.GitSettings{Repository: "acme/../other/shop"}, api.CodeInvalid},
			{"shop", api.GitSettings{Repository: "http://127.0.0.1:3001/acme/shop"}, api.CodeDenied},
			{"shop", api.GitSettings{Repository: "acme/shop", Branch: "../../other"}, api.CodeInvalid},
			{"shop", api.GitSettings{Repository: "acme/shop", Branch: "--upload-pack=x"}, api.CodeNotFound},
			{"shop", api.GitSettings{Repository: "acme/shop", Dir: "../x"}, api.CodeInvalid},
			{"shop", api.GitSettings{Repository: "acme/shop"}, ""},
		} {
			if _, err := bob.ConnectGit(r.ctx, c.app, c.set, ""); api.CodeOf(err) != c.want {
				t.Errorf("%+v: %v", c, err)
			}
		}
		r.must(r.PutGitHost(r.ctx, api.GitHost{Kind: api.Gitea, URL: "http://127.0.0.1:3000"}, "")) // it keeps its token
		if _, err := r.PutGitHost(r.ctx, api.GitHost{Kind: api.Gitea, URL: "http://127.0.0.1:3001"}, ""); api.CodeOf(err) != api.CodeInvalid {
			t.Errorf("the token was kept for another address: %v", err)
		}
	})
}

// comment returns the only comment of the rack in a pull request.
func (f *forge) comment(pull int) (text string) {
	f.with(func() {
		for _, c := range f.comments[pull] {
			if c["user"].(map[string]string)["login"] == "bot" {
				if text != "" {
					f.r.t.Errorf("pull request %d has two comments", pull)
				}
				text = c["body"].(string)
			}
		}
	})
	return text
}

func TestPreviews(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.machines["n1"].engine.SetIdle(true)
		f := r.newForge()
		defer f.stop()
		first := f.connect(api.GitSettings{})
		f.becomes(first, api.RunLive, "success")
		succeeded(r, r.set("shop", map[string]string{"KEY": "production"}))
		r.must(nil, r.EnablePreviews(r.ctx, "shop", api.PreviewSettings{Max: 2}, map[string]string{"VERSION": "preview"}, nil))
		has := func(app api.AppName, want string) {
			t.Helper()
			env, _, err := r.Env(r.ctx, app, "")
			info, _ := r.App(r.ctx, app)
			if err != nil || fmt.Sprint(env) != want || !info.Closed || !info.Confined {
				t.Errorf("%s has %v, %+v: %v", app, env, info, err)
			}
		}
		greedy := manifest(9, "    domain: shop.example.com\n    allow: [shop]\n")
		f.becomes(f.propose(1, 1, greedy), api.RunLive, "success")
		has("shop-pr-1", "map[VERSION:preview]")
		services, err := r.Services(r.ctx, "shop-pr-1")
		if len(r.processes("shop-pr-1")) != 1 || err != nil || len(services[0].Domains) > 0 || f.info().Pulls[0].Title != "<b>$(id)" {
			t.Errorf("the pull request has decided: %+v, %+v, %v", services, f.info().Pulls, err)
		}

		fork := f.propose(2, 2, version(2))
		f.with(func() { f.say(2, "stranger", "/slipway approve "+fork); f.say(2, "ann", "/slipway approve "+fork[:7]) })
		time.Sleep(3 * time.Minute) // virtual time: the rack's own comment has the command too
		f.becomes(fork, api.RunWaiting, "pending")
		f.with(func() { f.say(2, "ann", "/slipway approve "+fork) })
		f.becomes(fork, api.RunLive, "success")
		has("shop-pr-2", "map[]")
		later := f.propose(2, 2, version(3))
		f.becomes(later, api.RunWaiting, "pending")
		if err := r.ApprovePreview(r.ctx, "shop", 2, fork); api.CodeOf(err) != api.CodeConflict {
			t.Errorf("an approval for an older commit: %v", err)
		}
		f.built("shop-pr-2", fork)
		f.built("shop", first)

		third := f.propose(3, 1, version(4))
		time.Sleep(15 * time.Minute) // virtual time
		if f.becomes(third, api.RunWaiting, "pending"); len(r.processes("shop-pr-1")) > 0 ||
			!strings.Contains(f.comment(1), "https://shop-pr-1.rack.test") {
			t.Errorf("the preview does not sleep, or its comment is %q", f.comment(1))
		}
		f.with(func() { delete(f.pulls, 1) })
		f.becomes(third, api.RunLive, "success")
		if _, err := r.App(r.ctx, "shop-pr-1"); api.CodeOf(err) != api.CodeNotFound || !strings.Contains(f.comment(1), "removed") {
			t.Errorf("the preview is not gone: %v, %q", err, f.comment(1))
		}

		r.must(nil, r.DeleteApp(r.ctx, "shop"))
		r.await("the end of all previews and statuses", 5*time.Minute, func() (ended bool) {
			apps, err := r.Apps(r.ctx)
			f.with(func() { ended = f.statuses[later]["slipway/test/shop/preview"] == "error" })
			return ended && err == nil && len(apps) == 0
		})
	})
}

func TestAForkHoldsUpNoBranch(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		f := r.newForge()
		defer f.stop()
		f.connect(api.GitSettings{})
		r.must(nil, r.EnablePreviews(r.ctx, "shop", api.PreviewSettings{}, nil, nil))
		fork := f.propose(1, 2, version(2))
		f.with(func() {
			for range 49 { // with the next one, they are a whole page
				f.say(1, "stranger", "hello")
			}
			f.say(1, "unknown", "/slipway approve "+fork)
		})
		f.troubled("who has approved")
		f.becomes(f.push(version(3)), api.RunLive, "success")
		if f.becomes(fork, api.RunWaiting, "pending"); f.comment(1) == "" {
			t.Error("the pull request has no comment")
		}
	})
}

func TestACommitThatWasRevertedCannotBeApproved(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		f := r.newForge()
		defer f.stop()
		f.becomes(f.connect(api.GitSettings{Paths: []string{"convox.yml"}}), api.RunLive, "success")
		r.must(nil, r.SetPipeline(r.ctx, "shop", api.Pipeline{Approval: true}))
		held := f.push(version(2))
		f.becomes(held, api.RunHeld, "pending")
		f.becomes(f.push(version(1)), api.RunSkipped, "success")
		f.becomes(held, api.RunSuperseded, "error")
		if all, err := r.Proposals(r.ctx, "shop"); err != nil || len(all) != 1 || all[0].Status != api.ProposalStale {
			t.Errorf("%+v, %v", all, err)
		}
	})
}

func TestPreviewsLeaveOtherAppsAlone(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		f := r.newForge()
		defer f.stop()
		f.connect(api.GitSettings{})
		r.must(r.CreateApp(r.ctx, "shop-pr-1"))
		r.must(nil, r.EnablePreviews(r.ctx, "shop", api.PreviewSettings{}, nil, nil))
		f.becomes(f.propose(1, 1, version(2)), api.RunFailed, "failure")
		r.must(nil, r.DisconnectGit(r.ctx, "shop"))
		r.await("the end of the connection", 2*time.Minute, func() bool { return r.RemoveGitHost(r.ctx, "gitea") == nil })
		f.built("shop-pr-1")
	})
}
