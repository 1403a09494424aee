package commands

import (
	"context"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// rackLogsCommand is `events --all` with the flags of `logs`, and what the rack itself logs.
func (s CLI) rackLogsCommand() *cobra.Command {
	since, follow, noFollow, filter, only := 2*time.Minute, true, false, "", false
	var c *cobra.Command
	c = s.NewCommand(shell.Command{
		Use: "logs", Short: "Show and follow the rack's own events and logs",
		Long: "Print the rack's recent events, then follow new ones. Events record who did\n" +
			"what and why, and what the rack did on its own. Admins also see the logs of the\n" +
			"servers, agents and routers. For an app's output, use `slipway logs`.\n\n" +
			"With --json, the output contains only events or, if you add --lines, only log\n" +
			"lines.",
		Example: "  slipway rack logs\n  slipway rack logs --since 30m --no-follow\n  slipway rack logs --lines --filter level=ERROR",
		Check: func(context.Context, []string) error {
			switch {
			case noFollow && c.Flags().Changed("follow"):
				return shell.Usage("use either --follow or --no-follow")
			case since <= 0:
				return shell.Usage("--since takes a time such as 1h, got %s", since)
			}
			return nil
		},
		Run: s.OnRack(func(ctx context.Context, call shell.Call) error {
			return s.rackLogs(ctx, call, client.EventQuery{Since: s.Now().Add(-since), Past: noFollow || !follow},
				filter, only)
		}),
	})
	c.Flags().StringVar(&filter, "filter", "", "show only lines that contain this text")
	c.Flags().BoolVar(&only, "lines", false, "show only the logs of servers, agents and routers, without events")
	shell.DurationVar(c.Flags(), &since, "since", since, "how far back to start")
	c.Flags().BoolVarP(&follow, "follow", "f", follow, "follow new events")
	c.Flags().BoolVar(&noFollow, "no-follow", false, "do not follow new events")
	return c
}

// rackLogs prints what the servers, agents and routers log, and the events between these lines. With only, there are no
// events. As JSON, there are either lines or events, so that all objects are alike.
func (s CLI) rackLogs(ctx context.Context, c shell.Call, events client.EventQuery, filter string, only bool) error {
	if s.JSON && !only {
		return s.events(ctx, c, events, filter)
	}
	q := api.LogQuery{Since: events.Since, Filter: filter, Follow: !events.Past, Previous: true}
	if only {
		return c.Rack.Logs(ctx, q, func(lines []api.LogLine) error { return s.printLines(lines, false) })
	}
	var mu sync.Mutex // printing
	var past []api.Event
	show := func(lines []api.LogLine) error {
		mu.Lock()
		defer mu.Unlock()
		for i := range lines {
			for len(past) > 0 && past[0].At.Before(lines[i].At) {
				if err := s.printEvent(&past[0], filter); err != nil {
					return err
				}
				past = past[1:]
			}
			if err := s.printLines(lines[i:i+1], false); err != nil {
				return err
			}
		}
		return nil
	}
	if events.Past {
		err := c.Rack.Events(ctx, events, func(e api.Event) error {
			past = append(past, e)
			return nil
		})
		if err == nil {
			err = eventsOnly(c.Rack.Logs(ctx, q, show))
		}
		for i := 0; i < len(past) && err == nil; i++ {
			err = s.printEvent(&past[i], filter)
		}
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return eventsOnly(c.Rack.Logs(ctx, q, show)) })
	group.Go(func() error {
		return c.Rack.Events(ctx, events, func(e api.Event) error {
			mu.Lock()
			defer mu.Unlock()
			return s.printEvent(&e, filter)
		})
	})
	return group.Wait()
}

// eventsOnly drops the error of those who may not see the lines. They get the events.
func eventsOnly(err error) error {
	if api.CodeOf(err) == api.CodeDenied {
		return nil
	}
	return err
}
