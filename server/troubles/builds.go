package troubles

import (
	"fmt"
	"strings"
	"time"

	"slipway/api"
)

// failureAge is how long a failed build or deployment is a trouble, if an older release still serves.
const failureAge = 24 * time.Hour

// recent reports whether a failure at a time still counts.
func (s *search) recent(a *api.App, at time.Time) bool {
	return a.Release == "" || s.Now.Sub(at) < failureAge
}

// builds finds an app whose last build has failed, or whose build finds no node. Builds that somebody has cancelled do
// not count, nor those of slipway start, which a developer watches.
func (s *search) builds(a *api.App) {
	t := api.Trouble{Kind: api.TroubleBuild, App: a.Name, Object: string(a.Name)}
	for b := range s.v.Builds(a.Name) {
		if p, ok := s.v.Process(b.Process); ok && s.unplaced(p) {
			t.State, t.Summary, t.Since = "waiting", "a build is waiting for a node", b.Created
			t.Evidence, t.Next = []string{p.Waiting}, []string{command(a.Name, "why", string(b.ID))}
			s.add(t)
			return
		}
		if !b.Status.Ended() || b.Options.Development || b.Options.OnlyImages() || b.Cancelled {
			continue
		}
		if b.Status == api.BuildFailed && s.recent(a, b.Ended) {
			t.State, t.Summary, t.Since = "failed", "the last build has failed", b.Ended
			first, rest, _ := strings.Cut(strings.TrimSpace(b.Failure), "\n")
			t.Evidence = withOutput(fmt.Sprintf("build %s: %s", b.ID, first), strings.Split(rest, "\n"))
			if c := s.v.CommitOf(b.ID); c.Hash != "" {
				t.Evidence = append(t.Evidence, c.String())
			}
			t.Next = []string{command(a.Name, "builds", "info", string(b.ID))}
			if b.Process != "" {
				t.Next = append(t.Next, command(a.Name, "builds", "logs", string(b.ID)))
			}
			s.add(t)
		}
		return
	}
}

// unplaced reports whether a process has waited for a node for too long. p may be nil.
func (s *search) unplaced(p *api.Process) bool {
	return p != nil && p.Live() && p.Node == "" && s.Now.Sub(p.Created) > startMax
}
