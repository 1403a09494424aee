package api

import (
	"strings"
	"time"
)

// OperationID names an operation. That of a deployment, a backup, a job or a drain is the ID of the deployment, the
// backup, the job or the node. That of a restore, an upgrade, a move or a clone is "O" and ten letters.
type OperationID string

// Operation returns a new ID for an operation.
func (s *IDs) Operation() OperationID { return OperationID(s.letters('O', 'A')) }

// OperationOf returns the ID of the operation that fills a generation with a suffix; see IDs.Suffix.
func OperationOf(suffix string) OperationID { return OperationID("O" + strings.ToUpper(suffix)) }

// OperationKind says what an operation does.
type OperationKind string

// The kinds of operation. A revert takes no time, and one-offs and timers are processes, so lists leave these out.
const (
	OpDeployment OperationKind = "deployment"
	OpBackup     OperationKind = "backup"
	OpRestore    OperationKind = "restore"
	OpRevert     OperationKind = "revert"
	OpMove       OperationKind = "move"
	OpUpgrade    OperationKind = "upgrade"
	OpImport     OperationKind = "import"
	OpPassword   OperationKind = "password"
	OpSwitch     OperationKind = "switch" // to a standby, also in a failover
	OpClone      OperationKind = "clone"
	OpDrain      OperationKind = "drain"
	OpJob        OperationKind = "job"
	OpRun        OperationKind = "run" // a one-off
	OpTimer      OperationKind = "timer"
)

// These kinds concern a whole app, and not one database or volume.
const (
	OpBuild   OperationKind = "build"
	OpStop    OperationKind = "stop"
	OpRename  OperationKind = "rename"
	OpAWSMove OperationKind = "aws-move" // of a database, to or from AWS
)

// OperationKinds returns all kinds of operation.
func OperationKinds() []OperationKind {
	return []OperationKind{
		OpDeployment, OpBackup, OpRestore, OpRevert, OpMove, OpUpgrade, OpPassword, OpSwitch, OpClone, OpDrain, OpJob,
		OpRun, OpTimer, OpImport, OpBuild, OpStop, OpRename, OpAWSMove,
	}
}

// These are parts of operations, which have rules of their own.
const (
	OpCopy OperationKind = "copy" // the start of a copy of a service
	OpHook OperationKind = "hook"
	// OpClaim is a move or an upgrade that is ready, and waits until the users of the data have ended.
	OpClaim OperationKind = "claim"
	// OpPause is the time in which no process may run on volumes, and OpRestart that from the rack's stop of a database
	// until it serves again.
	OpPause   OperationKind = "pause"
	OpRestart OperationKind = "restart"
)

// OperationStatus is the status of an operation.
type OperationStatus string

// The statuses of an operation.
const (
	OperationRunning   OperationStatus = "running"
	OperationWaiting   OperationStatus = "waiting" // WaitsFor says for what
	OperationDone      OperationStatus = "done"
	OperationFailed    OperationStatus = "failed" // Message says why, and what has become of the data
	OperationCancelled OperationStatus = "cancelled"
)

// Ended reports whether the status is final.
func (s OperationStatus) Ended() bool { return s != OperationRunning && s != OperationWaiting }

