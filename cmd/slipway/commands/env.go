package commands

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
	"slipway/internal/dotenv"
)

// envFlags are the flags of all commands that change an environment.
type envFlags struct {
	promote, replace, wait, id bool
	allowEmpty                 bool // with replace: may remove all variables
	ifRelease                  string
	release                    *string // flag of env and its subcommands
}

func (s CLI) envCommand() *cobra.Command {
	release := ""
	list := s.OnApp(func(ctx context.Context, c shell.Call) error { return s.printEnv(ctx, c, release) })
	c := s.NewCommand(shell.Command{
		Use: "env", Short: "Show and change an app's environment variables", Run: list,
		Long: "Print the app's environment variables: those that are live, with the changes\n" +
			"that you have saved. Standard error names the ones that are not live yet, and\n" +
			"changes that were left out because their deployment failed. Use the subcommands\n" +
			"to change variables.\n\n" +
			"Every change creates a new release, and the running app does not see the change\n" +
			"until that release is deployed. Pass --promote to deploy it right away, or run\n" +
			"`slipway promote` later.",
		Example: "  slipway env\n  slipway env set KEY=value --promote\n  slipway env set < .env",
	})
	c.PersistentFlags().StringVar(&release, "release", "",
		"use this release instead of the newest; changes are based on its build and variables")
	c.AddCommand(
		s.NewCommand(shell.Command{
			Use: "list", Short: "Print all variables",
			Long: "Print all environment variables in .env format, one NAME=VALUE per line. Values\n" +
				"that span several lines or start with a quote are quoted. `slipway env set` can\n" +
				"read the output.",
			Example: "  slipway env list --release v3", Run: list,
		}),
		s.NewCommand(shell.Command{
			Use: "get NAME", Short: "Print one variable", Long: "Print only the value of one environment variable.",
			Example: "  slipway env get DATABASE_URL", Args: shell.Between(1, 1),
			Run: s.OnApp(func(ctx context.Context, c shell.Call) error { return s.getEnv(ctx, c, release, c.Args[0]) }),
		}),
		s.envSetCommand(&release), s.envUnsetCommand(&release), s.envEditCommand(&release),
		s.sharedEnvCommand(),
	)
	return c
}

// add defines the flags for a command.
func (f *envFlags) add(c *cobra.Command) {
	c.Flags().BoolVarP(&f.promote, "promote", "p", false, "deploy the new release immediately")
	c.Flags().BoolVarP(&f.wait, "wait", "w", true, "wait for the deployment to finish")
	c.Flags().BoolVar(&f.id, "id", false, "print only the release ID to standard output")
	c.Flags().StringVar(&f.ifRelease, "if-release", "",
		"make the change only if this release (an ID, vN, or none) is still the newest; otherwise exit with code 3")
}

func (s CLI) envSetCommand(release *string) *cobra.Command {
	f := envFlags{release: release}
	var set map[string]string
	c := s.NewCommand(shell.Command{
		Use: "set [NAME=VALUE...]", Short: "Set environment variables", Args: shell.Between(0, -1),
		Long: "Set environment variables. This creates a new release. Pass --promote to deploy\n" +
			"it right away, or run `slipway promote` later.\n\n" +
			"Without arguments, the variables are read from standard input in .env format:\n" +
			"one NAME=VALUE per line, with comments allowed and multi-line values in quotes.\n" +
			"$NAME is not expanded. The input can also be a JSON object of names and values,\n" +
			"such as the output of `heroku config --json`.\n\n" +
			"--promote deploys the change with the build that is currently running. If there\n" +
			"is a newer build that has not been promoted, it gets the change too, but is not\n" +
			"deployed. If the Dockerfile reads a changed variable with ARG, --promote first\n" +
			"rebuilds the same source. To base the change on another release's build and\n" +
			"variables, pass --release.\n\n" +
			"A change never brings back a build or a value that has failed to deploy, unless\n" +
			"nothing is live yet.\n\n" +
			"A value can refer to a secret that is stored elsewhere. With a value such as\n" +
			"@ssm:/slipway/shop/password or @secret:slipway/shop/db#password, the secret\n" +
			"stays in the AWS account that `slipway rack aws` shows, and processes receive it\n" +
			"when they start. @shared:NAME and @store:STORE/PATH refer to values that\n" +
			"several apps share; see `slipway env shared`.\n\n" +
			"If two people change variables at the same time, both changes are kept. To have\n" +
			"your change refused instead when there is a newer release, pass --if-release.",
		Example: "  slipway env set KEY=value OTHER=value --promote\n  slipway env set --replace < .env\n  slipway env set KEY=value --if-release v4",
		Check: func(ctx context.Context, args []string) (err error) {
			set, err = s.variables(ctx, args, f.allowEmpty)
			switch {
			case err != nil || len(set) > 0:
				return err
			case !f.replace:
				return shell.Usage("name at least one variable")
			case !f.allowEmpty:
				return shell.Usage("you gave no variables, and --replace would remove all; nothing was changed; " +
					"to remove all, add --allow-empty")
			}
			return nil
		},
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			what := "Setting " + strings.Join(slices.Sorted(maps.Keys(set)), ", ")
			if len(set) == 0 {
				what = "Removing all variables"
			}
			return s.changeEnv(ctx, c, what, client.EnvChange{Set: set, Replace: f.replace}, f)
		}),
	})
	f.add(c)
	s.addYesFlag(c)
	c.Flags().StringVar(release, "parent-release", "", "Convox's name for --release")
	c.Flags().Lookup("parent-release").Hidden = true
	c.Flags().BoolVar(&f.replace, "replace", false, "remove all other variables")
	c.Flags().BoolVar(&f.allowEmpty, "allow-empty", false,
		"with --replace, allow empty input, which removes all variables")
	return c
}

