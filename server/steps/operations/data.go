package operations

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// ofRestore describes a restore, an upgrade or an import, given the records that it fills.
func ofRestore(v *state.View, parts []*api.VolumeRecord) api.Operation {
	r := parts[0]
	last, course := r.Restore, courseOf(r.Restore.Course)
	op := api.Operation{
		ID: state.RestoreID(r), Kind: api.OpRestore, App: r.App, Object: r.Name(), Author: last.Author,
		Created: last.Into.Created, Summary: fmt.Sprintf("restore %s into %s", last.Source(), r.Name()),
	}
	switch {
	case last.Patch() != nil:
		op.Kind, op.Summary = api.OpUpgrade, fmt.Sprintf("patch %s with the newest image of %s", r.Name(), last.Upgrade.From)
	case last.Upgrade != nil:
		op.Kind, op.Summary = api.OpUpgrade, fmt.Sprintf("upgrade %s to %s", r.Name(), last.Upgrade.To.Image)
	case last.Import != nil:
		op.Kind, op.Summary = api.OpImport, importSummary(r)
	case last.Set != "" && last.Course != nil:
		op.Object, op.Summary = "", fmt.Sprintf("restore backup %s into all data", last.Set)
	case last.Files != nil && last.Files.Path != "":
		op.Summary = fmt.Sprintf("restore %q of %s into %s", last.Files.Path, last.Source(), r.Name())
	}
	for _, part := range parts {
		op.Volumes = append(op.Volumes, part.ID)
	}
	saved, problem := v.Saved(r)
	if saved == api.BackupRunning || saved.Kept() {
		op.Backup, problem = course.Before, ""
	}
	if why := cmp.Or(course.Unsaved, problem); why != "" {
		op.Message = "the data that it replaces was not backed up: " + why
	}
	switch last.Status {
	case api.RestoreFailed:
		return failedRestore(op, parts)
	case api.RestoreDone:
		op.Message = cmp.Or(last.Message, op.Message)
		return settling(v, op, parts, func(r *api.VolumeRecord) (*api.Course, time.Time) {
			return r.Restore.Course, r.Restore.Ended
		})
	}
	if last.Patch() != nil {
		return patching(v, op, r, saved)
	}
	if last.Upgrade != nil {
		return upgrading(v, op, r)
	}
	if last.Import != nil {
		return importing(v, op, r)
	}
	return restoring(v, op, parts, saved)
}

func courseOf(c *api.Course) api.Course {
	if c == nil {
		return api.Course{}
	}
	return *c
}

// failedRestore tells of the part that has failed first, if that has a reason.
func failedRestore(op api.Operation, parts []*api.VolumeRecord) api.Operation {
	r := parts[max(0, slices.IndexFunc(parts,
		func(r *api.VolumeRecord) bool { return courseOf(r.Restore.Course).Reason != "" }))]
	_, err := r.AwaitRestore(r.Restore.Into.Number, false, time.Time{})
	if courseOf(r.Restore.Course).Reason == api.ReasonUnsaved {
		err = errors.New(r.Restore.Message)
	} else if op.Object == "" {
		err = fmt.Errorf("%s was not restored: %s; no data of %s has changed", r.Name(), r.Restore.Message, r.App)
	}
	return ended(op, r.Restore.Ended, false, err.Error(), courseOf(r.Restore.Course).Reason)
}

// dataSteps is how many steps a restore, an upgrade and a move have. The last is the start of the service.
const dataSteps = 4

func restoring(v *state.View, op api.Operation, parts []*api.VolumeRecord, saved api.BackupStatus) api.Operation {
	op.Steps = dataSteps
	if saved == api.BackupRunning {
		op.Step, op.Doing = 1, "backing up the data that it replaces"
		if other := v.BackupsRunning(op.App); state.CourseOf(parts[0]).Deferred && len(other) > 0 {
			return going(op, &api.Blocker{
				Kind: api.OpBackup, ID: api.OperationID(other[0]), Text: fmt.Sprintf("backup %s has not ended", other[0]),
			})
		}
		return going(op, nil)
	}
	op.Step, op.Doing = 2, "loading the backup"
	for _, r := range parts {
		if files := r.Restore.Files; files != nil && files.Path != "" && !files.Started.IsZero() && r.Paused() == "" {
			return going(op, v.NoPause(r))
		}
		if b := noRoom(v, r); b != nil {
			return going(op, b)
		}
	}
	if slices.ContainsFunc(parts, func(r *api.VolumeRecord) bool { return !r.Restore.Filled }) {
		return going(op, nil)
	}
	op.Step, op.Doing = 3, "switching to the restored data"
	return going(op, v.NoSwitch(parts[0]))
}

