package api

import "strings"

// PartKilled begins the message of a process that keeps running after the kernel has killed a part of it, such as one
// backend of Postgres. The agents of released versions write it too, so it must not change.
const PartKilled = "the kernel killed a part of it for lack of memory"

// Killed returns the part of a running process's message that describes its last kill, or "" if there is none. It is
// text to show. To find out whether there was a kill, use Kills.
func (s *ProcessStatus) Killed() string {
	if s.State != StateRunning || !strings.HasPrefix(s.Message, PartKilled) {
		return ""
	}
	killed, _, _ := strings.Cut(s.Message, "; ") // the rest is about its health
	return killed
}
