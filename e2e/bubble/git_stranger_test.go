package bubble

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/gitserver"
	"slipway/e2e/need"
)

// slowRepository counts the downloads of a repository, and can hold them up.
type slowRepository struct {
	held              atomic.Bool
	fetches, underWay atomic.Int64
}

func slowDown(s *gitserver.Server, name string) *slowRepository {
	slow := &slowRepository{}
	s.Mux.HandleFunc("POST /"+name+"/", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // git notices a request that is cut
		r.Body = io.NopCloser(bytes.NewReader(body))
		if bytes.Contains(body, []byte("command=fetch")) {
			slow.fetches.Add(1)
			slow.underWay.Add(1)
			defer slow.underWay.Add(-1)
			for slow.held.Load() && r.Context().Err() == nil {
				time.Sleep(20 * time.Millisecond) // until the test lets it go
			}
		}
		s.Backend.ServeHTTP(w, r)
	})
	return slow
}

// runOf waits until the newest run of a commit has a status and a message with some text.
func (r *rack) runOf(app api.AppName, commit string, status api.GitRunStatus, text string) (run api.GitRun) {
	r.t.Helper()
	r.gitUntil(app, fmt.Sprint("a run that is ", status, " ", text), func(g api.GitInfo) bool {
		i := slices.IndexFunc(g.Runs, func(one api.GitRun) bool { return one.Commit == commit })
		if i >= 0 {
			run = g.Runs[i]
		}
		return run.Status == status && strings.Contains(run.Message, text)
	})
	return run
}

func (r *rack) connectURL(app api.AppName, team api.TeamName, address string) api.GitInfo {
	r.t.Helper()
	r.must(r.CreateTeamApp(r.ctx, app, team))
	g, err := r.ConnectGit(r.ctx, app, api.GitSettings{Repository: address}, "")
	r.must(nil, err)
	return g
}

func TestGitOnlyARunFetches(t *testing.T) {
	need.Time(t)
	withRealGit(t, func(r *rack, s *gitserver.Server) {
		first, slow := s.Commit("shop", "First", "slipway.yml", version(1)), slowDown(s, "shop")
		slow.held.Store(true)
		r.connectURL("shop", "", s.HTTP+"/shop")
		r.runOf("shop", first, api.RunQueued, "")
		r.await("the download", time.Minute, func() bool { return slow.underWay.Load() == 1 })

		skipped := s.Commit("shop", "Docs [skip ci]", "README", "")
		r.runOf("shop", skipped, api.RunQueued, "waits for the fetch of run 1")
		slow.held.Store(false)
		run := r.runOf("shop", first, api.RunLive, "")
		r.mentions("the run", fmt.Sprint(run.Number, run.Title, run.Author), "1Firstgit:ann@example.com")
		run = r.runOf("shop", skipped, api.RunSkipped, "its message")
		r.mentions("the skipped run", fmt.Sprint(run.Skip, run.Title), "trueDocs [skip ci]")

		before := slow.fetches.Load()
		r.runOf("shop", s.Commit("shop", "Second", "slipway.yml", version(2)), api.RunLive, "")
		if n := slow.fetches.Load() - before; n != 1 {
			t.Errorf("the commit was downloaded %d times", n)
		}

		unseen := s.Commit("shop", "Never the head", "slipway.yml", version(3))
		skipped = s.Commit("shop", "More docs [skip ci]", "README", "more")
		r.runOf("shop", unseen, api.RunLive, "")
		g := r.gitUntil("shop", "the head", func(g api.GitInfo) bool { return g.Head == skipped })
		if troubles, err := r.Troubles(r.ctx, "shop"); err != nil || len(troubles) > 0 || len(g.Runs) != 5 {
			t.Errorf("there are %d runs, and the troubles %v: %v", len(g.Runs), troubles, err)
		}
	})
}

