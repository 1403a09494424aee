package term

import (
	"context"
	"errors"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// Proposer changes the replicated state, and reads it.
type Proposer interface {
	Propose(ctx context.Context, e state.Entry) (state.Result, error)
	// View returns the newest state that this server knows.
	View() *state.View
}

// Store is a Proposer for which one can wait.
type Store interface {
	Proposer
	Views
}

// refusal is the error of a command that the state has seen, and did not accept.
type refusal struct{ err *api.Error }

func (r refusal) Error() string { return r.err.Error() }
func (r refusal) Unwrap() error { return r.err }

// Refused reports whether the state has refused a command. After any other error, nobody knows whether it was applied.
func Refused(err error) bool {
	_, refused := errors.AsType[refusal](err)
	return refused
}

// Unrefused returns nil for a refusal. It is for commands that are refused only if they have become pointless.
func Unrefused(err error) error {
	if Refused(err) {
		return nil
	}
	return err
}

// Propose proposes an entry once. A refusal is an error too.
func Propose(ctx context.Context, s Proposer, e state.Entry) (state.Result, error) {
	res, err := s.Propose(ctx, e)
	if err == nil && res.Err != nil {
		return res, refusal{res.Err}
	}
	return res, err
}

// Tell proposes a fact once. The state refuses one only if it is out of date, so that is no error.
func Tell(ctx context.Context, s Proposer, e state.Entry) error {
	_, err := Propose(ctx, s, e)
	return Unrefused(err)
}

// Try proposes a command of the rack once.
func Try(ctx context.Context, s Proposer, now func() time.Time, cmd state.Command) error {
	_, err := Propose(ctx, s, state.Entry{At: now(), Actor: "rack", Command: cmd})
	return err
}

// proposeAgain is the wait of Do.
const proposeAgain = time.Second

// Do proposes a command of the rack until the state has accepted or refused it, or ctx ends.
func Do(ctx context.Context, s Proposer, now func() time.Time, cmd state.Command) error {
	for ctx.Err() == nil {
		if err := Try(ctx, s, now, cmd); err == nil || Refused(err) {
			return err
		}
		Sleep(ctx, proposeAgain)
	}
	return context.Cause(ctx)
}
