package state

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// gitRunsKept is how many runs of a connection are kept, in addition to those that are still needed.
const gitRunsKept = 20

// Commands about runs.
type (
	// StartGitRun adds a run, and returns its number. After is the number of the last run that the proposer knew. If
	// there is a later one, the command is refused; nil skips this check.
	StartGitRun struct {
		Run   api.GitRun
		After *int `json:",omitempty"`
		// Behind means that the commit is an ancestor of the head, which stays as it is.
		Behind bool `json:",omitempty" since:"15"`
	}
	// MoveGitRun records the progress of a run. One that has ended cannot change.
	MoveGitRun struct {
		App        api.AppName
		Number     int
		Status     api.GitRunStatus
		Message    string
		Deployment api.DeploymentID
		// Rejected means that a person has rejected its proposal.
		Rejected bool `json:",omitempty" since:"13"`
		// Title, Author and Skip are what the run's fetch has found in its commit. Zero values change nothing.
		Title  string `json:",omitempty" since:"15"`
		Author string `json:",omitempty" since:"15"`
		Skip   bool   `json:",omitempty" since:"15"`
	}
	// TellGitRun records that the host knows a status of a run.
	TellGitRun struct {
		App    api.AppName
		Number int
		Status api.GitRunStatus
	}
)

// Type names of the commands in the log.
func (StartGitRun) Type() string { return "start_git_run" }
func (MoveGitRun) Type() string  { return "move_git_run" }
func (TellGitRun) Type() string  { return "tell_git_run" }

func gitRunKey(app api.AppName, number int) string {
	return fmt.Sprintf("%s/%010d", app, math.MaxInt32-number)
}

// GitRun returns a run.
func (v *View) GitRun(app api.AppName, number int) (*api.GitRun, bool) {
	return table.Get(v.gitRuns, gitRunKey(app, number))
}

// GitRuns returns the runs of an app and of its previews, newest first.
func (v *View) GitRuns(app api.AppName) []*api.GitRun {
	return slices.Collect(table.Values(v.gitRuns, string(app)+"/"))
}

// LastGitRun returns the newest run of a pull request, or with 0 of the app itself; nil if there is none. A commit
// that asks to be skipped does not count.
func (v *View) LastGitRun(app api.AppName, pull int) *api.GitRun {
	for r := range table.Values(v.gitRuns, string(app)+"/") {
		if r.Pull == pull && !r.Skip {
			return r
		}
	}
	return nil
}

// DeployedGitRun returns the run whose build an app runs; nil if that is no build of a run.
func (v *View) DeployedGitRun(app api.AppName) *api.GitRun {
	if a, ok := v.App(app); ok {
		release, _ := v.Release(a.Release)
		for r := range table.Values(v.gitRuns, string(app)+"/") {
			if release != nil && r.Build == release.Build {
				return r
			}
		}
	}
	return nil
}

// DeployedSince reports whether a deployment of an app that began after a run has succeeded, and whether such a
// deployment has changed the code. A rebuild of the same commit and source has not.
func (v *View) DeployedSince(r *api.GitRun) (deployed, otherCode bool) {
	for d := range v.Deployments(r.App) {
		release, ok := v.Release(d.Release)
		if !ok || d.Status != api.DeploySucceeded || !d.Created.After(r.Created) {
			continue
		}
		deployed = true
		if before, ok := v.Release(d.Previous); !ok || !v.sameCode(before.Build, release.Build) {
			return true, true
		}
	}
	return deployed, false
}

func (v *View) sameCode(one, other api.BuildID) bool {
	a, _ := v.Build(one)
	b, _ := v.Build(other)
	return one == other ||
		a != nil && b != nil && a.GitSHA != "" && a.GitSHA == b.GitSHA && a.Source == b.Source
}

// FailedGitRun returns the last run of an app if it has failed and the app still runs older code; otherwise nil. A
// commit that somebody has rejected, or replaced by deploying other code, does not count.
func (v *View) FailedGitRun(a *api.App) *api.GitRun {
	g, none := v.Connected(a.Name)
	r := v.LastGitRun(a.Name, 0)
	if none != nil || r == nil || r.Status != api.RunFailed || r.Deployment == "" && g.Settled == r.Commit {
		return nil
	}
	target, ok := v.Release(v.TargetRelease(a))
	if _, replaced := v.DeployedSince(r); replaced || ok && v.CommitOf(target.Build).Hash == r.Commit {
		return nil
	}
	return r
}

