package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/programs"
)

// repository is a clone of the app shop, in which a user types commands of the real git.
type repository struct {
	*cli
	path string
}

// sh runs a script in the repository, and checks whether it succeeds, and that its output contains a text.
func (r repository) sh(succeeds bool, script, says string) string {
	r.t.Helper()
	c := exec.CommandContext(r.t.Context(), "sh", "-ec", `save() { echo "$1" >page; git add -A; git commit -qm "$1"; }; `+script)
	c.Dir, c.Env = r.path, r.env
	out, err := c.CombinedOutput()
	if (err == nil) != succeeds || !strings.Contains(string(out), says) {
		r.t.Fatalf("%s: %v, want success %v and %q:\n%s", script, err, succeeds, says, out)
	}
	return strings.TrimSpace(string(out))
}

// runs fails the test unless the active release was built from a commit, and the app has had so many builds.
func (r repository) runs(commit string, builds int) {
	r.t.Helper()
	v := r.store.View()
	got, n := "", 0
	if a, ok := v.App("shop"); ok {
		release, _ := v.Release(a.Release)
		for b := range v.Builds("shop") {
			if n++; release != nil && b.ID == release.Build {
				got = b.GitSHA
			}
		}
	}
	if want := r.sh(true, "git rev-parse "+commit, ""); got != want || n != builds {
		r.t.Fatalf("after %d builds, %q is live; want %d, and %s, which is %s", n, got, builds, commit, want)
	}
}

// TestGitPush: a push succeeds only if its commit is live afterwards.
func TestGitPush(t *testing.T) {
	need.Time(t)
	bin := t.TempDir()
	if err := programs.Build(bin, "slipway/cmd/slipway"); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]func(repository){
		"what is live": pushWhatIsLive, "one branch": pushOneBranch, "behind": pushFromBehind, "ci": pushFromCI, "failure": pushThatFails,
		"surroundings": pushInOtherSurroundings, "rack": pushToItsRack, "hook": pushToAHook, "moved hook": repairAHook,
		"compose": pushComposeFile, "line endings": pushWithAutoCRLF,
		"sha256": func(r repository) {
			r.sh(true, "rm -rf .git; git init -qb main --object-format=sha256; save one; slipway git remote; git push slipway main", "is live")
			r.sh(true, "git push slipway main", "Everything up-to-date")
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCLI(t)
			c.write("gitconfig", "[user]\nname = ann\nemail = ann@example.com\n")
			c.env = append(c.env, "PATH="+bin+string(filepath.ListSeparator)+os.Getenv("PATH"), "HOME="+c.dir,
				"GIT_CONFIG_GLOBAL="+filepath.Join(c.dir, "gitconfig"), "GIT_CONFIG_NOSYSTEM=1", "LC_ALL=C")
			r := repository{c, c.app("shop", "web")}
			r.sh(true, "git init -qb main; save one", "")
			test(r)
		})
	}
}

func pushWhatIsLive(r repository) {
	r.sh(true, "slipway git remote; git push slipway main", "web v1 is live")
	var first api.AppInfo
	if err := json.Unmarshal([]byte(r.must("apps", "info", "shop", "--json")), &first); err != nil {
		r.t.Fatal(err)
	}
	r.sh(true, "save two; git push slipway main; slipway env set A=b --promote; git push slipway main", "Everything up-to-date")
	r.runs("main", 2)
	r.sh(true, "slipway releases rollback "+string(first.Release), "")
	r.runs("main~", 2)
	r.sh(true, "git push slipway main", "is live")
	r.runs("main", 3)
	// What runs has the commit, but also files that are not committed.
	r.sh(true, "echo uncommitted >page; slipway deploy; git checkout -q page", "")
	r.sh(false, "git push slipway main~:main", "[rejected]")
	r.sh(true, "git push slipway main", "is live")
	r.runs("main", 5)
	r.sh(true, "slipway apps delete shop; git push slipway main", "Creating shop")
	r.runs("main", 1)
}