func TestGitByURLDeploysTheNewestCommitAfterAPause(t *testing.T) {
	need.Time(t)
	withRealGit(t, func(r *rack, s *gitserver.Server) {
		first := s.Commit("shop", "First [skip ci]", "slipway.yml", version(1))
		r.connectURL("shop", "", s.HTTP+"/shop")
		r.runOf("shop", first, api.RunLive, "") // the app needs something to run
		var commits []string
		for n, message := range []string{"Older", "Newer", "Docs [skip ci]"} {
			r.must(nil, r.PauseGit(r.ctx, "shop", true))
			commits = append(commits, s.Commit("shop", message, "slipway.yml", version(n+2)))
			r.must(nil, r.PauseGit(r.ctx, "shop", true)) // this makes the rack look
			r.await("a run", 2*time.Minute, func() bool {
				all, err := r.GitConnections(r.ctx, "shop")
				return err == nil && all[0].Head == commits[n]
			})
		}
		r.runOf("shop", commits[1], api.RunLive, "")
		r.runOf("shop", commits[0], api.RunSuperseded, "newer run")
		r.runOf("shop", commits[2], api.RunSkipped, "")
	})
}

// hangFetches gives the team slow twenty apps whose downloads never end. The server keeps them alive as git does.
func (r *rack) hangFetches(s *gitserver.Server) (commit string) {
	var hanging atomic.Int64
	commit = s.Commit("huge", "First", "slipway.yml", version(1))
	s.Mux.HandleFunc("POST /huge/", func(w http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body) // git notices a request that is cut
		if req.Body = io.NopCloser(bytes.NewReader(body)); !bytes.Contains(body, []byte("command=fetch")) {
			s.Backend.ServeHTTP(w, req)
			return
		}
		hanging.Add(1)
		w.Header().Set("Content-Type", "application/x-git-upload-pack-result")
		fmt.Fprint(w, "0011shallow-info\n0001000dpackfile\n")
		for http.NewResponseController(w).Flush() == nil && req.Context().Err() == nil {
			fmt.Fprint(w, "0005\x01")
			time.Sleep(time.Second) // the interval of the keepalives
		}
	})
	r.must(r.CreateTeam(r.ctx, api.Team{Name: "slow"}))
	for n := range 20 {
		r.connectURL(api.AppName(fmt.Sprint("huge", n)), "slow", s.HTTP+"/huge")
	}
	r.await("4 downloads, and 16 runs that say what they wait for", 2*time.Minute, func() bool {
		all, err := r.GitConnections(r.ctx, "")
		all = slices.DeleteFunc(all, func(g api.GitInfo) bool {
			return len(g.Runs) == 0 || !strings.Contains(g.Runs[0].Message, "the apps of team slow are fetching 4")
		})
		return err == nil && len(all) == 16 && hanging.Load() == 4
	})
	return commit
}

func TestGitFetchesThatHangHoldUpNoOtherTeam(t *testing.T) {
	need.Time(t)
	elsewhere := gitserver.Start(t)
	withRealGit(t, func(r *rack, s *gitserver.Server) {
		huge := r.hangFetches(s)
		r.must(r.CreateTeam(r.ctx, api.Team{Name: "web"}))
		s.Commit("shop", "First", "slipway.yml", version(1))
		r.connectURL("shop", "web", s.HTTP+"/shop")
		r.runOf("shop", s.Commit("shop", "Second", "slipway.yml", version(2)), api.RunLive, "")

		blog := elsewhere.Commit("blog", "First", "slipway.yml", version(1))
		r.connectURL("blog", "slow", elsewhere.HTTP+"/blog") // the same team, but another server
		r.runOf("blog", blog, api.RunLive, "")
		r.runOf("huge19", huge, api.RunQueued, "waits for its turn")
	})
}

// TestGitPushTimeBesideFetchesThatHang compares medians of the same run.
func TestGitPushTimeBesideFetchesThatHang(t *testing.T) {
	need.Long(t)
	withRealGit(t, func(r *rack, s *gitserver.Server) {
		r.must(r.CreateTeam(r.ctx, api.Team{Name: "web"}))
		first := s.Commit("shop", "First", "slipway.yml", version(0))
		r.connectURL("shop", "web", s.HTTP+"/shop")
		r.runOf("shop", first, api.RunLive, "")
		pushes := 0
		median := func() time.Duration {
			var times []time.Duration
			for range 7 {
				pushes++
				commit, began := s.Commit("shop", "Next", "slipway.yml", version(pushes)), time.Now()
				r.runOf("shop", commit, api.RunLive, "")
				times = append(times, time.Since(began))
			}
			slices.Sort(times)
			return times[len(times)/2]
		}
		usual := median()
		r.hangFetches(s)
		compare := func(what string) {
			beside := median()
			t.Logf("a push takes %s, and %s beside twenty %s that hang: ratio %.2f", usual, beside, what,
				beside.Seconds()/usual.Seconds())
			if beside > 2*usual {
				t.Error("that is more than twice the usual time")
			}
		}
		compare("fetches")
		s.Mux.HandleFunc("GET /huge/", func(_ http.ResponseWriter, req *http.Request) { <-req.Context().Done() })
		for n := range 20 {
			r.must(nil, r.PauseGit(r.ctx, api.AppName(fmt.Sprint("huge", n)), false)) // this makes the rack look
		}
		compare("polls")
	})
}

