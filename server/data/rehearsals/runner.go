package rehearsals

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/data/helper"
	"slipway/server/term"
)

// Secrets opens and seals the secrets in the state.
type Secrets interface {
	Release(r *api.Release) (api.ReleaseSecrets, error)
	Logins(r *api.VolumeRecord) (api.Logins, error)
	Values(v *state.CloudValues) (map[string]string, error)
	SealVariables(p *api.Process, env map[string]string) error
}

// Archives give a copy the files of its database.
type Archives interface {
	// Present returns the point of this moment, if that can take the place of a dump for a process of a release.
	Present(ctx context.Context, k api.ServiceKey, release api.ReleaseID) (api.Point, bool)
	// Load puts the data of a point into a process in which no server runs.
	Load(ctx context.Context, p api.Point, into *api.Process) error
}

// Config is what Run needs.
type Config struct {
	Store    term.Store
	Agents   helper.Agents
	Secrets  Secrets
	Archives Archives // may be nil
	Rand     func() uint64
	Now      func() time.Time
	Log      *slog.Logger
}

const (
	// attemptsMax is how many leaders begin a rehearsal. A new one does not know how far the copies had got.
	attemptsMax = 3
	// rehearsalMax limits a rehearsal, and hookMax each of its hooks, as in a deployment.
	rehearsalMax = 12 * time.Hour
	hookMax      = time.Hour
)

// Run carries out the rehearsals that the state asks for, until ctx ends.
func Run(ctx context.Context, cfg Config) error {
	cfg.Agents = helper.Patient{Agents: cfg.Agents}
	term.Each(ctx, cfg.Store, term.Work[api.DeploymentID, *api.Deployment]{
		Wanted: rehearsing,
		Do: func(ctx context.Context, d *api.Deployment) error {
			(&rehearsal{Config: cfg, helpers: helper.Leader{Store: cfg.Store, Now: cfg.Now}, deployment: d}).run(ctx)
			return nil
		},
	})
	return nil
}

func rehearsing(v *state.View) map[api.DeploymentID]*api.Deployment {
	all := map[api.DeploymentID]*api.Deployment{}
	for d := range v.DeploymentsOpen() {
		if _, ok := v.Rehearsing(d.ID); ok {
			all[d.ID] = d
		}
	}
	return all
}

// rehearsal is one attempt.
type rehearsal struct {
	Config
	helpers    helper.Leader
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
		f.Reason += "; the real data is unchanged"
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
	return r.checkConsent(r.Store.View())
}

// checkConsent stops a deployment whose migration breaks the active release, unless somebody has accepted that.
func (r *rehearsal) checkConsent(v *state.View) error {
	broken, d := r.result.Broken(), r.deployment
	if len(broken) == 0 {
		return nil
	}
	// Until an upgrade is finished, a plan cannot store what its consent covers.
	if p := d.Plan; p != nil && p.Confirmed && (p.AcceptsAll || len(p.Breaks) > 0 || v.Format() < state.FormatV07) {
		return nil
	}
	return failure{&api.Failure{Reason: fmt.Sprintf("in the rehearsal, the running release of %s failed on the new "+
		"schema; make the migration compatible with it, or accept the outage with `slipway promote %s --yes -a %s`",
		broken[0], d.Release, d.App)}}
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
	o.secrets = o.secrets.WithoutMail()
	if cloud, ok := v.Cloud(); ok {
		o.values, err = r.Secrets.Values(cloud.ValuesOf(app.Name, app.Created))
	}
	return o, err
}

// awaitHooks waits for the hook of a deployment that this one has superseded: the copies must have what it changes.
func (r *rehearsal) awaitHooks(ctx context.Context) error {
	noHook := func(v *state.View) bool {
		return !slices.ContainsFunc(slices.Collect(v.ProcessesOfApp(r.deployment.App)), func(p *api.Process) bool {
			return p.Live() && p.Run != nil && p.Run.Hook == api.HookBefore
		})
	}
	if err := r.say(ctx, "begins"); err != nil || noHook(r.Store.View()) {
		return err
	}
	if err := r.say(ctx, "waits for the hook of an earlier deployment"); err != nil {
		return err
	}
	_, err := term.Await(ctx, r.Store, noHook)
	return err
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
	return term.Do(ctx, r.Store, r.Now,
		state.PutRehearsal{Deployment: r.deployment.ID, Rehearsal: result, Failure: r.failure})
}
