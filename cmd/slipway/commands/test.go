package commands

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
	"slipway/source/apptest"
)

func (s CLI) testCommand() *cobra.Command {
	f, release, how := &BuildFlags{}, "", testFlags{timeout: shell.Period(time.Hour)}
	var variables []string
	c := s.NewCommand(shell.Command{
		Use: "test [DIR]", Names: shell.DirectoryNames, Short: "Build an app and run its tests",
		Long: "Build a release and run each service's test command, in the order of the\n" +
			"manifest. The command stops at the first test that fails, and exits with that\n" +
			"test's exit code.\n\n" +
			"The tests get new, empty databases and caches, which are deleted afterwards.\n" +
			"The before-promote hooks run against them first. Volumes are empty, and\n" +
			"outgoing mail ports are closed. A test is refused if its settings point to the\n" +
			"app's real data, such as a shared or external database; see --env and\n" +
			"--share-data.\n\n" +
			"The new release becomes the app's newest release, but is not deployed. If the\n" +
			"tests pass, you can deploy it with `slipway promote`. Do not promote a release\n" +
			"that was built with --development, which the Convox CLI adds automatically.",
		Example: "  slipway builds test\n  slipway builds test --development\n" +
			"  slipway builds test --release v3 --timeout 10m",
		Args: shell.Between(0, 1),
		Check: func(_ context.Context, _ []string) (err error) {
			if how.env, err = shell.NamedValues("--env", variables); err != nil {
				return err
			}
			return nil
		},
		Run: s.OnAppIn(func(ctx context.Context, c shell.Call) (err error) {
			dir := shell.Directory(c.Args)
			s.Quiet = f.id
			if release == "" {
				f.create = true
				b, err := s.Build(ctx, c.Rack, c.App, dir, f)
				if err != nil {
					return err
				}
				release = string(b.Release)
			}
			return s.test(ctx, c.Rack, c.App, release, how)
		}),
	})
	f.add(c.Flags())
	c.Flags().StringVar(&release, "release", "", "test this release instead of building one")
	c.Flags().VarP(&how.timeout, "timeout", "t", "how long each test may take; a plain number means seconds")
	c.Flags().BoolVar(&how.live, "live", false, "use the app's databases and volumes; mail is still not delivered")
	c.Flags().BoolVar(&how.shareData, "share-data", false, "let the tests write to the app's shared and external data")
	c.Flags().StringArrayVarP(&variables, "env", "e", nil,
		"set a variable for the tests, as NAME=VALUE; may be repeated")
	return c
}

// testFlags are the flags for running tests.
type testFlags struct {
	timeout   shell.Period
	live      bool // use the resources of the app
	shareData bool // use those that the rack cannot create for the tests
	env       map[string]string
}

func (f testFlags) mode() api.TestMode {
	switch {
	case f.live:
		return api.TestLive
	case f.shareData:
		return api.TestShared
	}
	return api.TestIsolated
}

// test runs the tests of a release.
func (s CLI) test(ctx context.Context, rack *client.Client, app api.AppName, release string, f testFlags) error {
	tests := &apptest.Tests{
		Rack: rack, App: app, Release: release, Mode: f.mode(), Env: f.env, Timeout: time.Duration(f.timeout),
		Terminal: testTerminal{s, rack, app}, Out: s.Progress(), Err: s.Err,
	}
	result, err := tests.Run(ctx)
	if failure, ok := errors.AsType[*apptest.Failure](err); ok {
		return &shell.ExitError{Code: failure.Code, Err: failure}
	}
	if err != nil {
		return err
	}
	if s.Quiet {
		return s.Println(string(result.Release))
	}
	return s.Print(result, func() error { return s.Println(fmt.Sprintf("Release %s passed", result.Release)) })
}

// testTerminal is the apptest.Terminal of the CLI.
type testTerminal struct {
	CLI
	rack *client.Client
	app  api.AppName
}

// Say prints one line, although a test command may have several.
func (t testTerminal) Say(format string, args ...any) {
	t.CLI.Say("%s", shell.OneLine(fmt.Sprintf(format, args...)))
}

// AwaitNode implements apptest.Terminal.
func (t testTerminal) AwaitNode(ctx context.Context, p api.ProcessInfo) error {
	return t.awaitNode(ctx, t.rack, t.app, p)
}

// AwaitProcess implements apptest.Terminal.
func (t testTerminal) AwaitProcess(ctx context.Context, id api.ProcessID, look func() (bool, error)) error {
	return t.Await(ctx, oneOffWork(id), nodeEvery, look)
}
