package api

import "time"

// AppOperation records a rename, or the move of a database to or from AWS. Both stop the whole app, so an app has at
// most one in progress.
type AppOperation struct {
	ID      OperationID   `json:"id,omitzero" since:"14"`
	Kind    OperationKind `json:"kind,omitzero" since:"14"`
	Author  string        `json:"author,omitzero" since:"14"`
	Created time.Time     `json:"created,omitzero" since:"14"`
	// Resource is the database that moves. To is its destination, "aws" or "rack", or else the app's new name.
	Resource ResourceName `json:"resource,omitzero" since:"14"`
	To       string       `json:"to,omitzero" since:"14"`
	// ByClient marks the stored record of a move that a CLI before version 0.5 drove step by step.
	ByClient bool `json:"by_client,omitzero" since:"14"`
	// Epoch is the rack's epoch when the move began. A rack that was restored since then must not continue the move.
	Epoch string `json:"epoch,omitzero" since:"14"`

	Stage AppStage `json:"stage,omitzero" since:"14"`
	// Requested means that the stage's work has been started, and the rack waits for the result.
	Requested bool `json:"requested,omitzero" since:"14"`
	// Exclusive means that the operation has the app to itself, so other operations are refused.
	Exclusive bool `json:"exclusive,omitzero" since:"14"`
	// Stopped is when the operation began to stop the app; zero if it has not, or if the app was not running.
	Stopped time.Time `json:"stopped,omitzero" since:"14"`
	// Tables and Rows are what a move has counted in both databases. Kept names the old database.
	Tables int          `json:"tables,omitzero" since:"14"`
	Rows   int          `json:"rows,omitzero" since:"14"`
	Kept   ResourceName `json:"kept,omitzero" since:"14"`

	// Failure says why the operation was given up. The rack then undoes it, and Stage stays where it failed.
	Failure string    `json:"failure,omitzero" since:"14"`
	Reason  Reason    `json:"reason,omitzero" since:"14"`
	Ended   time.Time `json:"ended,omitzero" since:"14"`
}

// AppStage says how far an AppOperation has come.
type AppStage string

// The stages, in order. A rename neither copies nor compares.
const (
	AppPreparing AppStage = "preparing" // the app still runs
	AppStopping  AppStage = "stopping"
	AppCopying   AppStage = "copying"
	AppComparing AppStage = "comparing"
	AppStarting  AppStage = "starting" // with the new name or database; too late to cancel
)

// Stages returns the stages of the operation, in order.
func (o *AppOperation) Stages() []AppStage {
	if o.Kind == OpRename {
		return []AppStage{AppPreparing, AppStopping, AppStarting}
	}
	return []AppStage{AppPreparing, AppStopping, AppCopying, AppComparing, AppStarting}
}

// AppOperations are an app's latest renames and moves to or from AWS, newest first.
type AppOperations []AppOperation

// All returns the operations. The receiver may be nil.
func (l *AppOperations) All() []AppOperation {
	if l == nil {
		return nil
	}
	return *l
}

// Open returns the operation in progress; nil for none. The receiver may be nil.
func (l *AppOperations) Open() *AppOperation {
	if all := l.All(); len(all) > 0 && all[0].Ended.IsZero() {
		return &all[0]
	}
	return nil
}

// FinalBackup is the last backup before data goes out of use. A stop makes it after the app's services have ended, and
// before its databases do. A deployment that detaches data makes it first.
type FinalBackup struct {
	// Began is zero until the services have ended.
	Began time.Time `json:"began,omitzero" since:"14"`
	Done  bool      `json:"done,omitzero" since:"14"`
	// Problem says which data was not backed up, and why.
	Problem string `json:"problem,omitzero" since:"14"`
}

// Pending reports whether the databases must keep running for the backup. The receiver may be nil.
func (b *FinalBackup) Pending() bool { return b != nil && !b.Done }

// Running reports whether the backup has begun and not ended. The receiver may be nil.
func (b *FinalBackup) Running() bool { return b.Pending() && !b.Began.IsZero() }

// Warning returns the Problem. The receiver may be nil.
func (b *FinalBackup) Warning() string {
	if b == nil {
		return ""
	}
	return b.Problem
}
