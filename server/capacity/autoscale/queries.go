package autoscale

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"slipway/api"
	"slipway/server/panics"
	"slipway/server/steps"
	step "slipway/server/steps/autoscale"
)

const (
	// askedAtOnce is how many queries run at the same time.
	askedAtOnce = 4
	// answerMax is how old an answer may be. One that is older means that queries take too long.
	answerMax = 3 * step.Interval
)

// question is a query about the metrics of an app.
type question struct {
	app   api.AppName
	query string
}

type answer struct {
	at    time.Time
	value float64
	err   error
}

// answers are the newest results of all queries that services are scaled by. They come from a goroutine of their own,
// so that a slow query delays no copy that a request waits for.
type answers struct {
	mu  sync.Mutex
	all map[question]answer
}

// ask asks all queries at regular intervals, until ctx ends.
func (a *answers) ask(ctx context.Context, cfg Config) {
	tick := time.NewTicker(step.Interval)
	defer tick.Stop()
	for {
		next := map[question]answer{}
		var mu sync.Mutex
		var group errgroup.Group
		group.SetLimit(askedAtOnce)
		for q := range questions(cfg) {
			group.Go(func() error {
				defer panics.Recover(ctx)
				value, err := cfg.Value(ctx, q.app, q.query)
				mu.Lock()
				defer mu.Unlock()
				next[q] = answer{cfg.Now(), value, err}
				return nil
			})
		}
		_ = group.Wait() // errors are among the answers
		a.mu.Lock()
		a.all = next
		a.mu.Unlock()
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// questions returns the queries of all active releases.
func questions(cfg Config) map[question]bool {
	v, all := cfg.Store.View(), map[question]bool{}
	for app := range v.Apps() {
		r, ok := v.Release(app.Release)
		if !ok {
			continue
		}
		for i := range r.Services {
			t := r.Services[i].Scale.Targets
			if t != nil && t.Latency > 0 {
				all[question{app.Name, steps.LatencyQuery(r.Services[i].Name)}] = true
				all[question{app.Name, steps.RateQuery(r.Services[i].Name)}] = true
			}
			if t != nil && t.Queries != nil {
				for _, q := range *t.Queries {
					all[question{app.Name, q.Query}] = true
				}
			}
		}
	}
	return all
}

// metric returns what is known of a query.
func (a *answers) metric(app api.AppName, q api.ScaleQuery, now time.Time) step.Metric {
	a.mu.Lock()
	defer a.mu.Unlock()
	is, asked := a.all[question{app, q.Query}]
	return step.Metric{
		Name: q.Query, Total: is.value, Target: q.Value, Outside: true,
		Known: asked && is.err == nil && now.Sub(is.at) <= answerMax,
	}
}
