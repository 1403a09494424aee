package real

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/browser"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// company is a forge with the organisation acme. ann owns it, and bob can push through a team.
type company struct {
	*forge
	inbox *inbox
}

// inbox has the messages of the channel of the team retail.
type inbox struct {
	mu   sync.Mutex
	text string
}

func (i *inbox) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // the test misses what is cut off
	i.mu.Lock()
	defer i.mu.Unlock()
	i.text += string(body) + "\n"
}

func (c company) hears(pattern string) {
	c.T.Helper()
	c.Await("a message with "+pattern, time.Minute, func() (string, bool) {
		c.inbox.mu.Lock()
		defer c.inbox.mu.Unlock()
		return c.inbox.text, regexp.MustCompile(pattern).MatchString(c.inbox.text)
	})
}

func startCompany(t *testing.T) company {
	c := company{startForge(t, rig.Config{Place: rig.OnLoopback, Servers: 1, Nodes: 1}, "[server]",
		"LFS_START_SERVER = true", "LFS_JWT_SECRET = "+strings.Repeat("A", 43)), &inbox{}}
	c.gitea.AddUser("bob")
	c.gitea.Call("ann", "POST /orgs", `{"username": "acme"}`, nil)
	for user, rights := range map[string]string{
		"bob": `"units_map": {"repo.code": "write", "repo.issues": "write", "repo.pulls": "write"}`,
		"bot": `"permission": "admin"`,
	} {
		var team struct{ ID int }
		c.gitea.Call("ann", "POST /orgs/acme/teams",
			fmt.Sprintf(`{"name": "of-%s", "includes_all_repositories": true, %s}`, user, rights), &team)
		c.gitea.Call("ann", fmt.Sprintf("PUT /teams/%d/members/%s", team.ID, user), "", nil)
	}
	c.addHost("1s")
	c.Must("teams", "create", "retail")
	chat := httptest.NewServer(c.inbox)
	t.Cleanup(chat.Close)
	c.Must("alerts", "add", chat.URL, "--kind", "slack", "--team", "retail", "--deployments")
	return c
}

// repository returns a new repository of acme. Its app has the same name, and is in the directory app.
func (c company) repository(t *testing.T, name string) clone {
	f := *c.forge
	f.Test = c.On(t)
	r := clone{&f, "acme", name, t.TempDir()}
	c.gitea.Call("ann", "POST /orgs/acme/repos", fmt.Sprintf(`{"name": %q, "default_branch": "main"}`, name), nil)
	r.git("init", "-q", "-b", "main")
	r.write("app/slipway.yml", pageManifest)
	r.write("app/Dockerfile", "FROM busybox\nCOPY page /page\n")
	r.write("app/page", "one")
	r.Must("apps", "create", name, "--team", "retail")
	return r
}

// connect pushes the first commit, and waits until the app runs it.
func (c clone) connect(flags ...string) {
	first := c.begin()
	c.Must(append([]string{"git", "connect", "acme/" + c.name, "--dir", "app", "-a", c.name}, flags...)...)
	if len(flags) == 0 {
		c.awaitRun(c.name, c.name, first, api.RunLive)
	}
}

// change commits a file, and pushes it to a branch.
func (c clone) change(branch, file, text, message string) (commit string) {
	c.write(file, text)
	c.git("add", "-A")
	c.git("commit", "-qm", message)
	c.push(branch)
	return c.git("rev-parse", "HEAD")
}

func (c clone) becomes(commit string, status api.GitRunStatus) api.GitRun {
	c.T.Helper()
	return c.awaitRun(c.name, c.name, commit, status)
}

func (c clone) open(branch, title string) {
	c.call("ann", "POST /pulls", fmt.Sprintf(`{"base": "main", "head": %q, "title": %q}`, branch, title), nil)
}

// says waits until a command prints what a pattern matches, and returns all that it prints.
func says(r *rig.Test, pattern string, args ...string) (out string) {
	r.T.Helper()
	r.Await(fmt.Sprint(pattern, " from ", args), 2*time.Minute, func() (string, bool) {
		out, _ = r.Slipway(args...)
		return out, regexp.MustCompile(pattern).MatchString(out)
	})
	return out
}

// member runs the CLI with a static token.
type member struct {
	*rig.Test
	token string
}

func newMember(r *rig.Test, name string, flags ...string) member {
	return member{Test: r}.creates(name, flags...)
}

func (m member) creates(name string, flags ...string) member {
	out := m.gets(0, "", append([]string{"tokens", "create", name, "--secret-only"}, flags...)...)
	return member{m.Test, regexp.MustCompile(`slip_\S+`).FindString(out)}
}