// pushComposeFile: a push has no .env, and gets nothing from the machine that it arrives on.
func pushComposeFile(r repository) {
	r.sh(true, `rm slipway.yml; echo .env >.gitignore; echo KEY=kept >.env
		echo 'services: {web: {image: web, ports: [80], env_file: .env, environment: [HOME]}}' >compose.yaml
		save two; slipway git remote`, "")
	r.sh(false, "git push slipway main", "compose.yaml:1: service web: env_file .env does not exist")
	r.sh(true, "slipway apps create shop; slipway env set <.env; git push slipway main", "is live")
	r.runs("main", 1)
	if env := r.sh(true, "slipway env", ""); env != "KEY=kept" {
		r.t.Errorf("the app has %q", env)
	}
}

func pushOneBranch(r repository) {
	r.sh(true, "git checkout -qb experiment; save experiment; slipway git remote", "git push slipway main")
	r.sh(true, "git tag -am first v1 main; git push --follow-tags slipway main; git push slipway v1", "is live")
	r.sh(false, "git push slipway experiment", "git push slipway experiment:main")
	r.sh(false, "git push --force --all slipway", "only the branch main")
	r.sh(false, "git push slipway :main", "does not support deleting")
	r.runs("main", 1)
	r.sh(true, "git push slipway experiment:main", "is live")
	r.sh(false, "git push slipway main", "[rejected]")
	r.sh(false, "git push slipway v1", "git push slipway 'refs/tags/v1^{}:refs/heads/main'")
	r.runs("experiment", 2)
	r.sh(true, "git push --force-with-lease slipway 'refs/tags/v1^{}:refs/heads/main'", "is live")
	r.runs("main", 3)
	r.sh(true, "slipway git remote slipway --branch experiment; git push slipway experiment", "is live")
	r.runs("experiment", 4)
	r.sh(false, "slipway git remote --branch 'a b'", "not the name of a branch")
}

func pushFromBehind(r repository) {
	r.sh(true, "git clone -q . ../second; save two; save three; slipway git remote; git push slipway main", "")
	second := repository{r.cli, filepath.Join(r.dir, "second")}
	second.sh(false, "slipway git remote -a shop; git push slipway main", "which this push lacks")
	r.runs("main", 1)
	second.sh(true, "git push --force slipway main", "is live")
	r.runs("main~2", 2)
	r.sh(true, `git clone -q --depth 1 "file://$PWD" ../shallow`, "")
	shallow := repository{r.cli, filepath.Join(r.dir, "shallow")}
	shallow.sh(false, "slipway git remote -a shop; git push slipway main", "git fetch --unshallow")
	shallow.sh(true, "git push -f slipway main", "is live")
	second.sh(true, "git pull -q; save four; git push slipway main", "is live")
	second.runs("main", 4)
	// Somebody deploys while a hook of the push runs, after git has compared the commits.
	second.sh(false, `printf '#!/bin/sh\ncd ../shop; slipway deploy\n' >.git/hooks/pre-push; chmod +x .git/hooks/pre-push
		save five; git push slipway main`, "somebody has deployed shop since this push began")
	r.runs("main", 5)
}

// pushFromCI pushes from a new shallow clone each time.
func pushFromCI(r repository) {
	const job = `rm -rf ../job; git clone -q --depth 1 --branch "$from" "file://$PWD" ../job; cd ../job
		slipway git remote -a shop --branch main; git push slipway HEAD:refs/heads/main`
	r.sh(true, "git branch first; from=main; "+job, "is live")
	r.sh(true, "export GIT_COMMITTER_DATE=2001-01-01T00:00:00Z; save child; from=main; "+job, "is live")
	r.sh(true, "save two; export GIT_COMMITTER_DATE=2090-01-01T00:00:00Z; save three; from=main; "+job, "is live")
	r.runs("main", 3)
	r.sh(false, "from=first; "+job, "git fetch --unshallow")
	r.runs("main", 3)
}

func pushThatFails(r repository) {
	r.sh(true, "slipway git remote; git push slipway main; sed -i s/web/crash/ slipway.yml; save two", "")
	for builds := 2; builds <= 3; builds++ {
		r.sh(false, "git push slipway main", "[remote rejected]")
		r.runs("main~", builds)
	}
	r.sh(true, "git push slipway main~:main", "Everything up-to-date")
}