func (s CLI) envUnsetCommand(release *string) *cobra.Command {
	f := envFlags{release: release}
	c := s.NewCommand(shell.Command{
		Use: "unset NAME...", Short: "Remove environment variables",
		Long: "Remove environment variables. This creates a new release. Pass --promote to\n" +
			"deploy it right away, or run `slipway promote` later.",
		Example: "  slipway env unset KEY --promote", Args: shell.Between(1, -1),
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			return s.changeEnv(ctx, c, "Unsetting "+strings.Join(c.Args, ", "), client.EnvChange{Unset: c.Args}, f)
		}),
	})
	f.add(c)
	s.addYesFlag(c)
	return c
}

// envInputMax is the maximum size of standard input, in bytes. The limit of the rack is lower.
const envInputMax = 1 << 20

// variables reads NAME=VALUE from the arguments or, if there are none, from standard input. With mayBeNone, it does
// not wait for input on a terminal.
func (s CLI) variables(ctx context.Context, args []string, mayBeNone bool) (map[string]string, error) {
	env := map[string]string{}
	for i, arg := range args {
		if !dotenv.Set(env, arg) {
			return nil, shell.Usage("argument %d is not of the form NAME=VALUE", i+1)
		}
		if !utf8.ValidString(arg) {
			return nil, shell.Usage("argument %d is not valid UTF-8", i+1)
		}
	}
	if len(args) > 0 || mayBeNone && shell.Terminal(s.In) != nil {
		return env, nil
	}
	if shell.Terminal(s.In) != nil {
		return nil, shell.Usage("env set takes NAME=VALUE, or reads them from standard input")
	}
	text, err := s.ReadInput(ctx, envInputMax)
	if err != nil {
		return nil, err
	}
	env, notes, err := dotenv.ParseInput(text)
	if err != nil {
		return nil, shell.Usage("standard input: %w", err)
	}
	for _, note := range notes {
		fmt.Fprintf(s.Err, "WARNING: %s\n", note)
	}
	return env, nil
}

// parent returns the release that a change is based on. A release that is promoted at once is based on the active one,
// any other on the newest.
func (f envFlags) parent() string {
	switch {
	case f.release != nil && *f.release != "":
		return *f.release
	case f.release != nil && f.promote:
		return ""
	}
	return client.NewestRelease
}

// changeEnv creates a release with a changed environment, and deploys it if the flags say so.
func (s CLI) changeEnv(ctx context.Context, c shell.Call, what string, change client.EnvChange, f envFlags) error {
	if len(change.Set)+len(change.Unset) == 0 && !change.Replace && change.Build == "" {
		return shell.Usage("name at least one variable")
	}
	s.Quiet, change.IfRelease, change.Parent = f.id, f.ifRelease, f.parent()
	var r api.ReleaseInfo
	err := s.Step(what, func() (_ string, err error) {
		r, err = c.Rack.SetEnv(ctx, c.App, change)
		return "", err
	})
	if err != nil {
		return err
	}
	s.Say("Release: %s", s.nameRelease(ctx, c.Rack, c.App, r.ID))
	if f.promote {
		return s.deployEnv(ctx, c.Rack, c.App, r.ID, f)
	}
	if f.id {
		return s.Println(string(r.ID))
	}
	return s.Print(r, func() error {
		details, _ := c.Rack.Release(ctx, c.App, string(r.ID)) // the deployment has the warnings too
		s.warnOfVariables(details, change.Set)
		s.adviseDeployment(ctx, c.Rack, c.App, r, details)
		return nil
	})
}

