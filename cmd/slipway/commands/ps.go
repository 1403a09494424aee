package commands

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) psCommand() *cobra.Command {
	f := client.ProcessFilter{}
	everywhere := false
	var service, release string
	list := s.OnRack(func(ctx context.Context, c shell.Call) error {
		f.Service, f.Release = api.ServiceName(service), api.ReleaseID(release)
		return s.listProcesses(ctx, c, f, everywhere)
	})
	c := s.NewCommand(shell.Command{
		Use: "ps", Short: "List processes and services, copy files and forward ports", Run: list,
		Long: "List the app's processes. A process is one container: a copy of a service, a\n" +
			"one-off command, a timer's run or a build. Pass --all to include processes that\n" +
			"have exited.",
		Example: "  slipway ps\n  slipway ps --all\n  slipway ps stop pabcdefghij",
	})
	flags := c.PersistentFlags()
	flags.StringVarP(&service, "service", "s", "", "list only this service's processes")
	flags.StringVar(&release, "release", "", "list only this release's processes")
	flags.BoolVar(&f.All, "all", false, "include processes that have exited")
	flags.BoolVar(&everywhere, "rack-wide", false, "list the processes of all apps")
	c.AddCommand(
		s.NewCommand(shell.Command{Use: "list", Short: "List processes", Long: "List the app's processes.",
			Example: "  slipway ps list", Run: list}),
		s.NewCommand(shell.Command{
			Use: "info PROCESS", Names: shell.ProcessNames, Short: "Show a process's details",
			Long:    "Show the details of a process, whether it is still running or has exited.",
			Example: "  slipway ps info pabcdefghij", Args: shell.Between(1, 1),
			Run: s.OnApp(func(ctx context.Context, c shell.Call) error { return s.processInfo(ctx, c, c.Args[0]) }),
		}),
		s.psStopCommand(),
	)
	return c
}

func (s CLI) psStopCommand() *cobra.Command {
	kill := false
	c := s.addDiscardFlag(s.NewCommand(shell.Command{
		Use: "stop PROCESS...", Names: shell.ProcessNames, Short: "Stop processes", Args: shell.Between(1, -1),
		Long: "Stop processes. If a process is a copy of a service, the rack starts a\n" +
			"replacement. A one-off process is not replaced. To run fewer copies, use\n" +
			"`slipway scale`.\n\n" +
			"A process gets its grace period to finish its work. Pass --kill to end it at\n" +
			"once, for example an old worker that is still busy after a rollback.",
		Example: "  slipway ps stop pabcdefghij\n  slipway ps stop --kill pabcdefghij",
		Run:     s.OnApp(func(ctx context.Context, c shell.Call) error { return s.stopProcesses(ctx, c, kill) }),
	}))
	c.Flags().BoolVar(&kill, "kill", false, "do not wait for requests in flight or for the grace period")
	return c
}

// listProcesses prints the processes that match.
func (s CLI) listProcesses(ctx context.Context, c shell.Call, f client.ProcessFilter, everywhere bool) (err error) {
	if !everywhere {
		if f.App, err = s.AppOrAll(ctx); err != nil {
			return err
		}
		everywhere = f.App == ""
	}
	processes, err := c.Rack.Processes(ctx, f)
	if err != nil {
		return err
	}
	for i := range processes {
		processes[i].Used = nil // changes all the time, and scripts compare lists; see top
	}
	return s.Print(processes, func() error {
		head := []string{"ID", "SERVICE", "STATUS", "RELEASE", "STARTED", "COMMAND"}
		if everywhere {
			head = []string{"ID", "APP", "SERVICE", "STATUS", "RELEASE", "STARTED", "COMMAND"}
		}
		var rows [][]string
		for _, p := range processes {
			row, release := []string{string(p.ID)}, s.releaseName(p.Release, p.ReleaseNumber)
			if p.KeptFrom != "" {
				release += " (kept)"
			}
			if everywhere {
				row = append(row, string(p.App))
			}
			rows = append(rows, append(row, string(p.Service), p.Status, release, s.Ago(p.Started), p.Command))
		}
		if err := s.Table(head, rows); err != nil {
			return err
		}
		s.notePauses(processes)
		if everywhere || f.Release != "" {
			return nil
		}
		services, err := c.Rack.Services(ctx, f.App)
		s.NoteSleep(services, f.Service)
		s.noteMissing(f, services, processes)
		return err
	})
}

// releaseName returns a release for a table: on a terminal its number, as in the console, and for scripts its ID.
func (s CLI) releaseName(id api.ReleaseID, number int) string {
	if number == 0 || shell.Terminal(s.Out) == nil {
		return string(id)
	}
	return fmt.Sprintf("v%d", number)
}

// noteMissing says which services should have copies but have none, such as those that keep crashing.
func (s CLI) noteMissing(f client.ProcessFilter, services []api.ServiceInfo, processes []api.ProcessInfo) {
	for _, v := range services {
		here := func(p api.ProcessInfo) bool { return p.Service == v.Name && p.Kind == api.KindService }
		if v.Count > 0 && v.Ready == 0 && (f.Service == "" || f.Service == v.Name) && !slices.ContainsFunc(processes, here) {
			fmt.Fprintf(s.Err, "NOTE: no copy of %s is running; to see why: slipway why %s -a %s\n", v.Name, v.Name, f.App)
		}
	}
}

// notePauses says which apps get no new requests, and who has paused them. It is no part of the table.
func (s CLI) notePauses(processes []api.ProcessInfo) {
	told := map[string]bool{}
	for _, p := range processes {
		if p.Paused == nil {
			continue
		}
		what := string(p.App)
		if p.Paused.Service != "" {
			what += "/" + string(p.Paused.Service)
		}
		if !told[what] {
			told[what] = true
			fmt.Fprintf(s.Err, "NOTE: %s was paused by %s %s; to end the pause: slipway apps resume %s\n", what,
				shell.OneLine(p.Paused.By), s.Ago(p.Paused.Since), p.App)
		}
	}
}

func (s CLI) processInfo(ctx context.Context, c shell.Call, id string) error {
	p, err := c.Rack.Process(ctx, c.App, api.ProcessID(id))
	if err != nil {
		return err
	}
	return s.Print(p, func() error {
		exit, ready, release := "", "", string(p.Release)
		if p.KeptFrom != "" {
			release += ", kept from " + string(p.KeptFrom)
		}
		if p.Exit != nil {
			exit = fmt.Sprint(*p.Exit)
		}
		if p.Ready {
			ready = "true"
		}
		return s.PrintFields("Id", string(p.ID), "App", string(p.App), "Service", string(p.Service), "Kind", string(p.Kind),
			"Command", p.Command, "Node", p.Node, "Release", release, "Status", p.Status, "Health", string(p.Health),
			"Ready", ready, "Address", p.Addr, "Created", s.Ago(p.Created), "Started", s.Ago(p.Started),
			"Ended", s.Ago(p.Ended), "Exit code", exit, "Message", p.Message)
	})
}

func (s CLI) stopProcesses(ctx context.Context, c shell.Call, kill bool) error {
	doing, stop := "Stopping ", c.Rack.StopProcess
	if kill {
		doing, stop = "Killing ", c.Rack.KillProcess
	}
	for _, id := range c.Args {
		err := s.Step(doing+id, func() (string, error) {
			return "", s.withStopConsent(ctx, s.AcceptLosses, func(ctx context.Context) error {
				return stop(ctx, c.App, api.ProcessID(id))
			})
		})
		if err != nil {
			return err
		}
	}
	return s.Print(map[string]any{"stopped": c.Args}, shell.Nothing)
}
