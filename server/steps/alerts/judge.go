package alerts

import (
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

const (
	// AskEvery is how often the leader asks the query of each alert. Nodes take a sample every 15 seconds.
	AskEvery = 15 * time.Second
	// unansweredMax is how long a query may have no answer before that is a trouble.
	unansweredMax = 5 * time.Minute
)

// Question is an alert of an active release.
type Question struct {
	App api.AppName
	api.Alert
}

// Answer is what the query of an alert has returned: a description of its first series, or why it has no answer.
type Answer struct {
	Series  []string
	Problem string
}

// Streak is since when a query has been true, and since when it has had no answer; zero if it has not.
type Streak struct{ True, Unanswered time.Time }

// Questions returns the alerts to ask, and the commands that end those which fire and are not among them. The errors
// and latency of a paused service are meant to be so.
func Questions(v *state.View) (list []Question, over []state.Command) {
	for a := range v.Apps() {
		if r, ok := v.Release(a.Release); ok && !a.Deleting {
			for _, alert := range r.Alerts {
				if alert.Service == "" || a.Pauses.Of(alert.Service) == nil {
					list = append(list, Question{a.Name, alert})
				}
			}
		}
	}
	for f := range v.AllFiring() {
		if !slices.ContainsFunc(list, func(q Question) bool { return q.App == f.App && q.Name == f.Alert }) {
			over = append(over, state.SetFiring{Firing: *f, Over: true})
		}
	}
	return list, over
}

// Judge returns the streak of an alert after an answer, and the command that begins or ends its trouble; nil for none.
// A query without an answer is neither true nor false.
func Judge(v *state.View, q Question, s Streak, a Answer, now time.Time) (Streak, state.Command) {
	before, known := v.Firing(q.App, q.Name)
	f := state.Firing{App: q.App, Alert: q.Name}
	if a.Problem != "" {
		if s.Unanswered.IsZero() {
			s.Unanswered = now
		}
		if known || now.Sub(s.Unanswered) < unansweredMax {
			return s, nil
		}
		f.Since, f.Problem = s.Unanswered, a.Problem
		return Streak{Unanswered: s.Unanswered}, state.SetFiring{Firing: f}
	}
	s.Unanswered = time.Time{}
	if len(a.Series) == 0 {
		s.True = time.Time{}
	} else if s.True.IsZero() {
		s.True = now
	}
	switch isTrue := len(a.Series) > 0; {
	case isTrue && known && before.Problem == "":
		return s, nil // perhaps since the time of another leader
	case isTrue && now.Sub(s.True) >= q.For:
		f.Since, f.Series = s.True, a.Series
		return s, state.SetFiring{Firing: f}
	case known:
		return s, state.SetFiring{Firing: f, Over: true}
	}
	return s, nil
}
