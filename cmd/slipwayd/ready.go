package main

import (
	"log/slog"
	"runtime/debug"
	"time"

	sd "github.com/coreos/go-systemd/v22/daemon"
)

// startOver is how long a daemon keeps the heap that only its start needs.
const startOver = 30 * time.Second

// notifyReady tells systemd, if there is one, that the service is ready, so that "systemctl start" returns. A little
// later, it gives the garbage of the start back to the kernel.
func notifyReady(log *slog.Logger) {
	const forget = true // do not pass the socket of systemd on to child processes
	if _, err := sd.SdNotify(forget, sd.SdNotifyReady); err != nil {
		log.Warn("systemd not told that the service is ready", "err", err)
	}
	time.AfterFunc(startOver, debug.FreeOSMemory)
}
