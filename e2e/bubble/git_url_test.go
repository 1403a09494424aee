package bubble

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/gitserver"
	"slipway/e2e/need"
	"slipway/server"
)

// withRealGit runs a test in real time, on a rack that runs git against a server on loopback.
func withRealGit(t *testing.T, test func(r *rack, s *gitserver.Server)) {
	s := gitserver.Start(t)
	r := &rack{t: t, ctx: t.Context(), dir: t.TempDir(), listeners: map[string]listener{}, machines: map[string]*machine{},
		configure: func(cfg *server.Config) { cfg.FetchCommit, cfg.DialGit = nil, nil }}
	r.startServer()
	defer func() { r.stopServer() }()
	r.login()
	defer r.Client.Close()
	m := newMachine(r, "n1")
	m.startAgent()
	defer m.shutDown()
	test(r, s)
}

// gitUntil makes the rack look at an app's repository now, and waits until a condition holds.
func (r *rack) gitUntil(app api.AppName, what string, ok func(g api.GitInfo) bool) (g api.GitInfo) {
	r.t.Helper()
	r.must(nil, r.PauseGit(r.ctx, app, false))
	defer func() { r.t.Logf("%s: %+v", what, g) }()
	r.await(what, 2*time.Minute, func() bool {
		all, err := r.GitConnections(r.ctx, app)
		r.must(nil, err)
		g = all[0]
		return ok(g)
	})
	return g
}

func (r *rack) runBecomes(app api.AppName, commit string, status api.GitRunStatus) api.GitInfo {
	r.t.Helper()
	return r.gitUntil(app, "a run that is "+string(status), func(g api.GitInfo) bool {
		return len(g.Runs) > 0 && g.Runs[0].Commit == commit && g.Runs[0].Status == status && g.Problem == ""
	})
}

func TestGitByPublicURL(t *testing.T) {
	need.Time(t)
	withRealGit(t, func(r *rack, s *gitserver.Server) {
		first, address := s.Commit("shop", "First", "slipway.yml", version(1)), s.HTTP+"/shop"
		r.must(r.CreateApp(r.ctx, "shop"))
		bob := r.person("bob", "deployer")
		defer bob.Close()
		_, err := bob.ConnectGit(r.ctx, "shop", api.GitSettings{Repository: address}, "")
		if api.CodeOf(err) != api.CodeDenied || s.Connections.Load() > 0 {
			t.Errorf("a deployer has reached a local address: %v", err)
		}
		for words, text := range map[string]string{
			address + " --wait-for-checks": "has no checks", address + " --branch main": "no branch",
			s.HTTP + "/none": "is private", "file://" + t.TempDir(): "does not read",
		} {
			r.givesUp("git connect -a shop "+words, 0, time.Minute, text)
		}
		r.types("slipway git connect -a shop "+address, "branch trunk", "now deploys")
		run := r.runBecomes("shop", first, api.RunLive).Runs[0]
		r.mentions("the run", run.Title+" by "+run.Author, "First by git:ann@example.com")
		r.givesUp("previews enable -a shop", 0, time.Minute, "has no previews")
		r.runBecomes("shop", s.Commit("shop", "Later [skip ci]", "README", ""), api.RunSkipped)

		s.Git("shop", "", "tag", "-m", "One", "v1", first)
		r.must(bob.ConnectGit(r.ctx, "shop", api.GitSettings{Repository: address, Tag: "v*"}, ""))
		r.mentions("the tag", r.runBecomes("shop", first, api.RunLive).Runs[0].Tag, "v1")
		r.types("slipway git deploy -a shop", "live")
	})
}

func TestGitWithADeployKey(t *testing.T) {
	need.Time(t)
	withRealGit(t, func(r *rack, s *gitserver.Server) {
		first, address := s.Commit("shop", "First", "slipway.yml", version(1)), s.SSH+"/shop"
		page := r.submitForm("new/connect?by=url", url.Values{"name": {"shop"}, "repository": {address}})
		key := r.gitUntil("shop", "a refusal", func(g api.GitInfo) bool { return g.Reason == api.ReasonDeployKey }).
			Remote.DeployKey
		r.mentions("the page", page, key)
		r.types("slipway git connect -a shop "+address, key, "Nothing is deployed yet")
		s.Allow(key)
		r.mentions("the branch", r.runBecomes("shop", first, api.RunLive).Branch, "trunk")

		changed := s.NewHostKey()
		second := s.Commit("shop", "Second", "README", "")
		g := r.gitUntil("shop", "a changed key", func(g api.GitInfo) bool { return g.Reason == api.ReasonHostKey })
		r.mentions("the head", g.Head, first)
		r.givesUp("git connect -a shop "+address, 0, time.Minute, "--host-key "+changed)
		r.givesUp("git deploy -a shop", 0, time.Minute, "has changed")
		r.submitForm("apps/shop/git/connect", url.Values{"repository": {address}, "hostkey": {changed}})
		r.runBecomes("shop", second, api.RunLive)
	})
}

func TestGitTagsThatCannotBeListedHoldUpNoOtherApp(t *testing.T) {
	need.Time(t)
	withRealGit(t, func(r *rack, s *gitserver.Server) {
		s.Mux.HandleFunc("/api/", func(w http.ResponseWriter, _ *http.Request) { // git does not know the repository
			fmt.Fprintf(w, `{"id": 1, "full_name": "acme/shop", "name": "main", "commit": {"sha": "%040d"}}`, 1)
		})
		r.must(r.PutGitHost(r.ctx, api.GitHost{Kind: api.GitHub, URL: s.HTTP}, "token"))
		r.types("slipway git connect acme/shop --branch main --tag v* -a production")
		r.types("slipway git connect acme/shop --branch main -a staging")
		r.gitUntil("production", "a problem", func(g api.GitInfo) bool { return strings.Contains(g.Problem, "ls-remote") })
		r.gitUntil("staging", "a run", func(g api.GitInfo) bool { return g.Problem == "" && len(g.Runs) == 1 })
	})
}
