package rehearsals

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/data/helper"
)

// Store is the replicated state.
type Store interface {
	Propose(ctx context.Context, e state.Entry) (state.Result, error)
	View() *state.View
	// Next returns a view whose index is above after, as soon as there is one.
	Next(ctx context.Context, after uint64) (*state.View, error)
}

// Secrets opens and seals the secrets in the state.
type Secrets interface {
	Release(r *api.Release) (api.ReleaseSecrets, error)
	Logins(r *api.VolumeRecord) (api.Logins, error)
	Values(v *state.CloudValues) (map[string]string, error)
	SealVariables(p *api.Process, env map[string]string) error
}

// Config is what Run needs.
type Config struct {
	Store   Store
	Agents  helper.Agents
	Secrets Secrets
	Rand    func() uint64
	Now     func() time.Time
	Log     *slog.Logger
}

const (
	// attemptsMax is how many leaders begin a rehearsal. A new one does not know how far the copies had got.
	attemptsMax = 3
	// rehearsalMax limits a rehearsal, and hookMax each of its hooks, as in a deployment.
	rehearsalMax = 12 * time.Hour
	hookMax      = time.Hour
	// putAgain is the wait before a command is proposed again after an error.
	putAgain = time.Second
)

// Run carries out the rehearsals that the state asks for, until ctx ends.
func Run(ctx context.Context, cfg Config) error {
	cfg.Agents = patient{cfg.Agents}
	var tasks sync.WaitGroup
	defer tasks.Wait()
	begun := map[api.DeploymentID]context.CancelFunc{}
	for v := cfg.Store.View(); ; {
		for d := range v.DeploymentsOpen() {
			if _, ok := v.Rehearsing(d.ID); ok && begun[d.ID] == nil {
				ctx, cancel := context.WithCancel(ctx)
				begun[d.ID] = cancel
				tasks.Go(func() { (&rehearsal{Config: cfg, deployment: d}).run(ctx) })
			}
		}
		for id, cancel := range begun {
			if _, ok := v.Rehearsing(id); !ok {
				cancel()
				delete(begun, id)
			}
		}
		var err error
		if v, err = cfg.Store.Next(ctx, v.Index()); err != nil {
			for _, cancel := range begun {
				cancel()
			}
			if ctx.Err() != nil {
				return nil
			}
			return err
		}
	}
}

// rehearsal is one attempt.
type rehearsal struct {
	Config
	deployment *api.Deployment
	result     api.Rehearsal
	failure    *api.Failure
	// password is that of all copies, which are in the order of result.Copies.
	password string
	copies   []*api.Process
}

// failure is an error with the evidence for it.
type failure struct{ *api.Failure }

// Error implements error.
func (f failure) Error() string { return f.Reason }

// run rehearses, and records the result.
func (r *rehearsal) run(ctx context.Context) {
	r.result = api.Rehearsal{Status: api.RehearsalRunning, Attempt: r.deployment.Rehearsal.Attempt + 1}
	r.password = strings.ToLower(rand.Text())
	limited, cancel := context.WithTimeoutCause(ctx, rehearsalMax, fmt.Errorf("it has not ended within %s", rehearsalMax))
	defer cancel()
	err := r.rehearse(limited)
	r.result.Status, r.result.Doing = api.RehearsalPassed, ""
	if err != nil {
		f, ok := errors.AsType[failure](err)
		if !ok {
			f.Failure = &api.Failure{Reason: "the rehearsal could not be done: " + err.Error()}
		}
		f.Reason += "; the real data are unchanged"
		r.result.Status, r.failure = api.RehearsalFailed, f.Failure
	}
	if ctx.Err() == nil && r.put(ctx) == nil { // otherwise it was stopped, or the next leader begins anew
		r.Log.Info("rehearsal ended", "app", r.deployment.App, "deployment", r.deployment.ID, "status", r.result.Status)
	}
}

