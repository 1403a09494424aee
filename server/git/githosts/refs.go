package githosts

import (
	"context"
	"fmt"
	"os"
	"path"
	"strings"

	"slipway/api"
)

// refsMax limits the list of branches and tags that a direct repository sends.
const refsMax = 64 * api.MiB

// listRefs returns what git ls-remote prints. It makes no API call, however many refs there are.
func (r Repository) listRefs(ctx context.Context, option string, names ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, callMax)
	defer cancel()
	token, err := r.token(ctx)
	if err != nil {
		return "", err
	}
	work, err := os.MkdirTemp("", "slipway-refs-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(work)
	from := remote{r, token}
	g, err := from.openGit(ctx, Fetch{Work: work})
	if err != nil {
		return "", err
	}
	out, err := g.runAt(ctx, from.url(), refsMax, []string{"ls-remote", option}, names)
	if err != nil && ctx.Err() != nil {
		return "", fmt.Errorf("the server did not list its branches and tags in time: %w", ctx.Err())
	}
	return out, err
}

// commitsIn returns the commits in the output of ls-remote, by the names that follow a prefix.
func commitsIn(out, prefix string) map[string]string {
	commits := map[string]string{}
	for entry := range strings.SplitSeq(out, "\n") {
		if commit, name, ok := strings.Cut(entry, "\t"+prefix); ok && commitRule.MatchString(commit) {
			commits[strings.TrimSuffix(name, "^{}")] = commit // an annotated tag is followed by its commit
		}
	}
	return commits
}

// defaultBranch asks git for the branch that HEAD points to, and for its commit.
func (r Repository) defaultBranch(ctx context.Context) (branch, commit string, err error) {
	out, err := r.listRefs(ctx, "--symref", "HEAD")
	if err != nil {
		return "", "", err
	}
	target, _, _ := strings.Cut(out, "\tHEAD\n")
	branch, ok := strings.CutPrefix(target, "ref: refs/heads/")
	if !ok || CheckBranch(branch) != nil {
		return "", "", api.Errorf(api.CodeNotFound,
			"the repository has no default branch; push a commit, or name a branch with --branch").Because(api.ReasonNoBranch)
	}
	return branch, commitsIn(out, "")["HEAD"], nil
}

// HighestTag returns the tag with the highest version that a pattern matches; the zero value if it matches none. It has
// no title and no author.
func (r Repository) HighestTag(ctx context.Context, pattern string) (highest Head, err error) {
	out, err := r.listRefs(ctx, "--tags")
	for name, commit := range commitsIn(out, "refs/tags/") {
		if matches, _ := path.Match(pattern, name); !matches {
			continue
		}
		if order := compareVersions(name, highest.Tag); highest.Tag == "" || order > 0 || order == 0 && name > highest.Tag {
			highest = Head{Commit: commit, Tag: name}
		}
	}
	highest.Tag = line(highest.Tag)
	return highest, err
}
