package githosts

import (
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/cgi"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"slipway/api"
)

const sha = "3f786850e387550fdab836ed7e6dc881de23001b"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func want(t *testing.T, text string) func(any, error) {
	return func(got any, err error) {
		t.Helper()
		if err != nil || fmt.Sprint(got) != text {
			t.Errorf("got %v, %v; want %s", got, err, text)
		}
	}
}

// serve answers calls with documents that have the fields of the host's reference. One that begins with a number is
// an error. sent returns the token and the body of a call.
func serve(t *testing.T, at api.GitHost, credential string, answers map[string]string) (h *Host, sent func(string) string) {
	var bodies sync.Map
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		call := r.Method + " " + r.URL.EscapedPath()[len("/api/vN"):]
		body, _ := io.ReadAll(r.Body)
		bodies.Store(call, strings.TrimSpace(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")+" "+string(body)))
		answer, ok := answers[call]
		if text, refused := strings.CutPrefix(answer, "400 "); refused {
			http.Error(w, text, http.StatusBadRequest)
		} else if !ok {
			http.NotFound(w, r)
		} else {
			fmt.Fprint(w, answer)
		}
	}))
	t.Cleanup(s.Close)
	at.URL = s.URL
	h, err := New(at, credential, nil)
	must(t, err)
	return h, func(call string) string { got, _ := bodies.Load(call); return fmt.Sprint(got) }
}

func TestGitHubApp(t *testing.T) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	must(t, err)
	const repo = "/repos/acme/shop"
	h, sent := serve(t, api.GitHost{Kind: api.GitHub, AppID: 42, Account: "rack[bot]"},
		string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})),
		map[string]string{
			"GET /app": `{"id": 42, "slug": "rack"}`, "PATCH /app/hook/config": `{}`, "GET " + repo + "/installation": `{"id": 9}`,
			"POST /app/installations/9/access_tokens": `{"token": "ghs_1", "expires_at": "2999-01-01T00:00:00Z"}`,
			"GET " + repo: `{"id": 7, "full_name": "acme/shop", "default_branch": "main"}`,
			"GET " + repo + "/branches/a/b%23c": `{"name": "a/b#c", "commit": {"sha": "` + sha + `", "author": {"login": "ann"},
				"commit": {"message": "Fix\n\nit", "author": {"name": "Ann"}}}}`,
			"GET " + repo + "/pulls": `[{"number": 3, "state": "open", "title": "T", "user": {"login": "bob"}, "updated_at": "u",
				"head": {"ref": "main", "sha": "` + sha + `", "repo": null}, "base": {"ref": "main", "repo": {"id": 7}}}]`,
			"GET " + repo + "/pulls/4":                    `{"number": 4, "state": "closed", "head": {"sha": "` + sha + `"}, "base": {"ref": "main"}}`,
			"GET " + repo + "/commits/" + sha + "/status": `{"state": "success", "statuses": [{"context": "ci", "state": "success"}]}`,
			"GET " + repo + "/commits/" + sha + "/check-runs": `{"total_count": 2, "check_runs": [
				{"name": "ci", "status": "in_progress", "conclusion": null}, {"name": "b", "status": "completed", "conclusion": "timed_out"}]}`,
			"GET " + repo + "/commits/" + sha + "/check-suites": `{"check_suites": []}`,
			"GET " + repo + "/issues/3/comments": `[{"id": 1, "body": "<!-- m -->", "user": {"login": "bob"}},
				{"id": 2, "body": "<!-- m -->", "user": {"login": "rack[bot]"}}, {"id": 3, "body": "yes", "user": {"login": "bob"}},
				{"id": 4, "body": "yes\r\n", "user": {"login": "ann"}}]`,
			"GET " + repo + "/collaborators/bob/permission": `{"permission": "read", "role_name": "triage"}`,
			"GET " + repo + "/collaborators/ann/permission": `{"permission": "write", "role_name": "maintain"}`,
			"PATCH " + repo + "/issues/comments/2":          `{}`, "POST " + repo + "/statuses/" + sha: `{}`,
		})
	ctx := t.Context()
	want(t, "rack[bot]")(h.Login(ctx))
	jwt := sent("GET /app")
	end := strings.LastIndex(jwt, ".")
	sum := sha256.Sum256([]byte(jwt[:end]))
	signature, _ := base64.RawURLEncoding.DecodeString(jwt[end+1:])
	must(t, rsa.VerifyPKCS1v15(&key.PublicKey, crypto.SHA256, sum[:], signature))
	r, err := h.Repository(0, "acme/shop").Refresh(ctx)
	must(t, err)
	want(t, "{"+sha+" Fix ann  false}")(r.Head(ctx, "a/b#c"))
	want(t, "{    false}")(r.Head(ctx, "gone"))
	want(t, "[{{3 T main "+sha+" bob true false} u false []}]")(r.Pulls(ctx, "main", []int{3, 4}))
	want(t, "map[b:failure ci:pending]")(r.Checks(ctx, sha))
	want(t, "{ann false}")(r.Approver(ctx, 3, "yes"))
	want(t, "2")(r.PutComment(ctx, 3, 0, "<!-- m -->", "text"))
	must(t, r.PutHook(ctx, "https://rack.test/hook", "s"))
	err = r.SetStatus(ctx, Status{Commit: sha, Name: "n", State: "success", Text: "d", Link: "u"})
	want(t, `ghs_1 {"context":"n","description":"d","state":"success","target_url":"u"}`)(sent("POST "+repo+"/statuses/"+sha), err)
	if got := sent("POST /app/installations/9/access_tokens"); !strings.HasSuffix(got, `{"repository_ids":[7]}`) {
		t.Errorf("the token is not for one repository: %s", got)
	}
}

