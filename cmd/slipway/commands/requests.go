package commands

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
	"slipway/internal/requests"
	"slipway/internal/requests/reports"
)

// requestsSpan is the time that requests covers without --since.
const requestsSpan = 15 * time.Minute

func (s CLI) requestsCommand() *cobra.Command {
	var since, until string
	var limit int
	var q reports.Query
	c := s.NewCommand(shell.Command{
		Use: "requests [SERVICE]", Names: shell.ServiceNames, Args: shell.Between(0, 1),
		Short: "Show requests by route, and recent failed and slow ones",
		Long: "Find out which routes are failing or slow. The command lists the app's routes\n" +
			"with their request rate, error rate and p95 latency, followed by recent failed\n" +
			"and slow requests. Paths that differ only by an ID are grouped, as in\n" +
			"/orders/:id. A path is shown only once three different client addresses have\n" +
			"used it, and is counted under a route such as GET /* until then.\n\n" +
			"The APP and ROUTER columns show whether the 5xx responses came from your app or\n" +
			"from the router. SHED counts the requests that the router refused because of\n" +
			"overload.",
		Example: "  slipway apps requests\n  slipway apps requests web --since 3h --until 2h",
		Check: func(_ context.Context, args []string) (err error) {
			if limit < 0 {
				return shell.Usage("--limit must be 0 or more, got %d", limit)
			}
			q, err = requestsPeriod(since, until, s.Now())
			if err != nil {
				return err
			}
			q.Service = api.ServiceName(shell.First(args))
			return nil
		},
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			return s.showRequests(ctx, c, q, limit)
		}),
	})
	c.Flags().StringVar(&since, "since", "",
		"start time, such as 1h or 14:30 (default: 15 minutes before the end time)")
	c.Flags().StringVar(&until, "until", "now", "end time (default: now)")
	c.Flags().IntVarP(&limit, "limit", "l", 20, "maximum number of rows in each table; 0 shows all")
	return c
}

// requestsPeriod reads the flags --since and --until.
func requestsPeriod(since, until string, now time.Time) (q reports.Query, err error) {
	if q.To, err = shell.ParseTime("until", until, now); err != nil {
		return q, err
	}
	if q.To.IsZero() {
		q.To = now
	}
	if since == "" {
		q.From = q.To.Add(-requestsSpan)
		return q, nil
	}
	if q.From, err = shell.ParseTime("since", since, now); err == nil && !q.From.Before(q.To) {
		err = shell.Usage("--since %s must be before --until %s", since, until)
	}
	return q, err
}

func (s CLI) showRequests(ctx context.Context, c shell.Call, q reports.Query, limit int) error {
	q.App = c.App
	r := &reports.Report{Query: q}
	if err := r.ReadRecent(ctx, c.Rack); err != nil { // also for an unknown app or service
		return err
	}
	if err := r.ReadRoutes(ctx, c.Rack); err != nil {
		return err
	}
	return s.Print(r, func() error {
		for _, w := range r.Warnings {
			fmt.Fprintln(s.Err, shell.Clean("note: "+w))
		}
		if err := s.printRouteStatistics(r, limit); err != nil {
			return err
		}
		return s.printRecentRequests(c.App, shell.Newest(r.Recent, limit))
	})
}

func (s CLI) printRouteStatistics(r *reports.Report, limit int) error {
	period := fmt.Sprintf("from %s to %s", r.From.UTC().Format(shell.StampLayout), r.To.UTC().Format(shell.StampLayout))
	if len(r.Routes) == 0 {
		return s.Println("No requests were recorded " + period + ".\n" +
			"New requests appear within 15 seconds.")
	}
	var rows [][]string
	for _, route := range shell.Newest(r.Routes, limit) {
		p95 := "-"
		if route.P95 > 0 {
			p95 = reports.Latency(route.P95)
		}
		rows = append(rows, []string{
			string(route.Service), route.Route, fmt.Sprint(route.Requests), fmt.Sprintf("%.2f/s", route.PerSecond),
			requests.Percent(route.ErrorRate), p95, fmt.Sprint(route.AppErrors), fmt.Sprint(route.RouterErrors),
			fmt.Sprint(route.Shed), fmt.Sprint(route.ClientErrors), fmt.Sprint(route.Unanswered),
		})
	}
	s.Say("Requests %s:", period)
	err := s.Table([]string{
		"SERVICE", "ROUTE", "REQUESTS", "RATE", "ERRORS", "P95", "APP", "ROUTER", "SHED", "4XX", "UNANSWERED",
	}, rows)
	if more := len(r.Routes) - len(rows); more > 0 {
		s.Say("%s; to see all, add --limit 0", shell.Count(more, "more route"))
	}
	if note := r.Note(); note != "" {
		s.Say("%s", note)
	}
	return err
}

func (s CLI) printRecentRequests(app api.AppName, events []requests.Event) error {
	if len(events) == 0 {
		return nil
	}
	var rows [][]string
	example := events[0]
	for _, e := range events {
		rows = append(rows, []string{
			e.At.UTC().Format(shell.StampLayout), string(e.Service), e.Route, string(e.Kind), fmt.Sprint(e.Status),
			string(e.By), reports.Latency(e.Seconds), string(e.Process),
		})
		if e.Kind == requests.KindFailed && example.Kind != requests.KindFailed {
			example = e
		}
	}
	s.Say("\nRecent failed and slow requests (a sample):")
	if err := s.Table([]string{"TIME", "SERVICE", "ROUTE", "RESULT", "CODE", "BY", "TOOK", "PROCESS"}, rows); err != nil {
		return err
	}
	end := "--until " + example.LogsUntil().Format(shell.StampLayout)
	if example.LogsUntil().After(s.Now()) { // logs refuses a time in the future
		end = "--no-follow"
	}
	return s.Println(shell.Clean(fmt.Sprintf(
		"\nTo see the logs around the latest %s request:\n  slipway logs %s --since %s %s -a %s",
		example.Kind, example.Service, example.LogsSince().Format(shell.StampLayout), end, app)))
}
