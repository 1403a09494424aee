package shell

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/internal/waiting"
)

// AddTimeout gives every command the flag --timeout, except those that define a flag of this name themselves.
func (s *Shell) AddTimeout(root *cobra.Command) {
	DurationVar(root.PersistentFlags(), &s.Timeout, "timeout", 0,
		"stop waiting after this long, such as 90s or 10m (default: no limit while there is progress)")
}

// Execute runs a command line. When --timeout has passed, it interrupts the command as Ctrl-C does. In both cases it
// says what becomes of the work that the command was waiting for.
func (s *Shell) Execute(ctx context.Context, root *cobra.Command) error {
	limited, cancel := context.WithCancel(ctx) // gRPC would pass a deadline on to the rack
	defer cancel()
	prepare := root.PersistentPreRunE
	root.PersistentPreRunE = func(c *cobra.Command, args []string) error {
		if s.Timeout < 0 {
			return Usage("--timeout %s is negative; use a time such as 90s or 10m", s.Timeout)
		}
		if s.Timeout > 0 {
			timer := time.AfterFunc(s.Timeout, cancel)
			context.AfterFunc(limited, func() { timer.Stop() })
		}
		if prepare == nil {
			return nil
		}
		return prepare(c, args)
	}
	err := root.ExecuteContext(limited)
	left, known := errors.AsType[*abandoned](err)
	switch {
	case err == nil || limited.Err() == nil:
		return err
	case ctx.Err() != nil:
		if known {
			s.sayOutlook(left.work)
		}
		return err
	case known:
		return &abandoned{left.work, s.timedOut(" waiting for " + left.work.What)}
	}
	return s.timedOut(fmt.Sprintf(" (%s); work that the rack has accepted continues, see: slipway apps operations", err))
}

func (s *Shell) timedOut(more string) error {
	return api.Errorf(api.CodeConflict, "timed out after %s%s", s.Timeout, more).Because(waiting.TimedOut)
}

// sayOutlook tells a user who has pressed Ctrl-C what becomes of the work.
func (s *Shell) sayOutlook(w *Work) {
	fmt.Fprintln(s.Err, OneLine(strings.ToUpper(w.Then[:1])+w.Then[1:]))
	if w.Cancel != "" {
		fmt.Fprintln(s.Err, "Cancel it with: slipway "+OneLine(w.Cancel))
	}
}

// abandoned is the error of a wait that has ended before its work has.
type abandoned struct {
	work  *Work
	cause error
}

// Error implements error.
func (e *abandoned) Error() string {
	text := e.cause.Error() + "; " + e.work.Then
	if e.work.Cancel != "" {
		text += "; cancel it with: slipway " + e.work.Cancel
	}
	return text
}

// Unwrap implements the interface that errors.Is and errors.As use.
func (e *abandoned) Unwrap() error { return e.cause }

// IsAbandoned reports whether an error means that a command has stopped waiting, and not that its work has failed.
func IsAbandoned(err error) bool { return errors.As(err, new(*abandoned)) }

// Abandon adds the work to the error of a wait that was interrupted, or has lost the rack.
func (w *Work) Abandon(ctx context.Context, err error) error {
	switch code := api.CodeOf(err); {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return &abandoned{w, ctx.Err()}
	case !IsAbandoned(err) && (code == api.CodeUnavailable || code == api.CodeNotLeader):
		return &abandoned{w, err}
	}
	return err
}
