package commands

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

const (
	// adviceSince is how far back advice looks: as long as nodes keep metrics. adviceStep is the time of one value.
	adviceSince, adviceStep = 7 * 24 * time.Hour, 5 * time.Minute

	cpuUsed    = `max by (service) (rate(slipway_process_cpu_seconds_total{app=%q}[5m]))`
	memoryUsed = `max by (service) (max_over_time(slipway_process_memory_bytes{app=%q}[5m]))`
)

func (s CLI) recommendCommand() *cobra.Command {
	everywhere := false
	c := s.NewCommand(shell.Command{
		Use: "recommend", Short: "Recommend how much CPU and memory services should reserve",
		Long: "Compare what each service reserves with what its busiest copy used in the last\n" +
			"7 days. The recommendations include 15% headroom. To apply one, edit the\n" +
			"manifest or run `slipway scale`; this command changes nothing.",
		Example: "  slipway apps recommend\n  slipway apps recommend --rack-wide",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			if !everywhere {
				app, err := s.AppIn(".")
				if err != nil {
					return err
				}
				return s.recommend(ctx, c.Rack, []api.AppName{app})
			}
			apps, err := c.Rack.Apps(ctx)
			if err != nil {
				return err
			}
			names := make([]api.AppName, 0, len(apps))
			for _, a := range apps {
				names = append(names, a.Name)
			}
			return s.recommend(ctx, c.Rack, names)
		}),
	})
	c.Flags().BoolVar(&everywhere, "rack-wide", false, "include the services of all apps")
	return c
}

// recommend shows the advice for all services of some apps.
func (s CLI) recommend(ctx context.Context, rack *client.Client, apps []api.AppName) error {
	all, warnings := []advice{}, map[string]bool{}
	for _, app := range apps {
		services, err := rack.Services(ctx, app)
		if err != nil {
			return err
		}
		used, err := s.used(ctx, rack, app, warnings)
		if err != nil {
			return err
		}
		killed, err := limitsReached(ctx, rack, app)
		if err != nil {
			return err
		}
		for _, service := range services {
			all = append(all, advise(app, service, used[service.Name], killed[service.Name]))
		}
	}
	return s.Print(all, func() error {
		for _, w := range slices.Sorted(maps.Keys(warnings)) {
			fmt.Fprintln(s.Err, shell.Clean("note: "+w))
		}
		return s.printAdvice(all)
	})
}

// used returns what the services of an app have used. It adds the warnings of the queries.
func (s CLI) used(
	ctx context.Context, rack *client.Client, app api.AppName, warnings map[string]bool,
) (map[api.ServiceName]usage, error) {
	out, to := map[api.ServiceName]usage{}, s.Now().Truncate(adviceStep)
	for _, query := range []string{cpuUsed, memoryUsed} {
		answer, err := rack.Metrics(ctx, app, api.MetricsQuery{
			Query: fmt.Sprintf(query, app), From: to.Add(-adviceSince), To: to, Step: adviceStep,
		})
		if err != nil {
			return nil, err
		}
		for _, w := range answer.Warnings {
			warnings[w] = true
		}
		for _, series := range answer.Series {
			name := api.ServiceName(series.Labels["service"])
			u := out[name]
			if query == cpuUsed {
				u.cpu = series.Points
			} else {
				u.memory = series.Points
			}
			out[name] = u
		}
	}
	return out, nil
}

// limitsReached returns the highest memory limit of each service at which the kernel ended a copy.
func limitsReached(
	ctx context.Context, rack *client.Client, app api.AppName,
) (map[api.ServiceName]api.Bytes, error) {
	processes, err := rack.Processes(ctx, client.ProcessFilter{App: app, All: true})
	if err != nil {
		return nil, err
	}
	out := map[api.ServiceName]api.Bytes{}
	for _, p := range processes {
		if p.OOM && p.Kind == api.KindService && p.Asked != nil {
			out[p.Service] = max(out[p.Service], p.Asked.Memory)
		}
	}
	return out, nil
}

func (s CLI) printAdvice(all []advice) error {
	if len(all) == 0 {
		return s.Println("There are no services.")
	}
	amount := func(a api.Amount) string { return fmt.Sprintf("%dm, %d MiB", a.CPU, a.Memory/api.MiB) }
	var rows [][]string
	for _, a := range all {
		advice := "none yet"
		if a.Advice != nil {
			advice = amount(*a.Advice)
		}
		rows = append(rows, []string{
			string(a.App), string(a.Service), fmt.Sprint(a.Copies), amount(a.Now), amount(a.Used), advice, a.Note,
		})
	}
	head := []string{"APP", "SERVICE", "COPIES", "RESERVES", "HAS USED", "ADVICE", "NOTE"}
	if err := s.Table(head, rows); err != nil {
		return err
	}
	if text := effect(saved(all)); text != "" {
		return s.Println("\nFollowing the advice " + text + ".")
	}
	return nil
}

// effect says what becomes free, and what is needed.
func effect(sum api.Amount) string {
	var frees, needs []string
	add := func(amount fmt.Stringer, opposite fmt.Stringer, sign int64) {
		switch {
		case sign > 0:
			frees = append(frees, amount.String())
		case sign < 0:
			needs = append(needs, opposite.String())
		}
	}
	add(sum.CPU, -sum.CPU, int64(sum.CPU))
	add(sum.Memory, -sum.Memory, int64(sum.Memory))
	var parts []string
	if len(frees) > 0 {
		parts = append(parts, "frees "+strings.Join(frees, " and "))
	}
	if len(needs) > 0 {
		parts = append(parts, "needs "+strings.Join(needs, " and ")+" more")
	}
	return strings.Join(parts, " and ")
}
