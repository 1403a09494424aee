package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
	"slipway/manifest"
)

func (s CLI) runCommand() *cobra.Command {
	r := client.Run{}
	timeout := shell.Period(time.Hour)
	var f runFlags
	c := s.NewCommand(shell.Command{
		Use: "run SERVICE [-- COMMAND...]", Names: shell.ServiceNames,
		Short: "Run a one-off command in a new container",
		Long: "Run a command, such as a migration or a shell, in a new process that has a\n" +
			"service's image, environment variables and volumes. You see the command's\n" +
			"output, and slipway exits with the command's exit code. To run a command in a\n" +
			"container that is already running, use `slipway exec`.\n\n" +
			"If the connection drops, slipway reconnects. If you stay disconnected for a\n" +
			"minute, the rack stops the process, unless you passed --detach.\n\n" +
			"If you pass the whole command as one quoted string, it is split into words the\n" +
			"same way as a command in a manifest.",
		Example: "  slipway run web -- bin/migrate\n  slipway run web \"bin/migrate --all\"\n  slipway run web --release v3 -- sh\n  slipway run worker --detach -- bin/reindex\n  slipway run web --detach --wait --memory 2048 -- bin/migrate",
		Args:    shell.Between(1, -1),
		Check: func(context.Context, []string) error {
			if err := f.apply(&r); err != nil {
				return err
			}
			s.Quiet = f.id
			return nil
		},
		Run: s.OnApp(func(ctx context.Context, call shell.Call) (err error) {
			r.Service, r.Timeout = api.ServiceName(call.Args[0]), time.Duration(timeout)
			if r.Command, err = commandLine(call.Args[1:]); err != nil {
				return err
			}
			if r.Detach {
				return s.runDetached(ctx, call.Rack, call.App, r, f.wait)
			}
			c := s.Console()
			r.TTY, r.Size = c.TTY, c.Size
			p, err := call.Rack.Run(ctx, call.App, r)
			if err != nil {
				return err
			}
			if err := s.awaitNode(ctx, call.Rack, call.App, p); err != nil {
				return err
			}
			err = s.AttachStreams(ctx, c, func(ctx context.Context, streams client.Streams) (int, error) {
				return s.attach(ctx, call.Rack, call.App, p.ID, streams, c.TTY)
			})
			if ended := (*shell.ExitError)(nil); errors.As(err, &ended) && ended.Code == KilledCode {
				s.printKillReason(ctx, call.Rack, call.App, p.ID)
			}
			if err != nil {
				s.printHint(p)
			}
			return err
		}),
	})
	c.Flags().BoolVarP(&r.Detach, "detach", "d", false,
		"run in the background, until the process exits or times out")
	c.Flags().StringVar(&r.Release, "release", "", "use this release instead of the active one")
	c.Flags().VarP(&timeout, "timeout", "t",
		"how long the process may run, and how long it may wait for a node; a plain number means seconds")
	c.Flags().BoolVarP(&f.wait, "wait", "w", false, "with --detach, wait for the process and exit with its exit code")
	c.Flags().BoolVar(&f.id, "id", false, "with --detach, print only the process ID to standard output")
	c.Flags().IntVar(&f.cpu, "cpu", 0, "CPU to reserve; 1000 is one core (default: the same as the service)")
	c.Flags().IntVar(&f.memory, "memory", 0, "memory to reserve, and its limit, in MiB (default: the same as the service)")
	return c
}

// runFlags are the flags of run that are not fields of client.Run.
type runFlags struct {
	wait, id    bool
	cpu, memory int
}

// memoryMost is the largest value of --memory, in MiB. It keeps the number of bytes from overflowing.
const memoryMost = 64 << 20

// apply checks the flags, and sets the size of the one-off.
func (f runFlags) apply(r *client.Run) error {
	if f.id && !r.Detach {
		return shell.Usage("--id needs --detach, because the command's own output goes to standard output")
	}
	if f.memory < 0 || f.memory > memoryMost {
		return shell.Usage("--memory must be a number of MiB up to %d, got %d", memoryMost, f.memory)
	}
	r.CPU, r.Memory = api.MilliCPU(f.cpu), api.Bytes(f.memory)*api.MiB
	return nil
}

// printHint prints the likely cause for the failure of a one-off, if the rack knows one.
func (s CLI) printHint(p api.ProcessInfo) {
	if p.Hint != "" {
		fmt.Fprintf(s.Err, "hint: %s\n", shell.Clean(p.Hint))
	}
}

// KilledCode is the exit code of a process that was killed: 128 plus the number of SIGKILL.
const KilledCode = 128 + 9

// printKillReason prints why a process was killed. The node reports this shortly after the process has ended.
func (s CLI) printKillReason(ctx context.Context, rack *client.Client, app api.AppName, id api.ProcessID) {
	ctx, cancel := context.WithTimeout(ctx, reportMax)
	defer cancel()
	work := oneOffWork(id)
	_ = s.Await(ctx, work, nodeEvery, func() (bool, error) { // after an error, the exit code has to be enough
		p, err := rack.Process(ctx, app, id)
		known := p.Message != "" && !p.Ended.IsZero()
		if known {
			fmt.Fprintf(s.Err, "process %s: %s\n", id, shell.Clean(p.Message))
		}
		return known || err != nil, err
	})
}

