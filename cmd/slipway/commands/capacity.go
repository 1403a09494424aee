package commands

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

func (s CLI) capacityCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "capacity", Short: "Show the capacity of every pool", Example: "  slipway rack capacity",
		Long: "Show each pool's capacity: how much is available to processes, how much they\n" +
			"use now, and how much is reserved for the system. You also see the largest free\n" +
			"slot, which is on the node with the most free memory.\n\n" +
			"If the rack adds and removes a pool's machines automatically, the command also\n" +
			"shows what the rack will do next, and why.",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			pools, err := c.Rack.Capacity(ctx)
			if err != nil {
				return err
			}
			return s.Print(pools, func() error {
				if err := s.PrintCapacity(pools); err != nil {
					return err
				}
				return s.printNext(ctx, c.Rack)
			})
		}),
	})
}

// PrintCapacity prints the capacity and the usage of each pool.
func (s CLI) PrintCapacity(pools []api.Capacity) error {
	var rows [][]string
	for _, c := range pools {
		largest := "none"
		if c.On != "" {
			largest = fmt.Sprintf("%s on %s", amount(c.Largest), c.On)
		}
		rows = append(rows, []string{
			string(c.Pool), string(c.Strategy), fmt.Sprintf("%d of %d", c.Eligible, c.Nodes),
			fmt.Sprintf("%g of %s", float64(c.Used.CPU)/1000, c.Total.CPU),
			fmt.Sprintf("%s of %s", c.Used.Memory, c.Total.Memory),
			fmt.Sprintf("%s of %s", c.Used.Disk, c.Total.Disk), amount(c.Reserved), largest,
		})
	}
	return s.Table([]string{"POOL", "STRATEGY", "ELIGIBLE", "CPU USED", "MEMORY USED", "DISK USED",
		"RESERVED", "LARGEST FREE"}, rows)
}
