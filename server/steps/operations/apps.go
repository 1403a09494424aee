package operations

import (
	"fmt"
	"slices"

	"slipway/api"
	"slipway/api/managed"
	"slipway/raftstore/state"
)

// ofBuild describes a build.
func ofBuild(v *state.View, b *api.Build) api.Operation {
	op := api.Operation{
		ID: api.OperationID(b.ID), Kind: api.OpBuild, App: b.App, Author: b.Author, Created: b.Created,
		Summary: "build a release", Deployment: b.Deployment,
	}
	if b.Options.OnlyImages() {
		op.Summary = "build images"
	}
	switch {
	case b.Cancelled:
		return ended(op, b.Ended, false, b.Failure, api.ReasonCancelled)
	case b.Status.Ended():
		return ended(op, b.Ended, b.Status == api.BuildComplete, b.Failure, "")
	}
	op.Doing = "building"
	if p, ok := v.Process(b.Process); ok && p.Live() && p.Node == "" {
		return going(op, waitsFor(p.Waiting))
	}
	return going(op, nil)
}

// ofStop turns the description of a deployment that stops its app into that of a stop.
func ofStop(v *state.View, d *api.Deployment, op api.Operation) api.Operation {
	op.Kind = api.OpStop
	op.Summary = "stop the app"
	switch {
	case d.Status == api.DeploySucceeded:
		op.Message = d.FinalBackup.Warning()
	case d.Status != api.DeployRunning:
	case d.FinalBackup.Running():
		op.Doing = "backing up the data"
		for _, id := range v.BackupsRunning(d.App) {
			text := fmt.Sprintf("backup %s is being made; to skip it: slipway apps operations cancel %[1]s", id)
			return going(op, &api.Blocker{Kind: api.OpBackup, ID: api.OperationID(id), Text: text})
		}
	default:
		op.Doing = "stopping the processes"
	}
	return op
}

var appStages = map[api.AppStage]string{
	api.AppPreparing: "preparing while the app runs",
	api.AppStopping:  "stopping the app",
	api.AppCopying:   "copying the data; the app is stopped",
	api.AppComparing: "comparing the databases; the app is stopped",
	api.AppStarting:  "starting the app",
}

// OfApp describes a rename, or a move to or from AWS.
func OfApp(v *state.View, a *api.App, record *api.AppOperation) api.Operation {
	op := api.Operation{
		ID: record.ID, Kind: record.Kind, App: a.Name, Object: string(record.Resource), Author: record.Author,
		Created: record.Created, Summary: "rename the app to " + record.To, Record: record,
	}
	if record.Kind == api.OpAWSMove {
		op.Summary = fmt.Sprintf("move %s to %s", record.Resource, managed.PlaceName(record.To))
	}
	switch {
	case !record.Ended.IsZero():
		return ended(op, record.Ended, record.Failure == "", record.Failure, record.Reason)
	case record.Failure != "":
		op.Doing = "starting the app as it was"
		op.Message = record.Failure
	default:
		op.Doing = appStages[record.Stage]
		op.Step = slices.Index(record.Stages(), record.Stage) + 1
		op.Steps = len(record.Stages())
	}
	return going(op, heldAppOperation(v, a, record))
}

// heldAppOperation returns what a rename or a move waits for; nil for nothing.
func heldAppOperation(v *state.View, a *api.App, record *api.AppOperation) *api.Blocker {
	if d, ok := v.Deployment(a.Deployment); ok && !d.Status.Ended() && (record.Exclusive || record.Failure != "") {
		return heldDeployment(v, d)
	}
	if record.Stage != api.AppPreparing || record.Failure != "" {
		return nil
	}
	if c, ok := v.Cloud(); ok && record.Kind == api.OpAWSMove {
		if b := waitsFor(c.Holds(a, record.Resource).Waits(record.Resource)); b != nil {
			return b
		}
	}
	return v.AppBlocker(record.Kind, a.Name)
}
