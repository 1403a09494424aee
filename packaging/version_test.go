package packaging

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/mod/semver"

	"slipway/e2e/need"
	"slipway/e2e/programs"
)

// history is a repository whose scripts/version.sh the test changes, as a maintainer would.
type history struct {
	t   *testing.T
	dir string
}

func (h history) sh(script string) string {
	h.t.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = h.dir
	cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null", "GIT_CEILING_DIRECTORIES="+filepath.Dir(h.dir),
		"GIT_AUTHOR_NAME=a", "GIT_AUTHOR_EMAIL=a@a.test", "GIT_COMMITTER_NAME=a", "GIT_COMMITTER_EMAIL=a@a.test")
	out, err := cmd.CombinedOutput()
	if err != nil {
		h.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}

func commitOn(day string) string {
	return "GIT_COMMITTER_DATE=" + day + "T12:00:00Z git commit -qa --allow-empty -m change\n"
}

func setNext(version string) string {
	return "sed -i 's/^next=.*/next=" + version + "/' scripts/version.sh\n"
}

// TestVersionsFollowTheHistory: apt accepts each package as an upgrade of the one before.
func TestVersionsFollowTheHistory(t *testing.T) {
	need.Time(t)
	need.Program(t, "git", "dpkg-deb")
	h := history{t, t.TempDir()}
	mustRun(t, "install", "-D", "scripts/version.sh", filepath.Join(h.dir, "scripts/version.sh"))
	const version, clone = "scripts/version.sh", "rm -rf .clone; git clone -q file://$PWD .clone "
	steps := []struct{ what, script string }{
		{"a tree without git", setNext("v0.6.0") + version},
		{"a clone without tags", "git init -q; git add .\n" + commitOn("2027-01-01") + version},
		{"the tag of the last release", "git tag v0.5.0\n" + commitOn("2027-01-02") + version},
		{"a commit in the same second", commitOn("2027-01-02") + version},
		{"a commit with a wrong clock", commitOn("2020-01-01") + version},
		{"uncommitted changes", "echo >>scripts/version.sh; " + version},
		{"a shallow clone", commitOn("2027-01-03") + clone + "--depth 1; cd .clone; " + version},
		{"a tag that is no release", commitOn("2027-01-04") + "git tag v0.6.0-rc1; " + version},
		{"the release without its tag", commitOn("2027-01-05") + version},
		{"the release", "git tag -a -m release v0.6.0; " + version},
		{"changes to the release", "echo >>scripts/version.sh; " + version},
		{"a commit before next is raised", commitOn("2027-01-06") + version},
		{"the next version without tags", setNext("v0.7.0") + commitOn("2027-01-07") + clone + "--no-tags; cd .clone; " + version},
		{"the next version with tags", commitOn("2027-01-08") + version},
	}
	bin, out := fakeBinaries(t), t.TempDir()
	last := "0.5.0+2654.ga106f2fe" // what a checkout of the release 0.5.0 has built
	for _, step := range steps {
		printed := h.sh(step.script)
		if !semver.IsValid(printed) {
			t.Errorf("%s: the CLI cannot compare the version %q", step.what, printed)
		}
		packaged := strings.TrimSpace(mustRun(t, "dpkg-deb", "-f", makeDeb(t, printed, bin, out), "Version"))
		if _, err := command(t.Context(), "dpkg", "--compare-versions", last, "lt", packaged); err != nil {
			t.Errorf("%s: %s is not newer than %s", step.what, packaged, last)
		}
		if step.what == "the release" && packaged != "0.6.0" {
			t.Errorf("the release has the version %s", packaged)
		}
		last = packaged
	}
	if got := h.sh("mkdir copy; cp -r scripts copy; copy/" + version); got != "v0.7.0-0" {
		t.Errorf("a copy inside another repository has the version %s", got)
	}
}

// TestNextVersionIsRaised: otherwise a clone without tags would build packages that are older than the last release.
func TestNextVersionIsRaised(t *testing.T) {
	script, err := os.ReadFile("../scripts/version.sh")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(script), "\nnext=")
	next, _, _ := strings.Cut(rest, "\n")
	if last := "v" + programs.LastRelease().Version; semver.Compare(next, last) <= 0 {
		t.Errorf("next is %s in scripts/version.sh, and %s is released; raise it", next, last)
	}
}