// gets runs a command, and checks its exit code and a text of its output.
func (m member) gets(code int, text string, args ...string) string {
	m.T.Helper()
	cmd := m.CLI(m.T.Context(), args...)
	if m.token != "" {
		cmd.Env = append(cmd.Env, "SLIPWAY_ADDR="+m.Servers()[0].Addr(), "SLIPWAY_CA="+m.File("trust.pem"),
			"SLIPWAY_TOKEN="+m.token)
	}
	out, _ := cmd.CombinedOutput() // the exit code tells
	if cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), text) {
		m.T.Fatalf("slipway %q: want %d and %q, got %d:\n%s", args, code, text, cmd.ProcessState.ExitCode(), out)
	}
	return string(out)
}

// The exit codes of the CLI.
const exitConflict, exitDenied = 3, 5

func TestACompanyOnGitea(t *testing.T) {
	need.Long(t)
	need.Program(t, "git-lfs")
	c := startCompany(t)
	t.Run("a monorepo", func(t *testing.T) { inAMonorepo(c, c.repository(t, "mono")) })
	t.Run("checks", func(t *testing.T) { behindABot(c.repository(t, "checked")) })
	t.Run("tags", func(t *testing.T) { byTags(c.repository(t, "tagged")) })
	t.Run("submodules", func(t *testing.T) { withSubmodules(c.repository(t, "parts"), c.repository(t, "library")) })
	t.Run("previews", func(t *testing.T) { withPreviews(c.repository(t, "shown")) })
	t.Run("forks", func(t *testing.T) { fromAFork(c.repository(t, "forked")) })
	t.Run("approvals", func(t *testing.T) { withApprovals(c, c.repository(t, "gated")) })
}

func inAMonorepo(all company, c clone) {
	c.connect()
	c.Must("previews", "enable", "-a", c.name)
	base := c.git("rev-parse", "HEAD")
	docs := c.change("docs", "docs/a", "a", "Only docs")
	c.git("reset", "-q", "--hard", base)
	bad := c.change("main", "app/page", "bad", "Break the page")
	c.becomes(bad, api.RunLive)
	all.Test = c.Test
	all.hears(`mono.*is live.*` + bad[:7] + `.*Break the page`)
	c.open("docs", "Docs")
	c.awaitRun(c.name, "mono-pr-1", docs, api.RunSkipped)

	c.Must("rollback", "-a", c.name)
	all.hears(`mono.*a rollback from v2`)
	c.becomes(c.change("main", "docs/b", "b", "More docs"), api.RunSkipped)
	c.shows(c.name, "one none")
	c.becomes(c.change("main", "app/page", "quiet", "Release [skip ci]"), api.RunSkipped)

	c.Must("git", "pause", "-a", c.name)
	c.change("main", "app/page", "two", "Mend")
	last := c.change("main", "app/page", "three", "Mend more")
	says(c.Test, last[:7]+".*waiting.*paused", "git", "runs", "-a", c.name)
	c.shows(c.name, "one none")
	c.Must("git", "resume", "-a", c.name)
	c.becomes(last, api.RunLive)
	c.shows(c.name, "three none")

	broken := c.change("main", "app/Dockerfile", "FROM busybox\nRUN false\n", "Break the build")
	all.hears(`mono.*` + broken[:7] + `.*Break the build`)
	c.Must("git", "disconnect", "-a", c.name)
}

// behindABot: a commit is deployed when its check passes, although a bot has pushed one that never gets any.
func behindABot(c clone) {
	check := func(commit, name, state string) {
		c.call("ann", "POST /statuses/"+commit, fmt.Sprintf(`{"context": %q, "state": %q}`, name, state), nil)
	}
	c.connect("--check", "ci", "--ignore-check", "coverage")
	check(c.git("rev-parse", "HEAD"), "ci", "success")
	c.shows(c.name, "one none")
	for page, message := range map[string]string{"two": "release [skip ci]", "three": "release"} {
		merge := c.change("main", "app/page", page, "Merge")
		c.becomes(merge, api.RunWaiting)
		bot := c.change("main", "app/version", page, message)
		says(c.Test, bot[:7], "git", "runs", "-a", c.name)
		check(merge, "coverage", "failure")
		check(merge, "ci", "success")
		c.becomes(merge, api.RunLive)
		c.shows(c.name, page+" none")
	}
}

