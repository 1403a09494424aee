package autoscale

import (
	"fmt"
	"strings"
	"time"
)

// quiet is how much cpu a copy without work uses at most, in thousandths of a core.
const quiet = 50

// Use is how a service is used that may have no copy.
type Use struct {
	Requests uint64  // those that have arrived at any time, and lookups of its name
	Open     int     // requests and connections that have not ended, also of other processes
	Held     int     // requests that wait for a copy
	CPU      float64 // of all copies, in thousandths of a core
	// Routed is true if requests start a copy.
	Routed bool
	// Known is true if all routers have reported and every copy was measured.
	Known bool
	// Deploys is true while a deployment of the app goes on. It needs the copies.
	Deploys bool
	// Awaited is true while a promotion to another app depends on how long the service has run.
	Awaited bool
}

// Sleep decides whether a service has copies at all, and returns how many and why. The reason is "" if that does not
// change. The last copy stops when nobody has used the service for the time idle. A new leader does not know for how
// long that was the case, so it waits for the whole time again.
func (h *History) Sleep(
	now time.Time, copies int, idle time.Duration, u Use, figures []Metric,
) (count int, reason string) {
	if copies == 0 {
		h.used = time.Time{}
		if u.Held > 0 {
			return 1, "a request waits"
		}
		if u.Awaited {
			return 1, "a promotion waits for the build to run here"
		}
		for _, f := range figures {
			if f.Outside && f.usable() && f.Total > 0 {
				return 1, f.Name + " is " + f.number(f.Total)
			}
		}
		return 0, ""
	}
	used := h.used.IsZero() || !u.Known || u.Deploys || u.Awaited || u.Open > 0 || u.Requests != h.requests ||
		u.CPU > quiet*float64(copies)
	var wakes []string
	if u.Routed {
		wakes = []string{"the next request"}
	}
	for _, f := range figures {
		if f.Outside {
			used = used || !f.usable() || f.Total > 0
			wakes = append(wakes, f.Name+" above 0")
		}
	}
	h.requests = u.Requests
	if used {
		h.used = now
	}
	if now.Sub(h.used) < idle {
		return copies, ""
	}
	return 0, fmt.Sprintf("nobody has used it for %s; this starts a copy: %s", idle, strings.Join(wakes, ", or "))
}
