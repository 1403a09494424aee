package commands

import (
	"context"
	"strconv"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

func (s CLI) proposeCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "propose", Short: "Propose a change that a person must approve",
		Long: "Propose a change for someone else to approve. The rack stores the change with a\n" +
			"diff and a what-if analysis, and applies it once it is approved and the app's\n" +
			"other gates are satisfied.\n\n" +
			"For a token with the proposer role, this is the only way to change an app.",
		Example: "  slipway pipeline propose scale web 5 --reason \"the queue grows\"\n" +
			"  slipway pipeline propose promote --from staging",
	})
	c.RunE = help
	var change api.ProposedChange
	add := func(use, short, example string, least, most int, read func(context.Context, []string) error) *cobra.Command {
		sub := s.NewCommand(shell.Command{
			Use: use, Short: short,
			Long: short + ".\n\n" +
				"Run `slipway pipeline proposals` to see the proposal's status.",
			Example: "  slipway pipeline propose " + example, Args: shell.Between(least, most),
			Check: read,
			Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
				return s.propose(ctx, c, change)
			}),
		})
		c.AddCommand(sub)
		return sub
	}
	add("promote [RELEASE]", "Propose deploying a release, or another app's images", "promote --from staging", 0, 1,
		func(_ context.Context, args []string) error {
			change.Kind, change.Release = api.ProposeRelease, api.ReleaseID(shell.First(args))
			if change.From != "" {
				change.Kind = api.ProposePromotion
			}
			if change.From != "" && len(args) > 0 {
				return shell.Usage("--from promotes what the other app runs, so it takes no release")
			}
			return nil
		}).Flags().StringVar((*string)(&change.From), "from", "", "deploy the images that this other app is running")
	add("rollback RELEASE", "Propose rolling back to a release", "rollback v3", 1, 1,
		func(_ context.Context, args []string) error {
			change.Kind, change.Release = api.ProposeRollback, api.ReleaseID(args[0])
			return nil
		}).Flags().BoolVar(&change.CodeOnly, "code-only", false, codeOnlyUsage)
	add("env [NAME=VALUE...]", "Propose changing environment variables", "env LOG=debug --unset TRACE", 0, -1,
		func(ctx context.Context, args []string) (err error) {
			change.Kind = api.ProposeVariables
			if len(args) > 0 || len(change.Unset) == 0 {
				change.Set, err = s.variables(ctx, args, false)
			}
			return err
		}).Flags().StringArrayVar(&change.Unset, "unset", nil, "remove this variable; may be repeated")
	add("scale SERVICE COUNT", "Propose changing a service's replica count", "scale web 5", 2, 2,
		func(_ context.Context, args []string) error {
			count, err := strconv.Atoi(args[1])
			if err != nil {
				return shell.Usage("the count must be a number, got %q", args[1])
			}
			change.Kind, change.Service, change.Count = api.ProposeScale, api.ServiceName(args[0]), &count
			return nil
		})
	add("restart [SERVICE]", "Propose restarting one or all services", "restart web", 0, 1,
		func(_ context.Context, args []string) error {
			change.Kind, change.Service = api.ProposeRestart, api.ServiceName(shell.First(args))
			return nil
		})
	add("restore BACKUP", "Propose restoring an app or database backup", "restore KABCDEFGHIJ", 1, 1,
		func(_ context.Context, args []string) error {
			change.Kind, change.Backup = api.ProposeRestore, api.BackupID(args[0])
			return nil
		})
	c.AddCommand(s.proposeUpdateCommand())
	return c
}

func (s CLI) propose(ctx context.Context, c shell.Call, change api.ProposedChange) error {
	p, err := c.Rack.Propose(ctx, c.App, change)
	if err != nil {
		return err
	}
	return s.Print(p, func() error { return s.printProposal(&p) })
}
