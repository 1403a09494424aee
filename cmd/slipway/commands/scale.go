package commands

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) scaleCommand() *cobra.Command {
	var n, least, most int
	var cpu api.MilliCPU
	var memory string
	reset, share, wait := false, false, true
	var change client.Scale
	var service string
	var c *cobra.Command
	c = s.NewCommand(shell.Command{
		Use: "scale [SERVICE[=COUNT]...]", Names: shell.ServiceNames,
		Short: "Show or change a service's replica count, CPU and memory",
		Long: "Change how many copies (replicas) of a service run, or how much CPU and memory\n" +
			"each copy gets. The command exits when the new number of copies is ready and\n" +
			"any extra copies have stopped. Without arguments, it shows the current scale of\n" +
			"each service.\n\n" +
			"Your change overrides the manifest, even in later releases, until you pass\n" +
			"--reset. Setting a count also turns off autoscaling. Use --min and --max to\n" +
			"change the autoscaling limits and turn autoscaling back on.\n\n" +
			"Several copies can write to the same volume only if you allow that once with\n" +
			"--share-volumes, or in the manifest. Never allow it for a database. The rack\n" +
			"remembers your answer, even after --reset, until you pass --share-volumes=false.",
		Example: "  slipway scale\n  slipway scale web=3 worker=1\n  slipway scale web --cpu 0.5 --memory 1GiB\n  slipway scale web --reset",
		Args: func(c *cobra.Command, args []string) error {
			if !slices.ContainsFunc(args, func(arg string) bool { return !strings.Contains(arg, "=") }) {
				return nil
			}
			return shell.Between(0, 1)(c, args)
		},
		Check: func(_ context.Context, args []string) (err error) {
			change = client.Scale{Reset: reset}
			if c.Flags().Changed("count") {
				change.Count = &n
			}
			if c.Flags().Changed("min") {
				change.Min = &least
			}
			if c.Flags().Changed("max") {
				change.Max = &most
			}
			if c.Flags().Changed("cpu") {
				change.CPU = &cpu
			}
			if c.Flags().Changed("share-volumes") {
				change.ShareVolumes = &share
			}
			if memory != "" {
				bytes, err := shell.ParseMemory(memory)
				if err != nil {
					return err
				}
				change.Memory = &bytes
			}
			if len(args) == 1 {
				service, err = splitCount(args[0], &change)
			}
			return err
		},
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			if len(c.Args) > 1 {
				return s.scaleSeveral(ctx, c, change, wait)
			}
			return s.scale(ctx, c, service, change, wait)
		}),
	})
	c.Flags().IntVar(&n, "count", 0, "number of copies")
	c.Flags().IntVar(&least, "min", 0, "minimum number of copies when autoscaling")
	c.Flags().IntVar(&most, "max", 0, "maximum number of copies when autoscaling")
	c.Flags().Var((*shell.CPU)(&cpu), "cpu", "CPU per copy: "+shell.CPUUsage)
	c.Flags().StringVar(&memory, "memory", "", "memory per copy, in MiB or with a unit")
	c.Flags().BoolVar(&share, "share-volumes", false, "let several copies write to the same volumes")
	c.Flags().BoolVar(&reset, "reset", false, "go back to the values in the manifest")
	c.Flags().BoolVarP(&wait, "wait", "w", true, "wait until the copies are ready")
	s.addDiscardFlag(c)
	return c
}

func (s CLI) scale(ctx context.Context, c shell.Call, service string, change client.Scale, wait bool) error {
	given := change != client.Scale{Reset: change.Reset, ShareVolumes: change.ShareVolumes}
	changes := change != client.Scale{}
	switch {
	case given && change.Reset:
		return shell.Usage("--reset cannot be combined with new values")
	case service == "" && changes:
		return shell.Usage("name the service to scale")
	case !changes:
		return s.printScale(ctx, c.Rack, c.App, service)
	}
	var info api.ServiceInfo
	err := s.Step("Scaling "+service, func() (_ string, err error) {
		info, err = s.applyScale(ctx, c.Rack, c.App, api.ServiceName(service), change, wait)
		return "", err
	})
	if err != nil {
		return err
	}
	return s.Print(info, shell.Nothing)
}

