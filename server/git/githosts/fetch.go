package githosts

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/moby/patternmatcher"

	"slipway/api"
)

// The limits of a commit: of what is fetched, and of the files of the app.
const (
	fetchMax = 15 * time.Minute
	sizeMax  = 2 * api.GiB
	filesMax = 200_000
)

// Fetch asks for the files of a commit.
type Fetch struct {
	Commit string
	Dir    string // in the repository
	// Since is a commit to compare with, or "". If no file that Paths match differs from it, nothing is written.
	Since string
	Paths []string
	// Work is an empty directory for git, and Into one for the files.
	Work, Into string
	// Private reports whether the token may be used for a submodule with a name; nil allows none.
	Private func(repository string) bool
	// Read is called as soon as the commit has arrived, before any file is written; nil is not. It gets the commit, and
	// with History also its first parents if it asks to be skipped. An error ends the fetch.
	Read    func(history []Head) error
	History bool
}

// Fetched describes a commit.
type Fetched struct {
	Unchanged bool
	// Emails are the addresses of its author and committer.
	Emails []string
}

// git runs git on a repository without files, hooks or settings.
type git struct {
	dir string
	env []string
	// direct is the repository that the rack relays; nil if git connects by itself. files has the socket of a relay.
	direct *Direct
	files  []*os.File
}

// Fetch writes the files of a commit. The token is only in the environment of git, and goes only to the host. An error
// with the code invalid is about the commit; others may pass.
func (r Repository) Fetch(ctx context.Context, f Fetch) (got Fetched, err error) {
	ctx, cancel := context.WithTimeout(ctx, fetchMax)
	defer cancel()
	if !commitRule.MatchString(f.Commit) {
		return got, api.Errorf(api.CodeInvalid, "%.80q is no commit", f.Commit)
	}
	token, err := r.token(ctx)
	if err != nil {
		return got, err
	}
	from := remote{r, token}
	g, err := from.openGit(ctx, f)
	if err != nil {
		return got, err
	}
	compare, err := g.fetchToCompare(ctx, from.url(), f)
	if err == nil && f.Read != nil {
		err = g.read(ctx, from.url(), f)
	}
	if err == nil && compare {
		got.Unchanged, err = g.unchanged(ctx, f)
	}
	if err != nil || got.Unchanged {
		return got, err
	}
	about, err := g.run(ctx, "log", "-1", "--format=%ct %ae %ce", f.Commit)
	words := strings.Fields(about)
	if err != nil || len(words) == 0 {
		return got, fmt.Errorf("read the commit: %w", err)
	}
	seconds, _ := strconv.ParseInt(words[0], 10, 64) // any time will do
	for _, email := range words[1:min(len(words), 3)] {
		got.Emails = append(got.Emails, line(email))
	}
	return got, writeTree(ctx, g, &from, f, time.Unix(seconds, 0))
}

// fetchToCompare fetches a commit, and reports whether it has also got the one to compare it with. After a force push,
// the server may not have that one any more.
func (g *git) fetchToCompare(ctx context.Context, from string, f Fetch) (bool, error) {
	if commitRule.MatchString(f.Since) && len(f.Paths) > 0 {
		err := g.fetch(ctx, from, f.Commit, f.Since)
		if err == nil || g.direct != nil && api.CodeOf(err) != api.CodeInvalid { // a refusal is not tried again at once
			return err == nil, err
		}
	}
	return false, g.fetch(ctx, from, f.Commit)
}

// read passes the message of a commit that was fetched to f.Read.
func (g *git) read(ctx context.Context, from string, f Fetch) error {
	history, err := g.log(ctx, f.Commit, 1)
	if err != nil {
		return err
	}
	if !f.History || !history[0].Skip {
		return f.Read(history)
	}
	if _, err := os.Stat(filepath.Join(g.dir, "shallow")); err == nil { // or the whole history is here already
		if err := g.download(ctx, from, []string{fmt.Sprint("--depth=", pageSize)}, f.Commit); err != nil {
			return err
		}
	}
	if history, err = g.log(ctx, f.Commit, pageSize); err != nil {
		return err
	}
	return f.Read(history)
}