func TestGitIsNotBlockedByOpenSSH(t *testing.T) {
	need.Time(t)
	withRealGit(t, func(r *rack, s *gitserver.Server) {
		sshd, began := s.StartOpenSSH(), time.Now()
		s.Commit("blog", "First", "slipway.yml", version(1))
		blogKey := r.connectURL("blog", "", sshd.URL+"/blog").Remote.DeployKey
		sshd.Allow(blogKey)
		r.types("slipway git deploy -a blog", "live")

		cart := s.Commit("cart", "First", "slipway.yml", version(1))
		cartKey := r.connectURL("cart", "", sshd.URL+"/cart").Remote.DeployKey
		r.types("slipway git deploy -a blog", "live")
		time.Sleep(3 * time.Second) // a quick retry would come now
		polls := 2 * int(time.Since(began)/time.Minute)
		if refused := sshd.Count("Failed publickey"); refused < 2 || refused > 2+polls || sshd.Count("drop connection") > 0 {
			t.Errorf("two new connections were refused %d times:\n%s", refused, sshd.Log())
		}

		sshd.Allow(blogKey, cartKey)
		r.types("slipway git deploy -a cart", "live")
		if g := r.runBecomes("cart", cart, api.RunLive); g.Branch != "trunk" || !g.Runs[0].Forced ||
			len(g.Runs) != 1 && time.Since(began) < time.Minute { // later, a poll may have come first
			t.Errorf("the first deployment has left %+v", g)
		}
	})
}

func TestGitWithATokenWhereOnlyRSAKeysWork(t *testing.T) {
	need.Time(t)
	withRealGit(t, func(r *rack, s *gitserver.Server) {
		const old, renewed, wrong = "TOPSECRET-1", "TOPSECRET-2", "TOPSECRET-3"
		first, address := s.Commit("shop", "First", "slipway.yml", version(1)), s.HTTP+"/shop"
		sshd := s.StartOpenSSH("PubkeyAcceptedAlgorithms rsa-sha2-512,rsa-sha2-256")
		r.types("slipway git connect -a keys "+sshd.URL+"/shop", "use the HTTPS URL with a token")

		var valid atomic.Value
		valid.Store(old)
		s.Protect("shop", func(_, token string) bool { return token == valid.Load() })
		shown := r.submitForm("new/connect?by=url",
			url.Values{"name": {"shop"}, "repository": {address}, "accesstoken": {old}})
		r.runBecomes("shop", first, api.RunLive)
		r.types("slipway git connect -a shop "+address, "stored token")

		valid.Store(renewed)
		second := s.Commit("shop", "Second", "slipway.yml", version(2))
		g := r.gitUntil("shop", "a refusal", func(g api.GitInfo) bool { return g.Problem != "" })
		r.mentions("the problem", g.Problem, "does not accept the token")
		out, err := r.triesWith("slipway git connect --token-stdin -a shop "+address, wrong+"\n")
		r.mentions("the error", fmt.Sprint(err), "does not accept the token")
		shown += fmt.Sprint(g, out, err)
		out, err = r.triesWith("slipway git connect --token-stdin -a shop "+address, "ann:"+renewed+"\n")
		r.must(nil, err)
		info, err := json.Marshal(r.runBecomes("shop", second, api.RunLive))
		r.must(nil, err)
		shown += out + string(info) + r.picture() + r.submitForm("apps/shop/git/connect", url.Values{"repository": {address}})
		if strings.Contains(shown, "TOPSECRET") {
			t.Errorf("a token is shown in:\n%s", shown)
		}
		r.must(nil, filepath.WalkDir(r.dir, func(path string, d fs.DirEntry, _ error) error {
			if d == nil || !d.Type().IsRegular() {
				return nil
			}
			if text, _ := os.ReadFile(path); bytes.Contains(text, []byte("TOPSECRET")) { // the rack may have removed it
				return fmt.Errorf("%s has a token in plain text", path)
			}
			return nil
		}))
	})
}