func (r *rehearsal) rehearse(ctx context.Context) error {
	if r.result.Attempt > attemptsMax {
		return fmt.Errorf("the leader of the rack changed %d times meanwhile; deploy again", attemptsMax)
	}
	p, err := r.plan()
	if err != nil {
		return err
	}
	if err := r.awaitHooks(ctx); err != nil {
		return err
	}
	for _, m := range p.copies {
		if err := r.copy(ctx, m); err != nil {
			return failure{&api.Failure{Service: m.spec.Name, Reason: fmt.Sprintf(
				"the rehearsal got no copy of %s: %s", m.spec.Name.Resource(), err)}}
		}
	}
	before := make([]verdict, len(p.checked))
	for i, m := range p.checked {
		if before[i], err = r.check(ctx, m, nil); err != nil {
			return err
		}
	}
	if err := r.runHooks(ctx, p); err != nil {
		return err
	}
	for i, m := range p.checked {
		after, err := r.check(ctx, m, &before[i])
		if err != nil {
			return err
		}
		r.result.Old = append(r.result.Old, api.OldService{Service: m.spec.Name, Health: after.health, Reason: after.reason})
	}
	r.result.Old = append(r.result.Old, p.unchecked...)
	return nil
}

func (r *rehearsal) plan() (plan, error) {
	v := r.Store.View()
	next, err := r.open(v, r.deployment.Release)
	if err != nil {
		return plan{}, err
	}
	var active *opened
	if _, ok := v.Release(r.deployment.Previous); ok {
		if active, err = r.open(v, r.deployment.Previous); err != nil {
			return plan{}, err
		}
	}
	p, refused := makePlan(v, next, active)
	if refused != nil {
		return p, failure{refused}
	}
	return p, nil
}

func (r *rehearsal) open(v *state.View, id api.ReleaseID) (o *opened, err error) {
	release, ok := v.Release(id)
	app, known := v.App(r.deployment.App)
	if !ok || !known {
		return nil, api.NotFound("release", string(id), nil)
	}
	o = &opened{Release: release}
	if o.secrets, err = r.Secrets.Release(release); err != nil {
		return nil, err
	}
	if cloud, ok := v.Cloud(); ok {
		o.values, err = r.Secrets.Values(cloud.ValuesOf(app.Name, app.Created))
	}
	return o, err
}

// awaitHooks waits for the hook of a deployment that this one has superseded: the copies must have what it changes.
// Its first command ends what an earlier leader has begun.
func (r *rehearsal) awaitHooks(ctx context.Context) error {
	for v, doing := r.Store.View(), "begins"; ; doing = "waits for the hook of an earlier deployment" {
		if err := r.say(ctx, doing); err != nil {
			return err
		}
		if !slices.ContainsFunc(slices.Collect(v.ProcessesOfApp(r.deployment.App)), func(p *api.Process) bool {
			return p.Live() && p.Run != nil && p.Run.Hook == api.HookBefore
		}) {
			return nil
		}
		var err error
		if v, err = r.Store.Next(ctx, v.Index()); err != nil {
			return err
		}
	}
}

// say records what the rehearsal does now.
func (r *rehearsal) say(ctx context.Context, doing string) error {
	if r.result.Doing == doing {
		return nil
	}
	r.result.Doing = doing
	return r.put(ctx)
}

func (r *rehearsal) put(ctx context.Context) error {
	result := r.result
	result.Copies, result.Old = slices.Clone(result.Copies), slices.Clone(result.Old) // the state may keep them
	return r.propose(ctx, state.PutRehearsal{Deployment: r.deployment.ID, Rehearsal: result, Failure: r.failure})
}

// propose tries until the state has accepted or refused a command.
func (r *rehearsal) propose(ctx context.Context, cmd state.Command) error {
	for {
		res, err := r.Store.Propose(ctx, state.Entry{At: r.Now(), Actor: "rack", Command: cmd})
		switch {
		case err == nil && res.Err != nil:
			return res.Err
		case err == nil:
			return nil
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(putAgain):
		}
	}
}
