package helper

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/term"
)

// StartMax is how long a helper may wait for a node and its image, as the hook of a deployment may.
const StartMax = 10 * time.Minute

// stopMax is how long Stop tries.
const stopMax = 10 * time.Second

// Leader starts, awaits and stops helpers.
type Leader struct {
	Store term.Store
	Now   func() time.Time
}

// Helper is a helper that is about to be started.
type Helper struct {
	ID api.ProcessID
	// Create is the command that creates its process.
	Create state.Command
	// Waits is told why it has no node yet. It may be nil.
	Waits func(why string)
}

// EndedError says that a process has ended while it was needed.
type EndedError struct{ Process *api.Process }

// Error implements error.
func (e *EndedError) Error() string {
	return fmt.Sprintf("process %s ended: %s", e.Process.ID, e.Process.Observed.Message)
}

// Ended returns the process whose end is the cause of an error; nil for none.
func Ended(err error) *api.Process {
	if e, ok := errors.AsType[*EndedError](err); ok {
		return e.Process
	}
	return nil
}

// LateError says that a helper has not started within StartMax.
type LateError struct{ Process *api.Process }

// Why returns what it has waited for.
func (e *LateError) Why() string {
	return cmp.Or(e.Process.Waiting, e.Process.Observed.Message, "nobody knows why")
}

// Error implements error.
func (e *LateError) Error() string {
	return fmt.Sprintf("process %s did not start within %s: %s", e.Process.ID, StartMax, e.Why())
}

// Start creates a helper, and returns it when it runs. The error may be an EndedError or a LateError.
func (l Leader) Start(ctx context.Context, h Helper) (*api.Process, error) {
	err := term.Do(ctx, l.Store, l.Now, h.Create)
	if _, created := l.Store.View().Process(h.ID); err != nil && !created { // a lost answer may hide a success
		return nil, err
	}
	p, err := l.Await(ctx, h.ID, StartMax, func(p *api.Process) bool {
		if h.Waits != nil && p.Node == "" && p.Waiting != "" {
			h.Waits(p.Waiting)
		}
		return p.Observed.State >= api.StateRunning
	})
	switch {
	case errors.Is(err, ErrLimit):
		return p, &LateError{p}
	case err == nil && !p.Live():
		return p, &EndedError{p}
	}
	return p, err
}

// ErrLimit is the error of Await at its limit.
var ErrLimit = errors.New("its time is over")

// Await returns a process when it has ended, or when done holds for it; done may be nil. At the limit, it returns the
// process and ErrLimit.
func (l Leader) Await(
	ctx context.Context, id api.ProcessID, limit time.Duration, done func(*api.Process) bool,
) (p *api.Process, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, ErrLimit)
	defer cancel()
	_, err = term.Await(ctx, l.Store, func(v *state.View) bool {
		p, _ = v.Process(id)
		return p == nil || !p.Live() || done != nil && done(p)
	})
	if p == nil {
		return nil, api.Errorf(api.CodeNotFound, "process %s was removed", id)
	}
	return p, err
}

// ShutDown stops a helper, and returns it when it has ended.
func (l Leader) ShutDown(
	ctx context.Context, id api.ProcessID, reason string, limit time.Duration,
) (*api.Process, error) {
	err := term.Do(ctx, l.Store, l.Now, state.StopProcess{Process: id, Cause: api.StopObsolete, Reason: reason})
	if term.Unrefused(err) != nil { // a refusal means that it has ended
		return nil, err
	}
	return l.Await(ctx, id, limit, nil)
}

// Stop stops a helper, also if ctx has ended. If that fails, this server does not lead any more, and the next leader
// stops it.
func (l Leader) Stop(ctx context.Context, id api.ProcessID, reason string) {
	if p, ok := l.Store.View().Process(id); ok && (!p.Live() || p.Desired != api.DesiredRun) {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopMax)
	defer cancel()
	_ = term.Try(ctx, l.Store, l.Now, state.StopProcess{Process: id, Cause: api.StopObsolete, Reason: reason}) // see above
}

// StopAll stops the helpers that earlier leaders have left. A new leader calls it before it starts any.
func (l Leader) StopAll(ctx context.Context) error {
	v := l.Store.View()
	left := slices.Collect(v.Pending())
	for n := range v.Nodes() {
		left = slices.AppendSeq(left, v.TransientOn(n.ID))
	}
	for _, p := range left {
		if !p.Helps() || p.Desired != api.DesiredRun {
			continue
		}
		stop := state.StopProcess{Process: p.ID, Cause: api.StopObsolete, Reason: api.LeaderChanged}
		err := term.Try(ctx, l.Store, l.Now, stop)
		if term.Unrefused(err) != nil {
			return fmt.Errorf("stop helper %s: %w", p.ID, err)
		}
	}
	return nil
}

// While calls work with a context that ends with any of some processes. If work fails then, the error is an EndedError.
func While(ctx context.Context, s term.Views, needed []*api.Process, work func(context.Context) error) error {
	return term.While(ctx, s, func(v *state.View) error { return FirstEnded(v, needed) }, work)
}

// FirstEnded returns an EndedError if one of some processes does not live any more.
func FirstEnded(v *state.View, all []*api.Process) error {
	for _, was := range all {
		if p, ok := v.Process(was.ID); !ok || !p.Live() {
			return &EndedError{cmp.Or(p, was)}
		}
	}
	return nil
}
