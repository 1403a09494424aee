package state

import (
	"fmt"
	"slices"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// holdersOf returns the first operation of some kinds that has the data of a record; nil for none. One that waits for
// them does not have them.
func (v *View) holdersOf(r *api.VolumeRecord, kinds []api.OperationKind) *api.Blocker {
	for _, kind := range kinds {
		if id, text := v.holder(r, kind); text != "" {
			return &api.Blocker{Kind: kind, ID: id, Text: text}
		}
	}
	return nil
}

// holder returns an operation of a kind that has the data of a record, and a sentence about it; "" for none.
func (v *View) holder(r *api.VolumeRecord, kind api.OperationKind) (api.OperationID, string) {
	fills := r.Restoring() && r.Restore.Kind() == kind
	switch {
	case slices.Contains(holders, kind) && !v.older().holdersAreCoarse() && v.LossOf(r) != nil:
		// Nothing can use lost data.
	case slices.Contains(stoppers, kind):
		return v.stopping(r.App, kind)
	case IsUser(kind):
		return v.user(r, kind)
	case kind == api.OpDeployment:
		return v.deploying(r)
	case kind == api.OpBackup:
		return v.reading(r)
	case kind == api.OpRestore && fills:
		return RestoreID(r), fmt.Sprintf("%s is being restored into %s", r.Restore.Source(), r.Name())
	case kind == api.OpImport && fills:
		return RestoreID(r), "a dump is being imported into " + r.Name()
	case kind == api.OpUpgrade && fills:
		return RestoreID(r), fmt.Sprintf("%s is being upgraded to %s", r.Name(), r.Restore.Upgrade.To.Image)
	case kind == api.OpMove && r.Moving():
		return MoveID(r), fmt.Sprintf("%s is moving to node %s", r.Name(), r.Move.Into.NodeName)
	case kind == api.OpSwitch && r.Switching():
		return SwitchID(r), fmt.Sprintf("a standby of %s takes over", r.Name())
	case kind == api.OpClaim && Claiming(r), kind == api.OpPause && r.Paused() != "":
		return v.holder(r, ChangeOf(r))
	case kind == api.OpRestart && r.Resource != "":
		return v.restarting(r)
	}
	return "", ""
}

// ChangeOf returns which of the changers a record has in progress; "" for none.
func ChangeOf(r *api.VolumeRecord) api.OperationKind {
	switch {
	case r.Moving():
		return api.OpMove
	case !r.Restoring():
		return ""
	}
	return r.Restore.Kind()
}

// deploying finds a deployment that moves forward on the data of a record. One that rolls back runs no hook, and may
// need a restore to end.
func (v *View) deploying(r *api.VolumeRecord) (api.OperationID, string) {
	a, known := v.App(r.App)
	if !known {
		return "", ""
	}
	d, ok := v.Deployment(a.Deployment)
	if !ok || d.Status.Ended() ||
		!v.older().holdersAreCoarse() && (d.Status != api.DeployRunning || d.Waiting || !v.touches(d, r)) {
		return "", ""
	}
	return api.OperationID(d.ID), fmt.Sprintf("deployment %s has not ended", d.ID)
}

// touches reports whether a deployment starts or stops a process that uses the data of a record.
func (v *View) touches(d *api.Deployment, r *api.VolumeRecord) bool {
	for _, id := range []api.ReleaseID{d.Release, d.Previous} {
		specs := v.servicesIn(id)
		for i := range specs {
			spec := &specs[i]
			runs := id == d.Release && (len(spec.Hooks) > 0 || spec.Once)
			if needs(spec, r) && (runs || !v.SameProcesses(d.Previous, d.Release, spec.Name)) {
				return true
			}
		}
	}
	return false
}

// reading finds a backup that still reads the data of a record. The proof of a dump does not.
func (v *View) reading(r *api.VolumeRecord) (api.OperationID, string) {
	var id api.BackupID
	var set *api.BackupSet
	if b := r.BackingUp(); b != nil && !v.older().holdersAreCoarse() {
		id, set = b.ID, b.Set
	}
	for b := range table.Values(v.backups, r.Key().String()+"/") {
		if b.Status == api.BackupRunning && b.Digest == "" {
			id, set = b.ID, b.Set
		}
	}
	switch {
	case id == "":
		return "", ""
	case set != nil:
		id = set.ID
	}
	return api.OperationID(id), fmt.Sprintf("backup %s is being made", id)
}

// restarting finds the time from the stop of a database until it serves again. That ends if the database fails.
func (v *View) restarting(r *api.VolumeRecord) (api.OperationID, string) {
	switch {
	case r.Paused() != "", r.Isolated():
		return v.holder(r, ChangeOf(r))
	case v.Primary(r.Key()) != nil, v.Unwanted(r), v.LossOf(r) != nil:
		return "", ""
	case r.Switching():
		return v.holder(r, api.OpSwitch)
	}
	if s, ok := v.Service(r.Key()); ok && s.Waiting != "" && s.Reason == "" && len(v.UsersOf(r)) == 0 && !v.stopsCopy(r) {
		return "", "" // it finds no node, or is held back after crashes
	}
	for p := range v.LiveOf(r.Key()) {
		sick := p.Observed.Health == api.HealthUnhealthy && !p.Observed.Healthy.IsZero()
		if p.Kind == api.KindService && p.Desired == api.DesiredRun && (sick || v.followsCrash(p)) {
			return "", ""
		}
	}
	return "", r.Name() + " is starting"
}

// stopsCopy reports whether a copy of a database is on its way to its end, on any node.
func (v *View) stopsCopy(r *api.VolumeRecord) bool {
	for p := range v.LiveOf(r.Key()) {
		if p.Kind == api.KindService && p.Desired != api.DesiredRun {
			return true
		}
	}
	return false
}

// followsCrash reports whether the copy before a process has ended by itself.
func (v *View) followsCrash(p *api.Process) bool {
	for q := range v.ProcessesOf(p.Key()) {
		if q.Kind == api.KindService && q.Release == p.Release && q.Attempt == p.Attempt-1 && Crashed(q) {
			return true
		}
	}
	return false
}

// user finds a process of a kind that uses the data of a record. A hook counts before it has a node, because the
// deployment that it belongs to may have ended.
func (v *View) user(r *api.VolumeRecord, kind api.OperationKind) (api.OperationID, string) {
	candidates := v.Borrowers(r)
	if v.older().holdersAreCoarse() { // any process but a copy, and only on volumes
		candidates = slices.DeleteFunc(v.UsersOf(r), func(p *api.Process) bool { return p.Kind == api.KindService })
	}
	for _, p := range candidates {
		switch is := operationOf(p); {
		case is != kind && is != "":
		case kind == api.OpJob && is != "":
			return api.OperationID(p.Job()), fmt.Sprintf("tasks of job %s use the data of %s", p.Job(), r.Name())
		default:
			return api.OperationID(p.ID), fmt.Sprintf("%s %s uses the data of %s", userWords[kind], p.ID, r.Name())
		}
	}
	return "", ""
}

var userWords = map[api.OperationKind]string{
	api.OpHook: "hook", api.OpRun: "one-off", api.OpTimer: "timer", api.OpJob: "process",
}

// Borrowers returns the one-offs, timers, tasks and hooks that use the data of a record.
func (v *View) Borrowers(r *api.VolumeRecord) (all []*api.Process) {
	for p := range v.ProcessesOfApp(r.App) {
		kind := operationOf(p)
		if !p.Live() || !IsUser(kind) || p.Node == "" && kind != api.OpHook ||
			!v.older().heldHooksUseData() && v.HeldHook(p) != nil {
			continue
		}
		if spec, ok := v.Spec(p.Release, p.Service); ok && borrows(spec, r) {
			all = append(all, p)
		}
	}
	return all
}

// operationOf returns what a process is a part of; "" for the rack's own processes.
func operationOf(p *api.Process) api.OperationKind {
	switch {
	case p.Kind == api.KindService:
		return api.OpCopy
	case p.Kind == api.KindTask:
		return api.OpJob
	case p.Kind == api.KindTimer:
		return api.OpTimer
	case p.Kind != api.KindRun || p.Helps():
		return ""
	case p.Run != nil && p.Run.Hook != "":
		return api.OpHook
	}
	return api.OpRun
}

// DataUsedBy returns the records whose data a one-off, timer, task or hook of a service uses. A database of another
// app is not among them: the state does not see the variable that leads there.
func (v *View) DataUsedBy(app api.AppName, spec *api.ServiceSpec) (all []*api.VolumeRecord) {
	for r := range table.Values(v.volumes, string(app)+"/") {
		if borrows(spec, r) {
			all = append(all, r)
		}
	}
	return all
}

// borrows is needs for a process that is no copy. It gets the volumes of the first copy.
func borrows(spec *api.ServiceSpec, r *api.VolumeRecord) bool {
	return needs(spec, r) && (r.Serves() || spec.LendsVolumes() && r.Slot == api.LentSlot)
}

// needs reports whether a service has the volumes of a record, or links or depends on its database.
func needs(spec *api.ServiceSpec, r *api.VolumeRecord) bool {
	if spec.Home() == r.Service && keepsVolumes(spec) {
		return true
	}
	links := func(link string) bool { return spec.LinkedService(link) == r.Service }
	return r.Serves() && (slices.ContainsFunc(spec.Resources, links) ||
		slices.ContainsFunc(spec.DependsOn, func(d api.Dependency) bool { return d.Service == r.Service }))
}

// stoppedUnder reports whether the rack has stopped a database of a process since that was created.
func (v *View) stoppedUnder(p *api.Process, spec *api.ServiceSpec) bool {
	for _, r := range v.DataUsedBy(p.App, spec) {
		if !r.Serves() {
			continue
		}
		for q := range v.ProcessesOf(r.Key()) {
			if q.Kind != api.KindRun && !q.ReadyAt.IsZero() && !q.DrainSince.Before(p.Created) {
				return true
			}
		}
	}
	return false
}
