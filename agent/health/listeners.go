package health

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"slipway/internal/isolation"
)

// Listeners returns the ports on which others can reach the network namespace of a process.
func Listeners(pid int) (ports []isolation.Port, err error) {
	for _, table := range []string{"tcp", "tcp6", "udp", "udp6"} {
		udp, waiting := strings.HasPrefix(table, "udp"), "0A" // LISTEN
		if udp {
			waiting = "07" // CLOSE, which means that it is not connected
		}
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/%s", pid, table))
		if errors.Is(err, fs.ErrNotExist) && strings.HasSuffix(table, "6") { // the kernel has no IPv6
			continue
		} else if err != nil {
			return nil, fmt.Errorf("sockets of process %d: %w", pid, err)
		}
		for line := range strings.Lines(string(text)) {
			fields := strings.Fields(line)
			if len(fields) < 4 || fields[3] != waiting {
				continue
			}
			ip, number, ok := endpoint(fields[1])
			port := isolation.Port{Number: number, UDP: udp}
			if ok && !ip.IsLoopback() && !slices.Contains(ports, port) {
				ports = append(ports, port)
			}
		}
	}
	return ports, nil
}