// Operation describes something that the rack does over time. The rack ends it, whether or not a client waits.
type Operation struct {
	ID OperationID `json:"id"`
	// Kind is "" if the rack remembers only which generation it has filled.
	Kind OperationKind `json:"kind"`
	// App is "" for a drain. For a clone it is the origin, and Object the new app. Otherwise Object is a resource, a
	// service, a release, a job or a node; "" for the whole app.
	App     AppName `json:"app,omitempty"`
	Object  string  `json:"object,omitempty"`
	Summary string  `json:"summary"`

	Status OperationStatus `json:"status"`
	// Doing says what it does now, in Step of Steps. These are left out after its end.
	Doing    string   `json:"doing,omitempty"`
	Step     int      `json:"step,omitempty"`
	Steps    int      `json:"steps,omitempty"`
	WaitsFor *Blocker `json:"waits_for,omitempty"`
	// Message says why it has not succeeded, or what it has left out.
	Message string `json:"message,omitempty"`
	Reason  Reason `json:"reason,omitempty"`

	Author  string    `json:"author,omitempty"`
	Created time.Time `json:"created"`
	Ended   time.Time `json:"ended,omitzero"`

	// Volumes are the records that it changes. Backup is the backup that it makes first, and Deployment the deployment
	// with which a clone ends.
	Volumes    []VolumeID   `json:"volumes,omitempty"`
	Backup     BackupID     `json:"backup,omitempty"`
	Deployment DeploymentID `json:"deployment,omitempty"`
	// Undo is the command that brings back the data from before an import that has added to them.
	Undo string `json:"undo,omitempty"`
	// Record has the details of a rename, or of a move to or from AWS; nil for other kinds.
	Record *AppOperation `json:"record,omitempty"`
}

// Scope returns the app under which to look the operation up again: "" for a rename, whose app changes its name.
func (o *Operation) Scope() AppName {
	if o.Kind == OpRename {
		return ""
	}
	return o.App
}

// Err returns why an operation that has ended did not succeed; nil if it did, or has not ended.
func (o *Operation) Err() error {
	if o.Status != OperationFailed && o.Status != OperationCancelled {
		return nil
	}
	if o.Kind == OpImport && o.Reason == "" { // the same code as for an import in place
		return Errorf(CodeInvalid, "%s", o.Message)
	}
	return Errorf(CodeConflict, "%s", o.Message).Because(o.Reason)
}

// Blocker is what an operation or a process waits for.
type Blocker struct {
	// Kind and ID are those of an operation, or of a one-off, timer or hook. Both are "" for anything else, such as room.
	Kind OperationKind `json:"kind,omitempty"`
	ID   OperationID   `json:"id,omitempty"`
	// Text is a sentence: "deployment D… has not ended".
	Text string `json:"text"`
}

// Course is what the record of a restore, an upgrade or a move has for its operation. It is replaced, never changed.
type Course struct {
	ID OperationID `json:"id,omitzero" since:"13"`
	// Before is the backup of the data that a restore replaces, which is made first. Unsaved says why there is none
	// although one was asked for.
	Before  BackupID `json:"before,omitzero" since:"13"`
	Unsaved string   `json:"unsaved,omitzero" since:"13"`
	// Deferred means that Before has not begun, because another backup has to end first.
	Deferred bool `json:"deferred,omitzero" since:"16"`
	// Automatic means that the rack began the restore, because the node of the data was lost.
	Automatic bool `json:"automatic,omitzero" since:"14"`
	// Retries is how many more times a new leader begins a restore anew, instead of failing it.
	Retries int `json:"retries,omitzero" since:"13"`
	// Ready means that a move or an upgrade waits for its pause. Since Claimed, no new user gets the data.
	Ready   bool      `json:"ready,omitzero" since:"13"`
	Claimed time.Time `json:"claimed,omitzero" since:"13"`
	// Settled is when the service was ready on the new data, or when the rack stopped waiting for that.
	Settled time.Time `json:"settled,omitzero" since:"13"`
	// Reason is that of its failure, if it is one that programs tell apart.
	Reason Reason `json:"reason,omitzero" since:"13"`
}

// CloneRequest asks for a clone of an app.
type CloneRequest struct {
	Origin, Name AppName
	// Team is "" for that of the origin. Expires is when the rack deletes the clone; zero for never.
	Team    TeamName
	Expires time.Time
	// Data fills its databases and volumes before anything starts. With Confined, it can call no other app.
	Data, Confined bool
	// ShareData lets it use the origin's data outside the app, such as a shared database. SendMail lets it use the
	// origin's mail provider.
	ShareData, SendMail bool
}
