package commands

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/managed"
	"slipway/cmd/slipway/shell"
)

func (s CLI) moveResourceCommand() *cobra.Command {
	to, node, yes := "", "", false
	c := s.NewCommand(shell.Command{
		Use: "move RESOURCE", Short: "Move a database to another node, or to or from AWS", Args: shell.Between(1, 1),
		Long: "Move a database. With --node, a database of any type moves to another node in\n" +
			"the rack, as with `slipway volumes move`.\n\n" +
			"With --to, a Postgres, MySQL or MariaDB database moves from the rack to AWS, or\n" +
			"back. Its name and environment variables stay the same. The rack creates the\n" +
			"new database while the app is running. It then stops the app, copies the data,\n" +
			"compares the tables and rows, and deploys the app with the new database.\n" +
			"Requests wait while the app is stopped. The old database is kept until you\n" +
			"delete it.\n\n" +
			"The move continues even if you press Ctrl-C. To cancel it, use\n" +
			"`slipway apps operations cancel`. If anything fails, the app keeps using the old\n" +
			"database.\n\n" +
			"After a move with --to, change the resource's type in your manifest as the\n" +
			"command tells you. Until you do, deployments are refused, because they would\n" +
			"switch back to the old data.",
		Example: "  slipway resources move database --node n2\n  slipway resources move database --to aws\n" +
			"  slipway resources move database --to rack --yes",
		Check: func(context.Context, []string) error {
			if node != "" && to == "" {
				return nil
			}
			if node != "" || to != managed.ToAWS && to != managed.ToRack {
				return shell.Usage("say where to: --node NODE, --to %s or --to %s", managed.ToAWS, managed.ToRack)
			}
			return nil
		},
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			if node != "" {
				return s.moveVolume(ctx, c, node, yes)
			}
			return s.moveResource(ctx, c, api.ResourceName(c.Args[0]), to, yes)
		}),
	})
	c.Flags().StringVar(&node, "node", "", "node to move the database to")
	c.Flags().StringVar(&to, "to", "", "where to move the database: aws or rack")
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	return c
}

func (s CLI) moveResource(ctx context.Context, c shell.Call, name api.ResourceName, to string, yes bool) error {
	plan, err := c.Rack.PlanMove(ctx, c.App, name, to)
	switch {
	case err != nil:
		return err
	case plan.Done:
		return api.Errorf(api.CodeConflict, "resource %s has moved already; write \"type: %s\" in the manifest", name, plan.Type)
	}
	s.Say("%s of %s becomes a %s:", name, c.App, plan.Becomes)
	s.Say("  1. A new database is created; the app runs. Takes %s.", cmp.Or(plan.Takes, "no time, there is one already"))
	s.Say("  2. All services and timers of the app stop, and requests wait, for as long as a dump and its import take.")
	s.Say("  3. The app starts with the new database. The old one is kept as %s, until you delete it.", plan.Kept)
	s.Say("Only the database of the app moves, without roles and grants.")
	s.noteOthers(ctx, c.Rack, c.App, name)
	if !yes {
		if err := s.Confirm(ctx, "Move it now?"); err != nil {
			return err
		}
	}
	done, err := s.followMove(ctx, c.Rack, c.App, &plan, to)
	if err != nil {
		return err
	}
	return s.Print(done, func() error {
		return s.Println(fmt.Sprintf("The app was stopped for %s. Now write \"type: %s\" for %s in your manifest.\n"+
			"To delete the old database: slipway resources remove %s -a %s", shell.FormatDuration(done.Stopped), done.Type, name,
			done.Kept, c.App))
	})
}
