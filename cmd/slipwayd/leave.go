package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"slipway/agent"
	"slipway/api"
	"slipway/cmd/slipwayd/daemon"
)

// The commands of this file tell the rack that an agent stops on purpose. The units of the package run them.

func standInCommand() *cobra.Command {
	var dir string
	var now bool
	cmd := &cobra.Command{
		Use: "stand-in", Short: "Keep this node in its rack while its agent restarts", Args: cobra.NoArgs,
		Long: "Keep this node in its rack for up to three minutes while its agent restarts, so\n" +
			"that its processes keep running and are not replaced. The command returns\n" +
			"immediately, and leaves a background process that the next agent stops.\n\n" +
			"The slipway-agent unit runs this command before it stops the agent. It does\n" +
			"nothing after a crash or a drain, or while the machine is shutting down.",
		Example: "  slipwayd stand-in && kill AGENT",
		RunE: func(cmd *cobra.Command, _ []string) error {
			p, err := locatePaths(dir)
			switch result := os.Getenv("SERVICE_RESULT"); {
			case err != nil:
				return err
			case now:
				return standIn(cmd.Context(), p)
			case os.Getenv("EXIT_STATUS") == strconv.Itoa(exitDrained):
				return nil
			case result != "" && (result != "success" || shutsDown(cmd.Context())), !exists(p.Run):
				return nil
			}
			self, err := os.Executable()
			if err != nil {
				return err
			}
			d := standInDaemon(p)
			d.Args = []string{self, "stand-in", "--foreground", "--dir", p.Dir}
			return errors.Join(d.Stop(cmd.Context(), time.Second), d.Start())
		},
	}
	cmd.Flags().StringVar(&dir, "dir", "/var/lib/slipway", "data directory of the agent")
	cmd.Flags().BoolVar(&now, "foreground", false, "run the stand-in process in the foreground")
	return cmd
}

func standInDaemon(p paths) *daemon.Daemon {
	return &daemon.Daemon{Name: "stand-in", PIDFile: p.run("stand-in.pid"), LogFile: p.run("stand-in.log")}
}

func standIn(ctx context.Context, p paths) error {
	m, err := openMember(p, slog.Default())
	if err != nil {
		return err
	}
	defer m.conn.Close()
	agent.StandIn(ctx, m.conn, api.NodeID(m.identity.Name().ID))
	return nil
}

// shutsDown reports whether systemd is shutting the machine down.
func shutsDown(ctx context.Context) bool {
	state, _ := exec.CommandContext(ctx, "systemctl", "is-system-running").Output() // it fails unless all is well
	return strings.TrimSpace(string(state)) == "stopping"
}

func drainCommand() *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use: "drain", Short: "Drain this node and stop its processes, before the machine shuts down", Args: cobra.NoArgs,
		Long: "Drain this node for up to two minutes, stop the remaining processes with their\n" +
			"own stop signal and grace period, and then stop the agent. The agent stays\n" +
			"stopped until you reboot or run `systemctl start slipway-agent`, and the node\n" +
			"then accepts processes again.\n\n" +
			"The slipway-drain unit runs this command at every reboot and power-off. If that\n" +
			"unit is stopped at any other time, the command does nothing.",
		Example: "  slipwayd drain && poweroff",
		RunE: func(cmd *cobra.Command, _ []string) error {
			p, err := locatePaths(dir)
			if err != nil || os.Getenv("SERVICE_RESULT") != "" && !shutsDown(cmd.Context()) {
				return err
			}
			return askToShutDown(cmd.Context(), p, cmd.OutOrStdout())
		},
	}
	cmd.Flags().StringVar(&dir, "dir", "/var/lib/slipway", "data directory of the agent")
	return cmd
}

// askToShutDown connects to the agent, which takes that as the order, and waits for its answer.
func askToShutDown(ctx context.Context, p paths, out io.Writer) error {
	conn, err := net.Dial("unix", p.shutdownSocket())
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ECONNREFUSED) {
		return api.Errorf(api.CodeUnavailable, "no agent runs with the data directory %s, so nothing is drained; "+
			"to stop its processes: slipwayd down --dir %[1]s", p.Dir)
	}
	if err != nil {
		return fmt.Errorf("reach the agent: %w", err)
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if n, err := io.Copy(out, conn); n == 0 {
		return errors.Join(errors.New("the agent has ended before its processes; see its log"), err)
	}
	return nil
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