func byTags(c clone) {
	c.connect("--tag", "v*")
	for _, tag := range []string{"v1.9", "v1.10"} {
		commit := c.change("main", "app/page", tag, "Release")
		c.git("tag", "-am", "annotated", tag)
		c.git("push", "-q", c.url(), tag)
		c.becomes(commit, api.RunLive)
	}
	c.change("main", "app/page", "candidate", "Later")
	c.git("tag", "v1.10-rc1")
	c.git("push", "-q", c.url(), "v1.10-rc1")
	time.Sleep(3 * time.Second) // three polls, which must do nothing
	if c.shows(c.name, "v1.10 none"); strings.Count(c.Must("builds", "-a", c.name), "complete") != 2 {
		c.T.Error("another commit than those of the two tags was built")
	}
}

func withSubmodules(c, library clone) {
	library.call("ann", "PATCH ", `{"private": true}`, nil)
	pinned := library.begin()
	c.git("remote", "add", "origin", c.url())
	c.git("lfs", "install", "--local")
	c.git("lfs", "track", "*.bin")
	c.write("app/large.bin", " large")
	c.write("app/Dockerfile", "FROM busybox\nCOPY . /src\nRUN cat /src/lib/page /src/large.bin > /page\n")
	c.write("app/.dockerignore", "venv\nvendor\n")
	c.write("app/venv/config", "")
	must(c.T, os.Symlink("/usr/bin/python3", filepath.Join(c.dir, "app/venv/python")))
	c.write(".gitmodules", "[submodule \"lib\"]\npath = app/lib\nurl = ../library.git\n"+
		"[submodule \"vendor\"]\npath = app/vendor\nurl = https://git.invalid/a/b.git\n")
	for _, path := range []string{"app/lib", "app/vendor"} {
		must(c.T, os.Mkdir(filepath.Join(c.dir, path), 0o755))
		c.git("update-index", "--add", "--cacheinfo", "160000,"+pinned+","+path)
	}
	first := c.begin()
	c.Must("git", "connect", "acme/parts", "--dir", "app", "-a", c.name)
	advice := regexp.MustCompile(`slipway (git hosts allow \S+ \S+=)APP`).FindStringSubmatch(
		c.becomes(first, api.RunFailed).Message)
	if advice == nil {
		c.T.Fatal("the run does not say how to allow the private submodule")
	}
	c.Must(strings.Fields(advice[1] + "team:retail")...)
	c.Must("git", "deploy", "-a", c.name)
	c.shows(c.name, "one large none")
}

func withPreviews(c clone) {
	c.Must("teams", "create", "small", "--memory", "48MiB")
	c.Must("apps", "move", c.name, "--team", "small")
	c.connect()
	c.Must("previews", "enable", "--login", "--label", "show", "-a", c.name)
	newMember(c.Test, "squatter", "--role", "deployer", "--team", "retail").gets(exitDenied, "a preview",
		"apps", "create", "shown-pr-2")
	var label struct{ ID int }
	c.call("ann", "POST /labels", `{"name": "show", "color": "#000000"}`, &label)
	for number, title := range []string{"WIP: a draft", "Ready", "Without a label"} {
		c.change(fmt.Sprint("b", number), "app/page", title, title)
		c.open(fmt.Sprint("b", number), title)
		if number < 2 {
			c.call("ann", fmt.Sprintf("POST /issues/%d/labels", number+1), fmt.Sprintf(`{"labels": [%d]}`, label.ID), nil)
		}
	}
	if out := says(c.Test, "shown-pr-2.*live", "previews", "-a", c.name); strings.Count(out, "shown-pr-") > 2 {
		c.T.Errorf("a draft, or a request without the label, has a preview:\n%s", out)
	}
	services, err := c.Services(c.T.Context(), "shown-pr-2")
	must(c.T, err)
	link := regexp.MustCompile(`https://\S+`).FindString(c.Must("console"))
	console, _, _ := strings.Cut(link, "/console/")
	b := browser.Open(c.T, console, strings.TrimPrefix(services[0].URL, "https://"))
	b.Go(services[0].URL)
	if b.Await("Sign in"); strings.Contains(b.Text(), "Ready none") {
		c.T.Error("a stranger sees the preview")
	}
	b.Go(link)
	b.Click("Sign in")
	b.Await("New app")
	b.Go(services[0].URL + "/index.html")
	b.Await("Ready none")

	c.Must("scale", "web=3", "-a", c.name)
	c.awaitComment(2, "its team needs the room")
}

