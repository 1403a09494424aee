package commands

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// topEvery is the time between two tables. Nodes measure only half as often.
const topEvery = 5 * time.Second

func (s CLI) topCommand() *cobra.Command {
	everywhere, once := false, false
	c := s.NewCommand(shell.Command{
		Use: "top", Short: "Show processes' CPU and memory usage",
		Example: "  slipway ps top\n  slipway ps top --rack-wide --once",
		Long: "Show how much CPU and memory each process uses and reserves, busiest first. On\n" +
			"a terminal, the table refreshes every 5 seconds until you press Ctrl-C.",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			return s.top(ctx, c, everywhere, once || s.JSON || s.Screen(s.Out) == nil)
		}),
	})
	c.Flags().BoolVar(&everywhere, "rack-wide", false, "show the processes of all apps")
	c.Flags().BoolVar(&once, "once", false, "print the table once")
	return c
}

func (s CLI) top(ctx context.Context, c shell.Call, everywhere, once bool) (err error) {
	var f client.ProcessFilter
	if !everywhere {
		if f.App, err = s.AppIn("."); err != nil {
			return err
		}
	}
	for {
		processes, err := c.Rack.Processes(ctx, f)
		if err != nil {
			return err
		}
		if !once {
			fmt.Fprint(s.Out, "\x1b[H\x1b[2J") // clear the screen
		}
		if err := s.printTop(processes); err != nil || once {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(topEvery):
		}
	}
}

func (s CLI) printTop(processes []api.ProcessInfo) error {
	used := func(p api.ProcessInfo) api.Load {
		if p.Used == nil {
			return api.Load{CPU: -1} // sorts after the idle ones
		}
		return *p.Used
	}
	slices.SortStableFunc(processes, func(a, b api.ProcessInfo) int {
		return cmp.Or(cmp.Compare(used(b).CPU, used(a).CPU), cmp.Compare(used(b).Memory, used(a).Memory))
	})
	return s.Print(processes, func() error {
		var rows [][]string
		for _, p := range processes {
			cpu, memory := "not measured yet", ""
			if p.Used != nil && p.Asked != nil {
				cpu = fmt.Sprintf("%d of %dm", int64(p.Used.CPU), int64(p.Asked.CPU))
				memory = fmt.Sprintf("%d of %d MiB", p.Used.Memory/api.MiB, p.Asked.Memory/api.MiB)
			}
			rows = append(rows, []string{string(p.ID), string(p.App), string(p.Service), p.Node, cpu, memory})
		}
		return s.Table([]string{"ID", "APP", "SERVICE", "NODE", "CPU", "MEMORY"}, rows)
	})
}
