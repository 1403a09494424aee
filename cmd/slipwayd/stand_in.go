package main

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/agent"
	"slipway/api"
	"slipway/cmd/slipwayd/daemon"
)

// standInCommand tells the rack that an agent stops on purpose. The agent's unit runs it.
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
