package rehearsals

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/data/helper"
)

// notStartedError says why a process has not started in time.
type notStartedError struct{ why string }

// Error implements error.
func (e notStartedError) Error() string {
	return fmt.Sprintf("it did not start within %s: %s", helper.StartMax, e.why)
}

// start creates a process, and waits until it has started or ended. doing says what for.
func (r *rehearsal) start(
	ctx context.Context, m member, role api.RehearsalRole, ask api.Amount, doing string,
) (*api.Process, error) {
	hosts := map[api.ServiceName]string{}
	for _, c := range r.copies {
		hosts[c.Service] = c.Observed.Addr
	}
	d := r.deployment
	p := api.Process{
		ID: api.NewIDs(r.Rand()).Process(), App: d.App, Service: m.spec.Name, Kind: api.KindRun, Release: m.release,
		Ask: ask, Cause: fmt.Sprintf("%s of deployment %s", role.Describe(), d.ID),
		Run: &api.RunSpec{Deployment: d.ID, Timeout: rehearsalMax, Author: d.Author,
			Rehearsal: &api.RehearsalRun{Role: role, Hosts: hosts, Files: m.files}},
	}
	if role == api.RehearsesHook {
		p.Run.Timeout = hookMax
	}
	if err := r.Secrets.SealVariables(&p, map[string]string{api.RehearsalPassword: r.password}); err != nil {
		return nil, err
	}
	if err := r.say(ctx, doing); err != nil {
		return nil, err
	}
	now, err := r.helpers.Start(ctx, helper.Helper{ID: p.ID, Create: state.CreateProcess{Process: p},
		Waits: func(why string) { _ = r.say(ctx, doing+": waits for room: "+why) }}) // if the state refuses it, ctx ends
	if late, ok := errors.AsType[*helper.LateError](err); ok {
		return now, notStartedError{late.Why()}
	}
	if err != nil && helper.Ended(err) == nil {
		return now, err
	}
	return now, r.say(ctx, doing)
}

// awaitEnd returns a process when it has ended.
func (r *rehearsal) awaitEnd(ctx context.Context, id api.ProcessID) (*api.Process, error) {
	return r.helpers.Await(ctx, id, rehearsalMax, nil)
}

// stop stops a process, and waits for its end.
func (r *rehearsal) stop(ctx context.Context, id api.ProcessID) error {
	_, err := r.helpers.ShutDown(ctx, id, "the rehearsal has its answer", rehearsalMax)
	return err
}

// whileLive calls work for as long as some databases run. The end of one is an error, whatever work returns.
func (r *rehearsal) whileLive(ctx context.Context, all []*api.Process, work func(context.Context) error) error {
	err := helper.While(ctx, r.Store, all, work)
	return cmp.Or(ended(r.Store.View(), all), err)
}

// ended returns an error if one of some databases does not run any more.
func ended(v *state.View, all []*api.Process) error {
	if p := helper.Ended(helper.FirstEnded(v, all)); p != nil {
		return fmt.Errorf("process %s of %s has ended: %s", p.ID, p.Service.Resource(), p.Observed.Message)
	}
	return nil
}

// askOf returns what a copy of a service reserves now.
func askOf(v *state.View, app api.AppName, spec *api.ServiceSpec) api.Amount {
	if s, ok := v.Service(api.ServiceKey{App: app, Service: spec.Name}); ok {
		return s.Scaled(spec.Scale).Ask
	}
	return spec.Scale.Ask
}
