package state

import (
	"cmp"
	"slices"

	"slipway/api"
)

// The commands that record renames and moves to or from AWS. BeginRename creates the record of a rename.
type (
	// BeginAWSMove records that a database is to move to or from AWS.
	BeginAWSMove struct {
		App       api.AppName
		Operation api.OperationID
		Resource  api.ResourceName
		To        string
		// ByClient means that a client drives the move, and is about to stop the app.
		ByClient bool
	}
	// AdvanceAppOperation stores an operation's progress. It is refused if the operation was given up meanwhile, or if
	// it takes the app for itself while its rule says to wait.
	AdvanceAppOperation struct {
		App      api.AppName
		Progress api.AppOperation
	}
	// FailAppOperation gives an operation up. If it has already changed the app, it stays open until that is undone.
	FailAppOperation struct {
		App       api.AppName
		Operation api.OperationID
		Failure   string
		Reason    api.Reason
	}
	// EndAppOperation ends an operation. Failure is added to any earlier one.
	EndAppOperation struct {
		App       api.AppName
		Operation api.OperationID
		Failure   string
	}
)

// Type names of the commands in the log.
func (BeginAWSMove) Type() string        { return "begin_aws_move" }
func (AdvanceAppOperation) Type() string { return "advance_app_operation" }
func (FailAppOperation) Type() string    { return "fail_app_operation" }
func (EndAppOperation) Type() string     { return "end_app_operation" }

// appOperationsKept is how many of these operations an app remembers.
const appOperationsKept = 5

func (cmd BeginAWSMove) apply(c *change) *api.Error {
	a, err := c.app(cmd.App)
	if err != nil {
		return err
	}
	if a.Deleting {
		return api.Errorf(api.CodeConflict, "app %q is being deleted", a.Name)
	}
	op := api.AppOperation{ID: cmd.Operation, Kind: api.OpAWSMove, Resource: cmd.Resource, To: cmd.To}
	if cmd.ByClient {
		op.ByClient = true
		op.Exclusive = true
	}
	if err := c.beginAppOperation(&a, op); err != nil {
		return err
	}
	c.saveApp(a)
	c.event("aws-move.started", a.Name, string(op.Resource), "to "+op.To)
	return nil
}

// beginAppOperation adds an operation to an app, which the caller saves.
func (c *change) beginAppOperation(a *api.App, op api.AppOperation) *api.Error {
	if err := c.AppRefusal(op.Kind, a.Name); err != nil {
		return err
	}
	op.Author = c.actor
	op.Created = c.at
	op.Stage = api.AppPreparing
	all := append(api.AppOperations{op}, a.Operations.All()...)
	a.Operations = new(all[:min(len(all), appOperationsKept)])
	return nil
}

// editOperation gives an app its own copy of the operation in progress, and returns that copy; nil for none.
func editOperation(a *api.App) *api.AppOperation {
	if a.Operations.Open() == nil {
		return nil
	}
	a.Operations = new(slices.Clone(*a.Operations))
	return a.Operations.Open()
}

// appOperation returns copies of an app and of its operation in progress, which must have the given ID.
func (c *change) appOperation(app api.AppName, id api.OperationID) (api.App, *api.AppOperation, *api.Error) {
	a, err := c.app(app)
	if err != nil {
		return a, nil, err
	}
	op := editOperation(&a)
	if op == nil || op.ID != id {
		return a, nil, hasEnded(id)
	}
	return a, op, nil
}

func (cmd AdvanceAppOperation) apply(c *change) *api.Error {
	next := cmd.Progress
	a, op, err := c.appOperation(cmd.App, next.ID)
	if err != nil {
		return err
	}
	if (op.Failure == "") != (next.Failure == "") {
		return api.Errorf(api.CodeConflict, "operation %s was given up: %s", op.ID, op.Failure)
	}
	stops := op.Stage == api.AppPreparing && next.Stage == api.AppStopping
	if stops || next.Exclusive && !op.Exclusive {
		if b := c.AppBlocker(op.Kind, a.Name); b != nil {
			return c.busy(a.Name, b)
		}
	}
	*op = next
	active, deployed := c.Release(a.Release)
	runs := deployed && !active.Stopped
	if stops && runs {
		op.Stopped = c.at
	}
	if stops && a.Rename != nil { // the app may have been stopped or started while the rename waited
		a.Rename = new(*a.Rename)
		a.Rename.Start = runs
	}
	c.saveApp(a)
	return nil
}

