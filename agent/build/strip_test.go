package build

import (
	"archive/tar"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"slipway/api"
)

// unpacked returns the source of a client that uploads everything in its directory.
func unpacked(t *testing.T, names ...string) *tree {
	t.Helper()
	var entries []entry
	for _, name := range names {
		entries = append(entries, file(name, "canary"))
	}
	return treeOf(t, tarball(t, entries...))
}

func filesIn(t *testing.T, source *tree) []string {
	t.Helper()
	var names []string
	err := whole(source).Walk(t.Context(), "/", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			names = append(names, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// TestNoSourceHoldsARack: the data of a rack and .git directories are removed from a source, because some clients
// upload everything in a directory.
func TestNoSourceHoldsARack(t *testing.T) {
	t.Parallel()
	dir := unpacked(t, "Dockerfile", "index.html", ".git/config", "lib/.git", "lib/a", ".slipway/server/machine/machine.pem", ".slipway/server/admin.token",
		"data/machine/machine.pem", "data/server/admin.token", "a/b/machine/machine.pem", "a/b/raft/raft.db", "machine/main.go")
	removed, err := stripSource(dir, false)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := filesIn(t, dir), []string{"Dockerfile", "index.html", "lib/a", "machine/main.go"}; !slices.Equal(got, want) {
		t.Errorf("the source holds %q, want %q", got, want)
	}
	if got := strings.Join(removed, "\n"); len(removed) != 5 || !strings.Contains(got, "left out .slipway: the data of a rack") || !strings.Contains(got, "left out .git: a repository") {
		t.Errorf("said:\n%s", got)
	}
}

func TestWithholdLeavesTheSource(t *testing.T) {
	t.Parallel()
	outside := t.TempDir()
	if err := os.WriteFile(filepath.Join(outside, "machine.pem"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	dir := treeOf(t, tarball(t, file(".git/HEAD", ""), file("a", ""), link(tar.TypeSymlink, "machine", outside)))
	if removed, err := stripSource(dir, true); err != nil || removed != nil || !slices.Equal(filesIn(t, dir), []string{".git/HEAD", "a", "machine"}) {
		t.Errorf("%q, %v: %q", removed, err, filesIn(t, dir))
	}
	if _, err := stripSource(unpacked(t, "convox.yml", "machine/machine.pem"), false); api.CodeOf(err) != api.CodeInvalid {
		t.Errorf("an app in the data directory of a rack: %v", err)
	}
}

// TestBuildArgumentKeepsTheRepository: with a build argument, the source keeps its .git directory, because some builds
// run git. If such a build fails without the argument, the error mentions it.
func TestBuildArgumentKeepsTheRepository(t *testing.T) {
	t.Parallel()
	job := func(given, manifest string) *Job {
		j := &Job{}
		j.Build.Options.Args = map[string]string{api.KeepGitArg: given}
		j.Build.Services = []api.ServiceSpec{{Image: "x"}, {Build: &api.BuildSpec{Args: []string{"A=1", api.KeepGitArg + "=" + manifest}}}}
		return j
	}
	if keepsGit(job("", "0")) || !keepsGit(job("1", "0")) || !keepsGit(job("false", "true")) {
		t.Error("the repository is kept without the argument, or not kept with it")
	}
	failed := api.Errorf(api.CodeInvalid, "RUN git describe ended with exit code 128\n  fatal: not a git repository")
	if err := explainGit(failed, job("", "")); !errors.Is(err, failed) || api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), api.KeepGitArg+"=1") {
		t.Errorf("explained: %v", err)
	}
	if err := explainGit(failed, job("1", "")); err != failed { //nolint:errorlint // the very same
		t.Errorf("explained: %v", err)
	}
}