// adviseDeployment prints the command that deploys a release with changed variables. A bare `slipway promote` would
// deploy the newest release, which is another one if --release has passed over something that waits.
func (s CLI) adviseDeployment(ctx context.Context, rack *client.Client, app api.AppName, r, details api.ReleaseInfo) {
	newest, next := nextRelease(ctx, rack, app)
	s.sayFailedVariables(app, next)
	command := "promote"
	switch {
	case newest.Number > r.Number:
		command = fmt.Sprintf("promote v%d", r.Number)
	case r.Build == "" || details.FailedCommit != nil:
		command = deployCommandOf(ctx, rack, app)
	}
	fmt.Fprintf(s.Err, "Deploy it with: slipway %s -a %s\n", command, app)
	if next.FailedBuild != 0 && details.FailedCommit == nil {
		fmt.Fprintf(s.Err, "The build of v%d did not go live. To try it with your change instead: "+
			"slipway releases create-from --build-from v%[1]d --promote -a %s\n", next.FailedBuild, app)
	}
}

// deployCommandOf returns the command that builds and deploys an app's source.
func deployCommandOf(ctx context.Context, rack *client.Client, app api.AppName) string {
	if _, err := connectionOf(ctx, rack, app); err == nil {
		return "git deploy"
	}
	return "deploy"
}

// deployEnv deploys a release with changed variables.
func (s CLI) deployEnv(ctx context.Context, rack *client.Client, app api.AppName, id api.ReleaseID, f envFlags) error {
	r, err := rack.Release(ctx, app, string(id))
	if err != nil {
		return err
	}
	if r.FailedCommit != nil {
		fmt.Fprintf(s.Err, "WARNING: commit %.10s failed, and the app is still behind its repository; to try that commit "+
			"with the new variables, run: slipway git deploy -a %s\n", r.FailedCommit.Hash, app)
	} else if err := s.printNewerBuild(ctx, rack, app, r); err != nil {
		return err
	}
	err = s.promote(ctx, rack, app, string(id), PromoteFlags{Wait: f.wait, id: f.id})
	if err != nil {
		if _, next := nextRelease(ctx, rack, app); len(next.Failed) > 0 && next.Failed[0].Number >= r.Number {
			fmt.Fprintln(s.Err, failedVariables(app, next.Failed[0]))
		}
	}
	return err
}

// warnOfVariables warns of variables that were just set, and that hide a resource or reach no service.
func (s CLI) warnOfVariables(r api.ReleaseInfo, set map[string]string) {
	for _, v := range r.Supplied {
		if _, isSet := set[v.Name]; isSet && v.Warning() != "" {
			fmt.Fprintf(s.Err, "WARNING: %s\n", shell.OneLine(v.Warning()))
		}
	}
	unused := slices.DeleteFunc(r.Unused, func(name string) bool {
		_, is := set[name]
		return !is || slices.Contains(r.Rebuild, name)
	})
	if len(unused) > 0 {
		fmt.Fprintf(s.Err, "WARNING: no service gets %s; add to the manifest: environment: [%[1]s]\n",
			strings.Join(unused, ", "))
	}
}

// printNewerBuild mentions a newer build that is not deployed with this release.
func (s CLI) printNewerBuild(
	ctx context.Context, rack *client.Client, app api.AppName, promoted api.ReleaseInfo,
) error {
	newest, err := rack.Release(ctx, app, "")
	if err == nil && newest.Number > promoted.Number && newest.Build != promoted.Build {
		s.Say("Build %s is newer and was not promoted. Release %s has it with your change: slipway promote -a %s",
			newest.Build, newest.ID, app)
	}
	return err
}

func (s CLI) printEnv(ctx context.Context, c shell.Call, release string) error {
	env, _, err := c.Rack.Env(ctx, c.App, release)
	if err != nil {
		return err
	}
	if release == "" {
		defer s.sayNotLive(ctx, c.Rack, c.App, "")
	}
	return s.Print(env, func() error {
		text := dotenv.Format(env)
		if shell.Terminal(s.Out) != nil {
			text = shell.Clean(text)
		}
		if text == "" {
			return nil
		}
		return s.Println(text)
	})
}

func (s CLI) getEnv(ctx context.Context, c shell.Call, release, name string) error {
	env, _, err := c.Rack.Env(ctx, c.App, release)
	if err != nil {
		return err
	}
	if release == "" {
		defer s.sayNotLive(ctx, c.Rack, c.App, name)
	}
	value, ok := env[name]
	if !ok {
		return api.NotFoundSee("environment variable", name, slices.Sorted(maps.Keys(env)), "slipway env -a "+string(c.App))
	}
	return s.Print(map[string]string{name: value}, func() error { return s.Println(value) })
}
