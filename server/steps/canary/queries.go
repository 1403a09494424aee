package canary

import (
	"fmt"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

const (
	// AskEvery is the time between two answers to a query. Nodes read the metrics of apps as often.
	AskEvery = 10 * time.Second
	// outsideMax is how many values in a row must be outside of the limits, so that a moment does not count.
	outsideMax = 3
	// answerMax is how old an answer may be.
	answerMax = 3 * AskEvery
	// answersWithin is how long queries may need for a decision, however short the pause is.
	answersWithin = 2 * time.Minute
)

// Question has the queries of a canary during one share.
type Question struct {
	ID      api.CanaryID
	App     api.AppName
	Copies  []api.ProcessID // of the new release, also those that have ended
	Queries []api.CanaryQuery
}

// Questions returns what must be asked about the shares that have begun.
func Questions(v *state.View) (out []Question) {
	for d := range v.DeploymentsOpen() {
		for _, at := range d.Canaries.All() {
			s, ok := Of(v, d, at, nil, time.Time{})
			if !ok || s.Ended() || at.Share == 0 || len(s.Rule.Queries) == 0 {
				continue
			}
			q, fresh := Question{ID: steps.CanaryID(d, &at), App: d.App, Queries: s.Rule.Queries}, steps.Fresh(v, d, at.Service)
			for p := range v.ProcessesOf(api.ServiceKey{App: d.App, Service: at.Service}) {
				if p.Kind == api.KindService && fresh(p.Release) {
					q.Copies = append(q.Copies, p.ID)
				}
			}
			out = append(out, q)
		}
	}
	return out
}

// Answer returns the answer that follows another. A query without a value does not end a row of bad ones.
func Answer(q api.CanaryQuery, last api.CanaryAnswer, value float64, err error, now time.Time) api.CanaryAnswer {
	switch {
	case err != nil:
		return api.CanaryAnswer{At: now, Value: last.Value, Problem: err.Error(), Outside: last.Outside}
	case breach(q, value) != "":
		return api.CanaryAnswer{At: now, Value: value, Outside: last.Outside + 1}
	}
	return api.CanaryAnswer{At: now, Value: value}
}

// breach says how a value is outside of the limits of its query; "" if it is not.
func breach(q api.CanaryQuery, value float64) string {
	switch {
	case q.Max != nil && value > *q.Max:
		return fmt.Sprintf("%s is %.4g with the new release, and may be at most %g", q.Query, value, *q.Max)
	case q.Min != nil && value < *q.Min:
		return fmt.Sprintf("%s is %.4g with the new release, and must be at least %g", q.Query, value, *q.Min)
	}
	return ""
}

// answer returns the answer to a query of the rule.
func (s *Situation) answer(i int) api.CanaryAnswer {
	if i >= len(s.Answers) || s.Now.Sub(s.Answers[i].At) > answerMax {
		return api.CanaryAnswer{Problem: "it was not answered yet"}
	}
	return s.Answers[i]
}

// outside returns why a query says that the new release is worse; "" if none does. A minimum counts only when the time
// of the share is over: a rate begins at 0.
func (s *Situation) outside() string {
	for i, q := range s.Rule.Queries {
		if s.early() {
			q.Min = nil
		}
		if a := s.answer(i); a.Outside >= outsideMax && breach(q, a.Value) != "" {
			return breach(q, a.Value)
		}
	}
	return ""
}

// unanswered returns why a query does not say yet that the new release is good; "" if all do.
func (s *Situation) unanswered() string {
	for i, q := range s.Rule.Queries {
		switch a := s.answer(i); {
		case a.Problem != "":
			return fmt.Sprintf("the query %s cannot judge it: %s", q.Query, a.Problem)
		case a.Outside > 0:
			return breach(q, a.Value)
		}
	}
	return ""
}
