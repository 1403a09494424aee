package api

import "errors"

// Reason says why something has happened, in a word that programs can compare. It stands beside a message, whose
// wording may change with any release. A newer rack may have more reasons.
type Reason string

// The reasons of errors, and of what has failed or waits.
const (
	// ReasonBusy is a refusal because another operation has the same data.
	ReasonBusy Reason = "busy"
	// ReasonCancelled means that somebody has stopped it.
	ReasonCancelled Reason = "cancelled"
	// ReasonInterrupted means that the leader changed. It may succeed if it is begun again.
	ReasonInterrupted Reason = "interrupted"
	// ReasonNotReady means that data are in use, but their service has not become ready on them.
	ReasonNotReady Reason = "not_ready"
	// ReasonWentBack means that a database did not become ready on new data, and has those of before again.
	ReasonWentBack Reason = "went_back"
	// ReasonUnsaved means that nothing was restored, because the backup before the restore has failed.
	ReasonUnsaved Reason = "unsaved"
	// ReasonProofFollows is for the untried backup that a restore has made first. The rack tests it after the switch.
	ReasonProofFollows Reason = "proof_follows"
	// ReasonMoving is for the pause of an app whose database moves to or from AWS.
	ReasonMoving Reason = "moving"
	// ReasonNoSuchObject is for a name that nothing has; see Error.Object.
	ReasonNoSuchObject Reason = "no_such_object"
	// ReasonKeyTaken means that another job has the key.
	ReasonKeyTaken Reason = "key_taken"
	// ReasonCannotRun is for a command that a container does not have, or cannot execute.
	ReasonCannotRun Reason = "cannot_run"
	// ReasonCannotConnect means that a node has tried to connect to an address.
	ReasonCannotConnect Reason = "cannot_connect"
	// ReasonTooOld means that the other side does not know this kind of session.
	ReasonTooOld Reason = "too_old"
	// ReasonVolumeMissing is for a volume that has had data, and is not on its node.
	ReasonVolumeMissing Reason = "volume_missing"
	// ReasonNoCopyLeft is for a backup that cannot be read anywhere.
	ReasonNoCopyLeft Reason = "no_copy_left"
	// ReasonTasksGiveWay is for copies that wait for room which tasks are about to leave.
	ReasonTasksGiveWay Reason = "tasks_give_way"
	// ReasonRestarts is for copies that wait for the end of the one before, or of a pause.
	ReasonRestarts Reason = "restarts"
	// ReasonRoomSoon is for copies on a full node that wait for their turn, or for other copies to be measured.
	ReasonRoomSoon Reason = "room_soon"
	// ReasonDiffers is for a resource at AWS whose options are not those of the manifest, and ReasonAWS for any other
	// problem there.
	ReasonDiffers Reason = "differs"
	ReasonAWS     Reason = "aws"
	// Servers that were restored to a time before a switch have the roles of a database wrong. ReasonRolesForgotten is
	// that of a primary, if a copy shows that another may have taken over. ReasonWasPrimary is that of a standby with the
	// data of a primary, and ReasonNewestData that of the one which was the primary last.
	ReasonRolesForgotten Reason = "roles_forgotten"
	ReasonWasPrimary     Reason = "was_primary"
	ReasonNewestData     Reason = "newest_data"
	// ReasonManifestChanged refuses a build with an older version of the manifest that the rack holds.
	ReasonManifestChanged Reason = "manifest_changed"
	// ReasonNoPort is for a source that has no manifest, and does not tell its port.
	ReasonNoPort Reason = "no_port"
	// ReasonRebuilding means that a deployment starts by itself when its images have been built again. Error.Object names
	// the proposal that does both.
	ReasonRebuilding Reason = "rebuilding"
)

// These are the messages, or parts of them, that several packages write for the same reason. They are only for people.
const (
	VolumeMissing    = "has had data, and is missing on this node"
	LeaderChanged    = "the leader of the rack changed meanwhile"
	NoCopyLeft       = "no copy is left"
	ProblemForgotten = "the copies have newer roles, which the servers have forgotten"
	ProblemNewest    = "it has the data of the newest primary, which the servers have forgotten"
	MovingPage       = "A database of this app is being moved. Please try again in a few minutes.\n"
)

// Because gives the error a reason, and returns it.
func (e *Error) Because(r Reason) *Error {
	e.Reason = r
	return e
}

// ReasonOf returns the first reason in the chain of err; "" if there is none.
func ReasonOf(err error) Reason {
	if e := withReason(err); e != nil {
		return e.Reason
	}
	return ""
}

// HasReason reports whether an error has a reason.
func HasReason(err error, r Reason) bool { return ReasonOf(err) == r }

// IsNotFound reports whether an error says that there is no object of a kind with a name.
func IsNotFound(err error, kind, name string) bool {
	return CodeOf(err) == CodeNotFound && ObjectOf(err) == kind+"/"+name
}

// ObjectOf returns the Object of the error that ReasonOf finds.
func ObjectOf(err error) string {
	if e := withReason(err); e != nil {
		return e.Object
	}
	return ""
}

func withReason(err error) *Error {
	for {
		e, ok := errors.AsType[*Error](err)
		if !ok || e.Reason != "" {
			return e
		}
		err = e.Err
	}
}

// ReasonBadField is for a request in JSON with a mistake. The object of the error is its place, such as
// "options.promote".
const ReasonBadField Reason = "bad_field"
