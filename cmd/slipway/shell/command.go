package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"slipway/api"
)

// The exit codes of the command. run and exec exit with the code of the process instead.
const (
	exitOK          = 0
	ExitFailure     = 1
	ExitUsage       = 2   // the command line is wrong
	ExitConflict    = 3   // refused in the current state, or no room
	ExitNotFound    = 4   // something named does not exist
	exitDenied      = 5   // the token may not do this
	ExitUnavailable = 6   // the rack does not respond
	ExitRolledBack  = 10  // a deployment failed, was cancelled or superseded
	ExitInterrupted = 130 // by Ctrl-C
)

const ExitCodes = `
Exit codes:
  0    success
  1    failure
  2    invalid command line
  3    conflict: the current state does not allow the change, or there is not
       enough capacity. Also used when status finds a trouble, when what-if or
       why-not finds that something does not fit, and when a command gives up
       waiting or reaches its --timeout
  4    not found
  5    access denied
  6    the rack is not responding
  10   the deployment failed, was cancelled or was replaced by a newer one
  130  interrupted
  run and exec exit with the exit code of the process.

With --json, standard output is a single JSON document, or one document per
line if the command follows something. Errors are printed as JSON too:
  {"error": {"code": "not_found", "message": "...", "exit": 4}}`

// ExitError ends the command with a certain exit code. If Err is nil, nothing is printed.
type ExitError struct {
	Code int
	Err  error
}

// Error implements error.
func (e *ExitError) Error() string {
	if e.Err == nil {
		return fmt.Sprintf("exit code %d", e.Code)
	}
	return e.Err.Error()
}

// Unwrap implements the interface that errors.Is and errors.As use.
func (e *ExitError) Unwrap() error { return e.Err }

// Usage returns the error for a wrong command line.
func Usage(format string, args ...any) error {
	return &ExitError{ExitUsage, fmt.Errorf(format, args...)}
}

// Failed is what a failed command prints with --json, unless it has already printed a document.
type Failed struct {
	Error problem `json:"error"`
}

// problem is the JSON form of an error.
type problem struct {
	Code    string     `json:"code"` // one of api.Code, or usage, rolled_back, interrupted
	Reason  api.Reason `json:"reason,omitempty"`
	Message string     `json:"message"`
	Exit    int        `json:"exit"`
}

// Problem converts an error to its JSON form.
func (s *Shell) Problem(ctx context.Context, err error) problem {
	p := problem{Code: string(api.CodeOf(err)), Message: strings.TrimSpace(err.Error()), Exit: ExitCode(ctx, err)}
	p.Reason = api.ReasonOf(err)
	switch p.Exit {
	case ExitUsage:
		p.Code = "usage"
	case ExitRolledBack:
		p.Code = "rolled_back"
	case ExitInterrupted:
		p.Code, p.Message = "interrupted", "interrupted"
	}
	return p
}

// ExitCode returns the exit code for an error.
func ExitCode(ctx context.Context, err error) int {
	e, ok := errors.AsType[*ExitError](err)
	switch {
	case err == nil:
		return exitOK
	case ok && (e.Err == nil || ctx.Err() == nil):
		return e.Code
	case ctx.Err() != nil:
		return ExitInterrupted
	}
	switch api.CodeOf(err) {
	case api.CodeNotFound:
		return ExitNotFound
	case api.CodeConflict:
		return ExitConflict
	case api.CodeDenied:
		return exitDenied
	case api.CodeUnavailable, api.CodeNotLeader:
		return ExitUnavailable
	}
	return ExitFailure
}

// Run is a part of a command. It gets the arguments that remain after the flags.
type Run = func(ctx context.Context, args []string) error

// Command describes a command: its texts, its arguments and the function that runs it.
type Command struct {
	Use, Short, Long, Example string
	Aliases                   []string
	Args                      cobra.PositionalArgs
	Names, SecondNames        NameKind // for completion: the first and second argument
	// Check rejects a wrong command line, and reads the input that the command needs from this machine. It runs first,
	// so that the user hears of such mistakes even if the rack does not respond.
	Check Run
	// Run does the work. For a command that talks to a rack, it comes from OnRack, OnApp or one of their relatives.
	Run Run
	// Loss is set for a command that cannot be undone; see AskFirst.
	Loss Loss
}

