package operations

import (
	"cmp"
	"fmt"
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
)

// CloneStep is what a clone needs next. At most one field is set; none while it waits for work of its own.
type CloneStep struct {
	// Fill asks for the variables and the build of the origin. Deploy is the release to promote.
	Fill   bool
	Deploy api.ReleaseID

	Command  state.Command
	WaitsFor *api.Blocker
}

// NextOfClone returns the next step of a clone that has not ended.
func NextOfClone(v *state.View, c *state.Clone, ids *api.IDs) CloneStep {
	b := buildOf(v, c)
	switch {
	case b == nil:
		return CloneStep{Fill: true}
	case b.Status == api.BuildFailed:
		return failClone(c, "its build has failed: "+b.Failure)
	case !b.Status.Ended():
		return CloneStep{}
	case c.Stage == state.CloneBuild:
		return backUpOrigin(v, c, ids)
	case c.Stage == state.CloneBackup:
		return restoreIntoClone(v, c, ids)
	case c.Stage == state.CloneData:
		return awaitData(v, c)
	}
	return deployClone(v, c, b)
}

// buildOf returns the build that a clone has got from its origin: the first that no process has made; nil before that.
func buildOf(v *state.View, c *state.Clone) (first *api.Build) {
	for b := range v.Builds(c.App) {
		if b.Process == "" && len(b.Images) > 0 && (first == nil || b.Precedes(first)) {
			first = b
		}
	}
	return first
}

func failClone(c *state.Clone, why string) CloneStep {
	return CloneStep{Command: state.EndClone{Clone: c.ID, Failure: why}}
}

func moveClone(c *state.Clone, to state.CloneStage) state.MoveClone {
	return state.MoveClone{Clone: c.ID, From: c.Stage, To: to}
}

// backUpOrigin begins the backup that fills a clone, if it needs one.
func backUpOrigin(v *state.View, c *state.Clone, ids *api.IDs) CloneStep {
	origin, _ := v.App(c.Origin) // its deletion ends the clone
	databases, volumes := v.DataOf(origin)
	if !c.Data || len(databases)+len(volumes) == 0 {
		return CloneStep{Command: moveClone(c, state.CloneDeploy)}
	}
	for _, r := range v.Volumes(c.Origin) {
		if b := v.Blocker(api.OpClone, r); b != nil {
			return CloneStep{WaitsFor: b}
		}
	}
	if err := v.NoAppBackup(origin, c.App); err != nil && err.Reason == api.ReasonBusy {
		return CloneStep{WaitsFor: &api.Blocker{Kind: api.OpBackup, Text: err.Message}}
	} else if err != nil {
		return failClone(c, err.Message)
	}
	cmd := moveClone(c, state.CloneBackup)
	cmd.Backup = &state.BeginAppBackup{App: c.Origin, Set: api.BackupSet{ID: ids.Backup(), Clone: c.App}}
	for range len(databases) + len(volumes) {
		cmd.Backup.Parts = append(cmd.Backup.Parts, ids.Backup())
	}
	return CloneStep{Command: cmd}
}

// restoreIntoClone begins to restore the backup of the origin, when that is whole.
func restoreIntoClone(v *state.View, c *state.Clone, ids *api.IDs) CloneStep {
	b, err := v.AppBackup(c.Origin, string(c.Backup))
	switch {
	case err != nil:
		return failClone(c, fmt.Sprintf("backup %s was deleted", c.Backup))
	case b.Status == api.BackupRunning:
		return CloneStep{}
	case !b.Status.Kept() && reasonOfSet(v, &b) == api.ReasonInterrupted:
		return backUpOrigin(v, c, ids)
	case !b.Status.Kept():
		return failClone(c, fmt.Sprintf("backup %s of %s is not whole: %s", b.ID, c.Origin, problemsOf(&b)))
	}
	cmd := moveClone(c, state.CloneData)
	cmd.Restore = &state.BeginAppRestore{App: c.App, From: c.Origin, Backup: b.ID}
	for range b.Members {
		cmd.Restore.Suffixes = append(cmd.Restore.Suffixes, ids.Suffix())
	}
	return CloneStep{Command: cmd}
}

// awaitData goes on when all parts are in use. They end together.
func awaitData(v *state.View, c *state.Clone) CloneStep {
	for _, r := range v.Volumes(c.App) {
		switch {
		case r.Restore == nil || r.Restore.Set != c.Backup:
		case r.Restore.Status == api.RestoreFailed:
			return failClone(c, fmt.Sprintf("the data of %s was not copied: %s", r.Name(), r.Restore.Message))
		case r.Restoring():
			if b := noRoom(v, r); b != nil {
				return CloneStep{WaitsFor: b}
			}
			return CloneStep{}
		}
	}
	return CloneStep{Command: moveClone(c, state.CloneDeploy)}
}

// deployClone promotes the release of a build, and ends the clone with its deployment, or with one that replaces it.
func deployClone(v *state.View, c *state.Clone, b *api.Build) CloneStep {
	a, _ := v.App(c.App)
	d, deployed := v.Deployment(a.Deployment)
	switch {
	case !deployed && slices.ContainsFunc(v.Proposals(c.App), func(p *state.Proposal) bool {
		return p.Status == api.ProposalWaiting && p.Plan.Rebuilds()
	}):
		return CloneStep{}
	case !deployed:
		return CloneStep{Deploy: b.Release}
	case !d.Status.Ended():
		return CloneStep{WaitsFor: heldDeployment(v, d)}
	case d.Status == api.DeploySucceeded:
		return CloneStep{Command: state.EndClone{Clone: c.ID}}
	}
	failure := fmt.Sprintf("deployment %s %s: %s", d.ID, d.Status, cmp.Or(d.Cause, "no cause is known"))
	if a.Trial { // its clone is deleted when the trial fails
		return failClone(c, failure)
	}
	return failClone(c, fmt.Sprintf("%s; the clone stays, see: slipway why -a %s", failure, c.App))
}

var cloneStages = map[state.CloneStage]string{
	state.CloneBuild:  "copying the variables and the images",
	state.CloneBackup: "backing up the data",
	state.CloneData:   "loading the data",
	state.CloneDeploy: "deploying",
}

// ofClone describes a clone.
func ofClone(v *state.View, c *state.Clone) api.Operation {
	op := api.Operation{
		ID: c.ID, Kind: api.OpClone, App: c.Origin, Object: string(c.App), Author: c.Author, Created: c.Created,
		Summary: fmt.Sprintf("clone %s to %s", c.Origin, c.App), Backup: c.Backup, Deployment: c.Deployment,
	}
	if c.Data {
		op.Summary += ", with its data"
	}
	if !c.Ended.IsZero() {
		return ended(op, c.Ended, c.Failure == "", cmp.Or(c.Failure, c.Note), c.Reason)
	}
	if a, ok := v.App(c.App); ok {
		op.Deployment = a.Deployment
	}
	all := []state.CloneStage{state.CloneBuild, state.CloneDeploy}
	if c.Data {
		all = []state.CloneStage{state.CloneBuild, state.CloneBackup, state.CloneData, state.CloneDeploy}
	}
	op.Doing, op.Step, op.Steps = cloneStages[c.Stage], slices.Index(all, c.Stage)+1, len(all)
	return going(op, NextOfClone(v, c, api.NewIDs(0)).WaitsFor)
}