// NoNode returns why the restore or upgrade of a record has no node yet; "" if it has one, or needs none now.
func NoNode(v *state.View, r *api.VolumeRecord) string {
	if r.RestoringFiles() && r.Restore.Files.Started.IsZero() {
		_, whyNot := v.RestoreNode(r)
		return whyNot
	}
	if r.Restoring() {
		if p, ok := v.Process(r.Restore.Process); ok && p.Live() {
			return p.Waiting
		}
	}
	return ""
}

func noRoom(v *state.View, r *api.VolumeRecord) *api.Blocker {
	why := NoNode(v, r)
	switch {
	case why == "":
		return nil
	case r.Resource != "":
		return waitsFor(fmt.Sprintf("no node has room for a second %s: %s", r.Name(), why))
	}
	return waitsFor(fmt.Sprintf("no node has room for %s: %s", r.Name(), why))
}

func upgrading(v *state.View, op api.Operation, r *api.VolumeRecord) api.Operation {
	op.Steps = dataSteps
	switch {
	case r.Isolated():
		op.Step, op.Doing = 3, "copying the data; the database accepts no connections"
		return going(op, nil)
	case state.CourseOf(r).Ready:
		op.Step, op.Doing = 2, "stopping the database"
		return going(op, v.NoPause(r))
	}
	op.Step, op.Doing = 1, "checking the new version"
	return going(op, noRoom(v, r))
}

// ofMove describes the last move of a record.
func ofMove(v *state.View, r *api.VolumeRecord) api.Operation {
	m := r.Move
	op := api.Operation{
		ID: state.MoveID(r), Kind: api.OpMove, App: r.App, Object: r.Name(), Author: m.Author, Created: m.Into.Created,
		Summary: fmt.Sprintf("move %s to node %s", r.Name(), m.Into.NodeName), Volumes: []api.VolumeID{r.ID},
	}
	var b *api.Blocker
	switch {
	case m.Status == api.MoveFailed:
		_, err := r.AwaitMove(m.Into.Number, false, time.Time{})
		return ended(op, m.Ended, false, err.Error(), courseOf(m.Course).Reason)
	case m.Status == api.MoveDone:
		return settling(v, op, []*api.VolumeRecord{r}, func(*api.VolumeRecord) (*api.Course, time.Time) {
			return m.Course, m.Ended
		})
	case m.Status == api.MovePaused, r.Switching():
		op.Step, op.Doing = 3, "copying the rest; the service is stopped"
	case m.Status == api.MoveRequested:
		op.Step, op.Doing = 1, "waiting for its turn"
	case m.Switch && len(v.HooksOn(r)) > 0:
		hook := v.HooksOn(r)[0].ID
		op.Step, op.Doing = 2, "switching to a standby"
		b = &api.Blocker{Kind: api.OpHook, ID: api.OperationID(hook), Text: fmt.Sprintf("hook %s has not ended", hook)}
	case state.CourseOf(r).Ready && !m.Switch:
		op.Step, op.Doing, b = 2, "stopping the service", v.NoPause(r)
	default:
		op.Step, op.Doing = 1, "copying while the service runs"
	}
	op.Steps = dataSteps
	return going(op, b)
}

// settling completes an operation whose data are in use. of returns its course in a record, and when it switched.
func settling(
	v *state.View, op api.Operation, parts []*api.VolumeRecord, of func(*api.VolumeRecord) (*api.Course, time.Time),
) api.Operation {
	var at time.Time
	for _, r := range parts {
		course, switched := of(r)
		switch {
		case course == nil:
			at = switched
		case op.Kind == api.OpImport && awaitsBaseBackup(v, r):
			op.Step, op.Steps, op.Doing = dataSteps, dataSteps, "making a base backup"
			return going(op, waitsFor(r.Name()+" is serving the imported data, and its base backup is being made"))
		case course.Settled.IsZero():
			op.Step, op.Steps, op.Doing = dataSteps, dataSteps, "starting "+r.Name()
			return going(op, heldRestart(v, r.Key()))
		case course.Reason == api.ReasonNotReady:
			_, err := r.AwaitStart(false, api.StartMax)
			return ended(op, course.Settled, false, err.Error(), course.Reason)
		case course.Settled.After(at):
			at = course.Settled
		}
	}
	return ended(op, at, true, op.Message, "")
}

