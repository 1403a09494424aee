package state

import (
	"iter"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// The commands that restores, upgrades and moves have in common.
type (
	// ClaimData records that the move or upgrade of a record is ready for its pause. If only users of the data are in its
	// way, no new one starts from then on.
	ClaimData struct {
		App    api.AppName
		Volume api.VolumeID
	}
	// SettleData ends an operation whose data are in use. Late means that their service has not become ready in time.
	// With Back, which says why, a database goes back to the data of before instead; see DataBefore.
	SettleData struct {
		App       api.AppName
		Volume    api.VolumeID
		Operation api.OperationID
		Late      bool
		Back      string `json:",omitzero" since:"13"`
	}
	// CancelOperation ends a backup, a restore, an upgrade, a move or a clone of an app. The data in use do not change.
	CancelOperation struct {
		App       api.AppName
		Operation api.OperationID
	}
)

// Type names of the commands in the log.
func (ClaimData) Type() string       { return "claim_data" }
func (SettleData) Type() string      { return "settle_data" }
func (CancelOperation) Type() string { return "cancel_operation" }

// RestoreID returns the ID of the last restore or upgrade of a record, which must have one.
func RestoreID(r *api.VolumeRecord) api.OperationID { return courseID(r, r.Restore.Course, ".restore") }

// MoveID returns the ID of the last move of a record, which must have one.
func MoveID(r *api.VolumeRecord) api.OperationID { return courseID(r, r.Move.Course, ".move") }

// SwitchID returns the ID of each switch of a database.
func SwitchID(r *api.VolumeRecord) api.OperationID { return courseID(r, nil, ".switch") }

// PasswordID returns the ID of each change of the password of a database.
func PasswordID(r *api.VolumeRecord) api.OperationID { return courseID(r, nil, ".password") }

func courseID(r *api.VolumeRecord, course *api.Course, suffix string) api.OperationID {
	if course != nil {
		return course.ID
	}
	return api.OperationID(r.ID) + api.OperationID(suffix)
}

// newCourse returns the course of an operation that fills the generation with a suffix; nil in an older format.
func (c *change) newCourse(suffix string) *api.Course {
	if c.older().operationsHaveNoCourse() {
		return nil
	}
	return &api.Course{ID: api.OperationOf(suffix)}
}

// amend replaces a course with a changed copy, unless it is nil.
func amend(course **api.Course, edit func(*api.Course)) {
	if *course != nil {
		*course = new(**course)
		edit(*course)
	}
}

// openCourse returns where a record has the course of its change in progress; nil if it has none.
func openCourse(r *api.VolumeRecord) **api.Course {
	switch {
	case r.Moving() && r.Move.Course != nil:
		return &r.Move.Course
	case r.Restoring() && r.Restore.Course != nil:
		return &r.Restore.Course
	}
	return nil
}

// CourseOf returns the course of the change that a record has in progress; zero if there is none.
func CourseOf(r *api.VolumeRecord) api.Course {
	if course := openCourse(r); course != nil {
		return **course
	}
	return api.Course{}
}

// Claiming reports whether a move or an upgrade keeps new users from the data of a record, and has not paused yet.
func Claiming(r *api.VolumeRecord) bool {
	return !CourseOf(r).Claimed.IsZero() && r.Paused() == "" && !r.Isolated()
}

// NoPause returns what must end before the change in progress stops the copies on a record; nil for nothing. A move
// also waits for the tasks that give way on its new node, or its pause would last until they have.
func (v *View) NoPause(r *api.VolumeRecord) *api.Blocker {
	if b := v.Blocker(ChangeOf(r), r); b != nil || !r.Moving() || r.Move.Switch || v.older().dataReservesNoRoom() {
		return b
	}
	ask, _ := v.need(r)
	if n, ok := v.Node(r.Move.Into.Node); ok && !ask.Fits(v.FreeOn(n)) && ask.Fits(v.RoomOn(n)) &&
		v.Refusal(r, n, 0) == "" {
		return &api.Blocker{Text: "tasks give way on node " + n.Name}
	}
	return nil
}

// ClaimDue reports whether ClaimData would change a record.
func (v *View) ClaimDue(r *api.VolumeRecord) bool {
	course := CourseOf(r)
	if course.ID == "" || ChangeOf(r) == api.OpRestore || !course.Claimed.IsZero() {
		return false
	}
	b := v.NoPause(r)
	return b != nil && (!course.Ready || v.claims(r, b))
}

// claims reports whether an operation keeps new users from the data of a record while it waits for a blocker. That is
// worth it if the present users end by themselves. A drain does not count on that for a one-off, because nobody may be
// watching either of them.
func (v *View) claims(r *api.VolumeRecord, b *api.Blocker) bool {
	if r.Moving() && r.Move.Drain && !v.older().drainsClaimBesideOneOffs() {
		if oneOff, _ := v.user(r, api.OpRun); oneOff != "" {
			return false
		}
	}
	return IsUser(b.Kind)
}

func (cmd ClaimData) apply(c *change) *api.Error {
	r, err := c.volume(cmd.App, cmd.Volume)
	if err != nil || !c.ClaimDue(&r) {
		return err
	}
	b := c.NoPause(&r)
	amend(openCourse(&r), func(course *api.Course) {
		course.Ready = true
		if c.claims(&r, b) {
			course.Claimed = c.at
		}
	})
	c.saveVolume(r)
	c.event(string(ChangeOf(&r))+".waiting", r.App, r.Name(), b.Text)
	return nil
}

// Unsettled returns the restore, upgrade or move of a record whose data are in use, while it waits for their service,
// and since when it does; "" for none.
func Unsettled(r *api.VolumeRecord) (api.OperationID, time.Time) {
	waits := func(course *api.Course) bool { return course != nil && course.Settled.IsZero() }
	switch {
	case r.Restore != nil && r.Restore.Status == api.RestoreDone && waits(r.Restore.Course):
		return r.Restore.Course.ID, r.Restore.Ended
	case r.Move != nil && r.Move.Status == api.MoveDone && waits(r.Move.Course):
		return r.Move.Course.ID, r.Move.Ended
	}
	return "", time.Time{}
}

// UnsettledVolumes iterates over the records with an Unsettled operation.
func (v *View) UnsettledVolumes() iter.Seq[*api.VolumeRecord] {
	return table.Joined(v.unsettled, "", v.volumes)
}

func (cmd SettleData) apply(c *change) *api.Error {
	r, err := c.volume(cmd.App, cmd.Volume)
	if err != nil {
		return err
	}
	if id, _ := Unsettled(&r); id == "" || id != cmd.Operation {
		return hasEnded(cmd.Operation)
	}
	restore := r.Restore != nil && RestoreID(&r) == cmd.Operation
	if cmd.Back != "" && restore {
		return c.goBack(&r, cmd.Back)
	}
	settle := func(course *api.Course) {
		course.Settled = c.at
		if cmd.Late {
			course.Reason = api.ReasonNotReady
		}
	}
	if restore {
		amend(&r.Restore.Course, settle)
		c.noteMissingBaseBackup(&r)
		c.announceSettled(&r, cmd.Late)
	} else {
		amend(&r.Move.Course, settle)
	}
	c.saveVolume(r)
	return nil
}

func hasEnded(id api.OperationID) *api.Error {
	return api.Errorf(api.CodeConflict, "operation %s has ended already; see: slipway apps operations --all", id)
}

func (cmd CancelOperation) apply(c *change) *api.Error {
	why := "cancelled by " + c.actor
	if clone, ok := c.Clone(cmd.Operation); ok && clone.Origin == cmd.App {
		return EndClone{Clone: clone.ID, Failure: why, Reason: api.ReasonCancelled}.apply(c)
	}
	if a, op, err := c.appOperation(cmd.App, cmd.Operation); err == nil {
		return c.cancelAppOperation(a.Name, op, why)
	}
	if c.cancelBackup(cmd.App, api.BackupID(cmd.Operation), why) {
		return nil
	}
	for _, known := range c.Volumes(cmd.App) {
		r, _ := c.volume(cmd.App, known.ID) // it exists
		switch {
		case r.Moving() && MoveID(&r) == cmd.Operation && r.Switching():
			return tooLate(cmd.Operation, "its standby takes over already")
		case r.Moving() && MoveID(&r) == cmd.Operation:
			amend(&r.Move.Course, because(api.ReasonCancelled))
			c.failMove(&r, why)
			return nil
		case !r.Restoring() || RestoreID(&r) != cmd.Operation:
		case r.Paused() != "":
			return tooLate(cmd.Operation, "the path is being put into its place")
		default:
			amend(&r.Restore.Course, because(api.ReasonCancelled))
			c.failRestore(&r, why)
			return nil
		}
	}
	return api.Errorf(api.CodeConflict,
		"operation %s has ended, or its data is already in use; see: slipway apps operations --all -a %s", cmd.Operation, cmd.App)
}

// endChangesOf ends the restores, upgrades and moves of an app that is being deleted. So it comes back with the data
// that it had.
func (c *change) endChangesOf(app api.AppName) {
	if c.older().operationsHaveNoCourse() {
		return
	}
	const why = "the app was deleted"
	for _, known := range c.Volumes(app) {
		switch r, _ := c.volume(app, known.ID); { // it exists
		case r.Moving() && !r.Switching():
			amend(&r.Move.Course, because(api.ReasonCancelled))
			c.failMove(&r, why)
		case r.Restoring() && r.Paused() == "":
			amend(&r.Restore.Course, because(api.ReasonCancelled))
			c.failRestore(&r, why)
		}
	}
}

func because(reason api.Reason) func(*api.Course) {
	return func(course *api.Course) { course.Reason = reason }
}

func tooLate(id api.OperationID, why string) *api.Error {
	return api.Errorf(api.CodeConflict, "operation %s cannot be cancelled any more: %s; it ends in a moment", id, why)
}

// cancelBackup ends a backup, or all parts of one of the whole app. A dump that is complete stays, without its proof.
// It reports whether there was any.
func (c *change) cancelBackup(app api.AppName, id api.BackupID, why string) (found bool) {
	is := func(own api.BackupID, set *api.BackupSet) bool { return own == id || set != nil && set.ID == id }
	for _, known := range slices.Collect(c.BackupsOpen()) {
		if b := *known; b.App == app && is(b.ID, b.Set) {
			b.Status, b.Message, b.Reason, b.Ended = api.BackupFailed, why, api.ReasonCancelled, c.at
			if b.Digest != "" {
				b.Status, b.Message = api.BackupUntried, "its proof was "+why
			}
			found = c.putBackup(b) == nil || found
		}
	}
	for _, r := range c.Volumes(app) {
		if open := r.BackingUp(); open != nil && is(open.ID, open.Set) {
			b := *open
			b.Status, b.Message, b.Reason, b.Ended = api.BackupFailed, why, api.ReasonCancelled, c.at
			found = EndVolumeBackup{App: app, Volume: r.ID, Backup: b}.apply(c) == nil || found
		}
	}
	return found
}
