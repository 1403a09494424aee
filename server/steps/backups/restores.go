package backups

import (
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// overdueMax is how far the backups may have fallen behind their schedule when a node is lost. Users agree to lose the
// writes since the last scheduled backup. If a restore would lose much more, a person must decide.
const overdueMax = time.Hour

// restoreRetryDelay is the time between a failed restore and the next automatic one.
const restoreRetryDelay = 5 * time.Minute

// AutoRestore says what the rack does by itself when it loses the node of a volume.
type AutoRestore struct {
	// After is how long it waits for the node; 0 if the manifest does not ask for automatic restores.
	After time.Duration
	// Backup is what it restores. If it is "", WhyNot explains why the rack cannot do as the manifest asks.
	Backup api.BackupID
	WhyNot string
}

// Restores starts the automatic restores that are due, and cancels those whose node has returned. A lost volume
// that was never used is given up instead.
func Restores(v *state.View, ch state.Changes, in steps.Input) (cmds []state.Command, wake time.Time) {
	for r := range v.Restores() {
		if state.CourseOf(r).Automatic && v.LossOf(r) == nil {
			cmds = append(cmds, state.CancelOperation{App: r.App, Operation: state.RestoreID(r)})
		}
	}
	ch.All = ch.All || len(ch.Nodes) > 0
	for _, a := range steps.Apps(v, ch) {
		for _, r := range v.Volumes(a.Name) {
			if !a.Deleting && needsNoRestore(v, r) {
				cmds = append(cmds, state.GiveUpVolume{App: r.App, Volume: r.ID, Suffix: in.IDs.Suffix()})
				continue
			}
			if a.Deleting || !v.NodeLost(r) || state.ChangeOf(r) != "" {
				continue
			}
			lost := in.Past(v.LossOf(r).Since)
			plan := PlanRestore(v, r, lost)
			due := in.Since(lost).Add(plan.After) // after a power cut, the node gets the whole time to boot
			if failed := failedSince(r, lost); failed != nil {
				due = steps.Later(due, in.Past(failed.Ended).Add(restoreRetryDelay))
			}
			switch {
			case plan.Backup == "":
			case in.Now.Before(due):
				wake = steps.Sooner(wake, due)
			default:
				cmds = append(cmds, beginRestore(r, plan.Backup, in.IDs.Suffix()))
			}
		}
	}
	return cmds, wake
}

// needsNoRestore reports whether a stateless service waits for a lost volume that it does not use, and could run
// without it.
func needsNoRestore(v *state.View, r *api.VolumeRecord) bool {
	if v.LossOf(r) == nil || !v.Dispensable(r) {
		return false
	}
	spec, ok := v.SpecAt(r.Key())
	return ok && (!v.NodeLost(r) || hasOtherNode(v, r, spec))
}

func beginRestore(r *api.VolumeRecord, backup api.BackupID, suffix string) state.Command {
	cmd := state.BeginOwnedRestore{Automatic: true}
	if r.Resource == "" {
		cmd.Files = &state.BeginFileRestore{App: r.App, From: r.App, Volume: r.ID, Backup: backup, Suffix: suffix}
	} else {
		cmd.Database = &state.BeginRestore{Key: r.Key(), Backup: backup, Suffix: suffix}
	}
	return cmd
}

// PlanRestore returns what the rack does if it loses the node of a record at a given time.
func PlanRestore(v *state.View, r *api.VolumeRecord, lost time.Time) AutoRestore {
	spec, ok := v.SpecAt(r.Key())
	if !ok || spec.RestoreAfter == 0 {
		return AutoRestore{}
	}
	plan := AutoRestore{After: spec.RestoreAfter}
	failed := failedSince(r, lost)
	backup, asOf := newestOfPresentData(v, r)
	switch {
	case failed != nil && failed.Course != nil && failed.Course.Reason == api.ReasonCancelled:
		plan.WhyNot = "its restore was cancelled"
	case v.Unwanted(r):
		plan.WhyNot = "no copy of it should run"
	case backup == "":
		plan.WhyNot = "there is no consistent backup of its present data"
	case lost.Sub(NextTurn(r.Key(), spec.BackupSchedule, asOf)) > overdueMax:
		plan.WhyNot = "its backups are more than an hour behind their schedule"
	case !hasOtherNode(v, r, spec):
		plan.WhyNot = "no other node can run it"
	default:
		plan.Backup = backup
	}
	return plan
}

// failedSince returns the last restore of a record if it has failed after a given time.
func failedSince(r *api.VolumeRecord, since time.Time) *api.Restore {
	if last := r.Restore; last != nil && last.Status == api.RestoreFailed && last.Ended.After(since) {
		return last
	}
	return nil
}

// newestOfPresentData returns the newest consistent backup of the generation in use, and when the data matched it. An
// earlier backup would bring back what a user has replaced on purpose, unless it is the one that the user restored.
func newestOfPresentData(v *state.View, r *api.VolumeRecord) (id api.BackupID, asOf time.Time) {
	origin := &r.Current
	if before := r.Replaced(); before != nil && before.Moved {
		origin = before
	}
	consider := func(backup api.BackupID, at time.Time) {
		if backup == origin.Backup { // Since may be that of a revert, long after the restore
			at = origin.Created
		} else if at.Before(origin.Since) {
			return
		}
		if id == "" {
			id, asOf = backup, at
		}
	}
	for i := range r.Backups {
		if b := &r.Backups[i]; b.Status.Kept() && !b.Torn && b.Before == "" {
			consider(b.ID, b.Created)
		}
	}
	for _, b := range v.Backups(r.App, r.Service) {
		if b.Status.Kept() && !b.Misdated && b.Before == "" {
			consider(b.ID, b.Created)
		}
	}
	return id, asOf
}

func hasOtherNode(v *state.View, r *api.VolumeRecord, spec *api.ServiceSpec) bool {
	for n := range v.Nodes() {
		if n.ID != r.Current.Node && n.Eligible() && spec.Suits(n) {
			return true
		}
	}
	return false
}
