package canary

import (
	"cmp"
	"fmt"
	"time"

	"slipway/api"
)

// waitMax is how many pauses a share lasts without enough requests, until a user must decide.
const waitMax = 3

// Situation is all that a decision depends on.
type Situation struct {
	Rule api.Canary
	At   api.CanaryStep
	// New and Old are the requests to both releases since the share began.
	New, Old api.CanaryTally
	// Answers are those to the queries of the rule.
	Answers []api.CanaryAnswer
	// Ready means that all copies for the next share are ready, and Paused that the app is.
	Ready, Paused bool
	// Skip says why all clients can move at once; "" if they cannot.
	Skip string
	Now  time.Time
}

// Next returns the next step of a service, and what it waits for. The step is the same if nothing changes.
func Next(s Situation) (next api.CanaryStep, waits string) {
	next = s.At
	if s.Ended() {
		return next, ""
	}
	if next.Worse = cmp.Or(worse(s.Rule, s.New, s.Old, !s.early()), s.outside()); next.Worse != "" {
		return s.record(next), ""
	}
	switch share := s.share(); {
	case s.Skip != "":
		next.Step, next.Since = len(s.Rule.Shares), time.Time{}
		return next, ""
	case s.At.Since.IsZero() && !s.Ready:
		return next, fmt.Sprintf("starting copies for %d%% of clients", share)
	case s.At.Since.IsZero():
		next.Share, next.Since = share, s.Now
		return next, ""
	case s.At.Continue:
		return s.advance(next), ""
	case s.Paused:
		next.Paused = true
		return next, "the app is paused; the time of this share starts again after that"
	case s.At.Paused:
		next.Paused, next.Since = false, s.Now
		return next, ""
	}
	return s.hold(next)
}

// hold keeps a share for its time, and longer if there were too few requests to decide.
func (s *Situation) hold(next api.CanaryStep) (api.CanaryStep, string) {
	until := s.At.Since.Add(s.Rule.Pause)
	clients := fmt.Sprintf("%d%% of clients get the new release", s.At.Share)
	if s.early() {
		return next, fmt.Sprintf("%s until %s", clients, until.UTC().Format("15:04:05 MST"))
	}
	missing := s.missing()
	switch {
	case missing == "" && !s.At.Manual:
		return s.advance(next), ""
	case !s.Now.Before(s.At.Since.Add(s.patience())):
		next.Manual = true
	}
	if next.Manual {
		if missing == "" {
			missing = "there are enough requests now"
		}
		return next, fmt.Sprintf("%s; %s; to continue: slipway promote --continue, to roll back: slipway apps cancel",
			clients, missing)
	}
	return next, fmt.Sprintf("%s; %s", clients, missing)
}

// patience returns how long a share lasts without a decision, until a user must decide.
func (s *Situation) patience() time.Duration {
	if len(s.Rule.Queries) > 0 {
		return max(waitMax*s.Rule.Pause, answersWithin)
	}
	return waitMax * s.Rule.Pause
}

// Ended reports whether nothing is left to decide.
func (s *Situation) Ended() bool { return s.At.Worse != "" || s.At.Step >= len(s.Rule.Shares) }

// share returns the share of the step, which may not have begun.
func (s *Situation) share() int { return s.Rule.Shares[s.At.Step] }

// early reports whether the time of the share is not over.
func (s *Situation) early() bool { return s.Now.Before(s.At.Since.Add(s.Rule.Pause)) }

// advance ends a share.
func (s *Situation) advance(next api.CanaryStep) api.CanaryStep {
	next = s.record(next)
	next.Step, next.Since, next.Manual, next.Continue, next.Paused = next.Step+1, time.Time{}, false, false, false
	return next
}

// record adds what was measured during the share.
func (s *Situation) record(next api.CanaryStep) api.CanaryStep {
	next.Results = append(next.Results[:len(next.Results):len(next.Results)], s.Result())
	return next
}

// Result sums up what was measured since the share began.
func (s *Situation) Result() api.CanaryResult {
	return api.CanaryResult{Share: s.At.Share, New: figures(s.New), Old: figures(s.Old)}
}