func fromAFork(c clone) {
	c.write("app/slipway.yml", strings.Replace(pageManifest, "SECRET=none", "SECRET, PRIVATE=none", 1))
	c.Must("env", "set", "SECRET=real", "-a", c.name)
	c.connect()
	c.Must("previews", "enable", "SECRET=dummy", "PRIVATE=key", "--forks", "SECRET", "-a", c.name)
	c.call("stranger", "POST /forks", `{}`, nil)
	var made struct{ Commit struct{ SHA string } }
	c.gitea.Call("stranger", "POST /repos/stranger/forked/contents/app/more", `{"content": "eA=="}`, &made)
	c.call("stranger", "POST /pulls", `{"base": "main", "head": "stranger:main", "title": "more"}`, nil)
	approval := fmt.Sprintf(`{"body": "/slipway approve %s"}`, made.Commit.SHA)
	c.call("stranger", "POST /issues/1/comments", approval, nil)
	c.awaitComment(1, "it does not count")
	c.call("bob", "POST /issues/1/comments", approval, nil)
	says(c.Test, "bot must be in it", "git", "runs", "-a", c.name)
	var teams []struct{ ID int }
	c.gitea.Call("bob", "GET /user/teams", "", &teams)
	c.gitea.Call("ann", fmt.Sprintf("PUT /teams/%d/members/bot", teams[0].ID), "", nil)
	c.awaitRun(c.name, "forked-pr-1", made.Commit.SHA, api.RunLive)
	c.shows("forked-pr-1", "one dummy")
	if env := c.Must("env", "-a", "forked-pr-1"); strings.Contains(env, "PRIVATE") {
		c.T.Errorf("the fork has:\n%s", env)
	}
}

// held waits until a commit has a proposal that waits, and returns that. It is not the one with the ID old.
func (c clone) held(commit, old string) (id string) {
	c.T.Helper()
	c.Await("a proposal", time.Minute, func() (string, bool) {
		all, err := c.Proposals(c.T.Context(), api.AppName(c.name))
		for _, p := range all {
			if p.Commit == commit && p.Status == api.ProposalWaiting && string(p.ID) != old {
				id = string(p.ID)
			}
		}
		return fmt.Sprint(all, err), id != ""
	})
	return id
}

func withApprovals(all company, c clone) {
	all.Test = c.Test
	c.connect()
	first := c.git("rev-parse", "HEAD")
	lead := newMember(c.Test, "lead", "--role", "team-admin", "--team", "retail")
	lead.gets(0, "", "pipeline", "set", "--approval", "-a", c.name)
	lead.gets(exitDenied, "", "teams", "set", "retail", "--memory", "1GiB")
	lead.gets(exitDenied, "", "tokens", "create", "wide", "--role", "viewer")
	carl := lead.creates("carl", "--role", "deployer", "--team", "retail")
	carl.gets(exitDenied, "", "pipeline", "remove", "-a", c.name)

	c.write("app/page", "two")
	c.git("commit", "-qam", "Change the price")
	commit := c.change("main", "app/page", "three", "Change it again")
	id := c.held(commit, "")
	all.hears(`gated.*` + commit[:7] + `.*Change it again`)
	out := c.Must("proposals", "info", id, "-a", c.name)
	for _, want := range []string{"Change the price", "Change it again", "ann", "/compare/" + first + "..." + commit} {
		if !strings.Contains(out, want) {
			c.T.Errorf("the approver does not see %q:\n%s", want, out)
		}
	}

	// A change of variables that passes the commit does not end it.
	lead.gets(exitConflict, "", "env", "set", "SECRET=new", "--promote", "-a", c.name)
	carl.gets(0, "", "proposals", "approve", c.newest(), "-a", c.name)
	id = c.held(commit, id)

	// The approval of somebody who has left does not act when the freeze ends.
	lead.gets(0, "", "pipeline", "freeze", "-a", c.name)
	carl.gets(exitConflict, "has frozen", "proposals", "approve", id, "-a", c.name)
	c.Must("logins", "remove", "lead", "--yes")
	carl.gets(exitDenied, "", "apps")
	c.Must("pipeline", "unfreeze", "-a", c.name)
	time.Sleep(3 * time.Second) // in which it must not act
	c.shows(c.name, "one new")
	c.Must("proposals", "reject", id, "-a", c.name)
	c.becomes(c.change("main", "docs/a", "a", "Only docs"), api.RunSkipped)
}

// newest returns the newest proposal of the app.
func (c clone) newest() string {
	all, err := c.Proposals(c.T.Context(), api.AppName(c.name))
	must(c.T, err)
	return string(all[0].ID)
}