// NewCommand returns the cobra command for v.
func (s *Shell) NewCommand(v Command) *cobra.Command {
	if v.Args == nil {
		v.Args = NoArgs
	}
	c := &cobra.Command{
		Use: v.Use, Short: v.Short, Long: v.Long, Example: v.Example, Aliases: v.Aliases, Args: v.Args,
		RunE:              func(c *cobra.Command, args []string) error { return v.Run(c.Context(), args) },
		ValidArgsFunction: s.Completion(v.Names, v.SecondNames),
	}
	if v.Loss != nil {
		s.AskFirst(c, v.Loss)
	}
	if run := c.RunE; v.Check != nil {
		c.RunE = func(c *cobra.Command, args []string) error {
			if err := v.Check(c.Context(), args); err != nil {
				return err
			}
			return run(c, args)
		}
	}
	return c
}

// sameAs is the annotation of a command that does what another one does.
const sameAs = "same as"

// SameAs marks a command as the second way to do something. It works and has its own help, but lists of commands,
// completion and the manual show only the other one.
func SameAs(other string, c *cobra.Command) *cobra.Command {
	c.Annotations = map[string]string{sameAs: other}
	c.Hidden = true
	return c
}

// OtherWay returns the listed command that does what c does, if SameAs has hidden c or a parent; otherwise "".
func OtherWay(c *cobra.Command) string {
	if other := c.Annotations[sameAs]; other != "" || !c.HasParent() {
		return other
	}
	if parent := OtherWay(c.Parent()); parent != "" {
		return parent + " " + c.Name()
	}
	return ""
}

// listedPath returns the command line by which the help knows a command.
func listedPath(c *cobra.Command) string {
	if other := OtherWay(c); other != "" {
		return c.Root().Name() + " " + other
	}
	return c.CommandPath()
}

// NoArgs is for commands without arguments. An argument is usually a mistyped subcommand, so the error suggests one.
func NoArgs(c *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	if c.HasSubCommands() {
		return Usage("%s has no command %q; %s", c.CommandPath(), args[0], commandHint(c, args))
	}
	if hint := knownHint(c, args); hint != "" {
		return Usage("%s has no command %q; %s", c.CommandPath(), args[0], hint)
	}
	return Usage("%s takes no arguments, got %q", c.CommandPath(), args)
}

// WrongFlag returns the error for a flag that does not exist, or does not take its value.
func WrongFlag(c *cobra.Command, err error) error {
	if words := c.Flags().Args(); len(words) > 0 && c.HasSubCommands() { // the flag may be one of a wrong command
		if wrong := c.ValidateArgs(words); wrong != nil {
			return wrong
		}
	}
	hint := cmp.Or(knownHint(c, []string{flagOf(err)}), "see: "+c.CommandPath()+" --help")
	if e, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		takes := map[string]string{
			"bool": "true or false", "duration": "a time such as 90s, 10m or 7d", "float64": "a number",
			"int": "a whole number", "cpu": CPUUsage,
		}[e.GetFlag().Value.Type()]
		if takes != "" {
			err = fmt.Errorf("--%s takes %s, got %q", e.GetFlag().Name, takes, e.GetValue())
		}
	}
	return Usage("%w; %s", err, hint)
}

// Between accepts from least to most arguments. If most is negative, there is no upper limit.
func Between(least, most int) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		if len(args) < least || most >= 0 && len(args) > most {
			return Usage("wrong arguments for %s; %s", c.CommandPath(), cmp.Or(knownHint(c, args), "usage: "+c.UseLine()))
		}
		return nil
	}
}

// Directory returns the directory that is the first argument, or the current one.
func Directory(args []string) string {
	if len(args) == 0 {
		return "."
	}
	return args[0]
}

// First returns the first argument, or "".
func First(args []string) string {
	if len(args) == 0 {
		return ""
	}
	return args[0]
}
