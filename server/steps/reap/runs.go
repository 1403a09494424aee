package reap

import (
	"cmp"
	"slices"
	"time"

	"slipway/api"
)

// The result of a one-off is kept for RunAge after its end, as long as its log. A service keeps RunsPerService of those
// that succeeded, and as many of the others. The newest EndedPerService of each stay, however old they are.
const (
	RunAge         = 7 * 24 * time.Hour
	RunsPerService = 200
)

// runsKey identifies a list of ended one-offs. Those that failed have their own, because people ask for these.
type runsKey struct {
	service   api.ServiceName
	succeeded bool
}

// isOneOff reports whether a user has started the process. The results of hooks and of the tests of backups are in the
// records of the deployment and the backup.
func isOneOff(p *api.Process) bool {
	return p.Kind == api.KindRun && (p.Run == nil || p.Run.Hook == "" && p.Run.Backup == "" && p.Run.Rehearsal == nil)
}

func succeeded(p *api.Process) bool {
	return p.Observed.State == api.StateExited && p.Observed.ExitCode == 0
}

// oldRuns returns the one-offs of a list that are not kept.
func oldRuns(list []*api.Process, now time.Time) (old []api.ProcessID) {
	if len(list) <= EndedPerService {
		return nil
	}
	slices.SortFunc(list, func(a, b *api.Process) int {
		return cmp.Or(endOf(b).Compare(endOf(a)), cmp.Compare(a.ID, b.ID))
	})
	for i, p := range list {
		if i >= RunsPerService || i >= EndedPerService && now.Sub(endOf(p)) >= RunAge {
			old = append(old, p.ID)
		}
	}
	return old
}

// endOf returns when a process has ended. A node reports that, so it may be missing, or from a clock that is behind.
func endOf(p *api.Process) time.Time {
	if p.Observed.Finished.Before(p.Created) {
		return p.Created
	}
	return p.Observed.Finished
}