// log returns a commit and its first parents, up to a number of commits in all.
func (g *git) log(ctx context.Context, commit string, count int) (all []Head, err error) {
	out, err := g.run(ctx, "log", "-z", "--first-parent", "--no-mailmap", fmt.Sprint("-", count), "--format=%H%n%ae%n%B",
		commit)
	for entry := range strings.SplitSeq(out, "\x00") {
		if parts := strings.SplitN(entry, "\n", 3); len(parts) == 3 && commitRule.MatchString(parts[0]) {
			all = append(all, (&anyCommit{ID: parts[0], Email: parts[1], Message: parts[2]}).head())
		}
	}
	if err == nil && len(all) == 0 {
		err = api.Errorf(api.CodeInvalid, "%.10s is not a commit; let the branch or the tag point to one", commit)
	}
	return all, err
}

// remote is a repository with the token that opens it; "" for none.
type remote struct {
	Repository
	token string
}

func (r remote) url() string {
	if r.host.direct != nil {
		return strings.TrimSuffix(r.Name, ".git") + ".git" // as Git LFS expects it; git itself uses a relay
	}
	return r.host.URL + "/" + r.Name + ".git"
}

func (r remote) authorization() string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(r.pick("x-access-token:", "oauth2:")+r.token))
}

func (r remote) openGit(ctx context.Context, f Fetch) (*git, error) {
	if r.host.direct != nil {
		g, err := newGit(ctx, f, "")
		if err == nil {
			g.direct, g.env = r.host.direct, append(g.env, "GIT_ALLOW_PROTOCOL=") // each relay allows its own
		}
		return g, err
	}
	if r.token == "" {
		return newGit(ctx, f, r.host.Roots)
	}
	return newGit(ctx, f, r.host.Roots, [2]string{"http.extraHeader", "Authorization: " + r.authorization()})
}

// FetchPublic writes directories of a commit in a repository that needs no login, each into the directory that it is
// mapped to. It leaves out those that the commit lacks.
func FetchPublic(ctx context.Context, url, commit, work string, dirs map[string]string) error {
	ctx, cancel := context.WithTimeout(ctx, fetchMax)
	defer cancel()
	if !commitRule.MatchString(commit) {
		return api.Errorf(api.CodeInvalid, "%.80q is not the whole hash of a commit", commit)
	}
	g, err := newGit(ctx, Fetch{Commit: commit, Work: work}, "")
	if err == nil {
		err = g.fetch(ctx, url, commit)
	}
	for dir, into := range dirs {
		if err != nil {
			break
		}
		if _, missing := g.run(ctx, "cat-file", "-e", commit+":"+dir); missing == nil {
			err = writeTree(ctx, g, nil, Fetch{Commit: commit, Dir: dir, Into: into}, time.Now())
		}
	}
	return err
}

// newGit creates the repository of a fetch. roots are the CAs that it trusts; "" for those of the machine.
func newGit(ctx context.Context, f Fetch, roots string, settings ...[2]string) (*git, error) {
	settings = append(settings, [][2]string{{"http.followRedirects", "false"}, {"fetch.unpackLimit", "1"},
		{"maintenance.auto", "false"}, {"core.fsync", "none"}}...)
	g := &git{dir: f.Work, env: []string{"GIT_DIR=" + f.Work, "HOME=" + f.Work, "GIT_CONFIG_NOSYSTEM=1", "LC_ALL=C",
		"GIT_TERMINAL_PROMPT=0", "GIT_ALLOW_PROTOCOL=https:http", "GIT_LITERAL_PATHSPECS=1", "GIT_ALLOC_LIMIT=1g",
		fmt.Sprint("GIT_CONFIG_COUNT=", len(settings))}}
	for i, s := range settings {
		g.env = append(g.env, fmt.Sprintf("GIT_CONFIG_KEY_%d=%s", i, s[0]), fmt.Sprintf("GIT_CONFIG_VALUE_%d=%s", i, s[1]))
	}
	for _, name := range []string{"PATH", "HTTPS_PROXY", "https_proxy", "NO_PROXY", "no_proxy"} {
		if value := os.Getenv(name); value != "" {
			g.env = append(g.env, name+"="+value)
		}
	}
	if roots != "" {
		file := filepath.Join(f.Work, "roots.pem")
		if err := os.WriteFile(file, []byte(roots), 0o600); err != nil {
			return nil, err
		}
		g.env = append(g.env, "GIT_SSL_CAINFO="+file)
	}
	if f.Commit == "" { // listing refs needs no repository
		return g, nil
	}
	_, err := g.run(ctx, "init", "--quiet", "--bare", "--template=",
		"--object-format="+map[int]string{40: "sha1", 64: "sha256"}[len(f.Commit)])
	return g, err
}

