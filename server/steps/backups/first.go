package backups

import (
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// New data does not wait for the night. Its first backup starts a few minutes after the data, when its app is quiet.
const (
	// firstDelay gives a new app the time to create its tables and files.
	firstDelay = 5 * time.Minute
	// quietTime must pass after a deployment, because another command often follows. Deployments postpone the first
	// backup by postponeMax at most.
	quietTime   = time.Minute
	postponeMax = time.Hour
	// firstMax is how many first backups run in the rack at a time. The others try again after firstRetry.
	firstMax   = 2
	firstRetry = 15 * time.Second
)

// firstDue returns when data that has existed since a time, and has no backup, gets its first one.
func firstDue(v *state.View, k api.ServiceKey, schedule string, since, now time.Time) time.Time {
	scheduled := dueAfter(k, schedule, since, now)
	a, ok := v.App(k.App)
	if !ok || a.Trial { // it is thrown away soon
		return scheduled
	}
	due := since.Add(firstDelay)
	if d, ok := v.Deployment(a.Deployment); ok && d.Status.Ended() {
		due = steps.Later(due, d.Ended.Add(quietTime))
	} else if ok {
		due = since.Add(postponeMax) // its end is a change
	}
	due = steps.Sooner(due, since.Add(postponeMax))
	if !now.Before(due) && isReplacingData(v, a) {
		due = now.Add(quietTime)
	}
	return steps.Sooner(due, scheduled)
}

// isReplacingData reports whether an operation fills, moves or renames the data of an app.
func isReplacingData(v *state.View, a *api.App) bool {
	return v.AppRefusal(api.OpDeployment, a.Name) != nil ||
		slices.ContainsFunc(v.Volumes(a.Name), func(r *api.VolumeRecord) bool { return state.ChangeOf(r) != "" })
}

// firstLimit counts the first backups in a pass, so that a rack with much new data does not start them all at once.
type firstLimit struct {
	v       *state.View
	counted bool
	running int
}

// admit reports whether another first backup may start, and counts it if so.
func (l *firstLimit) admit() bool {
	if !l.counted {
		l.counted, l.running = true, len(FirstRunning(l.v))
	}
	if l.running >= firstMax {
		return false
	}
	l.running++
	return true
}

// FirstRunning returns the app of each first backup that the rack has started by itself, and that has not ended.
func FirstRunning(v *state.View) (apps []api.AppName) {
	for b := range v.BackupsOpen() {
		if b.Author == "rack" && b.Set == nil && len(v.Backups(b.App, b.Resource.Service())) == 1 {
			apps = append(apps, b.App)
		}
	}
	for r := range v.BusyVolumes() {
		b := r.BackingUp()
		if b != nil && b.Author == "rack" && b.Set == nil && b.Deployment == "" && len(r.Backups) == 1 {
			apps = append(apps, r.App)
		}
	}
	return apps
}
