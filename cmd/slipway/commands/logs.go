package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/search"
	"slipway/cmd/slipway/shell"
)

// logFlags are the flags of logs.
type logFlags struct {
	query              api.LogQuery
	release            string
	since, until       string
	last               int
	noFollow, raw      bool
	sinceSet, followed bool // given by the user
}

func (s CLI) logsCommand() *cobra.Command {
	f := logFlags{since: "2m", query: api.LogQuery{Follow: true, Previous: true}}
	var c *cobra.Command
	c = s.NewCommand(shell.Command{
		Use: "logs [SERVICE]", Names: shell.ServiceNames, Args: shell.Between(0, 1),
		Short: "Show, search and follow an app's logs",
		Long: "Print the app's recent logs, then follow new lines until you press Ctrl-C.\n" +
			"Processes that start later are included automatically. Pass SERVICE to see only\n" +
			"one service, or --no-follow to print the logs and exit.\n\n" +
			"To search, pass --filter. The search runs on the nodes, and also covers the\n" +
			"logs of processes that have exited.\n\n" +
			"--since and --until accept a duration (10m, 3d), or a date or time in UTC\n" +
			"(\"2026-01-31 14:30\", 14:30, yesterday). Control characters are removed from the\n" +
			"output unless you pass --raw.",
		Example: "  slipway logs\n  slipway logs -n 100\n  slipway logs web --since 1h --no-follow\n  slipway logs --filter ERROR\n" +
			"  slipway logs --since 3d --until yesterday --filter 'status=5\\d\\d' --regexp",
		Check: func(_ context.Context, args []string) error {
			if named := api.ServiceName(shell.First(args)); named != "" && f.query.Service != "" && named != f.query.Service {
				return shell.Usage("you named two services: %q and -s %q", named, f.query.Service)
			}
			f.query.Service = cmp.Or(f.query.Service, api.ServiceName(shell.First(args)))
			f.sinceSet, f.followed = c.Flags().Changed("since"), c.Flags().Changed("follow")
			if c.Flags().Changed("last") && f.last < 1 {
				return shell.Usage("--last must be 1 or more, got %d", f.last)
			}
			return f.check(s.Now())
		},
		Run: s.OnApp(func(ctx context.Context, call shell.Call) error {
			f.query.App = call.App
			if f.release != "" {
				r, err := call.Rack.Release(ctx, call.App, f.release)
				if err != nil {
					return err
				}
				f.query.Release = r.ID
			}
			return s.showLogs(ctx, call.Rack, &f)
		}),
	})
	q := &f.query
	c.Flags().StringVarP((*string)(&q.Service), "service", "s", "", "show only this service (same as SERVICE)")
	c.Flags().StringVar((*string)(&q.Process), "process", "", "show only this process")
	c.Flags().StringVar(&f.release, "release", "", "show only the processes of this release")
	c.Flags().StringVar(&q.Filter, "filter", "", "show only lines that contain this text")
	c.Flags().BoolVarP(&q.Regexp, "regexp", "E", false, "treat --filter as a regular expression")
	c.Flags().BoolVarP(&q.IgnoreCase, "ignore-case", "i", false, "make --filter case-insensitive")
	c.Flags().IntVarP(&q.Near, "context", "C", 0, "also show this many lines before and after each match")
	c.Flags().StringVar(&f.since, "since", f.since,
		"start time, such as 10m or 2026-01-31; 0 starts at the oldest line")
	c.Flags().StringVar(&f.until, "until", "", "end time; if omitted, new lines are followed")
	c.Flags().IntVarP(&f.last, "last", "n", 0, "start with this many recent lines, regardless of their age")
	c.Flags().BoolVarP(&q.Follow, "follow", "f", q.Follow, "follow new log lines")
	c.Flags().BoolVar(&f.noFollow, "no-follow", false, "exit after printing the existing lines")
	c.Flags().BoolVar(&q.Previous, "previous", q.Previous, "include processes that have exited")
	c.Flags().BoolVar(&f.raw, "raw", false, "print log lines exactly as the processes wrote them")
	// What grep, docker and kubectl call these flags.
	c.Flags().SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		return pflag.NormalizedName(cmp.Or(map[string]string{"grep": "filter", "tail": "last"}[name], name))
	})
	return c
}

// nearMax limits --context.
const nearMax = 100

