package rehearsals

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/data/helper"
)

// startMax is how long a process may wait for a node and its image, as the hook of a deployment may.
const startMax = 10 * time.Minute

// notStartedError says why a process has not started in time.
type notStartedError struct{ why string }

// Error implements error.
func (e notStartedError) Error() string {
	return fmt.Sprintf("it did not start within %s: %s", startMax, e.why)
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
			Rehearsal: &api.RehearsalRun{Role: role, Hosts: hosts}},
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
	if err := r.propose(ctx, state.CreateProcess{Process: p}); err != nil {
		return nil, err
	}
	now, err := r.await(ctx, p.ID, startMax, func(now *api.Process) bool {
		if now.Node == "" && now.Waiting != "" {
			_ = r.say(ctx, doing+": waits for room: "+now.Waiting) // if the state refuses it, ctx ends
		}
		return now.Observed.State >= api.StateRunning
	})
	if errors.Is(err, errLate) {
		return now, notStartedError{cmp.Or(now.Waiting, now.Observed.Message, "nobody knows why")}
	}
	if err != nil {
		return now, err
	}
	return now, r.say(ctx, doing)
}

// errLate is the error of await at its limit.
var errLate = errors.New("its time is over")

// await returns a process when it has ended or done holds for it. At the limit, it returns the process and errLate.
func (r *rehearsal) await(
	ctx context.Context, id api.ProcessID, limit time.Duration, done func(*api.Process) bool,
) (*api.Process, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, errLate)
	defer cancel()
	for v := r.Store.View(); ; {
		p, ok := v.Process(id)
		if !ok {
			return nil, api.Errorf(api.CodeNotFound, "process %s was removed", id)
		}
		if !p.Live() || done(p) {
			return p, nil
		}
		var err error
		if v, err = r.Store.Next(ctx, v.Index()); err != nil {
			return p, cmp.Or(context.Cause(ctx), err)
		}
	}
}

// awaitEnd returns a process when it has ended.
func (r *rehearsal) awaitEnd(ctx context.Context, id api.ProcessID) (*api.Process, error) {
	return r.await(ctx, id, rehearsalMax, func(*api.Process) bool { return false })
}

// stop stops a process, and waits for its end.
func (r *rehearsal) stop(ctx context.Context, id api.ProcessID) error {
	err := r.propose(ctx, state.StopProcess{Process: id, Reason: "the rehearsal has its answer"})
	if api.CodeOf(err) == api.CodeConflict { // it has ended
		return nil
	}
	if err == nil {
		_, err = r.awaitEnd(ctx, id)
	}
	return err
}

// whileLive calls work with a context that ends with any of some processes, and then returns which one has ended. The
// streams to a node without power would wait much longer.
func (r *rehearsal) whileLive(ctx context.Context, all []*api.Process, work func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer cancel()
		for v, err := r.Store.View(), error(nil); err == nil && ended(v, all) == nil; {
			v, err = r.Store.Next(ctx, v.Index())
		}
	}()
	err := work(ctx)
	cancel()
	<-done
	return cmp.Or(ended(r.Store.View(), all), err)
}

// ended returns an error if one of some databases does not run any more.
func ended(v *state.View, all []*api.Process) error {
	for _, was := range all {
		if p, ok := v.Process(was.ID); !ok || !p.Live() {
			return fmt.Errorf("process %s of %s has ended: %s", was.ID, was.Service.Resource(),
				cmp.Or(p, was).Observed.Message)
		}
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

// attachMax is how long the agents may take to find a new leader.
const attachMax = time.Minute

// patient waits for an agent that has no session yet.
type patient struct{ helper.Agents }

// OpenStream implements helper.Agents.
func (a patient) OpenStream(ctx context.Context, node api.NodeID, open *pb.Open) (helper.Stream, error) {
	for waited := time.Duration(0); ; waited += putAgain {
		stream, err := a.Agents.OpenStream(ctx, node, open)
		if api.CodeOf(err) != api.CodeUnavailable || waited >= attachMax {
			return stream, err
		}
		select {
		case <-ctx.Done():
			return nil, err
		case <-time.After(putAgain):
		}
	}
}