// commandLine parses a command. A single argument with spaces is split into words, as in a manifest. Otherwise each
// argument is one word.
func commandLine(args []string) ([]string, error) {
	if len(args) != 1 || !strings.ContainsAny(args[0], " \t\n") {
		return args, nil
	}
	words, ok := manifest.Words(args[0])
	if !ok {
		return nil, shell.Usage("the command %q has an open quote, or a backslash at its end", args[0])
	}
	return words, nil
}

// runDetached starts a one-off in the background. With wait, it ends with the one-off's exit code.
func (s CLI) runDetached(ctx context.Context, rack *client.Client, app api.AppName, r client.Run, wait bool) error {
	var p api.ProcessInfo
	err := s.Step("Running detached process", func() (string, error) {
		var err error
		p, err = rack.Run(ctx, app, r)
		return string(p.ID), err
	})
	if err != nil {
		return err
	}
	if s.Quiet && !s.JSON {
		if err := s.Println(string(p.ID)); err != nil {
			return err
		}
	}
	if !wait {
		s.printHint(p)
		return s.Print(p, shell.Nothing)
	}
	ended, err := s.awaitEnd(ctx, rack, app, p.ID)
	if err != nil {
		return err
	}
	if err := outcomeOf(ended); err != nil {
		s.printHint(p)
		return err
	}
	return s.Print(ended, shell.Nothing)
}

// awaitEnd waits until a detached one-off has ended, or the process that repeats it. If it gives up, the one-off
// continues.
func (s CLI) awaitEnd(
	ctx context.Context, rack *client.Client, app api.AppName, id api.ProcessID,
) (p api.ProcessInfo, err error) {
	work := &shell.Work{What: "process " + string(id), Then: "the process continues",
		Cancel: fmt.Sprintf("ps stop %s -a %s", id, app)}
	err = s.Await(ctx, work, endEvery, func() (bool, error) {
		var err error
		p, err = rack.Process(ctx, app, id)
		if p.RepeatedAs != "" {
			id = p.RepeatedAs
			return false, err
		}
		return err == nil && !p.Ended.IsZero(), err
	})
	return p, err
}

// outcomeOf returns nil if a one-off has done its work. Many programs exit with 0 when they are told to stop, so the
// exit code alone does not show that.
func outcomeOf(p api.ProcessInfo) error {
	if p.Status == "complete" {
		return nil
	}
	failed := fmt.Errorf("process %s %s: %s; see: slipway logs --process %s --since 0 -a %s",
		p.ID, p.Status, shell.OneLine(p.Message), p.ID, p.App)
	if p.Exit == nil || *p.Exit == 0 {
		return failed
	}
	return &shell.ExitError{Code: *p.Exit, Err: failed}
}

// The polling interval and the timeouts for one-offs.
const (
	nodeEvery   = 200 * time.Millisecond
	endEvery    = time.Second
	reasonDelay = 2 * time.Second // before awaitNode prints the reason
	stopTimeout = 5 * time.Second // to stop a process after an interrupt
	reportMax   = 3 * time.Second // until the node reports why a process ended
)

// awaitNode waits until a one-off has a node, and prints what it waits for. If it gives up, it stops the one-off,
// which would otherwise start later with nobody attached.
func (s CLI) awaitNode(ctx context.Context, rack *client.Client, app api.AppName, p api.ProcessInfo) error {
	pending := api.StatePending.String()
	if p.Status != pending {
		return nil
	}
	began, told := s.Now(), ""
	work := oneOffWork(p.ID)
	err := s.Await(ctx, work, nodeEvery, func() (bool, error) {
		now, err := rack.Process(ctx, app, p.ID)
		if err == nil && now.Node == "" && !now.Ended.IsZero() {
			return true, api.Errorf(api.CodeConflict, "process %s will not run: %s", p.ID, now.Message).
				Because(api.ReasonNotPlaced)
		}
		if err != nil || now.Status != pending {
			return err == nil, err
		}
		why := cmp.Or(shell.OneLine(now.Message), "no node has taken it yet")
		if s.Now().Sub(began) > reasonDelay && why != told {
			told = why
			fmt.Fprintf(s.Err, "process %s waits: %s\n", p.ID, why)
		}
		return false, nil
	})
	if !shell.IsAbandoned(err) {
		return err
	}
	leaving, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
	defer cancel()
	if failed := rack.StopProcess(leaving, app, p.ID); failed != nil {
		work.Then = fmt.Sprintf("the process could not be stopped (%s)", failed)
		work.Cancel = fmt.Sprintf("ps stop %s -a %s", p.ID, app)
	}
	return err
}