func TestGitLab(t *testing.T) {
	const repo = "/projects/7"
	h, sent := serve(t, api.GitHost{Kind: api.GitLab}, "glpat\r\n", map[string]string{
		"GET /user":                       `{"id": 1, "username": "bot"}`,
		"GET /projects/acme%2Fweb%2Fshop": `{"id": 7, "path_with_namespace": "acme/web/shop", "default_branch": "main"}`,
		"GET " + repo + "/repository/branches/a%2Fb": `{"name": "a/b", "commit": {"id": "` + sha + `", "message": "Fix",
			"author_email": "ann@example.test"}}`,
		"GET " + repo + "/merge_requests": `[{"id": 900, "iid": 3, "state": "opened", "title": "T", "author": {"id": 5, "username": "bob"},
			"user": {"can_merge": true}, "sha": "` + sha + `", "source_branch": "f", "target_branch": "main", "source_project_id": 7,
			"updated_at": "u"}]`,
		"GET " + repo + "/repository/commits/" + sha + "/statuses": `[{"name": "a", "status": "running", "allow_failure": false},
			{"name": "b", "status": "failed", "allow_failure": true}]`,
		"GET " + repo + "/merge_requests/3/notes": `[{"id": 1, "body": "yes", "author": {"id": 5, "username": "bob"}},
			{"id": 2, "body": "yes", "author": {"id": 6, "username": "ann"}}]`,
		"GET " + repo + "/members/all/5": `{"access_level": 20}`, "GET " + repo + "/members/all/6": `{"access_level": 30}`,
		"POST " + repo + "/merge_requests/3/notes": `{"id": 8}`, "PUT " + repo + "/merge_requests/3/notes/8": `{}`,
		"GET " + repo + "/pipelines": `[{"id": 5}]`,
		"GET " + repo + "/hooks":     `[{"id": 2, "url": "u"}]`, "DELETE " + repo + "/hooks/2": ``, "POST " + repo + "/hooks": `{}`,
		"POST " + repo + "/statuses/" + sha: `400 {"message": "Cannot transition status via :run from :running"}`,
	})
	ctx := t.Context()
	want(t, "bot")(h.Login(ctx))
	r, err := h.Repository(0, "acme/web/shop").Refresh(ctx)
	must(t, err)
	want(t, "{"+sha+" Fix ann@example.test  false}")(r.Head(ctx, "a/b"))
	want(t, "[{{3 T f "+sha+" bob false false} u false []}]")(r.Pulls(ctx, "main", nil))
	want(t, "map[a:pending]")(r.Checks(ctx, sha))
	want(t, "{ann false}")(r.Approver(ctx, 3, "yes"))
	want(t, "8")(r.PutComment(ctx, 3, 0, "m", "text"))
	want(t, "8")(r.PutComment(ctx, 3, 8, "m", "text"))
	err = r.PutHook(ctx, "u", "s")
	want(t, "glpat")(sent("DELETE "+repo+"/hooks/2"), err)
	err = r.SetStatus(ctx, Status{Commit: sha, Name: "n", State: "pending", Text: "d", Link: "u"})
	want(t, `glpat {"description":"d","name":"n","pipeline_id":5,"state":"running","target_url":"u"}`)(sent("POST "+repo+"/statuses/"+sha), err)
	want(t, "7")(RepositoryOf([]byte(`{"object_kind": "push", "project": {"id": 7}, "repository": {"name": "shop"}}`)), nil)
}