func pushInOtherSurroundings(r repository) {
	r.sh(true, "slipway git remote; git config --global core.hooksPath /nonexistent; git push slipway main", "is live")
	r.sh(true, `mv ../shop "../it's renamed"`, "")
	r.path = filepath.Join(r.dir, "it's renamed")
	r.sh(true, "save two; git push slipway main", "is live")
	r.sh(true, "git remote rename slipway live; slipway git remote live", "To deploy shop on rack admin")
	r.sh(true, "git worktree add -q ../tree; cd ../tree; save three; mkdir sub; cd sub; git push live HEAD:main", "is live")
	r.runs("tree", 3)
	if got := r.sh(true, "git fetch -q --all; git rev-parse live/main", ""); got != r.sh(true, "git rev-parse tree", "") {
		r.t.Errorf("after a fetch, live/main is %s", got)
	}
	r.sh(false, "git remote add origin https://example.test/slipway/shop.git; slipway git remote origin", "choose another name")
	r.sh(false, "slipway git remote live -a blog", "the remote live leads to shop on rack admin")
}

// pushWithAutoCRLF has the default setting of Git for Windows. A push deploys the line endings of the commit.
func pushWithAutoCRLF(r repository) {
	r.sh(true, `slipway git remote; printf '#!/bin/sh\n' >start.sh; save two; git config --global core.autocrlf true`, "")
	if out := r.sh(true, "git push slipway main", "is live"); strings.Contains(out, "CRLF") {
		r.t.Errorf("the push has converted the script:\n%s", out)
	}
	r.sh(true, `printf '#!/bin/sh\r\n' >start.sh; git -c core.autocrlf=false commit -qam three; git push slipway main`,
		"(CRLF): start.sh")
}

func pushToItsRack(r repository) {
	r.sh(true, "slipway git remote; slipway switch viewer; SLIPWAY_RACK=viewer git push slipway main", "is live")
	r.sh(true, "SLIPWAY_CONFIG=../none.json slipway git remote early; save two", "To deploy shop, push")
	r.sh(true, "SLIPWAY_RACK=admin git push early main", "From now on, the remote early deploys the branch main to shop on rack admin")
	r.sh(true, "save three; git push early main", "is live")
	r.write("ca.crt", string(r.ca.PEM()))
	ci := fmt.Sprintf("export SLIPWAY_CONFIG=../none.json SLIPWAY_CA=../ca.crt SLIPWAY_TOKEN=%s SLIPWAY_ADDR=%s; ", r.tokens["admin"], r.addr)
	r.sh(false, ci+"slipway git remote ci; save four; SLIPWAY_ADDR=127.0.0.1:1 git push ci main", "this remote deploys to the rack at "+r.addr)
	r.sh(true, ci+"git push ci main", "is live")
	r.runs("main", 4)
}

// withHook adds a remote as version 0.2 does. flags are those of its hook.
func withHook(repository, flags string) string {
	return fmt.Sprintf(`r=$PWD/.git/slipway/%s; git init -q --bare "$r"; echo "$PWD/.git/objects" >"$r/objects/info/alternates"
		printf '#!/bin/sh\nexec slipway git receive %%s\n' "%s" >"$r/hooks/pre-receive"; chmod +x "$r/hooks/pre-receive"
		git remote add slipway "$r"; `, repository, flags)
}

func pushToAHook(r repository) {
	r.sh(true, "git clone -q . ../second; git checkout -qb develop; save two", "")
	r.sh(true, withHook("shop.git", "--app 'shop' -- '.'")+"git push slipway develop", "deploys the branch develop to shop on rack admin")
	r.runs("develop", 1)
	r.sh(true, "git config --global core.hooksPath /nonexistent; save three; git push slipway develop; git config --global --unset core.hooksPath", "is live")
	second := repository{r.cli, filepath.Join(r.dir, "second")}
	second.sh(false, withHook("shop.git", "--app 'shop' -- '.'")+"git push slipway main", "which this push lacks")
	r.runs("develop", 2)
	second.sh(true, "git push --force slipway main", "is live")
	r.runs("main", 3)
}

func repairAHook(r repository) {
	r.sh(true, "mkdir web; git mv Dockerfile slipway.yml web; save two; slipway switch viewer; "+
		withHook("admin/shop.git", "--app 'shop' --rack 'admin' -- 'web/'")+"mv ../shop ../renamed", "")
	r.path = filepath.Join(r.dir, "renamed")
	r.sh(false, "git push slipway main", "does not appear to be a git repository")
	r.sh(true, "slipway git remote; git push slipway main", "To deploy shop from web on rack admin")
	r.runs("main", 1)
}
