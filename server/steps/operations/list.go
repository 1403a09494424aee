package operations

import (
	"cmp"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// List returns the operations of an app, or of all apps and the drains for "", oldest first. It has those that have not
// ended, and those that have ended after a time, unless that is zero.
func List(v *state.View, app api.AppName, since time.Time) []api.Operation {
	l := &list{v: v, app: app, since: since, all: []api.Operation{}}
	if app == "" {
		for a := range v.Apps() {
			l.addApp(a)
		}
		l.addDrains()
	} else if a, ok := v.App(app); ok {
		l.addApp(a)
	}
	l.addOpen()
	l.addClones()
	slices.SortFunc(l.all, func(a, b api.Operation) int {
		return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.ID, b.ID))
	})
	return l.all
}

// Find returns an operation of an app, or of any for "", for as long as the state has its record. The ID of a part of
// a backup finds that part.
func Find(v *state.View, app api.AppName, id api.OperationID) (api.Operation, bool) {
	l := &list{v: v, app: app, since: time.Unix(0, 0), only: id}
	if n, ok := v.Node(api.NodeID(id)); ok && app == "" {
		return ofDrain(v, n), true
	}
	for a := range v.Apps() {
		if l.has(a.Name) {
			l.addApp(a)
		}
	}
	l.addOpen()
	l.addClones()
	if len(l.all) == 0 {
		return replaced(v, app, id)
	}
	return l.all[0], true
}

// list collects operations. only is the ID of the one that Find wants.
type list struct {
	v     *state.View
	app   api.AppName
	since time.Time
	only  api.OperationID
	all   []api.Operation
}

func (l *list) has(app api.AppName) bool { return l.app == "" || l.app == app }

func (l *list) add(op api.Operation) {
	recent := !op.Status.Ended() || !l.since.IsZero() && op.Ended.After(l.since)
	if l.only == op.ID || l.only == "" && recent {
		l.all = append(l.all, op)
	}
}

// addOpen adds what the state has an index for, so that the usual list does not depend on how much has ended.
func (l *list) addOpen() {
	for b := range l.v.BuildsOpen() {
		if l.has(b.App) {
			l.add(ofBuild(l.v, b))
		}
	}
	for d := range l.v.DeploymentsOpen() {
		if l.has(d.App) {
			l.add(ofDeployment(l.v, d))
		}
	}
	for j := range l.v.JobsOpen() {
		if l.has(j.App) {
			l.add(ofJob(l.v, j))
		}
	}
}

func (l *list) addApp(a *api.App) {
	l.addData(a)
	l.addBackups(a)
	for _, record := range a.Operations.All() {
		l.add(OfApp(l.v, a, &record))
	}
	if l.since.IsZero() {
		return
	}
	for b := range l.v.Builds(a.Name) {
		if b.Status.Ended() {
			l.add(ofBuild(l.v, b))
		}
	}
	for d := range l.v.Deployments(a.Name) {
		if d.Status.Ended() {
			l.add(ofDeployment(l.v, d))
		}
	}
	for j := range l.v.Jobs(a.Name) {
		if j.Status.Ended() {
			l.add(ofJob(l.v, j))
		}
	}
}

// addData adds the last restore, upgrade, move, password and switch of each record of an app.
func (l *list) addData(a *api.App) {
	for _, r := range l.v.Volumes(a.Name) {
		if last := r.Restore; last != nil && (last.Set == "" || last.From == r.App) { // else it is a part of a clone
			if parts := l.v.PartsOf(r.App, state.RestoreID(r)); parts[0].ID == r.ID {
				l.add(ofRestore(l.v, parts))
			}
		}
		if r.Move != nil {
			l.add(ofMove(l.v, r))
		}
		if r.Password != nil {
			l.add(ofPassword(r))
		}
		if r.Replication != nil {
			l.add(ofSwitch(l.v, r))
		}
	}
}

// addBackups adds the backups of an app. One of the whole app stands for its parts.
func (l *list) addBackups(a *api.App) {
	if l.since.IsZero() && len(l.v.BackupsUnfinished(a.Name)) == 0 {
		return
	}
	for _, b := range l.v.AppBackups(a.Name) {
		l.add(ofSet(l.v, &b))
	}
	for _, b := range l.v.Backups(a.Name, "") {
		if b.Set == nil || l.only != "" {
			l.add(ofDump(l.v, b))
		}
	}
	for _, r := range l.v.Volumes(a.Name) {
		for i := range r.Backups {
			if b := &r.Backups[i]; b.Set == nil || l.only != "" {
				l.add(ofFiles(l.v, r, b))
			}
		}
	}
}

// addClones adds a clone to its origin and to itself, but not to a later app that has the name of either.
func (l *list) addClones() {
	for c := range l.v.Clones() {
		succeeded := func(name api.AppName) bool {
			a, ok := l.v.App(name)
			return ok && a.Created.After(c.Created)
		}
		if !succeeded(c.Origin) && (l.has(c.Origin) || l.app == c.App && !succeeded(c.App)) {
			l.add(ofClone(l.v, c))
		}
	}
}

func (l *list) addDrains() {
	for n := range l.v.Nodes() {
		if n.Draining {
			l.add(ofDrain(l.v, n))
		}
	}
}

// going completes an operation that has not ended. b is what it waits for; nil for nothing.
func going(op api.Operation, b *api.Blocker) api.Operation {
	op.Status, op.WaitsFor = api.OperationRunning, b
	if b != nil {
		op.Status = api.OperationWaiting
	}
	return op
}

// ended completes an operation that has ended.
func ended(op api.Operation, at time.Time, well bool, message string, reason api.Reason) api.Operation {
	op.Status, op.Ended, op.Message, op.Reason = api.OperationFailed, at, message, reason
	if well {
		op.Status, op.Reason = api.OperationDone, ""
	} else if reason == api.ReasonCancelled {
		op.Status = api.OperationCancelled
	}
	return op
}

// waitsFor returns a blocker that is no operation; nil if there is no text.
func waitsFor(text string) *api.Blocker {
	if text == "" {
		return nil
	}
	return &api.Blocker{Text: text}
}
