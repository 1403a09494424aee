package state

import (
	"iter"
	"slices"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// CreateApp fails with CodeConflict when the name is taken.
type CreateApp struct{ App api.App }

// DeleteApp marks the app as deleted. Its processes stop, and then Reap removes it.
type DeleteApp struct{ App api.AppName }

// Type names of the commands in the log.
func (CreateApp) Type() string { return "create_app" }
func (DeleteApp) Type() string { return "delete_app" }

// App returns an app.
func (v *View) App(name api.AppName) (*api.App, bool) { return table.Get(v.apps, string(name)) }

// Apps iterates over all apps.
func (v *View) Apps() iter.Seq[*api.App] { return table.Values(v.apps, "") }

// AppNames returns the names of all apps.
func (v *View) AppNames() []string { return table.Keys(v.apps) }

// saveApp stores an app. An app with a new name claims its addresses.
func (c *change) saveApp(a api.App) {
	if _, exists := c.App(a.Name); !exists {
		c.claim(claim{app: &a, addresses: true})
	}
	c.putApp(a)
}

// putApp writes an app into its table and its indexes.
func (c *change) putApp(a api.App) {
	put(c, &c.apps, string(a.Name), &a)
	if a.Team != "" {
		put(c, &c.appsOf, memberKey(&a), string(a.Name))
	}
	set(c, &c.automatic, a.Pipeline != nil && a.Pipeline.Automatic, string(a.Name), string(a.Name))
	set(c, &c.deleting, a.Deleting, string(a.Name), string(a.Name))
	c.changes.MarkApp(a.Name)
}

// eraseApp removes an app and its routes.
func (c *change) eraseApp(app api.AppName) {
	if len(c.Routes(app)) > 0 {
		c.routesVersion = c.index
	}
	drop(c, &c.routes, string(app))
	if a, ok := c.App(app); ok {
		drop(c, &c.appsOf, memberKey(a))
	}
	drop(c, &c.apps, string(app))
	drop(c, &c.deleting, string(app))
	c.changes.MarkApp(app)
	c.changes.MarkRoutes(app)
	c.freeLabel(app)
}

// freeLabel marks the app one of whose services may get a label, now that no app has it as its name.
func (c *change) freeLabel(app api.AppName) {
	if owner, ok := c.labelOwner(string(app)); ok {
		c.changes.MarkApp(owner.Name)
	}
}

// app returns a copy of an app, which the caller may change.
func (c *change) app(name api.AppName) (api.App, *api.Error) {
	if a, ok := c.App(name); ok {
		return *a, nil
	}
	return api.App{}, api.NotFound("app", string(name), c.AppNames())
}

func (cmd CreateApp) apply(c *change) *api.Error {
	if _, ok := c.App(cmd.App.Name); ok {
		return api.Errorf(api.CodeConflict, "app %q exists already", cmd.App.Name)
	}
	if err := c.checkIsolation(cmd.App.Closed || cmd.App.Confined); err != nil {
		return err
	}
	a := cmd.App
	if err := c.admit(&a); err != nil {
		return err
	}
	a.Created, a.NextRelease, a.Volumes = c.at, 1, c.volumeDirFor(a.Name)
	a.NoFolder = !c.older().secretFoldersFollowNames() && !c.getsFolder(&a)
	a.ShortAddresses = !c.older().appsLackShortAddresses()
	c.saveApp(a)
	c.bindNewApp(&a)
	c.settleWaiting()
	c.event("app.created", a.Name, string(a.Name), "")
	return nil
}

func (cmd DeleteApp) apply(c *change) *api.Error {
	a, err := c.app(cmd.App)
	if err != nil {
		return err
	}
	if a.Locked {
		return api.Errorf(api.CodeConflict, "app %q is locked; unlock it first: slipway apps unlock -a %s", a.Name, a.Name)
	}
	if err := c.checkUngated(&a); err != nil {
		return err
	}
	// The app may already write to the new database, and an undelete would bring it back with the old one.
	if op := a.Operations.Open(); op != nil && op.Kind == api.OpAWSMove && op.Stage == api.AppStarting && !op.ByClient {
		return api.Errorf(api.CodeConflict, "app %q is switching to its new database; wait for that: "+
			"slipway apps operations watch %s", a.Name, op.ID).Because(api.ReasonBusy)
	}
	a.Deleting = true
	c.endAppOperation(&a, "the app was deleted")
	c.saveApp(a)
	c.noteTeam(&a)
	for _, d := range slices.Collect(c.DeploymentsOpen()) {
		if d.App == a.Name {
			end := *d
			end.Status, end.Ended, end.Cause = api.DeployCancelled, c.at, "the app was deleted"
			c.saveDeployment(end)
		}
	}
	for _, s := range slices.Collect(c.Services(a.Name)) {
		gone := *s
		gone.Want = nil
		c.saveService(gone)
	}
	for _, t := range slices.Collect(c.Timers(a.Name)) {
		c.eraseTimer(t)
	}
	c.stopJobs("the app was deleted", func(j *Job) bool { return j.App == a.Name })
	c.endClonesOf(a.Name)
	c.endChangesOf(a.Name)
	c.settleApp(a.Name)
	c.event("app.deleted", a.Name, string(a.Name), "")
	return nil
}
