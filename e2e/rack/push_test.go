package rack

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// pushDeploys: a push deploys the pushed commit, and not what else is in the directory. If the deployment fails, git
// refuses the push.
func pushDeploys(t *testing.T, r *rack) {
	dir := r.source("pushed", 1, "")
	git := func(args ...string) (string, error) {
		c := exec.CommandContext(t.Context(), "git", append([]string{"-C", dir, "-c", "user.name=ann", "-c", "user.email=ann@example.com"}, args...)...)
		c.Env = append(r.CLI(t.Context()).Environ(), "GIT_CONFIG_GLOBAL=/dev/null")
		out, err := c.CombinedOutput()
		return string(out), err
	}
	must := func(args ...string) string {
		t.Helper()
		out, err := git(args...)
		if err != nil {
			t.Fatalf("git %q: %v\n%s", args, err, out)
		}
		return out
	}
	must("init", "-q", "-b", "trunk")
	must("add", ".")
	must("commit", "-qm", "open the shop")
	remote := r.CLI(t.Context(), "git", "remote", "-a", "pushed")
	remote.Dir = dir
	if out, err := remote.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	manifest := filepath.Join(dir, "convox.yml")
	if err := os.WriteFile(manifest, []byte("not committed"), 0o600); err != nil {
		t.Fatal(err)
	}
	must("push", "slipway", "trunk")
	contains(t, "the page", r.get("pushed"), "one ")
	if out := r.Must("builds", "-a", "pushed"); !strings.Contains(out, "trunk ") || !strings.Contains(out, "open the shop") {
		t.Errorf("the build does not say what was pushed:\n%s", out)
	}
	must("commit", "-qam", "break the manifest")
	if out, err := git("push", "slipway", "trunk"); err == nil || !strings.Contains(out, "convox.yml") {
		t.Errorf("a push that cannot be deployed: %v\n%s", err, out)
	}
	must("branch", "other", "HEAD~1")
	if out, err := git("push", "slipway", "trunk", "other"); err == nil || !strings.Contains(out, "push one branch") {
		t.Errorf("a push of two branches: %v\n%s", err, out)
	}
	if out := must("push", "slipway", "HEAD~1:trunk"); !strings.Contains(out, "up-to-date") {
		t.Errorf("what is deployed is pushed again:\n%s", out)
	}
}
