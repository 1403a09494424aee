package alerts

import (
	"context"
	"log/slog"
	"net"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps/alerts"
	"slipway/server/term"
)

// Secrets opens the secrets in the state.
type Secrets interface {
	Channel(c *state.Channel) (api.ChannelTarget, error)
	// ValuesOf returns the values of the variables of an app, and the passwords of its resources.
	ValuesOf(v *state.View, app api.AppName) ([]alerts.Value, error)
}

// Config configures a Runner.
type Config struct {
	Store   term.Proposer
	Secrets Secrets
	// Troubles returns what is wrong now.
	Troubles func(v *state.View) ([]api.Trouble, error)
	// Ask describes the first series that a query about the metrics of an app returns.
	Ask func(ctx context.Context, app api.AppName, query string) ([]string, error)
	// Console returns the URL of the console, with a slash at its end.
	Console func(v *state.View) string
	// Dial connects to receivers; nil uses TCP.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	Now  func() time.Time
	Log  *slog.Logger
}

// Runner tells channels of troubles.
type Runner struct{ Config }

// Run runs the loops until ctx ends. Only the leader may call it.
func (r *Runner) Run(ctx context.Context) error {
	defer term.Beside(ctx, r.askAll)()
	post := &postman{Runner: r, rounds: map[api.ChannelKey]*round{}}
	defer post.busy.Wait()
	var watch *alerts.Watch // nil while the rack has no channel
	for range term.Ticks(ctx, alerts.Every) {
		if !r.Store.View().HasChannels() {
			watch = nil
			continue
		}
		if watch == nil {
			watch = alerts.NewWatch(r.Now())
		}
		err := r.step(ctx, watch)
		if err != nil && ctx.Err() == nil {
			r.Log.Warn("channels not told", "err", err)
		}
		post.dispatch(ctx, err == nil && watch.Settled())
	}
	return nil
}

// step looks at the troubles, and fills the outboxes.
func (r *Runner) step(ctx context.Context, watch *alerts.Watch) error {
	v := r.Store.View()
	troubles, err := r.Troubles(v)
	if err != nil {
		return err
	}
	watch.Look(troubles, r.Now())
	for _, cmd := range alerts.Step(v, watch, r.values(v)) {
		if err := term.Unrefused(term.Try(ctx, r.Store, r.Now, cmd)); err != nil {
			return err
		}
	}
	return nil
}

// values returns alerts.Values for a state.
func (r *Runner) values(v *state.View) alerts.Values {
	return func(app api.AppName) ([]alerts.Value, bool) {
		values, err := r.Secrets.ValuesOf(v, app)
		if err != nil {
			r.Log.Warn("evidence left out of a message", "app", app, "err", err)
		}
		return values, err == nil
	}
}
