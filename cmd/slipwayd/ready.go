package main

import (
	"log/slog"

	sd "github.com/coreos/go-systemd/v22/daemon"
)

// notifyReady tells systemd, if there is one, that the service is ready, so that "systemctl start" returns. From then
// on, it gives unused heap back to the kernel.
func notifyReady(log *slog.Logger) {
	const forget = true // do not pass the socket of systemd on to child processes
	if _, err := sd.SdNotify(forget, sd.SdNotifyReady); err != nil {
		log.Warn("systemd not told that the service is ready", "err", err)
	}
	keepHeapSmall()
}
