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
		Long: "Store a change with its difference and its what-if. It acts when somebody else has approved it, and the\n" +
			"other gates of the app are open. A token with the role proposer can change apps only in this way.",
		Example: "  slipway propose scale web 5 --reason \"the queue grows\"\n  slipway propose promote --from staging",
	})
	c.RunE = help
	var change api.ProposedChange
	add := func(use, short, example string, least, most int, read func(context.Context, []string) error) *cobra.Command {
		sub := s.NewCommand(shell.Command{
			Use: use, Short: short, Long: short + ". To see what becomes of it, use `slipway proposals`.",
			Example: "  slipway propose " + example, Args: shell.Between(least, most),
			Run: func(ctx context.Context, args []string) error {
				if err := read(ctx, args); err != nil {
					return err
				}
				return s.propose(ctx, change)
			},
		})
		c.AddCommand(sub)
		return sub
	}
	add("promote [RELEASE]", "Propose to deploy a release, or the images of another app", "promote --from staging", 0, 1,
		func(_ context.Context, args []string) error {
			change.Kind, change.Release = api.ProposeRelease, api.ReleaseID(shell.First(args))
			if change.From != "" {
				change.Kind = api.ProposePromotion
			}
			if change.From != "" && len(args) > 0 {
				return shell.Usage("--from promotes what the other app runs, so it takes no release")
			}
			return nil
		}).Flags().StringVar((*string)(&change.From), "from", "", "deploy the images that this app runs")
	add("rollback RELEASE", "Propose to go back to a release", "rollback v3", 1, 1,
		func(_ context.Context, args []string) error {
			change.Kind, change.Release = api.ProposeRollback, api.ReleaseID(args[0])
			return nil
		}).Flags().BoolVar(&change.CodeOnly, "code-only", false, codeOnlyUsage)
	add("env [NAME=VALUE...]", "Propose to deploy with other variables", "env LOG=debug --unset TRACE", 0, -1,
		func(ctx context.Context, args []string) (err error) {
			change.Kind = api.ProposeVariables
			if len(args) > 0 || len(change.Unset) == 0 {
				change.Set, err = s.variables(ctx, args, false)
			}
			return err
		}).Flags().StringArrayVar(&change.Unset, "unset", nil, "remove this variable; may be repeated")
	add("scale SERVICE COUNT", "Propose another number of copies", "scale web 5", 2, 2,
		func(_ context.Context, args []string) error {
			count, err := strconv.Atoi(args[1])
			if err != nil {
				return shell.Usage("the count must be a number, got %q", args[1])
			}
			change.Kind, change.Service, change.Count = api.ProposeScale, api.ServiceName(args[0]), &count
			return nil
		})
	add("restart [SERVICE]", "Propose to restart a service, or all", "restart web", 0, 1,
		func(_ context.Context, args []string) error {
			change.Kind, change.Service = api.ProposeRestart, api.ServiceName(shell.First(args))
			return nil
		})
	add("restore BACKUP", "Propose to restore a backup of the app or of a database", "restore KABCDEFGHIJ", 1, 1,
		func(_ context.Context, args []string) error {
			change.Kind, change.Backup = api.ProposeRestore, api.BackupID(args[0])
			return nil
		})
	c.AddCommand(s.proposeUpdateCommand())
	return c
}

func (s CLI) propose(ctx context.Context, change api.ProposedChange) error {
	rack, app, err := s.Open(ctx)
	if err != nil {
		return err
	}
	p, err := rack.Propose(ctx, app, change)
	if err != nil {
		return err
	}
	return s.Print(p, func() error { return s.printProposal(&p) })
}
