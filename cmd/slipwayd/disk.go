package main

import (
	"context"
	"errors"
	"log/slog"
	"syscall"
	"time"

	"slipway/agent"
)

// releaseBallast makes room to start on a full disk. It must come before anything is written to the data directory.
func releaseBallast(p paths, log *slog.Logger) {
	if err := agent.BallastOf(p.data("node")).Release(); err != nil {
		log.Warn("reserved disk space not released", "err", err)
	}
}

// dataLogs are the daemons' log files in the data directory.
func (p paths) dataLogs() []string {
	return []string{p.routerLog(), p.data("containerd.log"), p.data("wireguard.log"), p.data("slipwayd.log")}
}

// daemonLogs are all log files of daemons.
func (p paths) daemonLogs() []string {
	return append(p.dataLogs(), p.run("lease-guard.log"), p.run("stand-in.log"))
}

// whenSpaceAllows repeats a write for as long as the disk is full, or until ctx ends. The rack must keep running
// meanwhile, so that its admin can free space.
func whenSpaceAllows(ctx context.Context, write func() error) error {
	for {
		if err := write(); !errors.Is(err, syscall.ENOSPC) {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(time.Second):
		}
	}
}
