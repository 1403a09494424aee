package alerts

import (
	"context"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"slipway/server/panics"
	"slipway/server/steps/alerts"
	"slipway/server/term"
)

// asksMax is how many queries run at the same time. Each asks all nodes.
const asksMax = 4

// problemMax is how many bytes of the error of a query are stored.
const problemMax = 400

// askAll asks the alerts of all apps again and again, until ctx ends.
func (r *Runner) askAll(ctx context.Context) {
	tick := time.NewTicker(alerts.AskEvery)
	defer tick.Stop()
	var streaks map[alerts.Question]alerts.Streak
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			streaks = r.ask(ctx, streaks)
		}
	}
}

// ask asks each alert once, and stores which begin or cease to fire. What is not stored is decided again next time.
func (r *Runner) ask(ctx context.Context, before map[alerts.Question]alerts.Streak) map[alerts.Question]alerts.Streak {
	questions, cmds := alerts.Questions(r.Store.View())
	answers := make([]alerts.Answer, len(questions))
	var asks errgroup.Group
	asks.SetLimit(asksMax)
	for i, q := range questions {
		asks.Go(func() (err error) {
			defer panics.Recover(ctx)
			if answers[i].Series, err = r.Ask(ctx, q.App, q.Query); err != nil {
				answers[i].Problem = strings.ToValidUTF8(err.Error()[:min(len(err.Error()), problemMax)], "")
			}
			return nil
		})
	}
	_ = asks.Wait() // each answer has its own error
	streaks := map[alerts.Question]alerts.Streak{}
	for i, q := range questions {
		streak, cmd := alerts.Judge(r.Store.View(), q, before[q], answers[i], r.Now())
		streaks[q] = streak
		if cmd != nil {
			cmds = append(cmds, cmd)
		}
	}
	for _, cmd := range cmds {
		if err := term.Unrefused(term.Try(ctx, r.Store, r.Now, cmd)); err != nil && ctx.Err() == nil {
			r.Log.Warn("state of an alert not stored", "err", err)
		}
	}
	return streaks
}
