package commands

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) eventsCommand() *cobra.Command {
	all, follow, since, last := false, false, time.Duration(0), 0
	var c *cobra.Command
	c = s.NewCommand(shell.Command{
		Use: "events", Short: "Show or follow events and the audit log",
		Long: "Print events as they happen: who did what and why, and what the rack did on its\n" +
			"own. To see past events instead, pass --since or --last. Add --follow to keep\n" +
			"printing new events afterwards.\n\n" +
			"The rack keeps up to 10,000 changes by users for 400 days, and up to 10,000 of\n" +
			"its own events for 90 days. Process events are not kept.",
		Example: "  slipway events\n  slipway events --all --last 50\n  slipway events --all --since 1h --json",
		Check: func(context.Context, []string) error {
			switch {
			case c.Flags().Changed("last") && last < 1:
				return shell.Usage("--last must be 1 or more, got %d", last)
			case c.Flags().Changed("since") && since <= 0:
				return shell.Usage("--since takes a time such as 1h, got %s", since)
			}
			return nil
		},
		Run: s.OnRack(func(ctx context.Context, call shell.Call) (err error) {
			past := c.Flags().Changed("last") || c.Flags().Changed("since")
			q := client.EventQuery{Last: last, Past: past && !follow}
			if since > 0 {
				q.Since = s.Now().Add(-since)
			}
			if !all {
				if q.App, err = s.AppOrAll(ctx); err != nil {
					return err
				}
			}
			if !past && !follow && !s.JSON {
				fmt.Fprintln(s.Err, "Waiting for new events. For past ones: slipway events --last 20")
			}
			return s.events(ctx, call, q, "")
		}),
	})
	c.Flags().BoolVar(&all, "all", false, "show events for the whole rack instead of one app")
	shell.DurationVar(c.Flags(), &since, "since", 0, "print past events, going back this far")
	c.Flags().IntVar(&last, "last", 0, "print this many past events")
	c.Flags().BoolVarP(&follow, "follow", "f", false, "continue with new events after the past ones")
	return c
}

// events prints the events whose line contains filter.
func (s CLI) events(ctx context.Context, c shell.Call, q client.EventQuery, filter string) error {
	return c.Rack.Events(ctx, q, func(e api.Event) error { return s.printEvent(&e, filter) })
}

// printEvent prints an event if its line contains filter.
func (s CLI) printEvent(e *api.Event, filter string) error {
	message := e.Message
	if e.Reason != "" {
		if message != "" {
			message += ", "
		}
		message += "because: " + e.Reason
	}
	line := []string{e.At.UTC().Format(shell.StampLayout), e.Type, cmp.Or(string(e.App), "-"), e.Object, e.Actor, message}
	switch {
	case !strings.Contains(strings.Join(line, " "), filter):
		return nil
	case s.JSON:
		return s.PrintJSONLine(*e)
	}
	return s.Table(line, nil)
}
