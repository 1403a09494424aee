package commands

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) timersCommand() *cobra.Command {
	list := s.OnApp(s.listTimers)
	c := s.NewCommand(shell.Command{
		Use: "timers", Short: "List, run and suspend timers (cron jobs)", Run: list,
		Long: "List the app's timers (cron jobs), with each timer's schedule, its next run,\n" +
			"and the result of its last run. Timers are defined in the active release's\n" +
			"manifest.",
		Example: "  slipway timers -a shop\n  slipway timers run cleanup",
	})
	suspend := func(suspended bool, what string) func(context.Context, []string) error {
		return s.withTimer(func(ctx context.Context, rack *client.Client, app api.AppName, t api.TimerName) error {
			var now api.TimerInfo
			err := s.Step(what+string(t), func() (_ string, err error) {
				now, err = rack.SuspendTimer(ctx, app, t, suspended)
				return "", err
			})
			if err != nil {
				return err
			}
			return s.Print(now, shell.Nothing)
		})
	}
	c.AddCommand(
		s.NewCommand(shell.Command{Use: "list", Short: "List timers",
			Long:    "List the timers (cron jobs) in the app's active release.",
			Example: "  slipway timers list", Run: list}),
		s.NewCommand(shell.Command{
			Use: "run TIMER", Names: shell.TimerNames, Short: "Run a timer now", Args: shell.Between(1, 1),
			Run: s.withTimer(s.runTimer),
			Long: "Run a timer now, in addition to its scheduled runs. Its output goes to the\n" +
				"app's logs; see `slipway logs`.",
			Example: "  slipway timers run cleanup",
		}),
		s.NewCommand(shell.Command{
			Use: "suspend TIMER", Names: shell.TimerNames, Short: "Suspend a timer", Args: shell.Between(1, 1),
			Run: suspend(true, "Suspending "),
			Long: "Stop a timer from running on its schedule until you run\n" +
				"`slipway timers resume`. A run that is already in progress continues.",
			Example: "  slipway timers suspend cleanup",
		}),
		s.NewCommand(shell.Command{
			Use: "resume TIMER", Names: shell.TimerNames, Short: "Resume a suspended timer", Args: shell.Between(1, 1),
			Run: suspend(false, "Resuming "),
			Long: "Resume a suspended timer. It runs again at its next scheduled time; missed runs\n" +
				"are skipped.",
			Example: "  slipway timers resume cleanup",
		}),
	)
	return c
}

// withTimer returns the Run function of a command for one timer.
func (s CLI) withTimer(
	run func(context.Context, *client.Client, api.AppName, api.TimerName) error,
) func(context.Context, []string) error {
	return s.OnApp(func(ctx context.Context, c shell.Call) error {
		return run(ctx, c.Rack, c.App, api.TimerName(c.Args[0]))
	})
}

func (s CLI) listTimers(ctx context.Context, c shell.Call) error {
	timers, err := c.Rack.Timers(ctx, c.App)
	if err != nil {
		return err
	}
	return s.Print(timers, func() error {
		var rows [][]string
		for _, t := range timers {
			rows = append(rows, []string{
				string(t.Name), string(t.Service), strings.TrimSpace(t.Schedule + " " + t.Timezone),
				nextRun(t), lastRun(s.Shell, t),
			})
		}
		return s.Table([]string{"TIMER", "SERVICE", "SCHEDULE", "NEXT", "LAST"}, rows)
	})
}

func nextRun(t api.TimerInfo) string {
	if t.Suspended {
		return "suspended"
	}
	if t.Next.IsZero() {
		return ""
	}
	return t.Next.UTC().Format(time.RFC3339)
}

// lastRun describes the result of the last run of a timer, scheduled or manual, or why it was skipped.
func lastRun(s *shell.Shell, t api.TimerInfo) string {
	switch {
	case len(t.Jobs) > 0 && (t.Note == "" || !t.Jobs[0].Created.Before(t.Last)):
		return string(t.Jobs[0].Status) + ", " + string(t.Jobs[0].ID) + ", " + s.Ago(t.Jobs[0].Created)
	case t.Note != "" && (len(t.Runs) == 0 || t.Runs[0].Created.Before(t.Last)):
		return "skipped " + s.Ago(t.Last) + ": " + shell.OneLine(t.Note)
	case len(t.Runs) == 0:
		return s.Ago(t.Last)
	}
	run := t.Runs[0]
	status := run.Status
	if run.Exit != nil && *run.Exit != 0 {
		status += fmt.Sprintf(" (exit %d)", *run.Exit)
	}
	return status + ", " + string(run.ID) + ", " + s.Ago(run.Created)
}

func (s CLI) runTimer(ctx context.Context, rack *client.Client, app api.AppName, t api.TimerName) error {
	var runs []api.ProcessInfo
	err := s.Step("Running "+string(t), func() (string, error) {
		var err error
		runs, err = rack.RunTimer(ctx, app, t)
		var ids []string
		for _, p := range runs {
			ids = append(ids, string(p.ID))
		}
		return strings.Join(ids, " "), err
	})
	if err != nil {
		return err
	}
	return s.Print(runs, shell.Nothing)
}
