package api

import (
	"strings"

	"slipway/api/pattern"
)

// probedPort matches the port in the target of a probe.
var probedPort = pattern.New(`:([0-9]+)(?:/|$)`)

// PortHint says what to change if a process listens on another port than the one that is checked, or only inside of its
// container: the most common reasons for a process that runs and does not answer.
func (f *Failure) PortHint() string {
	if f == nil || f.Probe == nil || len(f.Sockets) == 0 {
		return ""
	}
	match := probedPort.FindStringSubmatch(f.Probe.Target)
	if match == nil {
		return ""
	}
	port := match[1]
	for _, socket := range f.Sockets {
		switch {
		case !strings.HasSuffix(socket, ":"+port):
		case strings.Contains(socket, " 127.") || strings.Contains(socket, "[::1]"):
			return "The process listens on " + socket + ", which only its own container reaches. Let it listen on 0.0.0.0."
		default:
			return ""
		}
	}
	return "The manifest says port " + port + ", and the process listens elsewhere. Change one of them."
}
