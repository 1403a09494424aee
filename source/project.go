package source

import (
	"context"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"slipway/api"
	"slipway/source/compose"
)

// askGit runs git in a directory, and returns what it prints.
func askGit(ctx context.Context, s Terminal, dir string, args ...string) (string, error) {
	c := exec.CommandContext(ctx, "git", append([]string{"-C", dir}, args...)...)
	c.Env = s.Environ()
	out, err := c.Output()
	return strings.TrimSpace(string(out)), err
}

// projectListMax limits the remotes and the roots of a project.
const projectListMax = 16

// ProjectIn returns where a directory is in git; nil if it is not committed there.
func ProjectIn(ctx context.Context, s Terminal, dir string) *api.Project {
	ctx, cancel := context.WithTimeout(ctx, gitTimeout)
	defer cancel()
	out, err := askGit(ctx, s, dir, "rev-parse", "--is-shallow-repository", "--show-prefix", "HEAD:./")
	lines := strings.Split(out, "\n")
	if err != nil || len(lines) != 3 {
		return nil
	}
	p := &api.Project{Dir: strings.TrimSuffix(lines[1], "/")}
	remotes, _ := askGit(ctx, s, dir, "remote", "-v") // what git does not say stays unknown
	for line := range strings.Lines(remotes) {
		_, rest, _ := strings.Cut(line, "\t")
		url, _, _ := strings.Cut(rest, " (")
		if name := api.RemoteName(url); name != "" && !slices.Contains(p.Remotes, name) {
			p.Remotes = append(p.Remotes, name)
		}
	}
	if lines[0] == "false" {
		if roots, err := askGit(ctx, s, dir, "rev-list", "--max-parents=0", "HEAD", "--"); err == nil {
			p.Roots = strings.Fields(roots)
		}
	}
	p.Remotes, p.Roots = p.Remotes[:min(len(p.Remotes), projectListMax)], p.Roots[max(len(p.Roots)-projectListMax, 0):]
	return p
}

// Foreign reports whether a build is known to be of another project than a directory, which is in the project here.
func Foreign(ctx context.Context, s Terminal, dir string, here *api.Project, b *api.BuildInfo) bool {
	ctx, cancel := context.WithTimeout(ctx, gitTimeout)
	defer cancel()
	switch {
	case here == nil || b.Project == nil:
		return false
	case here.Unrelated(b.Project) && !knowsCommit(ctx, s, dir, b.GitSHA):
		return true
	case here.Dir == b.Project.Dir || !filepath.IsLocal(filepath.Join(".", b.Project.Dir)):
		return false
	}
	// One repository can have two projects. But if the other directory has none any more, it has moved here.
	top, err := askGit(ctx, s, dir, "rev-parse", "--show-toplevel")
	if err != nil {
		return false
	}
	other := filepath.Join(top, b.Project.Dir)
	_, err = ReadManifest(other, "")
	return err == nil || compose.Find(other) != "" || compose.Chosen(other, nil)
}

// knowsCommit reports whether a repository has a commit, or had it as the parent of its head before the history was
// cut off.
func knowsCommit(ctx context.Context, s Terminal, dir, commit string) bool {
	if len(commit) < 40 || strings.Trim(commit, "0123456789abcdef") != "" { // clients may write anything there
		return false
	}
	if _, err := askGit(ctx, s, dir, "cat-file", "-e", commit+"^{commit}"); err == nil {
		return true
	}
	head, _ := askGit(ctx, s, dir, "cat-file", "commit", "HEAD") // "" has no parent
	return strings.Contains(head, "\nparent "+commit+"\n")
}
