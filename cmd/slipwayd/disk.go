package main

import (
	"log/slog"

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
