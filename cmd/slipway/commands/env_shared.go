package commands

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) sharedEnvCommand() *cobra.Command {
	team, wait := "", true
	c := s.NewCommand(shell.Command{
		Use: "shared", Short: "Manage variables that several apps share",
		Long: "List the shared variables, and the values that apps get from secret stores.\n\n" +
			"To use a shared variable in an app, set a reference to it:\n" +
			"`slipway env set KEY=@shared:NAME`. If the app's team and the rack both have a\n" +
			"variable with that name, the team's variable wins.",
		Example: "  slipway env shared\n  slipway env shared set SMTP_PASSWORD=secret --team shop",
		Run:     s.OnRack(s.listSharedEnv),
	})
	var values map[string]string
	set := s.NewCommand(shell.Command{
		Use: "set [NAME=VALUE...]", Short: "Set shared variables", Args: shell.Between(0, -1),
		Long: "Set shared variables for a team's apps or, if you are an admin, for all apps.\n" +
			"Without arguments, the variables are read from standard input.\n\n" +
			"The rack then redeploys the apps that use the variables, one at a time, and\n" +
			"stops if a deployment fails. Apps with gates (see `slipway pipeline`) are\n" +
			"skipped.",
		Example: "  slipway env shared set SMTP_PASSWORD=secret --team shop",
		Check: func(ctx context.Context, args []string) (err error) {
			values, err = s.variables(ctx, args, false)
			return err
		},
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			return s.setSharedEnv(ctx, c, api.TeamName(team), values, wait)
		}),
	})
	set.Flags().BoolVarP(&wait, "wait", "w", true, "wait until the apps have the new values")
	unset := s.NewCommand(shell.Command{
		Use: "unset NAME", Short: "Remove a shared variable", Args: shell.Between(1, 1),
		Long:    "Remove a shared variable. The variable must not be in use by any app.",
		Example: "  slipway env shared unset SMTP_PASSWORD --team shop",
		Loss:    shell.Loses("The value of %s is removed for good."),
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			err := s.Step("Unsetting "+shell.OneLine(c.Args[0]), func() (string, error) {
				return "", c.Rack.RemoveSharedVariable(ctx, api.TeamName(team), c.Args[0])
			})
			if err != nil {
				return err
			}
			return s.Print(map[string]string{"removed": c.Args[0]}, shell.Nothing)
		}),
	})
	for _, one := range []*cobra.Command{set, unset} {
		one.Flags().StringVar(&team, "team", "", "team whose apps can use the variable (default: the whole rack)")
	}
	c.AddCommand(set, unset)
	return c
}

func (s CLI) listSharedEnv(ctx context.Context, c shell.Call) error {
	all, err := c.Rack.SharedVariables(ctx)
	if err != nil {
		return err
	}
	return s.Print(all, func() error {
		var rows [][]string
		for _, v := range all {
			rows = append(rows, []string{v.Reference, cmp.Or(string(v.Team), "-"), s.Ago(v.Changed), appList(v.Apps, 0),
				appList(v.Behind, 0), shell.OneLine(v.Problem)})
		}
		return s.Table([]string{"REFERENCE", "TEAM", "CHANGED", "APPS", "WITH THE OLD VALUE", "PROBLEM"}, rows)
	})
}

func (s CLI) setSharedEnv(
	ctx context.Context, c shell.Call, team api.TeamName, values map[string]string, wait bool,
) (err error) {
	names := slices.Sorted(maps.Keys(values))
	if len(names) == 0 {
		return shell.Usage("name at least one variable")
	}
	for _, name := range names {
		err := s.Step("Setting "+shell.OneLine(name), func() (string, error) {
			return "apps use it as " + api.SharedPrefix + name, c.Rack.PutSharedVariable(ctx, team, name, values[name])
		})
		if err != nil {
			return err
		}
	}
	for _, name := range names {
		if wait {
			err = cmp.Or(err, s.awaitSharedEnv(ctx, c.Rack, team, api.SharedPrefix+name))
		}
	}
	if err != nil {
		return err
	}
	return s.Print(map[string][]string{"set": names}, shell.Nothing)
}

// awaitSharedEnv waits until all apps have a new value that get it by themselves.
func (s CLI) awaitSharedEnv(ctx context.Context, rack *client.Client, team api.TeamName, reference string) error {
	var now api.SharedVariable
	look := func() (bool, error) {
		all, err := rack.SharedVariables(ctx)
		i := slices.IndexFunc(all, func(v api.SharedVariable) bool { return v.Team == team && v.Reference == reference })
		if i < 0 {
			return err == nil, err
		}
		now = all[i]
		return now.Problem != "" || len(now.Behind) == len(now.Gated), nil
	}
	if _, err := look(); err != nil || len(now.Apps) == 0 {
		return err
	}
	return s.LongStep("Deploying the apps that use "+reference, func(a *shell.Activity) (string, error) {
		work := &shell.Work{What: "the rollout of " + reference, Then: shell.Continues("rollout", "env shared")}
		err := s.Await(ctx, work, 250*time.Millisecond, func() (bool, error) {
			a.Show(fmt.Sprintf("%d of %d", len(now.Apps)-len(now.Behind), len(now.Apps)))
			return look()
		})
		if err == nil && now.Problem != "" {
			err = &shell.ExitError{Code: shell.ExitRolledBack,
				Err: fmt.Errorf("the old value is still that of %s: %s", appList(now.Behind, 0), now.Problem)}
		}
		if len(now.Gated) > 0 {
			return "but not those with gates: " + appList(now.Gated, 0), err
		}
		return "", err
	})
}
