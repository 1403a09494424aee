package main

import (
	"context"
	"log/slog"
	"os"
	"syscall"

	"github.com/spf13/cobra"

	"slipway/agent"
	"slipway/agent/leases"
	"slipway/api"
	"slipway/api/pb"
	"slipway/cmd/slipwayd/daemon"
	"slipway/runtime/containerd"
)

func leaseGuardCommand() *cobra.Command {
	return &cobra.Command{
		Use: "lease-guard DIR NODE", Short: "Stop processes whose leases expire; started by the agent", Hidden: true,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			p, err := locatePaths(args[0])
			if err == nil {
				guardLeases(cmd.Context(), p, api.NodeID(args[1]))
			}
			return err
		},
	}
}

// guardedLeases returns the leases that an agent shares with its guard.
func guardedLeases(p paths, node api.NodeID) agent.Leases {
	return agent.Leases{Book: leaseBook(p, node), StartGuard: func() error { return startLeaseGuard(p, node) }}
}

func leaseBook(p paths, node api.NodeID) *leases.Book {
	return &leases.Book{Dir: p.run("leases"), Node: node, Clock: leases.SinceBoot}
}

func leaseGuardDaemon(p paths) *daemon.Daemon {
	return &daemon.Daemon{Name: "lease guard", PIDFile: p.run("lease-guard.pid"), LogFile: p.run("lease-guard.log")}
}

// startLeaseGuard starts the guard unless it is running.
func startLeaseGuard(p paths, node api.NodeID) error {
	d := leaseGuardDaemon(p)
	if runs, err := d.Runs(); runs || err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	d.Args = []string{self, "lease-guard", p.Dir, string(node)}
	return d.Start()
}

// guardLeases runs the guard. Only renewals read the disk, so a failed disk cannot hold up a kill.
func guardLeases(ctx context.Context, p paths, node api.NodeID) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	g := &leases.Guard{
		Book: leaseBook(p, node), Log: slog.Default(),
		Signal: func(id api.ProcessID, sig syscall.Signal) error {
			return containerd.SignalDirectly(p.namespace(), id, sig)
		},
	}
	go g.Cover(ctx, func(ctx context.Context, ids []api.ProcessID) error {
		m, err := openMember(p, g.Log) // each time, because certificates and servers change
		if err != nil {
			return err
		}
		defer m.conn.Close()
		return g.Book.Renew(ctx, pb.NewAgentsClient(m.conn), ids)
	})
	g.Enforce(ctx)
}