// heldService returns why the scheduler starts no copy of a service; nil if nothing is in the way.
func heldService(v *state.View, k api.ServiceKey) *api.Blocker {
	if s, ok := v.Service(k); ok && s.Waiting != "" {
		return waitsFor(fmt.Sprintf("%s: %s", k.Service, s.Waiting))
	}
	return nil
}

// heldRestart is heldService for a service that restarts on other data. Waiting for the old copy to stop is a normal
// part of that, unless the copy's node does not answer.
func heldRestart(v *state.View, k api.ServiceKey) *api.Blocker {
	if s, ok := v.Service(k); !ok || s.Reason != api.ReasonRestarts {
		return heldService(v, k)
	}
	for p := range v.LiveOf(k) {
		if n, ok := v.Node(p.Node); ok && n.Status != api.NodeReady {
			return heldService(v, k)
		}
	}
	return nil
}

// ofPassword describes the last change of the password of a database.
func ofPassword(r *api.VolumeRecord) api.Operation {
	p := r.Password
	op := api.Operation{
		ID: state.PasswordID(r), Kind: api.OpPassword, App: r.App, Object: r.Name(), Created: p.Began,
		Summary: "change the password of " + r.Name(), Volumes: []api.VolumeID{r.ID},
	}
	switch p.Phase {
	case api.PasswordAdding:
		op.Step, op.Doing = 1, "adding the new password"
	case api.PasswordRolling:
		op.Step, op.Doing = 2, "restarting what has the old password"
	case api.PasswordEnding:
		op.Step, op.Doing = 3, "removing the old password"
	default:
		return ended(op, p.Since, p.Phase == api.PasswordDone, p.Message, "")
	}
	op.Steps = 3
	return going(op, waitsFor(p.Message))
}

// ofSwitch describes the switch of a database to a standby. One that has ended has no time, so only Find returns it.
func ofSwitch(v *state.View, r *api.VolumeRecord) api.Operation {
	op := api.Operation{
		ID: state.SwitchID(r), Kind: api.OpSwitch, App: r.App, Object: r.Name(), Author: "rack",
		Summary: fmt.Sprintf("switch %s to a standby", r.Name()), Volumes: []api.VolumeID{r.ID},
	}
	s := r.Replication.Switch
	if s == nil {
		return ended(op, time.Time{}, true, "no switch is in progress; the primary is on node "+r.Current.NodeName, "")
	}
	op.Created, op.Doing = s.Since, s.Reason
	if s.To == 0 && !s.Forced {
		return going(op, waitsFor(v.NoFailover(r)))
	}
	return going(op, nil)
}

// InProgress describes the restore, upgrade or move of a record, until its data are in use.
func InProgress(v *state.View, r *api.VolumeRecord) (op api.Operation, ok bool) {
	switch {
	case r.Moving():
		return ofMove(v, r), true
	case r.Restoring():
		return ofRestore(v, v.PartsOf(r.App, state.RestoreID(r))), true
	}
	return op, false
}

// Awaited returns what the operation that is InProgress waits for; nil for nothing.
func Awaited(v *state.View, r *api.VolumeRecord) *api.Blocker {
	op, _ := InProgress(v, r)
	return op.WaitsFor
}

// replaced describes a restore, upgrade or move of an app whose place in its record a later one has taken. Only its
// generation is left, which does not say which of the three it was.
func replaced(v *state.View, app api.AppName, id api.OperationID) (api.Operation, bool) {
	for _, r := range v.Volumes(app) {
		for _, g := range r.All() {
			if _, suffix, _ := strings.Cut(g.Directory, "@"); suffix == "" || api.OperationOf(suffix) != id {
				continue
			}
			op := api.Operation{
				ID: id, App: app, Object: r.Name(), Created: g.Created, Volumes: []api.VolumeID{r.ID},
				Summary: fmt.Sprintf("fill generation %d of %s", g.Number, r.Name()),
			}
			if g.Unfinished {
				return ended(op, g.Until, false, "it has failed; see why: slipway events -a "+string(app), ""), true
			}
			return ended(op, g.Since, true, "another operation has followed it", ""), !g.Since.IsZero()
		}
	}
	return api.Operation{}, false
}