func TestProves(t *testing.T) {
	// The example of GitHub's guide to validating deliveries.
	signed := http.Header{"X-Hub-Signature-256": {"sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17"}}
	const secret = "It's a Secret to Everybody"
	want(t, "[true false true false false]")([]bool{
		Proves(api.GitHub, secret, signed, []byte("Hello, World!")), Proves(api.GitHub, secret, signed, []byte("Hello")),
		Proves(api.GitLab, "s", http.Header{"X-Gitlab-Token": {"s"}}, nil), Proves(api.GitLab, "s", nil, nil),
		Proves(api.GitLab, "", nil, nil)}, nil)
}

func TestTheTokenStaysWithItsHost(t *testing.T) {
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a redirect was followed") }))
	defer other.Close()
	s := httptest.NewServer(http.RedirectHandler(other.URL, http.StatusFound))
	defer s.Close()
	h, err := New(api.GitHost{Kind: api.Gitea, URL: s.URL}, "TOPSECRET", nil)
	must(t, err)
	_, err1 := h.Login(t.Context())
	_, err2 := h.Repository(1, "a/b").Fetch(t.Context(), Fetch{Commit: sha, Work: t.TempDir(), Into: t.TempDir()})
	_, err3 := New(api.GitHost{Kind: api.Gitea, URL: "http://git.example.test"}, "TOPSECRET", nil)
	for _, err := range []error{err1, err2, err3} {
		if err == nil || strings.Contains(err.Error(), "TOPSECRET") {
			t.Errorf("the error is %v", err)
		}
	}
}

func TestFetch(t *testing.T) {
	root := t.TempDir()
	commit := func(script string) string {
		c := exec.Command("sh", "-ec", "mkdir -p a/b.git; cd a/b.git; git init -q; "+script+
			"; git add -A; ${after:-true}; git -c user.name=A -c user.email=a@example.test commit -qm x; git rev-parse HEAD")
		c.Dir, c.Stderr = root, os.Stderr
		out, err := c.Output()
		must(t, err)
		return strings.TrimSpace(string(out))
	}
	program, err := exec.LookPath("git")
	must(t, err)
	s := httptest.NewServer(&cgi.Handler{Path: program, Args: []string{"http-backend"},
		Env: []string{"GIT_PROJECT_ROOT=" + root, "GIT_HTTP_EXPORT_ALL=1"}})
	defer s.Close()
	h, err := New(api.GitHost{Kind: api.Gitea, URL: s.URL}, "TOPSECRET", nil)
	must(t, err)
	fetch := func(f Fetch) (string, error) {
		f.Work, f.Into = t.TempDir(), t.TempDir()
		got, err := h.Repository(1, "a/b").Fetch(t.Context(), f)
		text, _ := os.ReadFile(filepath.Join(f.Into, "link"))
		return fmt.Sprint(got) + string(text), err
	}
	first := commit("mkdir web; printf one > web/page; ln -s page web/link; echo '* export-ignore' > .gitattributes")
	second := commit("echo x > other")
	third := commit("printf two > web/page")
	paths := []string{"web", "!web/*.md"}
	want(t, "{false [a@example.test a@example.test]}one")(fetch(Fetch{Commit: first, Dir: "web"}))
	want(t, "{false [a@example.test a@example.test]}")(fetch(Fetch{Commit: first}))
	want(t, "{true []}")(fetch(Fetch{Commit: second, Dir: "web", Since: first, Paths: paths}))
	want(t, "{false [a@example.test a@example.test]}two")(fetch(Fetch{Commit: third, Dir: "web", Since: first, Paths: paths}))
	want(t, "{false [a@example.test a@example.test]}one")(fetch(Fetch{Commit: second, Dir: "web", Since: sha, Paths: paths}))
	for _, c := range [][2]string{
		{"ln -s ../other web/bad", "leads out"},
		{"rm web/bad; after='git update-index --add --cacheinfo 160000," + sha + ",web/sub'", "submodule"},
		{"rm -r web", "no files"},
	} {
		if _, err := fetch(Fetch{Commit: commit(c[0]), Dir: "web"}); api.CodeOf(err) != api.CodeInvalid ||
			!strings.Contains(err.Error(), c[1]) {
			t.Errorf("%s: %v", c[0], err)
		}
	}
}

func FuzzNames(f *testing.F) {
	f.Add("acme/shop")
	f.Add("a/../b")
	f.Fuzz(func(t *testing.T, text string) {
		RepositoryOf([]byte(text))
		if (CheckName(text) == nil || CheckBranch(text) == nil) && (!filepath.IsLocal(text) || filepath.Clean(text) != text) {
			t.Errorf("%q could lead to another path of the API", text)
		}
	})
}
