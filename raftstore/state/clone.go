package state

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// Clone is the operation that makes an app like another one. It stays for a while after its end, also if the app is
// gone.
type Clone struct {
	ID     api.OperationID `json:"id"`
	App    api.AppName     `json:"app"`
	Origin api.AppName     `json:"origin"`
	// Release is that of the origin which it gets. With Data, it gets the data too.
	Release api.ReleaseID `json:"release"`
	Data    bool          `json:"data,omitempty"`
	// Env has the variables that replace those of the origin, encrypted.
	Env []byte `json:"env,omitempty" since:"14"`
	// Author has asked for it, and Why is the author's explanation.
	Author  string    `json:"author"`
	Why     string    `json:"why,omitempty"`
	Created time.Time `json:"created"`

	Stage CloneStage `json:"stage"`
	// Backup is the backup of the origin that fills it; "" for none.
	Backup     api.BackupID     `json:"backup,omitempty"`
	Deployment api.DeploymentID `json:"deployment,omitempty"`

	Ended   time.Time  `json:"ended,omitzero"`
	Failure string     `json:"failure,omitempty"`
	Reason  api.Reason `json:"reason,omitempty"`
	// Note says what a clone that has succeeded did not get.
	Note string `json:"note,omitempty"`
}

// CloneStage says how far a clone has come.
type CloneStage string

// The stages of a clone, in order. Without data, it goes from the first to the last.
const (
	CloneBuild  CloneStage = "build"  // it gets the variables and the build
	CloneBackup CloneStage = "backup" // the origin is backed up
	CloneData   CloneStage = "data"   // that backup is restored
	CloneDeploy CloneStage = "deploy"
)

// The commands about clones.
type (
	// BeginClone creates an app, which has an Origin, and the operation that fills it.
	BeginClone struct {
		Clone   api.OperationID
		App     api.App
		Release api.ReleaseID
		Data    bool
		Env     []byte `json:",omitempty" since:"14"`
	}
	// MoveClone takes a clone to its next stage, with the command that begins it.
	MoveClone struct {
		Clone    api.OperationID
		From, To CloneStage
		Backup   *BeginAppBackup  `json:",omitempty"`
		Restore  *BeginAppRestore `json:",omitempty"`
	}
	// EndClone gives the app the scale of its origin. With a Failure it deletes the app, unless its deployment has failed.
	EndClone struct {
		Clone   api.OperationID
		Failure string     `json:",omitempty"`
		Reason  api.Reason `json:",omitempty"`
	}
	// DropClone removes the record of a clone that has ended.
	DropClone struct{ Clone api.OperationID }
)

// Type names of the commands in the log.
func (BeginClone) Type() string { return "begin_clone" }
func (MoveClone) Type() string  { return "move_clone" }
func (EndClone) Type() string   { return "end_clone" }
func (DropClone) Type() string  { return "drop_clone" }

// Clone returns a clone.
func (v *View) Clone(id api.OperationID) (*Clone, bool) { return table.Get(v.clones, string(id)) }

// Clones iterates over all clones, also those that have ended.
func (v *View) Clones() iter.Seq[*Clone] { return table.Values(v.clones, "") }

func (c *change) saveClone(clone Clone) {
	put(c, &c.clones, string(clone.ID), &clone)
	c.changes.MarkApp(clone.App)
}

// openClone returns a copy of a clone that has not ended.
func (c *change) openClone(id api.OperationID) (Clone, *api.Error) {
	clone, ok := c.Clone(id)
	if !ok || !clone.Ended.IsZero() {
		return Clone{}, hasEnded(id)
	}
	return *clone, nil
}

func (cmd BeginClone) apply(c *change) *api.Error {
	origin, err := c.app(cmd.App.Origin)
	if err != nil {
		return err
	}
	if err := c.AppRefusal(api.OpClone, origin.Name); err != nil {
		return err
	}
	if _, exists := c.Clone(cmd.Clone); exists || origin.Deleting {
		return api.Errorf(api.CodeConflict, "app %q has changed meanwhile; try again", origin.Name)
	}
	if err := (CreateApp{App: cmd.App}).apply(c); err != nil {
		return err
	}
	r, err := c.releaseOf(origin.Name, cmd.Release)
	if err != nil {
		return err
	}
	if err := c.CheckQuota(&api.Release{App: cmd.App.Name, Services: r.Services, Managed: r.Managed}); err != nil {
		return err
	}
	c.saveClone(Clone{
		ID: cmd.Clone, App: cmd.App.Name, Origin: origin.Name, Release: cmd.Release, Data: cmd.Data, Author: c.actor,
		Why: c.reason, Created: c.at, Stage: CloneBuild, Env: cmd.Env,
	})
	c.event("clone.started", cmd.App.Name, string(cmd.Clone), "of "+string(origin.Name))
	return nil
}

