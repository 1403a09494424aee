package commands

import (
	"context"
	"strconv"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/client"
)

// liveCommit is the commit that an app runs, or is about to run.
type liveCommit struct {
	commit string // "" if there is none, or it is not known
	// exact means that a push of this commit has nothing to do: the app runs just its files, and no service is down.
	exact bool
	built time.Time
}

// liveOf asks the rack which commit an app runs.
func liveOf(ctx context.Context, rack *client.Client, name api.AppName) (liveCommit, error) {
	app, err := rack.App(ctx, name)
	if api.CodeOf(err) == api.CodeNotFound || err == nil && app.Deployment == "" {
		return liveCommit{}, nil
	}
	if err != nil {
		return liveCommit{}, err
	}
	d, err := rack.Deployment(ctx, name, string(app.Deployment))
	if err != nil {
		return liveCommit{}, err
	}
	id := app.Release
	if d.Status == api.DeployRunning {
		id = d.Release
	}
	if id == "" {
		return liveCommit{}, nil
	}
	release, err := rack.Release(ctx, name, string(id))
	if err != nil || release.Build == "" {
		return liveCommit{}, err
	}
	b, err := rack.Build(ctx, name, string(release.Build))
	if err != nil || !objectRule.MatchString(b.GitSHA) { // clients may write anything there
		return liveCommit{}, err
	}
	// A build with uncommitted files has the commit too, but not in its description.
	words := strings.Fields(b.Description)
	whole := len(words) > 1 && words[1] == b.GitSHA[:10]
	exact := whole && d.Status.Ended() && app.Status != "deleting" && len(app.Down.All()) == 0
	return liveCommit{b.GitSHA, exact, b.Created}, nil
}

// objectFor returns what git is told that the branch points at; "" for nothing. Git refuses a push that lacks it, and
// sends none that equals it. If the commit has to be deployed again, this is a tag for it, which has no name in the
// repository: it has the same history, but equals no commit.
func (s CLI) objectFor(ctx context.Context, l liveCommit, format string) (string, error) {
	switch {
	case (len(l.commit) == 64) != (format == "sha256"): // of another repository
		return "", nil
	case s.cutOff(ctx, l) && s.follows(ctx, "HEAD", l):
		return "", nil
	case l.commit == "" || l.exact || !s.has(ctx, l.commit):
		return l.commit, nil
	}
	return s.gitWith(ctx, "object "+l.commit+"\ntype commit\ntag live\ntagger slipway <> 0 +0000\n\n", "mktag")
}

// has reports whether the repository has a commit.
func (s CLI) has(ctx context.Context, commit string) bool {
	_, err := s.git(ctx, "cat-file", "-e", commit+"^{commit}")
	return err == nil
}

// cutOff reports whether the repository is a shallow clone without the live commit. Git cannot tell then whether a push
// contains it.
func (s CLI) cutOff(ctx context.Context, l liveCommit) bool {
	shallow, err := s.git(ctx, "rev-parse", "--is-shallow-repository")
	return err == nil && shallow == "true" && l.commit != "" && !s.has(ctx, l.commit)
}

// follows reports whether a commit comes after the live one, as far as it shows without its history: it names that one
// as a parent, or was made after that one was built.
func (s CLI) follows(ctx context.Context, commit string, l liveCommit) bool {
	object, err := s.git(ctx, "cat-file", "commit", commit)
	if head, _, _ := strings.Cut(object, "\n\n"); err == nil && strings.Contains(head, "\nparent "+l.commit) {
		return true
	}
	stamp, _ := s.git(ctx, "log", "-1", "--no-show-signature", "--format=%ct", commit) // "" is no number
	seconds, err := strconv.ParseInt(stamp, 10, 64)
	return err == nil && time.Unix(seconds, 0).After(l.built)
}
