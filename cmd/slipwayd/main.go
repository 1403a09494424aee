package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"slipway/agent/build"
	"slipway/api"
	_ "slipway/cmd/slipwayd/buffers" // for gRPC
	"slipway/cmd/slipwayd/check"
	"slipway/cmd/slipwayd/upload"
	"slipway/internal/flaghelp"
	"slipway/internal/flagonce"
	"slipway/internal/writebehind"
	"slipway/server"
)

// version is set by the linker.
var version = "dev"

func main() {
	upload.Child()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr); err != nil {
		out := withPriorities(os.Stderr)
		if errors.Is(err, errShutDown) { // the operator has asked for it
			out = os.Stderr
		}
		fmt.Fprintln(out, "slipwayd:", err)
		if ctx.Err() == nil && (errors.Is(err, errRestart) || errors.Is(err, server.ErrMoved)) {
			fmt.Fprintln(out, "slipwayd: restart:", restart())
		}
		stop()
		os.Exit(exitCode(err))
	}
}

// exitCode is 2 for wrong usage, 3 for what does not fit, 4 or 5 for the results of a drain, and 1 for everything else.
func exitCode(err error) int {
	switch {
	case errors.Is(err, errNoFit):
		return 3
	case errors.Is(err, errShutDown):
		return exitDrained
	case errors.Is(err, errStillRunning):
		return exitStillRunning
	case api.CodeOf(err) == api.CodeInvalid:
		return 2
	}
	return 1
}

// run is the whole program, which tests call as well.
func run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) error {
	root := rootCommand()
	if err := checkFlags(root, args, stderr); err != nil {
		return err
	}
	root.SetArgs(args)
	root.SetIn(stdin)
	root.SetOut(stdout)
	root.SetErr(stderr)
	err := root.ExecuteContext(ctx)
	if errors.Is(err, context.Canceled) && ctx.Err() != nil {
		return nil
	}
	return err
}

// checkFlags refuses a flag that is given twice. A server or an agent starts anyway, because its flags come from a
// systemd unit and then from the operator's file, and a refusal would take the machine out of the rack.
func checkFlags(root *cobra.Command, args []string, stderr io.Writer) error {
	switch twice := flagonce.Check(root, args); {
	case twice == nil:
	case twice.Command.Name() == "server", twice.Command.Name() == "agent":
		fmt.Fprintf(stderr, "slipwayd: warning: --%s is given more than once; the last value is used\n", twice.Flag)
	default:
		return api.Errorf(api.CodeInvalid, "%w", twice)
	}
	return nil
}

// rootCommand builds the tree of commands.
func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use: "slipwayd", Short: "The daemon of a Slipway rack", Version: version, SilenceUsage: true, SilenceErrors: true,
		Long: "slipwayd runs a rack's servers and nodes. To deploy apps and manage the rack,\n" +
			"use slipway.",
	}
	root.AddCommand(
		devCommand(), serverCommand(), agentCommand(), routerCommand(), downCommand(), imageCommand(), inspectCommand(),
		wireGuardCommand(),
		simCommand(), check.Command(), setupCommand(), restoreCommand(), recoverCommand(), adminTokenCommand(),
		drillCommand(), scratchCommand(), joinCommand(), standInCommand(), drainCommand(), leaseGuardCommand(),
		aptPinCommand(),
		&cobra.Command{
			Use: "builder", Short: "Build images; started by the agent", Hidden: true, Args: cobra.NoArgs,
			RunE: func(cmd *cobra.Command, _ []string) error { return build.ChildMain(cmd.Context(), cmd.InOrStdin()) },
		},
		&cobra.Command{
			Use: "version", Short: "Print the version", Args: cobra.NoArgs,
			Run: func(cmd *cobra.Command, _ []string) { fmt.Fprintln(cmd.OutOrStdout(), version) },
		},
	)
	help := root.HelpFunc()
	root.SetHelpFunc(func(c *cobra.Command, args []string) {
		flaghelp.PlainSwitches(c.LocalFlags())
		flaghelp.PlainSwitches(c.InheritedFlags())
		help(c, args)
	})
	return root
}

// newLogger logs to a file, or to stderr when path is empty. A disk that hangs does not hold up the callers.
func newLogger(path string, debug bool) (*slog.Logger, error) {
	out := withPriorities(os.Stderr)
	if path != "" {
		f, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o640)
		if err != nil {
			return nil, fmt.Errorf("open log: %w", err)
		}
		out = f
	}
	level := slog.LevelInfo
	if debug {
		level = slog.LevelDebug
	}
	return slog.New(slog.NewTextHandler(&writebehind.Log{To: out}, &slog.HandlerOptions{Level: level})), nil
}