func (cmd FailAppOperation) apply(c *change) *api.Error {
	a, op, err := c.appOperation(cmd.App, cmd.Operation)
	if err != nil || op.Failure != "" {
		return err
	}
	c.dropRename(&a, cmd.Failure)
	changedApp := op.Exclusive
	op.Failure = cmp.Or(cmd.Failure, "no cause is known")
	op.Reason = cmd.Reason
	op.Requested = false
	op.Exclusive = false // if the app does not start again, its users must be able to deploy a fix
	if !changedApp || op.Kind == api.OpRename && op.Stage == api.AppStarting {
		c.endAppOperation(&a, "")
	}
	c.saveApp(a)
	return nil
}

func (cmd EndAppOperation) apply(c *change) *api.Error {
	a, _, err := c.appOperation(cmd.App, cmd.Operation)
	if err != nil {
		return err
	}
	c.endAppOperation(&a, cmd.Failure)
	c.saveApp(a)
	if c.PausedForMove(&a) && !c.StoppedForMove(&a) {
		return ResumeApp{App: a.Name}.apply(c)
	}
	return nil
}

// endAppOperation ends an app's operation, if one is in progress. The caller saves the app.
func (c *change) endAppOperation(a *api.App, failure string) {
	op := editOperation(a)
	if op == nil {
		return
	}
	if op.Failure != "" && failure != "" {
		op.Failure += "; "
	}
	op.Failure += failure
	op.Exclusive = false
	op.Ended = c.at
	switch {
	case op.Kind != api.OpAWSMove: // a rename has its own events
	case op.Failure == "":
		c.event("aws-move.done", a.Name, string(op.Resource), "to "+op.To)
	default:
		c.event("aws-move.failed", a.Name, string(op.Resource), op.Failure)
	}
}

// cancelAppOperation gives an operation up at a user's request.
func (c *change) cancelAppOperation(app api.AppName, op *api.AppOperation, why string) *api.Error {
	switch {
	case op.ByClient:
		return api.Errorf(api.CodeConflict,
			"operation %s is driven by the client of %s; interrupt that command, and the rack undoes the move",
			op.ID, op.Author)
	case op.Stage == api.AppStarting && op.Failure == "":
		return tooLate(op.ID, "the app is already starting again")
	}
	return FailAppOperation{App: app, Operation: op.ID, Failure: why, Reason: api.ReasonCancelled}.apply(c)
}

// settleRename ends a rename when the deployment that starts the app again has ended.
func (c *change) settleRename(d *api.Deployment) {
	a, err := c.app(d.App)
	op := a.Operations.Open()
	if err != nil || op == nil || op.Kind != api.OpRename || a.Rename != nil || c.Stops(d) {
		return
	}
	failure := ""
	if d.Status != api.DeploySucceeded {
		failure = NotStarted(a.Name, d.Cause)
	}
	c.endAppOperation(&a, failure)
	c.saveApp(a)
}

// NotStarted describes an app that an operation has left stopped.
func NotStarted(app api.AppName, cause string) string {
	return "app " + string(app) + " has not started again: " + cause + "; see: slipway why -a " + string(app)
}

// Stops reports whether a deployment stops its app.
func (v *View) Stops(d *api.Deployment) bool {
	r, ok := v.Release(d.Release)
	return ok && r.Stopped
}

// needsFinalBackup reports whether a deployment stops a running app for longer than a rename does.
func (v *View) needsFinalBackup(a *api.App, d *api.Deployment) bool {
	active, ok := v.Release(a.Release)
	return !v.older().stopsSkipFinalBackup() && v.Stops(d) && ok && !active.Stopped && !renameHolds(a)
}
