package troubles

import (
	"fmt"
	"time"

	"slipway/api"
)

// gitGrace is how long a git host may fail before that is a trouble.
const gitGrace = time.Minute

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
		t.Summary, t.Since, t.Evidence = "the rack cannot follow "+g.Repository, g.Failing, []string{g.Problem}
		t.Advice = "The app keeps running, and the rack keeps trying. An admin can replace the token: " +
			"slipway git hosts add URL --name " + g.Host
	case r == nil:
		return
	case r.Status == api.RunQueued && r.Message != "" && s.Now.Sub(r.Created) >= gitGrace:
		t.Summary = fmt.Sprintf("commit %.10s cannot be fetched", r.Commit)
		t.Since, t.Evidence = r.Created, []string{r.Message}
	default:
		if _, built := s.v.Build(r.Build); built || r.Status != api.RunFailed || !s.recent(a, r.Ended) {
			return
		}
		t.Summary, t.Since, t.Evidence = fmt.Sprintf("commit %.10s was not built", r.Commit), r.Ended, []string{r.Message}
	}
	s.add(t)
}
