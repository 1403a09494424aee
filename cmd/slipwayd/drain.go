package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"slipway/agent"
	"slipway/api"
	"slipway/cmd/slipwayd/daemon"
)

const (
	// agentStartMax is how long a drain waits for an agent that it has started.
	agentStartMax = time.Minute
	// lastExitMax is how long a killed process may take to leave its cgroup.
	lastExitMax = 5 * time.Second
)

func drainCommand() *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use: "drain", Short: "Drain this node and stop its processes, before the machine shuts down", Args: cobra.NoArgs,
		Long: "Drain this node for up to two minutes, stop the remaining processes with their\n" +
			"own stop signal and grace period, and then stop the agent. The agent stays\n" +
			"stopped until you reboot or run `systemctl start slipway-agent`, and the node\n" +
			"then accepts processes again.\n\n" +
			"If the agent is stopped but its processes still run, the command starts the\n" +
			"slipway-agent service first. The exit code is 5 if any process keeps running.\n\n" +
			"The slipway-drain unit runs this command at every reboot and power-off. If that\n" +
			"unit is stopped at any other time, the command does nothing.",
		Example: "  slipwayd drain && poweroff",
		RunE: func(cmd *cobra.Command, _ []string) error {
			p, err := locatePaths(dir)
			inUnit := os.Getenv("SERVICE_RESULT") != ""
			if err != nil || inUnit && !shutsDown(cmd.Context()) {
				return err
			}
			d := drain{paths: p, hasProcesses: func() bool { return len(cgroupProcesses(p.namespace())) > 0 }}
			if p.Dir == packageSetup().data && !inUnit {
				d.startAgent = startAgentUnit
			}
			return d.run(cmd.Context(), cmd.OutOrStdout())
		},
	}
	cmd.Flags().StringVar(&dir, "dir", "/var/lib/slipway", "data directory of the agent")
	return cmd
}

// drain stops the processes of a node through its agent. Only the agent knows their stop signals, and they outlive an
// agent that was stopped.
type drain struct {
	paths        paths
	hasProcesses func() bool
	startAgent   func(context.Context) error // nil if no service may be started
}

func startAgentUnit(ctx context.Context) error {
	_, err := runProgram(ctx, "", "systemctl", "--no-block", "start", "slipway-agent.service")
	return err
}

// errStillRunning means that a drain has left processes behind, whatever the agent has said.
var errStillRunning = errors.New("processes still run on this node")

// exitStillRunning is the exit code for errStillRunning. The package's prerm script then refuses the removal.
const exitStillRunning = 5

// run drains the node, and prints the agent's answer only if it is true.
func (d drain) run(ctx context.Context, out io.Writer) error {
	var answer bytes.Buffer
	err := d.ask(ctx, &answer)
	if !daemon.WaitFor(ctx, lastExitMax, func() bool { return !d.hasProcesses() }) {
		if err == nil {
			err = errors.New("the agent does not know them")
		}
		// The cause is only text here, because an interrupted command would otherwise exit with 0.
		return fmt.Errorf("%w: %v; get the agent running and try again, or stop the agent and kill them with: "+
			"slipwayd down --dir %s", errStillRunning, err, d.paths.Dir)
	}
	if err != nil {
		return err
	}
	_, err = answer.WriteTo(out)
	return err
}

// ask connects to the agent, which takes that as the order, and waits for its answer.
func (d drain) ask(ctx context.Context, answer io.Writer) error {
	conn, err := d.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if n, err := io.Copy(answer, conn); n == 0 {
		return errors.Join(errors.New("the agent has ended before its processes; see its log"), err)
	}
	return nil
}

// connect starts the agent if that is the only way to stop its processes.
func (d drain) connect(ctx context.Context) (conn net.Conn, err error) {
	dial := func() bool {
		conn, err = net.Dial("unix", d.paths.shutdownSocket())
		return err == nil
	}
	switch {
	case dial():
		return conn, nil
	case !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ECONNREFUSED):
		return nil, fmt.Errorf("reach the agent: %w", err)
	case d.startAgent == nil || !d.hasProcesses():
		return nil, api.Errorf(api.CodeUnavailable, "no agent runs with the data directory %s, so nothing is drained",
			d.paths.Dir)
	}
	if err := d.startAgent(ctx); err != nil {
		return nil, fmt.Errorf("start the agent: %w", err)
	}
	if !daemon.WaitFor(ctx, agentStartMax, dial) {
		return nil, errors.New("the agent has not started (see: journalctl -u slipway-agent -n 20)")
	}
	return conn, nil
}

// errShutDown ends an agent after slipwayd drain.
var errShutDown = errors.New("the node is drained, and its agent has stopped")

// exitDrained is the exit code for errShutDown. The agent's unit names it, so that systemd does not undo the drain.
const exitDrained = 4

// awaitShutdown returns errShutDown when the node has done what slipwayd drain asks for, or nil when ctx ends.
func awaitShutdown(ctx context.Context, p paths, node *agent.Node) error {
	_ = os.Remove(p.shutdownSocket()) // of the agent before; if it stays, Listen fails
	l, err := net.Listen("unix", p.shutdownSocket())
	if err == nil {
		defer l.Close()
		err = os.Chmod(p.shutdownSocket(), 0o600)
	}
	if err != nil {
		return fmt.Errorf("listen for slipwayd drain: %w", err)
	}
	defer context.AfterFunc(ctx, func() { l.Close() })()
	conn, err := l.Accept()
	if err != nil {
		return nil // it was closed
	}
	defer conn.Close()
	node.ShutDown(ctx)
	if ctx.Err() != nil {
		return nil
	}
	fmt.Fprintln(conn, "This node runs no process any more, and its agent has stopped.")
	fmt.Fprintln(conn, "To use the node again, reboot it or run: systemctl start slipway-agent")
	return errShutDown
}
