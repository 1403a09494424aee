package server

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"slipway/api"
	"slipway/server/panics"
	"slipway/server/steps/canary"
	"slipway/server/term"
)

// canaryAnswers are the newest answers to the queries of each canary. The map itself never changes.
type canaryAnswers = atomic.Pointer[map[api.CanaryID][]api.CanaryAnswer]

// askCanaries asks the queries of all canaries at regular intervals, until ctx ends. It has a goroutine of its own, so
// that a slow query delays no decision.
func (s *Server) askCanaries(ctx context.Context) error {
	defer s.answers.Store(nil)
	var last map[api.CanaryID][]api.CanaryAnswer
	for range term.Ticks(ctx, canary.AskEvery) {
		next := map[api.CanaryID][]api.CanaryAnswer{}
		var asked sync.WaitGroup
		for _, q := range canary.Questions(s.store.View()) {
			answers := make([]api.CanaryAnswer, len(q.Queries))
			copy(answers, last[q.ID])
			next[q.ID] = answers
			asked.Go(func() {
				defer panics.Recover(ctx)
				for i, query := range q.Queries {
					value, err := s.parts.Metrics.CanaryValue(ctx, api.ServiceKey{App: q.App, Service: q.ID.Service},
						q.Copies, query.Query)
					answers[i] = canary.Answer(query, answers[i], value, err, time.Now())
				}
			})
		}
		asked.Wait()
		s.answers.Store(&next)
		last = next
	}
	return nil
}

// canaries returns what routers have counted of each canary, with the answers to its queries.
func (s *Server) canaries() map[api.CanaryID]api.CanaryCount {
	counts, all := s.dispatch.Canaries(), s.answers.Load()
	if all == nil {
		return counts
	}
	for id, answers := range *all {
		if counts == nil {
			counts = map[api.CanaryID]api.CanaryCount{}
		}
		c := counts[id]
		c.Answers = answers
		counts[id] = c
	}
	return counts
}
