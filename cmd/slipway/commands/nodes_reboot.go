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
		Long: "Reboot machines one at a time. On each, this runs your command as root, drains the node, which also\n" +
			"switches and moves its databases, reboots, and waits until it is back with another boot ID. At the end it\n" +
			"spreads the copies of services again. It stops at the first failure, and never takes away the majority of\n" +
			"three or more servers. After an interruption, type the same command again within a day: it continues, and\n" +
			"may run your command once more on the machine where it stopped.",
		Example: "  slipway nodes reboot --all --run 'apt-get update && apt-get -y upgrade'\n" +
			"  slipway nodes reboot n3 --yes",
		Run: func(ctx context.Context, args []string) error {
			if all == (len(args) > 0) {
				return shell.Usage("name the machines to reboot, or add --all; not both")
			}
			in.Machines, in.Confirm = args, func(names []string) error {
				s.sayRebootLosses(ctx, names)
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
		},
	})
	c.Flags().BoolVar(&all, "all", false, "reboot all nodes and servers")
	c.Flags().StringVar(&in.Run, "run", "", "command for sh that runs on each machine first, without a terminal")
	shell.DurationVar(c.Flags(), &in.Grace, "grace", 30*time.Second,
		"least time from the start of a drain to the reboot, for load balancers and DNS to notice")
	c.Flags().BoolVar(&in.Downtime, "allow-downtime", false, "reboot a node also if some of its processes cannot leave it")
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask")
	roundFlags(c, &in.Reach)
	sshFlags(c, &options, 15*time.Minute)
	return c
}

// spreadMax is how long the successor of a copy may take to become ready.
const spreadMax = 15 * time.Minute

func (s CLI) spreadCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "spread", Short: "Spread the copies of services over the nodes again", Example: "  slipway nodes spread",
		Long: "Move copies off nodes that have two more of a service than a node with room, as after a drain or when\n" +
			"you have added nodes. One copy at a time finishes its requests and is replaced, so a service runs with\n" +
			"one copy less for a moment. Only services whose copies are all ready are spread, and none with volumes.",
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
func (s CLI) sayRebootLosses(ctx context.Context, names []string) {
	rack, err := s.Connect(ctx)
	if err != nil {
		return
	}
	for _, name := range names {
		if info, err := rack.Node(ctx, name); err == nil { // a server may be no node
			s.sayLossesOn(ctx, rack, &info)
		}
	}
}
