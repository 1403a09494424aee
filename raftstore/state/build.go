package state

import (
	"iter"
	"slices"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// CreateBuild stores a build in status created. With Held, the rack holds the manifest of the build from now on.
type CreateBuild struct {
	Build api.Build
	Held  *api.Held `json:",omitempty" since:"13"`
}

// StartBuild records that a build runs, and in which process.
type StartBuild struct {
	Build   api.BuildID
	Process api.ProcessID
	// Platform is the platform that the build is for; "" for any.
	Platform string `json:",omitempty" since:"4"`
}

// EndBuild completes or fails a build. On success it stores the release made from it. Base is the same as in
// CreateRelease.
type EndBuild struct {
	Build   api.BuildID
	Images  map[api.ServiceName]api.Image
	Failure string
	// Cancelled is as in api.Build.
	Cancelled bool           `json:",omitzero" since:"13"`
	Release   *api.Release   // nil when it failed
	Base      *api.ReleaseID `json:",omitempty"`
	// Deployment promotes the release at once; nil leaves that to the user.
	Deployment *api.Deployment
}

// Type names of the commands in the log.
func (CreateBuild) Type() string { return "create_build" }
func (StartBuild) Type() string  { return "start_build" }
func (EndBuild) Type() string    { return "end_build" }

// Build returns a build.
func (v *View) Build(id api.BuildID) (*api.Build, bool) { return table.Get(v.builds, string(id)) }

// Builds iterates over the builds of an app, newest first.
func (v *View) Builds(app api.AppName) iter.Seq[*api.Build] {
	return table.Values(v.buildsOf, string(app)+"\x00")
}

// SourceBuilds is Builds without those that make the image of a job, fetch an update, or complete another build.
func (v *View) SourceBuilds(app api.AppName) iter.Seq[*api.Build] {
	return func(yield func(*api.Build) bool) {
		for b := range v.Builds(app) {
			if b.Options.Job == "" && b.Options.Update == "" && b.Options.Completes == "" && !yield(b) {
				return
			}
		}
	}
}

// BuildsOpen iterates over the builds that have not ended.
func (v *View) BuildsOpen() iter.Seq[*api.Build] { return table.Joined(v.buildsOpen, "", v.builds) }

// notePulls stores the images that the process of a build has pulled.
func (c *change) notePulls(p *api.Process, pulls []api.Pull) {
	if len(pulls) == 0 {
		return
	}
	if b, err := c.openBuild(p.Build); err == nil && b.Process == p.ID {
		b.Pulls = pulls
		c.saveBuild(b)
	}
}

// markFormerPulls keeps the later builds of an app that has left its team from reusing the private images that it has
// pulled there.
func (c *change) markFormerPulls(app api.AppName) {
	for _, stored := range slices.Collect(c.Builds(app)) {
		b := *stored
		b.Pulls = slices.Clone(b.Pulls)
		for i := range b.Pulls {
			b.Pulls[i].OfFormerTeam = !b.Pulls[i].Public
		}
		if !slices.Equal(b.Pulls, stored.Pulls) {
			c.saveBuild(b)
		}
	}
}

// saveBuild stores a build.
func (c *change) saveBuild(b api.Build) {
	c.older().explainBuild(&b)
	put(c, &c.builds, string(b.ID), &b)
	put(c, &c.buildsOf, newestFirst(b.App, b.Sequence, b.Created, string(b.ID)), &b)
	set(c, &c.buildsOpen, !b.Status.Ended(), string(b.ID), string(b.ID))
	c.changes.build(b.ID)
}

// eraseBuild removes a build.
func (c *change) eraseBuild(b *api.Build) {
	drop(c, &c.builds, string(b.ID))
	drop(c, &c.buildsOf, newestFirst(b.App, b.Sequence, b.Created, string(b.ID)))
	drop(c, &c.buildsOpen, string(b.ID))
}

func (cmd CreateBuild) apply(c *change) *api.Error {
	a, err := c.app(cmd.Build.App)
	if err != nil {
		return err
	}
	if a.Deleting {
		return api.Errorf(api.CodeConflict, "app %q is being deleted", a.Name)
	}
	if _, ok := c.Build(cmd.Build.ID); ok {
		return api.Errorf(api.CodeConflict, "build %s exists already", cmd.Build.ID)
	}
	b := cmd.Build
	if err := OnlyPromoted(&a); err != nil && b.Options.Promote && b.Options.Moves == "" {
		return err
	}
	if err := c.AppRefusal(api.OpBuild, a.Name); err != nil && b.Options.Moves == "" {
		return err
	}
	if b.Held = cmd.Held != nil; b.Held {
		held := *cmd.Held
		held.Manifest, b.Stored = b.Manifest, c.StoredWithBuild(&held)
		if err := c.holdManifest(a, held); err != nil {
			return err
		}
	}
	b.Status, b.Created, b.Sequence = api.BuildCreated, c.at, c.nextSequence()
	if b.Imported() {
		b.Started = c.at
	}
	c.saveBuild(b)
	c.event("build.created", b.App, string(b.ID), b.Description)
	return nil
}

// openBuild returns a copy of a build that has not ended, which the caller may change.
func (c *change) openBuild(id api.BuildID) (api.Build, *api.Error) {
	b, ok := c.Build(id)
	if !ok {
		return api.Build{}, api.NotFound("build", string(id), nil)
	}
	if b.Status.Ended() {
		return api.Build{}, api.Errorf(api.CodeConflict, "build %s has ended: %s", id, b.Status)
	}
	return *b, nil
}

func (cmd StartBuild) apply(c *change) *api.Error {
	b, err := c.openBuild(cmd.Build)
	if err != nil {
		return err
	}
	b.Status, b.Process, b.Platform, b.Started = api.BuildRunning, cmd.Process, cmd.Platform, c.at
	c.saveBuild(b)
	c.event("build.started", b.App, string(b.ID), "")
	return nil
}

func (cmd EndBuild) apply(c *change) *api.Error {
	b, err := c.openBuild(cmd.Build)
	if err != nil {
		return err
	}
	if cmd.Release != nil && cmd.Deployment != nil {
		if err := c.CheckHosts(b.App, cmd.Release.Services); err != nil { // another app took the name meanwhile
			cmd.Release, cmd.Deployment, cmd.Failure = nil, nil, c.storedMessage(err)
		} else if err := c.CheckQuota(cmd.Release); err != nil {
			cmd.Release, cmd.Deployment, cmd.Failure = nil, nil, c.storedMessage(err)
		}
	}
	b.Ended, b.Images, b.Failure, b.Cancelled = c.at, cmd.Images, cmd.Failure, cmd.Cancelled
	b.Status = api.BuildFailed
	if b.Options.OnlyImages() && cmd.Failure == "" {
		b.Status = api.BuildComplete
	}
	if cmd.Release != nil {
		if err := (CreateRelease{Release: *cmd.Release, Base: cmd.Base}).apply(c); err != nil {
			return err
		}
		b.Status, b.Release = api.BuildComplete, cmd.Release.ID
	}
	if cmd.Release != nil && cmd.Deployment != nil {
		if err := (CreateDeployment{Deployment: *cmd.Deployment, ForMove: b.Options.Moves != ""}).apply(c); err != nil {
			return err
		}
		b.Deployment = cmd.Deployment.ID
	}
	if b.Held && b.Status == api.BuildFailed {
		c.dropManifest(b.App, b.Manifest)
	}
	c.saveBuild(b)
	c.completeBuild(&b)
	c.event("build."+string(b.Status), b.App, string(b.ID), b.Failure)
	return nil
}

// CancelBuild returns the command that ends a build which somebody has stopped.
func (v *View) CancelBuild(id api.BuildID, why string) EndBuild {
	return EndBuild{Build: id, Failure: why, Cancelled: !v.older().reasonsAreOmitted()}
}