// check completes the query, or says what is wrong with the flags.
func (f *logFlags) check(now time.Time) error {
	q := &f.query
	since, err := shell.ParseTime("since", f.since, now)
	if err == nil && f.until != "" {
		q.Until, err = shell.ParseTime("until", f.until, now)
	}
	if err != nil {
		return err
	}
	switch {
	case f.noFollow && f.followed:
		return shell.Usage("use either --follow or --no-follow")
	case f.until != "" && f.followed && q.Follow:
		return shell.Usage("use either --follow or --until")
	case f.until != "" && !f.sinceSet:
		since = time.Time{} // the default would be after it
	case !q.Until.IsZero() && q.Until.Before(since):
		return shell.Usage("--until %s is before --since %s", f.until, f.since)
	case q.Near < 0 || q.Near > nearMax:
		return shell.Usage("--context must be from 0 to %d, got %d", nearMax, q.Near)
	case q.Filter == "" && (q.Regexp || q.IgnoreCase || q.Near > 0):
		return shell.Usage("--regexp, --ignore-case and --context need --filter TEXT")
	}
	if _, err := search.New(q); err != nil {
		return shell.Usage("%w", err)
	}
	q.Previous = q.Previous || q.Process != ""
	q.Follow = q.Follow && !f.noFollow && f.until == ""
	if f.last == 0 || f.sinceSet {
		q.Since = since
	}
	return nil
}

// showLogs prints the lines of a query. If there are none, it says so.
func (s CLI) showLogs(ctx context.Context, rack *client.Client, f *logFlags) error {
	q := f.query
	if q.Follow && f.last == 0 && !q.Since.IsZero() && q.Filter == "" {
		if err := s.printNoLines(ctx, rack, q); err != nil {
			return err
		}
	}
	lines, err := s.logs(ctx, rack, q, f.last, f.raw)
	if err != nil || lines > 0 || q.Follow {
		return err
	}
	return s.sayNoLines(q)
}

// errHasLines stops reading logs as soon as there is a line.
var errHasLines = errors.New("there are log lines")

// printNoLines says how to get older lines, if there are none since q.Since.
func (s CLI) printNoLines(ctx context.Context, rack *client.Client, q api.LogQuery) error {
	q.Follow = false
	err := rack.Logs(ctx, q, func([]api.LogLine) error { return errHasLines })
	if err != nil {
		return nil //nolint:nilerr // there are lines, or whoever reads them tells what is wrong
	}
	return s.sayNoLines(q)
}

// sayNoLines says that a query has found nothing, and how to find more.
func (s CLI) sayNoLines(q api.LogQuery) error {
	what, hint := "no log lines", ""
	if q.Filter != "" {
		what = "no log lines match"
	}
	if !q.Since.IsZero() {
		what += " since " + q.Since.UTC().Format(shell.StampLayout)
		hint = fmt.Sprintf("; for older ones, run: slipway logs -a %s -n 100", q.App)
		if q.Filter != "" {
			hint = "; to search in older ones, use --since, for example --since 7d"
		}
	}
	_, err := fmt.Fprintf(s.Err, "%s%s\n", what, hint)
	return err
}

// logs prints log lines. If last is above 0, it starts with that many of the newest ones. With q.Follow, it continues
// after the last line when the rack was unavailable for a while. It returns how many lines it has printed.
func (s CLI) logs(
	ctx context.Context, rack *client.Client, q api.LogQuery, last int, raw bool,
) (printed int, err error) {
	if q.Follow {
		if _, err := rack.App(ctx, q.App); err != nil {
			return 0, err
		}
	}
	show := func(lines []api.LogLine) error {
		printed += len(lines)
		return s.printLines(lines, raw)
	}
	q.After = map[string]api.LogMark{}
	if last > 0 {
		now := q
		now.Follow = false
		if err := rack.LastLogs(ctx, now, last, show); err != nil || !q.Follow {
			return printed, err
		}
	}
	return printed, s.Retry(ctx, q.Follow, func(heard func()) error {
		return rack.Logs(ctx, q, func(lines []api.LogLine) error {
			heard()
			for i := range lines {
				if l := &lines[i]; l.Seq > 0 {
					q.After[l.Log()] = api.LogMark{At: l.At, Seq: l.Seq}
				}
			}
			return show(lines)
		})
	})
}

// printLines prints a batch of lines with one write.
func (s CLI) printLines(lines []api.LogLine, raw bool) error {
	var b strings.Builder
	for _, l := range lines {
		if s.JSON {
			if err := s.PrintJSONLine(l); err != nil {
				return err
			}
			continue
		}
		if l.Dropped > 0 {
			fmt.Fprintf(&b, "(%s lost: the reader was too slow)\n", shell.Count(l.Dropped, "line"))
		}
		if raw {
			b.WriteString(l.Text + "\n")
			continue
		}
		b.WriteString(logLine(l) + "\n")
	}
	_, err := fmt.Fprint(s.Out, b.String())
	return err
}

func logLine(l api.LogLine) string {
	from := string(l.Service)
	if l.Process != "" {
		from += "/" + string(l.Process)
	}
	if l.Stream == "system" {
		from = strings.TrimSpace(from + " [system]")
	}
	return fmt.Sprintf("%s %s %s", l.At.UTC().Format(shell.StampLayout), shell.OneLine(from),
		strings.ReplaceAll(shell.Clean(l.Text), "\n", " "))
}