func (cmd MoveClone) apply(c *change) *api.Error {
	clone, err := c.openClone(cmd.Clone)
	switch {
	case err != nil:
		return err
	case clone.Stage != cmd.From:
		return api.Errorf(api.CodeConflict, "clone %s has moved on", clone.App).Because(api.ReasonBusy)
	case cmd.Backup != nil:
		clone.Backup, err = cmd.Backup.Set.ID, cmd.Backup.apply(c)
	case cmd.Restore != nil:
		err = BeginOwnedRestore{Whole: cmd.Restore}.apply(c)
	}
	if err != nil {
		return err
	}
	clone.Stage = cmd.To
	c.saveClone(clone)
	return nil
}

// checkCloning refuses to deploy a clone that has not got its build and its data.
func (c *change) checkCloning(app api.AppName) *api.Error {
	if !slices.Contains(c.rule(api.OpDeployment).refused, api.OpClone) {
		return nil
	}
	for clone := range c.Clones() {
		if clone.App == app && clone.Ended.IsZero() && clone.Stage != CloneDeploy {
			return api.Errorf(api.CodeConflict, "app %s is being cloned from %s; wait for that: slipway apps operations watch %s",
				app, clone.Origin, clone.ID).Because(api.ReasonBusy)
		}
	}
	return nil
}

func (cmd EndClone) apply(c *change) *api.Error {
	clone, err := c.openClone(cmd.Clone)
	if err != nil {
		return err
	}
	a, _ := c.App(clone.App) // its deletion ends the clone
	clone.Ended, clone.Failure, clone.Reason, clone.Deployment = c.at, cutMessage(cmd.Failure), cmd.Reason, a.Deployment
	if cmd.Failure == "" {
		clone.Note = c.scaleLikeOrigin(&clone)
		c.saveClone(clone)
		c.event("clone.done", clone.App, string(clone.ID), clone.Note)
		return nil
	}
	c.saveClone(clone)
	c.dropBackupOf(&clone)
	if !a.Deleting && (a.Deployment == "" || cmd.Reason == api.ReasonCancelled) {
		outcome := "the clone was removed"
		if err := (DeleteApp{App: clone.App}).apply(c); err != nil {
			outcome = "the clone stays: " + c.storedMessage(err)
		}
		clone.Failure += "; " + outcome
		c.saveClone(clone)
	}
	c.event("clone.failed", clone.App, string(clone.ID), clone.Failure)
	return nil
}

// scaleLikeOrigin gives a clone what was scaled by hand in its origin. It returns why some of that is left out.
func (c *change) scaleLikeOrigin(clone *Clone) (note string) {
	for _, s := range slices.Collect(c.Services(clone.Origin)) {
		k := api.ServiceKey{App: clone.App, Service: s.Key.Service}
		if _, has := c.Service(k); !has || s.Override == nil {
			continue
		}
		scale := *s.Override
		scale.Author, scale.At = clone.Author, c.at
		if err := (SetScale{Key: k, Override: &scale}).apply(c); err != nil {
			note = cmp.Or(note, string(k.Service)+" has the scale of its manifest: "+c.storedMessage(err))
		}
	}
	return note
}

// dropBackupOf ends what a clone has begun with the data of its origin, and deletes its backup.
func (c *change) dropBackupOf(clone *Clone) {
	for _, known := range c.Volumes(clone.App) {
		if r, _ := c.volume(clone.App, known.ID); r.Restoring() {
			c.failRestore(&r, "the clone has ended")
		}
	}
	if b, err := c.AppBackup(clone.Origin, string(clone.Backup)); err == nil {
		c.forgetAppBackup(&b)
	}
}

// endClonesOf ends the clones that cannot go on without an app that is being deleted.
func (c *change) endClonesOf(app api.AppName) {
	for _, clone := range slices.Collect(c.Clones()) {
		end := EndClone{Clone: clone.ID, Failure: "app " + string(app) + " was deleted"}
		if clone.App == app {
			end.Reason = api.ReasonCancelled
		}
		if clone.App == app || clone.Origin == app && clone.Stage != CloneDeploy {
			_ = end.apply(c) // it is refused if the clone has ended
		}
	}
}

func (cmd DropClone) apply(c *change) *api.Error {
	if clone, ok := c.Clone(cmd.Clone); ok && !clone.Ended.IsZero() {
		drop(c, &c.clones, string(cmd.Clone))
	}
	return nil
}