func (g *git) command(ctx context.Context, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, "git", args...)
	c.Dir, c.Env, c.SysProcAttr = g.dir, g.env, &syscall.SysProcAttr{Setpgid: true}
	c.ExtraFiles = g.files
	c.Cancel = func() error { return syscall.Kill(-c.Process.Pid, syscall.SIGKILL) } // with its helpers
	return c
}

// errTooMuch means that git has printed more than the names of filesMax files take.
var errTooMuch = api.Errorf(api.CodeInvalid, "the commit has too many files; the limit is %d", filesMax)

// run returns what git prints.
func (g *git) run(ctx context.Context, args ...string) (string, error) {
	const outputMax = 64 << 20
	c := g.command(ctx, args...)
	var said firstBytes
	c.Stderr = &said
	pipe, err := c.StdoutPipe()
	if err == nil {
		err = c.Start()
	}
	if err != nil {
		return "", fmt.Errorf("run git, which each server needs: %w", err)
	}
	out, _ := io.ReadAll(io.LimitReader(pipe, outputMax)) // Wait tells of a failure
	pipe.Close()
	switch err := c.Wait(); {
	case len(out) == outputMax:
		return "", errTooMuch
	case err != nil:
		text := string(said)
		if g.direct != nil {
			text = g.direct.redact(text)
		}
		return "", fmt.Errorf("git %s: %s (%w)", args[0], line(text), err)
	}
	return string(out), nil
}

// firstBytes keeps the beginning of the messages that a server causes, which may be endless.
type firstBytes []byte

// Write implements io.Writer.
func (b *firstBytes) Write(p []byte) (int, error) {
	*b = append(*b, p[:min(len(p), 4<<10-len(*b))]...)
	return len(p), nil
}

// fetch fetches commits, without their history if the server allows that. With version 0 of git's protocol, it may
// send only what a branch or a tag names.
func (g *git) fetch(ctx context.Context, from string, commits ...string) error {
	err := g.download(ctx, from, []string{"--depth=1"}, commits...)
	if _, refused := errors.AsType[*exec.ExitError](err); !refused || g.direct == nil {
		return err
	}
	if err := g.download(ctx, from, nil, "+refs/heads/*:refs/heads/*", "+refs/tags/*:refs/tags/*"); err != nil {
		return err
	}
	for _, commit := range commits {
		if _, err := g.run(ctx, "cat-file", "-e", commit); err != nil {
			return api.Errorf(api.CodeInvalid, "no branch or tag of %s has commit %.10s; push it", g.direct, commit)
		}
	}
	return nil
}

// download runs git fetch, and gives up when the pack is too large.
func (g *git) download(ctx context.Context, from string, options []string, names ...string) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		for tick := time.Tick(time.Second); ctx.Err() == nil; <-tick {
			packs, _ := os.ReadDir(filepath.Join(g.dir, "objects", "pack")) // none at first
			for _, pack := range packs {
				if info, err := pack.Info(); err == nil && api.Bytes(info.Size()) > sizeMax {
					cancel(api.Errorf(api.CodeInvalid, "the commit is larger than %s, the limit", sizeMax))
				}
			}
		}
	}()
	options = append([]string{"fetch", "--quiet", "--no-tags", "--no-recurse-submodules"}, options...)
	_, err := g.runAt(ctx, from, 2*sizeMax, options, names)
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// CheckPaths returns an error if patterns cannot be read.
func CheckPaths(paths []string) error {
	if _, err := patternmatcher.New(paths); err != nil || len(paths) > 100 || len(strings.Join(paths, "")) > 8<<10 {
		return api.Errorf(api.CodeInvalid, "the paths are not up to 100 patterns as in .dockerignore, such as web/**")
	}
	return nil
}

func (g *git) unchanged(ctx context.Context, f Fetch) (bool, error) {
	out, err := g.run(ctx, "diff-tree", "-r", "-z", "--name-only", "--no-renames", f.Since, f.Commit)
	if err != nil {
		return false, err
	}
	changed, err := matchesAny(f.Paths, strings.Split(out, "\x00"))
	return !changed, err
}

// matchesAny reports whether some patterns match one of some files.
func matchesAny(patterns, files []string) (bool, error) {
	paths, err := patternmatcher.New(patterns)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(files, func(name string) bool {
		matches, err := paths.MatchesOrParentMatches(name)
		return name != "" && (matches || err != nil)
	}), nil
}