// splitCount reads SERVICE or SERVICE=COUNT. It returns the service, and puts the count into change.
func splitCount(arg string, change *client.Scale) (string, error) {
	service, n, ok := strings.Cut(arg, "=")
	if !ok {
		return service, nil
	}
	count, err := strconv.Atoi(n)
	if err != nil || change.Count != nil {
		return "", shell.Usage("scale takes SERVICE=COUNT or --count, got %q", arg)
	}
	change.Count = &count
	return service, nil
}

// scaleSeveral gives several services their counts. It checks all of them first.
func (s CLI) scaleSeveral(ctx context.Context, c shell.Call, change client.Scale, wait bool) (err error) {
	infos, counts := make([]api.ServiceInfo, len(c.Args)), make([]int, len(c.Args))
	for i, pair := range c.Args {
		name, n, _ := strings.Cut(pair, "=")
		if counts[i], err = strconv.Atoi(n); err != nil || counts[i] < 0 || change != (client.Scale{}) {
			return shell.Usage("for several services, scale takes SERVICE=COUNT and no other values, got %q", pair)
		}
		if infos[i], err = s.convergedService(ctx, c.Rack, c.App, api.ServiceName(name)); err != nil {
			return err
		}
	}
	for i, info := range infos {
		err := s.Step("Scaling "+string(info.Name), func() (_ string, err error) {
			infos[i], err = s.applyScale(ctx, c.Rack, c.App, info.Name, client.Scale{Count: &counts[i]}, wait)
			return "", err
		})
		if err != nil {
			return err
		}
	}
	return s.Print(infos, shell.Nothing)
}

// applyScale changes the scale of a service and can wait until it is reached. If the CPU or memory changes, that
// includes the replacement of all copies.
func (s CLI) applyScale(
	ctx context.Context, rack *client.Client, app api.AppName, service api.ServiceName, change client.Scale, wait bool,
) (api.ServiceInfo, error) {
	if change == (client.Scale{ShareVolumes: change.ShareVolumes}) { // no copy changes, and the service need not exist yet
		return rack.Scale(ctx, app, service, change)
	}
	before, err := s.convergedService(ctx, rack, app, service)
	if err != nil {
		return before, err
	}
	old, err := s.copiesOf(ctx, rack, app, service)
	if err != nil {
		return before, err
	}
	var info api.ServiceInfo
	err = s.withStopConsent(ctx, s.AcceptLosses, func(ctx context.Context) (err error) {
		info, err = rack.Scale(ctx, app, service, change)
		return err
	})
	if err != nil || !wait {
		return info, err
	}
	if info.CPU == before.CPU && info.Memory == before.Memory {
		old = nil
	}
	if _, err := s.awaitConverged(ctx, rack, app, service, old); err != nil {
		return info, err
	}
	return s.convergedService(ctx, rack, app, service)
}

func (s CLI) printScale(ctx context.Context, rack *client.Client, app api.AppName, only string) error {
	shown, err := rack.Services(ctx, app)
	if err == nil && only != "" {
		var service api.ServiceInfo
		service, err = s.convergedService(ctx, rack, app, api.ServiceName(only))
		shown = []api.ServiceInfo{service}
	}
	if err != nil {
		return err
	}
	var rows [][]string
	for _, v := range shown {
		override := ""
		switch {
		case v.Max > 0 && v.Override != nil && v.Override.Count == nil:
			override = fmt.Sprintf("by %s, and by load, %d to %d", v.Override.Author, v.Min, v.Max)
		case v.Override != nil:
			override = "by " + v.Override.Author
		case v.Max > 0:
			override = fmt.Sprintf("by load, %d to %d", v.Min, v.Max)
		}
		if v.SharesVolumes {
			override = strings.TrimPrefix(override+", copies share volumes", ", ")
		}
		rows = append(rows, []string{
			string(v.Name), fmt.Sprint(v.Count), fmt.Sprint(v.Ready), fmt.Sprint(int64(v.CPU)),
			fmt.Sprint(int64(v.Memory / api.MiB)), override,
		})
	}
	return s.Print(shown, func() error {
		return s.Table([]string{"SERVICE", "DESIRED", "READY", "CPU", "MEMORY", "OVERRIDE"}, rows)
	})
}
