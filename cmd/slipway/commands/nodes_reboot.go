package commands

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/cmd/slipway/machines"
	"slipway/cmd/slipway/shell"
)

func (s CLI) rebootCommand() *cobra.Command {
	var in machines.Rebooting
	var options machines.Options
	var all, yes bool
	c := s.NewCommand(shell.Command{
		Use: "reboot [MACHINE...]", Names: shell.NodeNames, Short: "Patch and reboot machines one at a time, over SSH",
		Args: shell.Between(0, -1),
		Long: "Reboot machines one at a time, for example to install updates. For each\n" +
			"machine, Slipway runs your --run command as root, drains the node (which also\n" +
			"switches over and moves its databases), reboots it, and waits until it is back\n" +
			"with a new boot ID. At the end, it spreads the services' copies across the\n" +
			"nodes again.\n\n" +
			"The command stops at the first failure. With three or more servers, a majority\n" +
			"always stays up.\n\n" +
			"If the command is interrupted, run it again with the same arguments within a\n" +
			"day to continue. Your --run command may then run a second time on the machine\n" +
			"where it stopped.",
		Example: "  slipway nodes reboot --all --run 'apt-get update && apt-get -y upgrade'\n" +
			"  slipway nodes reboot n3 --yes",
		Check: func(_ context.Context, args []string) error {
			if all == (len(args) > 0) {
				return shell.Usage("name the machines to reboot, or add --all; not both")
			}
			return nil
		},
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			in.Machines, in.Confirm = c.Args, func(names []string) error {
				s.sayRebootLosses(ctx, c, names)
				if yes {
					return nil
				}
				return s.Confirm(ctx, fmt.Sprintf("Reboot %s?", shell.OneLine(strings.Join(names, ", "))))
			}
			return machines.With(s.Shell, options, func(o *machines.Operator) error {
				rebooted, err := o.Reboot(ctx, in)
				if err != nil {
					return err
				}
				return s.Print(map[string][]string{"rebooted": rebooted}, shell.Nothing)
			})
		}),
	})
	c.Flags().BoolVar(&all, "all", false, "reboot all nodes and servers")
	c.Flags().StringVar(&in.Run, "run", "", "sh command to run on each machine before the reboot, without a terminal")
	shell.DurationVar(c.Flags(), &in.Grace, "grace", 30*time.Second,
		"minimum time between starting the drain and rebooting, so that load balancers and DNS can react")
	c.Flags().BoolVar(&in.Downtime, "allow-downtime", false,
		"reboot a node even if some of its processes cannot be moved, or would evict others")
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	roundFlags(c, &in.Reach)
	sshFlags(c, &options, 15*time.Minute)
	return c
}

// spreadMax is how long the successor of a copy may take to become ready.
const spreadMax = 15 * time.Minute

func (s CLI) spreadCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "spread", Short: "Rebalance services' copies across the nodes", Example: "  slipway nodes spread",
		Long: "Rebalance services across the nodes, for example after a drain or after adding\n" +
			"nodes. A copy moves if its node has at least two more copies of the service\n" +
			"than another node with free capacity.\n\n" +
			"The rack also does this by itself, but slowly. Copies move one at a time, and\n" +
			"each keeps serving until its replacement is ready. Services are skipped if they\n" +
			"have volumes, if deployment.maximum allows no extra copy, or if any of their\n" +
			"copies is not ready.",
		Run: func(ctx context.Context, _ []string) error {
			moved, err := machines.Spread(ctx, s.Shell, machines.Options{Timeout: spreadMax})
			if err != nil {
				return err
			}
			return s.Print(map[string]int{"moved": moved}, shell.Nothing)
		},
	})
}

// sayRebootLosses says what the databases on some machines lose when they switch. The reboot reports any error itself.
func (s CLI) sayRebootLosses(ctx context.Context, c shell.Call, names []string) {
	for _, name := range names {
		if info, err := c.Rack.Node(ctx, name); err == nil { // a server may be no node
			s.sayLossesOn(ctx, c.Rack, &info)
		}
	}
}
