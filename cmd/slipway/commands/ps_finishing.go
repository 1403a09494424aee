package commands

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

func isFinishing(p api.ProcessInfo) bool { return !p.FinishBy.IsZero() }

// sayFinishing says in one line which old copies are still finishing their work, if any are. beforeHook means that the
// hook after a promotion waits for them.
func (s CLI) sayFinishing(processes []api.ProcessInfo, beforeHook bool) {
	var services []string
	var last time.Time
	for _, p := range processes {
		if isFinishing(p) {
			services = append(services, shell.OneLine(string(p.Service)))
			last = slices.MaxFunc([]time.Time{last, p.FinishBy}, time.Time.Compare)
		}
	}
	if len(services) == 0 {
		return
	}
	subject, verb := "1 old copy", "is"
	if len(services) > 1 {
		subject, verb = fmt.Sprintf("%d old copies", len(services)), "are"
	}
	slices.Sort(services)
	then := ""
	if beforeHook {
		then = fmt.Sprintf(", and then the %s hook runs", api.HookAfter)
	}
	s.Say("%s of %s %s finishing in the background, for up to %s%s; see: slipway ps -a %s", subject,
		strings.Join(slices.Compact(services), " and "), verb,
		shell.FormatDuration(max(time.Second, last.Sub(s.Now()).Round(time.Second))), then, processes[0].App)
}
