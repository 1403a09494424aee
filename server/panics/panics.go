// Package panics limits a panic to the call or the piece of work in which it happens.
//
// A server puts its Recorder into a context, and runs each call with Run. Go recovers a panic only in the goroutine
// that raised it, so each goroutine that the call starts needs Go, Recover or Catch. If the context has no Recorder,
// nothing is recovered, and unit tests crash as usual.
package panics

import (
	"context"
	"errors"
	"net/http"

	"slipway/api"
)

// ErrRecovered is in the chain of every error that stands for a panic. The panic has been logged already.
var ErrRecovered = errors.New("a bug in Slipway")

// scope is the call or the work that a context belongs to.
type scope struct {
	recorder *Recorder
	what     string
	fail     context.CancelCauseFunc // nil outside of Run
}

type scopeKey struct{}

func scopeOf(ctx context.Context) scope {
	s, _ := ctx.Value(scopeKey{}).(scope)
	return s
}

// WithRecorder returns a context whose panics are reported to r.
func WithRecorder(ctx context.Context, r *Recorder) context.Context {
	return context.WithValue(ctx, scopeKey{}, scope{recorder: r, what: "a background task"})
}

// Run calls f with a context that ends when f returns. If f panics, or a goroutine that defers Recover does, Run
// returns an error with api.CodeInternal. what names the work for users, such as "the call GetApp".
func Run(ctx context.Context, what string, f func(context.Context) error) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	ctx = context.WithValue(ctx, scopeKey{}, scope{scopeOf(ctx).recorder, what, fail})
	err := Catch(ctx, func() error { return f(ctx) })
	if cause := context.Cause(ctx); errors.Is(cause, ErrRecovered) {
		return cause // whatever f returned lacks the goroutine's part
	}
	return err
}

// Catch calls f and returns its panic as an error. The work goes on, and handles that error like any other.
func Catch(ctx context.Context, f func() error) (err error) {
	s := scopeOf(ctx)
	if s.recorder == nil {
		return f()
	}
	defer func() {
		switch value := recover(); value {
		case nil:
		case http.ErrAbortHandler: // not a bug: it asks net/http to break the connection
			panic(value)
		default:
			err = s.report(value)
		}
	}()
	return f()
}

// Recover is deferred by a goroutine that has no way to return an error. After a panic, it cancels the context of the
// enclosing Run, which then fails. Outside of Run nobody would notice the missing result, so the panic continues.
func Recover(ctx context.Context) {
	s := scopeOf(ctx)
	if s.recorder == nil || s.fail == nil {
		return
	}
	if value := recover(); value != nil {
		s.fail(s.report(value))
	}
}

// Go calls f in a new goroutine that defers Recover.
func Go(ctx context.Context, f func()) {
	go func() {
		defer Recover(ctx)
		f()
	}()
}

// report records a panic and returns its error. The error omits the panic's value, which may contain a secret.
func (s scope) report(value any) error {
	s.recorder.record(s.what, value)
	return api.Errorf(api.CodeInternal, "%s failed because of %w, and may be partly done; an admin can find the stack "+
		"trace to report with: slipway rack logs --lines --since 1h --no-follow --filter panic", s.what, ErrRecovered)
}