// Origin returns the build whose images a build has: itself, unless it was promoted from one that is on record.
func (v *View) Origin(b *api.Build) *api.Build {
	for from, ok := v.Build(b.Promoted); ok; from, ok = v.Build(b.Promoted) {
		b = from
	}
	return b
}

// CommitOf returns what the rack knows of the commit of a build; the zero value if it has none.
func (v *View) CommitOf(id api.BuildID) api.Commit {
	b, ok := v.Build(id)
	if !ok || b.GitSHA == "" {
		return api.Commit{}
	}
	b = v.Origin(b)
	c, app := api.Commit{Hash: b.GitSHA, Title: b.Description, Author: b.Author}, b.App
	if a, ok := v.App(app); ok && a.Preview != nil {
		app = a.Preview.App
	}
	for _, r := range v.GitRuns(app) {
		if r.Build == b.ID {
			c.Title = r.Title
		}
	}
	return c
}

func (c *change) saveGitRun(r api.GitRun) {
	put(c, &c.gitRuns, gitRunKey(r.App, r.Number), &r)
	c.changes.MarkApp(r.App)
}

func (cmd StartGitRun) apply(c *change) *api.Error {
	old, err := c.Connected(cmd.Run.App)
	if err != nil {
		return err
	}
	if cmd.After != nil && *cmd.After != old.Runs {
		return api.Errorf(api.CodeConflict, "app %s has got another run meanwhile", old.App)
	}
	g, r := *old, cmd.Run
	g.Runs++
	if r.Pull == 0 && r.Branch == g.Branch && !cmd.Behind {
		g.Head, g.Changed = r.Commit, c.Index()
	}
	r.Number, r.Created = g.Runs, c.at
	c.saveConnection(g)
	c.saveGitRun(r)
	c.forgetOldGitRuns(g.App)
	c.value = fmt.Sprint(r.Number)
	c.event("git.run", r.App, r.Commit, fmt.Sprintf("run %d, for %s", r.Number, r.Target))
	return nil
}

// forgetOldGitRuns removes the oldest runs that have ended. The deployed one stays, as do the last ones of the app and
// of each open pull request.
func (c *change) forgetOldGitRuns(app api.AppName) {
	runs, deployed := c.GitRuns(app), c.DeployedGitRun(app)
	for i, r := range runs {
		_, open := c.Pull(app, r.Pull)
		needed := r == deployed || (open || r.Pull == 0) && r == c.LastGitRun(app, r.Pull)
		untold := r.Told != r.Status && i < 5*gitRunsKept
		if i >= gitRunsKept && r.Status.Ended() && !needed && !untold {
			drop(c, &c.gitRuns, gitRunKey(app, r.Number))
		}
	}
}

func (cmd MoveGitRun) apply(c *change) *api.Error {
	old, ok := c.GitRun(cmd.App, cmd.Number)
	if !ok || old.Status.Ended() {
		return api.Errorf(api.CodeConflict, "run %d of app %s has ended", cmd.Number, cmd.App)
	}
	r := *old
	r.Status, r.Message, r.Deployment = cmd.Status, cmd.Message, cmp.Or(cmd.Deployment, r.Deployment)
	r.Title, r.Author, r.Skip = cmp.Or(cmd.Title, r.Title), cmp.Or(cmd.Author, r.Author), cmd.Skip || r.Skip
	if r.Status.Ended() {
		r.Ended = c.at
		c.event("git."+string(r.Status), r.App, r.Commit, r.Message)
		overtaken := r.Status == api.RunSuperseded && c.LastGitRun(r.App, 0) != old
		d, deployed := c.Deployment(r.Deployment)
		if r.Pull == 0 && (cmd.Rejected || deployed && d.Status != api.DeployFailed && !overtaken) &&
			!c.older().commitsNeverSettle() {
			stored, _ := c.GitConnection(r.App) // runs go with it
			g := *stored
			g.Settled = r.Commit
			c.saveConnection(g)
		}
	}
	c.saveGitRun(r)
	return nil
}

func (cmd TellGitRun) apply(c *change) *api.Error {
	old, ok := c.GitRun(cmd.App, cmd.Number)
	if !ok {
		return api.NotFound("run", fmt.Sprint(cmd.Number), nil)
	}
	r := *old
	r.Told = cmd.Status
	c.saveGitRun(r)
	return nil
}
