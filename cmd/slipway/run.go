package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/commands"
	"slipway/cmd/slipway/develop"
	"slipway/cmd/slipway/shell"
	"slipway/internal/flagonce"
)

// version is set with -ldflags.
var version = "dev"

// run is the whole program. It returns the exit code.
func run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer, env []string) int {
	s := shell.New(stdin, stdout, stderr, env)
	s.Version = version
	root := rootCommand(s)
	if takesCommand(root, args) {
		args = insertDoubleDash(rootCommand(shell.New(stdin, stdout, stderr, env)), args)
	}
	root.SetArgs(args)
	root.SetIn(stdin)
	root.SetOut(stdout)
	root.SetErr(stderr)
	s.JSON = s.JSON || asksForJSON(args)
	err := execute(ctx, s, root, args)
	s.Close()
	if e, ok := errors.AsType[*shell.ExitError](err); err == nil || ok && e.Err == nil {
		return shell.ExitCode(ctx, err)
	}
	err = s.ExplainGuess(err)
	if ctx.Err() == nil {
		fmt.Fprintf(stderr, "%s %s\n", s.Paint(stderr, shell.Red, "ERROR:"), strings.TrimSpace(shell.Clean(err.Error())))
	}
	if s.JSON && !s.WroteJSON {
		if err := s.PrintJSONLine(shell.Failed{Error: s.Problem(ctx, err)}); err != nil {
			return shell.ExitFailure // standard output was closed
		}
	}
	return shell.ExitCode(ctx, err)
}

// execute runs the command, unless that would drop a value of a flag.
func execute(ctx context.Context, s *shell.Shell, root *cobra.Command, args []string) error {
	if twice := flagonce.Check(root, args); twice != nil {
		return shell.Usage("%w", twice)
	}
	return s.Execute(ctx, root)
}

// asksForJSON looks for --json itself, because cobra stops parsing flags at the first mistake.
func asksForJSON(args []string) bool {
	if end := slices.Index(args, "--"); end >= 0 {
		args = args[:end]
	}
	return slices.Contains(args, "--json")
}

// rootCommand builds the tree of commands.
func rootCommand(s *shell.Shell) *cobra.Command {
	showVersion := false
	root := &cobra.Command{
		Use:   "slipway",
		Short: "Build, release and run apps on your own machines",
		Long: "Slipway builds, releases and runs twelve-factor apps on a rack: a cluster of\n" +
			"your own machines. Log in to the rack once with `slipway login`. Then run the\n" +
			"commands in your app's directory, or specify the app with -a.\n" +
			shell.ExitCodes,
		Example: "  slipway login rack.example.com:7420 --ca ca.crt\n  slipway init\n  slipway deploy\n  slipway open\n" +
			"  slipway logs web\n  slipway why web",
		SilenceErrors: true, SilenceUsage: true,
		Args: shell.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if !showVersion {
				return c.Help()
			}
			return s.Print(map[string]string{"client": s.Version}, func() error { return s.Println("slipway " + s.Version) })
		},
		PersistentPreRunE: func(c *cobra.Command, _ []string) error {
			if err := api.CheckReason(s.Reason); err != nil {
				return shell.Usage("--reason: %w", err)
			}
			c.SetContext(client.WithReason(c.Context(), s.Reason))
			return nil
		},
	}
	root.SetFlagErrorFunc(shell.WrongFlag)
	root.Flags().BoolVarP(&showVersion, "version", "v", false, "print this program's version without contacting a rack")
	flags := root.PersistentFlags()
	flags.StringVarP(&s.AppFlag, "app", "a", "",
		"app to use (default: the name in .slipway/app, or the directory's name)")
	flags.StringVarP(&s.RackFlag, "rack", "r", "", "rack to use (default: $SLIPWAY_RACK, or the current rack)")
	flags.BoolVar(&s.JSON, "json", false, "print JSON instead of tables")
	flags.StringVar(&s.Reason, "reason", "", "reason for the change, recorded in the audit log (see: slipway events)")
	s.AddTimeout(root)
	for flag, what := range map[string]shell.NameKind{"app": shell.AppNames, "rack": shell.RackNames} {
		complete := s.Completion(what)
		err := root.RegisterFlagCompletionFunc(flag,
			func(c *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
				return complete(c, nil, begun)
			})
		if err != nil {
			panic(err) // the flag is missing above
		}
	}
	root.AddCommand(commands.New(s).All()...)
	root.AddCommand(develop.Command(s))
	shell.AddNoopFlags(root)
	shell.AddRemoveAliases(root)
	root.InitDefaultCompletionCmd()
	for _, c := range root.Commands() {
		if c.Name() == "completion" {
			c.Args, c.RunE = shell.NoArgs, func(c *cobra.Command, _ []string) error { return c.Help() }
			c.Example = "  slipway completion bash > /etc/bash_completion.d/slipway"
		}
	}
	setHelp(s, root)
	addTopics(root)
	return root
}
