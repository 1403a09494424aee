package gitfiles

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"slipway/e2e/need"
)

// shell runs a script in a directory, with a home of its own.
type shell struct {
	t         *testing.T
	dir, home string
}

func newShell(t *testing.T) shell {
	t.Parallel()
	need.Program(t, "git")
	return shell{t, t.TempDir(), t.TempDir()}
}

func (s shell) command(dir, program string, args ...string) *exec.Cmd {
	c := exec.CommandContext(s.t.Context(), program, args...)
	c.Dir, c.Env = dir, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + s.home, "GIT_CONFIG_NOSYSTEM=1"}
	return c
}

func (s shell) run(script string) {
	s.t.Helper()
	if out, err := s.command(s.dir, "sh", "-ec", script).CombinedOutput(); err != nil {
		s.t.Fatalf("%v\n%s", err, out)
	}
}

func (s shell) git(dir string, args ...string) (string, error) {
	out, err := s.command(dir, "git", args...).Output()
	return string(out), err
}

func (s shell) write(name, text string) {
	s.t.Helper()
	file := filepath.Join(s.dir, name)
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		s.t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		s.t.Fatal(err)
	}
}

// generateRules returns an ignore file as an editor might save it.
func generateRules(r *rand.Rand) string {
	pick := func(from ...string) string { return from[r.IntN(len(from))] }
	var b strings.Builder
	b.WriteString(pick("", "", "", "\ufeff"))
	for range r.IntN(5) {
		line := pick("", "", "", "!", "/", "!/", " ", "**/")
		for i := range 1 + r.IntN(3)*r.IntN(2) {
			if i > 0 {
				line += pick("/", "/", "/", "/", "/", "/", `\/`, "//")
			}
			line += pick("a", "b", "*", "**", "***", "?", "??", "[!a]", "[a-b]", ".env", ".env*", ".env.*", ".e**v",
				".env.[!e]*", "*.key", "*.*.*", `\#x`, "#x", `x\ `, "x", "[", `\!x`, `x\`, `x\\`, `\*`, `\[`, `\c`, "é",
				"C", "[a/]", generateClass(r), generateClass(r), generateClass(r), generateClass(r)+"*", "*"+generateClass(r))
		}
		b.WriteString(line + pick("", "", "", "", "/", " ", "  ", "/ ", "\t", "\r") + pick("\n", "\r\n"))
	}
	return strings.TrimSuffix(b.String(), pick("", "\n"))
}

// generateClass returns a character class, which may be malformed.
func generateClass(r *rand.Rand) string {
	members := strings.Fields(`a c x C 7 - - - ] [ ! ^ : \\ \] \- a-c c-a é [: :] [::] [:no:] [:alnum:] [:alpha:] [:blank:]
		[:cntrl:] [:digit:] [:graph:] [:lower:] [:print:] [:punct:] [:space:] [:upper:] [:xdigit:]`)
	class := []string{"[", "[", "[!", "[^"}[r.IntN(4)]
	for range 1 + r.IntN(3) {
		class += members[r.IntN(len(members))]
	}
	return class + "]"
}

// TestRulesAgreeWithGit generates many small trees in one repository, and compares the answers for all their files.
func TestRulesAgreeWithGit(t *testing.T) {
	s, r := newShell(t), rand.New(rand.NewPCG(1, 2))
	s.run("git init -q")
	s.write(".git/info/exclude", "b/*.key\n**/a/b/.env\n")
	var names []string
	for i := range need.Size(400, 8000) {
		top := fmt.Sprint("case", i)
		for _, dir := range []string{"", "a", "a/b"} {
			s.write(path.Join(top, dir, IgnoreFile), generateRules(r))
		}
		for _, dir := range []string{"", "a", "b", "a/b", "b/a", "a/b/a"} {
			for _, base := range []string{"c", ".env", ".env.production", ".env.example", "tls.key", "#x", "!x", "x ",
				"x", `x\`, "x\r", "C", "7", "-", "]", "[", "^", "*", " ", "\t", "é"} {
				names = append(names, path.Join(top, dir, base))
			}
		}
	}
	c := s.command(s.dir, "git", "check-ignore", "--stdin", "-z")
	c.Stdin = strings.NewReader(strings.Join(names, "\x00"))
	out, err := c.Output()
	ignored := slices.Sorted(strings.SplitSeq(string(out), "\x00"))
	if err != nil || len(ignored) < len(names)/10 || len(ignored) > len(names)*9/10 {
		t.Fatalf("git ignores %d of %d files: %v", len(ignored), len(names), err)
	}
	read := ReaderOf(s.dir)
	status := FromRules(read)
	for _, name := range names {
		if _, want := slices.BinarySearch(ignored, name); (status(name) == Ignored) != want {
			top, _, _ := strings.Cut(name, "/")
			t.Fatalf("git ignores %q: %t; the rules are %q, in a %q, and in a/b %q", name, want,
				read(top+"/.gitignore"), read(top+"/a/.gitignore"), read(top+"/a/b/.gitignore"))
		}
	}
}

func TestGitIsAskedInACheckout(t *testing.T) {
	s := newShell(t)
	s.run(`git config --global user.name Ann; git config --global user.email ann@example.com
		git config --global protocol.file.allow always
		mkdir -p ~/.config/git; echo global > ~/.config/git/ignore
		git init -q lib; cd lib; echo inner > .gitignore; touch kept; git add .; git commit -qm a; cd ..
		git init -q repo; cd repo; mkdir app; printf 'forced\n*.key\n!seed.key\n' > .gitignore
		echo excluded >> .git/info/exclude; touch app/forced; git add -f .gitignore app/forced
		git submodule -q add ../lib app/lib; git commit -qm a; git worktree add -q ../tree`)
	want := map[string]Status{"forced": Tracked, "forc*": Untracked, "new": Untracked, "global": Ignored,
		"excluded": Ignored, "a.key": Ignored, "missing/a.key": Ignored, "seed.key": Untracked}
	expect := func(what string, status Lookup, want map[string]Status) {
		for name, want := range want {
			if got := status(name); got != want {
				t.Errorf("%s: %s has the status %d, want %d", what, name, got, want)
			}
		}
	}
	app := filepath.Join(s.dir, "repo/app")
	expect("a subdirectory", InCheckout(app, s.git), want)
	expect("a worktree", InCheckout(filepath.Join(s.dir, "tree/app"), s.git), want)
	expect("a submodule", InCheckout(app, s.git), map[string]Status{"lib/kept": Tracked, "lib/inner": Ignored})

	missing := func(string, ...string) (string, error) { return "", exec.ErrNotFound }
	otherOwner := func(dir string, args ...string) (string, error) {
		c := s.command(dir, "git", args...)
		c.Env = append(c.Env, "GIT_TEST_ASSUME_DIFFERENT_OWNER=1")
		out, err := c.Output()
		return string(out), err
	}
	want = map[string]Status{"excluded": Ignored, "a.key": Ignored, "seed.key": Unlisted, "lib/inner": Ignored}
	expect("without git", InCheckout(app, missing), want)
	expect("with another owner", InCheckout(app, otherOwner), want)
	expect("no repository", InCheckout(s.home, s.git), map[string]Status{"global": Unknown})
}

func FuzzRules(f *testing.F) {
	f.Add("*\n!a/**/[!b]\\ \n/\n**", "a/b/c")
	f.Fuzz(func(t *testing.T, rules, name string) {
		status := FromRules(func(string) string { return rules + "\n*\n" })
		if status(name) != Ignored {
			t.Errorf("the last rule does not ignore %q", name)
		}
	})
}
