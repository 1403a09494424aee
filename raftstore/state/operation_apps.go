package state

import (
	"fmt"
	"slices"

	"slipway/api"
	"slipway/api/managed"
)

// This file applies the rules to a whole app. operation_holders.go applies them to one database or volume.

// AppRefusal returns why a kind of operation cannot begin on an app; nil if it can.
func (v *View) AppRefusal(kind api.OperationKind, app api.AppName) *api.Error {
	if a, ok := v.App(app); ok && a.Operations.Open() != nil && slices.Contains(stoppers, kind) {
		return v.busy(app, appOperationBlocker(app, a.Operations.Open())) // even if it only waits: it could not succeed
	}
	return v.busy(app, v.appHolders(app, v.rule(kind).refused))
}

// userRefusal returns why a new one-off or timer run is refused; nil if it is not. The caller may have checked this
// just before a move took the app, and the process would then write to the old database. The client of a resource
// passes, because a move copies the data with one.
func (v *View) userRefusal(p *api.Process) *api.Error {
	kind := operationOf(p)
	isClient := p.Service == p.Service.Resource().Service()
	if kind != api.OpRun && kind != api.OpTimer || isClient {
		return nil
	}
	return v.AppRefusal(kind, p.App)
}

// stopRefusal returns why a deployment that stops its app is refused; nil if it is not. A restore or a job that began
// after the caller's check would never end in the stopped app.
func (v *View) stopRefusal(a *api.App, d *api.Deployment) *api.Error {
	if !v.needsFinalBackup(a, d) {
		return nil
	}
	return v.busy(a.Name, v.appHolders(a.Name, needsApp))
}

// AppBlocker returns what a kind of operation must wait for before it stops an app; nil for nothing. That includes
// operations during which it is refused, because those can begin while it waits.
func (v *View) AppBlocker(kind api.OperationKind, app api.AppName) *api.Blocker {
	r := v.rule(kind)
	others := slices.DeleteFunc(slices.Concat(r.waits, r.refused), func(k api.OperationKind) bool { return k == kind })
	return v.appHolders(app, others)
}

// NoDeployment returns why a rename or a move refuses the deployment of a release; nil if neither does. Their own
// deployments pass: that of a rename stops the app, and those of a move have forMove.
func (v *View) NoDeployment(r *api.Release, forMove bool) *api.Error {
	a, ok := v.App(r.App)
	if !ok {
		return nil
	}
	if err := checkRenaming(a, r); err != nil {
		return err
	}
	if forMove || !slices.Contains(v.rule(api.OpDeployment).refused, api.OpAWSMove) {
		return nil
	}
	return v.busy(a.Name, v.appHolders(a.Name, []api.OperationKind{api.OpAWSMove}))
}

// appHolders returns the first operation of some kinds that is in progress anywhere in an app; nil for none.
func (v *View) appHolders(app api.AppName, kinds []api.OperationKind) *api.Blocker {
	a, ok := v.App(app)
	if !ok {
		return nil
	}
	for _, kind := range kinds {
		if id, text := v.appHolder(a, kind); text != "" {
			return &api.Blocker{Kind: kind, ID: id, Text: text}
		}
	}
	return nil
}

func (v *View) appHolder(a *api.App, kind api.OperationKind) (api.OperationID, string) {
	switch kind {
	case api.OpStop, api.OpRename, api.OpAWSMove:
		return v.stopping(a.Name, kind)
	case api.OpDeployment:
		if d, ok := v.Deployment(a.Deployment); ok && !d.Status.Ended() {
			return api.OperationID(d.ID), fmt.Sprintf("deployment %s has not ended", d.ID)
		}
	case api.OpBuild:
		for b := range v.BuildsOpen() {
			if b.App == a.Name {
				return api.OperationID(b.ID), fmt.Sprintf("build %s has not ended", b.ID)
			}
		}
	case api.OpBackup:
		for _, id := range v.BackupsUnfinished(a.Name) {
			return api.OperationID(id), fmt.Sprintf("backup %s is being made", id)
		}
	case api.OpJob:
		for j := range v.JobsOpen() {
			if j.App == a.Name {
				return api.OperationID(j.ID), fmt.Sprintf("job %s has not ended", j.ID)
			}
		}
	case api.OpClone:
		for c := range v.Clones() {
			if c.Ended.IsZero() && (c.Origin == a.Name || c.App == a.Name) {
				return c.ID, fmt.Sprintf("clone %s has not ended", c.ID)
			}
		}
	case api.OpHook, api.OpRun, api.OpTimer:
		for p := range v.ProcessesOfApp(a.Name) {
			if p.Live() && operationOf(p) == kind {
				return api.OperationID(p.ID), fmt.Sprintf("%s %s has not ended", userWords[kind], p.ID)
			}
		}
	default:
		return v.dataHolder(a.Name, kind)
	}
	return "", ""
}

// dataHolder finds an operation on any of an app's databases and volumes, until its service is ready again.
func (v *View) dataHolder(app api.AppName, kind api.OperationKind) (api.OperationID, string) {
	for _, r := range v.Volumes(app) {
		if id, text := v.holder(r, kind); text != "" {
			return id, text
		}
		if id, _ := Unsettled(r); id != "" && slices.Contains(changers, kind) {
			return id, r.Name() + " is starting on its new data"
		}
		if kind == api.OpPassword && r.Password != nil && !r.Password.Phase.Ended() {
			return PasswordID(r), fmt.Sprintf("the password of %s is being changed", r.Name())
		}
	}
	return "", ""
}

// stopping finds one of the stoppers that has an app to itself.
func (v *View) stopping(app api.AppName, kind api.OperationKind) (api.OperationID, string) {
	a, ok := v.App(app)
	if !ok || v.older().appsHaveNoOperations() {
		return "", ""
	}
	if op := a.Operations.Open(); op != nil && op.Exclusive {
		if op.Kind != kind {
			return "", ""
		}
		return op.ID, appOperationBlocker(app, op).Text
	}
	if d, ok := v.Deployment(a.Deployment); kind == api.OpStop && ok && d.Status == api.DeployRunning && v.Stops(d) {
		return api.OperationID(d.ID), fmt.Sprintf("app %s is being stopped", app)
	}
	return "", ""
}

func appOperationBlocker(app api.AppName, op *api.AppOperation) *api.Blocker {
	b := &api.Blocker{Kind: op.Kind, ID: op.ID, Text: fmt.Sprintf("app %s is being renamed", app)}
	if op.Kind == api.OpAWSMove {
		b.Text = fmt.Sprintf("%s is moving to %s", op.Resource, managed.PlaceName(op.To))
	}
	return b
}
