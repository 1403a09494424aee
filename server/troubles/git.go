package troubles

import (
	"fmt"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

const (
	// gitGrace is how long a git host may fail before that is a trouble.
	gitGrace = time.Minute
	// behindGrace is how long people have to repair a commit that was not deployed, and pauseGrace to end a pause.
	behindGrace, pauseGrace = 15 * time.Minute, 24 * time.Hour
)

// git finds an app that does not follow its repository. Builds and deployments that fail are troubles of their own.
func (s *search) git(a *api.App) {
	g, ok := s.v.GitConnection(a.Name)
	if !ok || !g.Ended.IsZero() || !g.Born.Equal(a.Created) {
		return
	}
	t := api.Trouble{Kind: api.TroubleGit, App: a.Name, Object: string(a.Name), State: "failed",
		Next: []string{command(a.Name, "git", "runs")}}
	switch r := s.v.LastGitRun(a.Name, 0); {
	case g.Problem != "" && s.Now.Sub(g.Failing) >= gitGrace:
		t.Summary = "the rack cannot sync with repository " + g.Repository
		t.Since, t.Evidence = g.Failing, []string{g.Problem}
		t.Reason, t.Advice = g.Reason, gitAdvice(g)
		if g.Reason == api.ReasonStrayHook {
			t.Summary = "webhooks for " + g.Repository + " are going to an address outside the rack"
		}
	case r == nil:
		return
	case r.Status == api.RunQueued && r.Message != "" && s.Now.Sub(r.Created) >= gitGrace && !s.fetches(a):
		t.Summary = fmt.Sprintf("commit %.10s cannot be fetched yet", r.Commit)
		t.Since, t.Evidence = r.Created, []string{r.Message}
	case s.behindBranch(a, g, r):
		t.State, t.Since = "behind", r.Created
		t.Summary = fmt.Sprintf("the app is behind %s of %s", g.Follows(), g.Repository)
		t.Evidence = []string{api.Commit{Hash: r.Commit, Title: r.Title, Author: r.Author}.String(), r.Message}
		t.Advice = "The app keeps running an older commit."
		if r.Status == api.RunFailed {
			t.Next = append(t.Next, command(a.Name, "git", "deploy"))
		}
	default:
		if _, built := s.v.Build(r.Build); built || r.Status != api.RunFailed || !s.recent(a, r.Ended) {
			return
		}
		t.Summary, t.Since, t.Evidence = fmt.Sprintf("commit %.10s was not built", r.Commit), r.Ended, []string{r.Message}
	}
	s.add(t)
}

// fetches reports whether a run of an app's branch is fetching without a problem. Newer runs may wait for that.
func (s *search) fetches(a *api.App) bool {
	return slices.ContainsFunc(s.v.GitRuns(a.Name), func(r *api.GitRun) bool {
		return r.Pull == 0 && r.Status == api.RunQueued && r.Message == ""
	})
}

// behindBranch reports whether the last commit of an app has stayed out for long, and nobody has decided that. A person
// who rejects it, or deploys something afterwards, has.
func (s *search) behindBranch(a *api.App, g *state.GitConnection, r *api.GitRun) bool {
	if r.Status == api.RunWaiting {
		return g.PausedBy != "" && s.Now.Sub(g.Paused) >= pauseGrace
	}
	deployed, otherCode := s.v.DeployedSince(r)
	if otherCode {
		return false
	}
	switch r.Status {
	case api.RunBlocked, api.RunSuperseded:
		return s.Now.Sub(r.Ended) >= behindGrace
	case api.RunFailed: // the failure is the trouble, until it is old or a deployment of the older code hides it
		return (!s.recent(a, r.Ended) || deployed && r.Deployment != "") && s.v.FailedGitRun(a) != nil
	}
	return false
}

func gitAdvice(g *state.GitConnection) string {
	switch g.Reason {
	case api.ReasonNoBranch:
		return "The app keeps running. If the branch was renamed, connect again with the new name and the same flags " +
			"as before: " + command(g.App, "git", "connect", g.Repository, "--branch", "NAME")
	case api.ReasonStrayHook:
		return "Turn off the webhook in the GitHub App's settings and remove its URL. " +
			"Or have the rack receive the webhooks: slipway console publish"
	case api.ReasonDeployKey:
		return "Add this deploy key to the repository, with read access: " + g.Remote.DeployKey
	case api.ReasonHostKey:
		return "The rack fetches nothing until you accept the new key. Somebody may be impersonating the server."
	}
	if g.Remote != nil {
		return "The app keeps running, and the rack keeps retrying."
	}
	return "The app keeps running, and the rack keeps retrying. An admin can replace the token: " +
		"slipway git hosts add URL --name " + g.Host
}
