package real

import (
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"slipway/e2e/gitea"
)

// clone is a working copy of a new repository of ann.
type clone struct {
	*forge
	owner, name, dir string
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
	c := clone{f, "ann", name, f.T.TempDir()}
	f.gitea.Call("ann", "POST /user/repos", fmt.Sprintf(`{"name": %q, "private": true, "default_branch": "main"}`, name), nil)
	c.call("ann", "PUT /collaborators/bot", `{"permission": "admin"}`, nil)
	c.git("init", "-q", "-b", "main")
	c.write("slipway.yml", pageManifest)
	c.write("Dockerfile", "FROM busybox\nCOPY page /page\n")
	return c
}

func (c clone) url() string { return c.gitea.URL + "/" + c.owner + "/" + c.name + ".git" }

func (c clone) call(user, call, body string, into any) {
	c.T.Helper()
	method, path, _ := strings.Cut(call, " ")
	c.gitea.Call(user, method+" /repos/"+c.owner+"/"+c.name+path, body, into)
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
	must(c.T, os.MkdirAll(filepath.Dir(filepath.Join(c.dir, name)), 0o755))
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
	c.git("push", "-qf", c.url(), "HEAD:refs/heads/"+branch)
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
	c.git("pull", "-q", "--ff-only", c.url(), "main")
	return c.git("rev-parse", "HEAD")
}
