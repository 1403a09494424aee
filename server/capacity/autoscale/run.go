package autoscale

import (
	"context"
	"log/slog"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
	step "slipway/server/steps/autoscale"
	"slipway/server/term"
)

// Config configures Run.
type Config struct {
	Store term.Proposer
	// Loads returns the current load of the processes that were measured recently.
	Loads func() map[api.ProcessID]api.Load
	// Requests returns the requests a minute for each service that scales by them, and false if some are missing.
	Requests func() (map[api.ServiceKey]float64, bool)
	// Traffic returns what routers count of these services, and of those that may have no copy.
	Traffic func() map[api.ServiceKey]api.ServiceRequests
	// Shed returns the share of requests that routers are shedding, for each overloaded service.
	Shed func() map[api.ServiceKey]float64
	// Held receives a value when requests wait for a copy.
	Held <-chan struct{}
	// Capped is told after each round which services need more copies than they may have.
	Capped func(map[api.ServiceKey]step.Capped)
	// Value answers a query about the metrics of an app.
	Value func(ctx context.Context, app api.AppName, query string) (float64, error)
	Now   func() time.Time
	Log   *slog.Logger
}

// Run checks all services at regular intervals, and those that sleep when requests wait for them, until ctx ends. It
// keeps their history only until then.
func Run(ctx context.Context, cfg Config) error {
	var known step.Histories
	queries := &answers{}
	defer term.Beside(ctx, func(ctx context.Context) { queries.ask(ctx, cfg) })()
	tick := time.NewTicker(step.Interval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-cfg.Held:
			cfg.wake(ctx)
		case <-tick.C:
			measure := func() *step.Measured { return cfg.measure(queries) }
			for _, c := range known.Step(cfg.Store.View(), measure) {
				cfg.set(ctx, c)
			}
			known.NoteShed(cfg.Now(), cfg.Shed())
			cfg.Capped(known.Capped(cfg.Now()))
		}
	}
}

// wake starts a copy of each service that sleeps and for which a request waits.
func (c Config) wake(ctx context.Context) {
	v := c.Store.View()
	for key, t := range c.Traffic() {
		a, ok := v.App(key.App)
		if !ok || t.Held == 0 {
			continue
		}
		spec, runs := v.Spec(a.Release, key.Service)
		if s, ok := v.Service(key); ok && runs && steps.Sleeps(s, spec) {
			h := step.History{}
			if count, why := h.Sleep(c.Now(), 0, spec.Scale.Idle, step.Use{Held: t.Held}, nil); why != "" {
				c.set(ctx, state.Autoscale{Key: key, Count: count, Reason: why})
			}
		}
	}
}

// measure returns what is known of the load of all services.
func (c Config) measure(queries *answers) *step.Measured {
	m := &step.Measured{At: c.Now(), Loads: c.Loads(), Traffic: c.Traffic(), Shed: c.Shed()}
	m.Rates, m.Routers = c.Requests()
	m.Query = func(app api.AppName, q api.ScaleQuery) step.Metric { return queries.metric(app, q, m.At) }
	return m
}

// set gives a service a number of copies. An error for one service does not affect the others.
func (c Config) set(ctx context.Context, scale state.Autoscale) {
	err := term.Try(ctx, c.Store, c.Now, scale)
	if err != nil {
		c.Log.Warn("service not scaled", "service", scale.Key.String(), "count", scale.Count, "err", err)
	}
}
