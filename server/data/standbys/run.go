// Package standbys keeps the standbys of Postgres databases. It is the leader's loop around the step of the same name,
// and the scripts with which a copy takes its role. Each database has a goroutine, and each order under way another.
package standbys

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/data/helper"
	"slipway/server/panics"
	"slipway/server/steps"
	"slipway/server/steps/standbys"
	"slipway/server/term"
)

// Secrets opens the secrets of a release.
type Secrets interface {
	Release(r *api.Release) (api.ReleaseSecrets, error)
}

// Config configures Run.
type Config struct {
	Store   term.Store
	Agents  helper.Agents
	Secrets Secrets
	Rand    func() uint64
	Log     *slog.Logger
}

// lookEvery is the shortest time between two looks at the state, which may change thousands of times a second.
// proposeAgain is the wait after a command was not applied.
const (
	lookEvery    = 10 * time.Millisecond
	proposeAgain = 200 * time.Millisecond
)

// database is the loop of one database.
type database struct {
	Config
	app    api.AppName
	volume api.VolumeID
	leader time.Time
}

// Run keeps the standbys of all databases, until ctx ends.
func Run(ctx context.Context, cfg Config) error {
	leader := time.Now()
	term.Each(ctx, cfg.Store, term.Work[api.VolumeID, *api.VolumeRecord]{
		Wanted: func(v *state.View) map[api.VolumeID]*api.VolumeRecord { return state.ByID(v.Replicated("")) },
		Same:   state.SameApp, Rest: lookEvery,
		Do: func(ctx context.Context, r *api.VolumeRecord) error {
			(&database{cfg, r.App, r.ID, leader}).run(ctx)
			return nil
		},
	})
	return nil
}

// answered is an order with its answer.
type answered struct {
	standbys.Order
	standbys.Answer
}

// run takes steps until ctx ends: after each change of the state, each answer, and when the last step has asked for it.
func (d *database) run(ctx context.Context) {
	var orders sync.WaitGroup
	defer orders.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var watch standbys.Watch
	c := &copies{cfg: d.Config, life: ctx, sessions: map[sessionKey]session{}}
	answers, changed := make(chan answered), term.Changes(ctx, d.Store, lookEvery, &orders)
	for ctx.Err() == nil {
		var next standbys.Decision
		v := d.Store.View()
		if r, ok := v.Volume(d.app, d.volume); ok {
			next = watch.Step(v, r, steps.Input{Now: time.Now(), IDs: api.NewIDs(d.Rand()), Leader: d.leader})
		}
		for _, o := range next.Orders {
			orders.Go(func() {
				defer panics.Recover(ctx)
				select {
				case answers <- answered{o, d.carryOut(ctx, c, o)}:
				case <-ctx.Done():
				}
			})
		}
		var due <-chan time.Time
		switch {
		case next.Command != nil && d.propose(ctx, next.Command):
			continue
		case next.Command != nil:
			due = time.After(proposeAgain)
		case !next.Wake.IsZero():
			due = time.After(time.Until(next.Wake))
		}
		select {
		case a := <-answers:
			watch.Answered(a.Order, a.Answer, time.Now())
		case _, open := <-changed:
			if !open {
				return
			}
		case <-due:
		case <-ctx.Done():
		}
	}
}

// carryOut carries out an order. It gives up when its process has ended.
func (d *database) carryOut(ctx context.Context, c *copies, o standbys.Order) standbys.Answer {
	began := time.Now()
	var a standbys.Answer
	_ = helper.While(ctx, d.Store, []*api.Process{o.Process}, func(ctx context.Context) error { // a has the error
		a = c.carryOut(ctx, o)
		return nil
	})
	if o.Kind != standbys.Poll && o.Kind != standbys.Write || a.Problem != "" || a.Fault != standbys.NoFault {
		d.Log.Debug("order answered", "app", d.app, "process", o.Process.ID, "order", o.Kind, "revision", o.Revision,
			"took", time.Since(began), "position", a.Position, "fault", a.Fault, "problem", a.Problem)
	}
	return a
}

// propose reports whether a command was applied.
func (d *database) propose(ctx context.Context, cmd state.Command) bool {
	err := term.Try(ctx, d.Store, time.Now, cmd)
	if err != nil {
		d.Log.Debug("command rejected", "app", d.app, "command", cmd.Type(), "err", err)
	}
	return err == nil
}
