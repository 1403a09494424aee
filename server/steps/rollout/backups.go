package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// backupTries is how many backups of the same volumes must fail to fail a deployment. One may be bad luck, and the one
// after a damaged backup stores everything anew.
const backupTries = 2

// backupAgain is the wait before another try.
const backupAgain = 5 * time.Second

// awaitBackups reports whether a deployment must not go on, because volumes that it gives to another image are not
// backed up. Package slipway/server/data/volumes makes the backups, and a new leader begins them anew.
func (p *pass) awaitBackups(d api.Deployment) bool {
	if !d.BackingUp {
		return false
	}
	unsaved, failure := steps.Unsaved(p.v, &d), p.irreplaceable(&d)
	for _, r := range unsaved {
		failure = cmp.Or(failure, p.backUp(&d, r))
	}
	switch {
	case d.Cancel:
		p.startRollback(d, causeCancelled, nil)
	case failure != nil:
		p.startRollback(d, failure.Reason, failure)
	case len(unsaved) == 0:
		d.BackingUp, d.Progress = false, p.in.Now
		p.update(d)
	default:
		p.keep(d.Previous)
	}
	return true
}

// backUp begins the backup of a record for a deployment, when that is possible. It returns a failure if there will be
// none.
func (p *pass) backUp(d *api.Deployment, r *api.VolumeRecord) *api.Failure {
	if r.BackingUp() != nil {
		return nil // its end is a change
	}
	switch tries := steps.BackupsFor(d, r); {
	case len(tries) >= backupTries && !tries[0].Status.Kept():
		return unsavedFailure(r, tries[0].Message)
	case len(tries) > 0 && p.in.Now.Before(tries[0].Ended.Add(backupAgain)):
		p.wake = steps.Sooner(p.wake, tries[0].Ended.Add(backupAgain))
		return nil
	}
	refusal := p.v.NoBackup(r)
	if refusal == nil {
		p.cmds = append(p.cmds,
			state.BeginVolumeBackup{App: r.App, Volume: r.ID, Backup: p.in.IDs.Backup(), Deployment: d.ID})
		return nil
	}
	if !p.in.Now.Before(p.in.Since(d.Progress).Add(progressDeadline)) {
		return unsavedFailure(r, refusal.Message)
	}
	p.wake = steps.Sooner(p.wake, p.in.Now.Add(backupAgain)) // the return of a node is no change of the app
	return nil
}

func unsavedFailure(r *api.VolumeRecord, why string) *api.Failure {
	return &api.Failure{Service: r.Service, Reason: fmt.Sprintf(
		"nothing was started, because the volumes of %s could not be backed up: %s; "+
			"deploy again when that is repaired, or without a backup: give each service that has them `backups: 0`",
		r.Name(), why)}
}

// keep lets the services go on following a release, and its scale. It leaves those alone that a deployment before has
// begun to replace: they would start on what that one has left.
func (p *pass) keep(release api.ReleaseID) {
	for s := range p.v.Services(p.app.Name) {
		other := func(w api.Want) bool { return !p.v.SameProcesses(w.Release, release, s.Key.Service) }
		if !slices.ContainsFunc(s.Want, other) {
			p.moveService(s.Key.Service, release)
		}
	}
}

// strand reports whether a deployment that rolls back should end, because the previous release does not start on what
// the new one has left in volumes. It then adds the restores to the cause. Before the time is over, only crashes count.
func (p *pass) strand(d *api.Deployment, timeOver bool) bool {
	var restores []string
	certain := timeOver
	for _, r := range p.v.Volumes(p.app.Name) {
		b := p.v.WayBack(r)
		if b == nil {
			continue
		}
		failed := steps.FailedOn(p.v, d, r)
		if len(failed) > 0 {
			restores = append(restores, steps.RestoreCommand(p.v, r, b))
		}
		crashed := slices.DeleteFunc(failed, (*api.Process).Live)
		certain = certain || len(crashed) >= slotEndsMax && p.gone(d.Release, d.Previous)
	}
	if len(restores) == 0 || !certain {
		return false
	}
	d.Stranded = true
	d.Cause += fmt.Sprintf("; release %s does not start again, perhaps because its volumes were changed; "+
		"to go back to the data from before, run: %s", d.Previous, strings.Join(restores, "; then: "))
	return true
}
