package state

import (
	"bytes"
	"maps"
	"slices"

	"slipway/api"
)

// Commands that rename an app. Between the first two, the leader stops it and copies its images.
type (
	// BeginRename records that an app is to get another name.
	BeginRename struct {
		App    api.AppName
		Rename api.Rename
	}
	// RenameApp moves all records of a stopped app to its new name. Its files stay where they are, on nodes and in the
	// bucket.
	RenameApp struct {
		App api.AppName
		// Builds are those whose images the new name has.
		Builds []api.BuildID
		// Secrets are those that are sealed with the name of the app.
		Secrets []Resealed
		// Users are the apps whose releases name its resources.
		Users []ResourceUser `json:",omitempty" since:"14"`
	}
	// EndRename gives a rename up, or the start after it.
	EndRename struct {
		App     api.AppName
		Failure string
	}
)

// Resealed is a secret, sealed for an old and for a new name.
type Resealed struct{ Old, New []byte }

// Type names of the commands in the log.
func (BeginRename) Type() string { return "begin_rename" }
func (RenameApp) Type() string   { return "rename_app" }
func (EndRename) Type() string   { return "end_rename" }

func (cmd BeginRename) apply(c *change) *api.Error {
	a, err := c.app(cmd.App)
	if err != nil {
		return err
	}
	if a.Rename != nil {
		return api.Errorf(api.CodeConflict, "app %s is being renamed to %s already", a.Name, a.Rename.To)
	}
	if err := c.checkRename(&a, cmd.Rename.To); err != nil {
		return err
	}
	if !c.older().appsHaveNoOperations() {
		op := api.AppOperation{ID: api.OperationID(cmd.Rename.ID), Kind: api.OpRename, To: string(cmd.Rename.To)}
		if err := c.beginAppOperation(&a, op); err != nil {
			return err
		}
	}
	a.Rename = &cmd.Rename
	c.saveApp(a)
	c.event("app.renaming", a.Name, string(a.Name), "to "+string(a.Rename.To))
	return nil
}

func (cmd EndRename) apply(c *change) *api.Error {
	a, err := c.app(cmd.App)
	if err != nil || a.Rename == nil {
		return err
	}
	c.dropRename(&a, cmd.Failure)
	c.endAppOperation(&a, cmd.Failure)
	c.saveApp(a)
	return nil
}

// dropRename gives up an app's rename, if it has one. The caller saves the app.
func (c *change) dropRename(a *api.App, failure string) {
	if a.Rename == nil {
		return
	}
	what := "app.not-renamed"
	if a.Rename.To == a.Name {
		what = "app.not-started"
	}
	a.Rename = nil
	c.event(what, a.Name, string(a.Name), failure)
}

// renameHolds reports whether an app is stopping or stopped to get another name. A rename without a record never waits.
func renameHolds(a *api.App) bool {
	op := a.Operations.Open()
	return a.Rename != nil && a.Rename.To != a.Name && (op == nil || op.Exclusive)
}

// NoRename returns why an app cannot get the name that it is waiting for; nil if it can.
func (v *View) NoRename(a *api.App) *api.Error { return v.checkRename(a, a.Rename.To) }

// checkRenaming refuses a deployment that would start an app while it gets another name.
func checkRenaming(a *api.App, r *api.Release) *api.Error {
	if !renameHolds(a) || r.Stopped {
		return nil
	}
	return api.Errorf(api.CodeConflict, "app %s is being renamed; deploy it in a moment, with -a %s", a.Name, a.Rename.To)
}

// checkRename returns why an app cannot get a name.
func (v *View) checkRename(a *api.App, to api.AppName) *api.Error {
	refuse := func(format string, args ...any) *api.Error {
		return api.Errorf(api.CodeConflict, "app %s cannot be renamed: "+format, append([]any{a.Name}, args...)...)
	}
	_, taken := v.App(to)
	switch {
	case taken:
		return refuse("app %s exists already", to)
	case a.Deleting:
		return refuse("it is being deleted")
	case a.Locked:
		return refuse("it is locked; unlock it first: slipway apps unlock %s", a.Name)
	case a.Pipeline != nil:
		return refuse("it has gates; an admin can remove them: slipway pipeline remove -a %s", a.Name)
	case a.Preview != nil:
		return refuse("a preview has the name of its pull request")
	case v.usesCloud(a):
		return refuse("it has resources or values at AWS, which carry its name; clone it instead")
	}
	for other := range v.Apps() {
		if why := v.namesApp(other, a.Name, to); why != "" && other.Name != a.Name {
			return refuse("%s", why)
		}
	}
	renamed := &api.App{Name: to, Team: a.Team, ShortAddresses: a.ShortAddresses}
	return v.checkClaim(claim{app: renamed, addresses: true}) // before the app is stopped
}

// namesApp says how an app counts on the old or the new name of another one; "" if it does not. It names no app of
// another team.
func (v *View) namesApp(other *api.App, from, to api.AppName) string {
	r, _ := v.Release(v.TargetRelease(other))
	allows := func(s api.ServiceSpec) bool { return slices.Contains(s.Allow, from) }
	switch {
	case other.Rename != nil && other.Rename.To == to:
		return "another app is getting this name"
	case other.Preview != nil && other.Preview.App == from:
		return "it has previews; end them first: slipway git previews disable -a " + string(from)
	case other.Pipeline != nil && other.Pipeline.From == from:
		return "another app gets its builds from it; see: slipway pipeline"
	case r != nil && slices.ContainsFunc(r.Services, allows):
		return "the manifest of another app names it under allow; see: slipway apps network"
	}
	return ""
}

func (v *View) usesCloud(a *api.App) bool {
	c, ok := v.Cloud()
	owned := func(r ManagedResource) bool { return r.App == a.Name && r.Born.Equal(a.Created) }
	return ok && (c.ValuesOf(a.Name, a.Created) != nil || slices.ContainsFunc(c.Resources, owned))
}

// Idle reports whether no process, build or deployment of an app is under way.
func (v *View) Idle(a *api.App) bool {
	for p := range v.ProcessesOfApp(a.Name) {
		if p.Live() {
			return false
		}
	}
	for b := range v.BuildsOpen() {
		if b.App == a.Name {
			return false
		}
	}
	d, ok := v.Deployment(a.Deployment)
	return !ok || d.Status.Ended()
}

// keptByRenamed reports whether a directory on the nodes belongs to an app that has another name now.
func (v *View) keptByRenamed(dir string) bool {
	for a := range v.Apps() {
		if a.Volumes == dir {
			return true
		}
	}
	for d := range v.DeletedApps() {
		if d.App.Volumes == dir {
			return true
		}
	}
	return false
}

// renaming is one call of RenameApp.
type renaming struct {
	change *change
	RenameApp
	from, to api.AppName
	// overtaken means that the app has got a build or a secret since the command was made.
	overtaken bool
}

func (cmd RenameApp) apply(c *change) *api.Error {
	a, err := c.app(cmd.App)
	if err != nil {
		return err
	}
	if a.Rename == nil || a.Rename.To == a.Name {
		return api.Errorf(api.CodeConflict, "app %s is not being renamed", a.Name)
	}
	if err := c.checkRename(&a, a.Rename.To); err != nil {
		return err
	}
	r := &renaming{change: c, RenameApp: cmd, from: a.Name, to: a.Rename.To, overtaken: !c.Idle(&a)}
	old := a
	if !c.older().renamesDropReferences() {
		r.followReferences()
	}
	r.moveReleases()
	r.moveWork()
	r.moveData()
	r.moveOutside()
	r.moveRights(&old)
	if r.overtaken {
		return api.Errorf(api.CodeUnavailable, "app %s has changed meanwhile", a.Name)
	}
	c.eraseApp(r.from)
	c.markSucceeded(r.to)
	a.Name, a.Volumes, a.Returned = r.to, VolumeDir(&old), c.at
	if !c.older().secretFoldersFollowNames() {
		a.Folder = old.OwnFolder()
	}
	if op := editOperation(&a); op != nil {
		op.Stage = api.AppStarting
	}
	if !a.Rename.Start {
		c.endAppOperation(&a, "")
		a.Rename = nil
	}
	c.saveApp(a)
	r.followAllowances()
	r.moveHosts()
	c.event("app.renamed", r.from, string(r.from), "to "+string(r.to))
	c.event("app.renamed", r.to, string(r.to), "from "+string(r.from))
	return nil
}

// moved returns a name, or the new one in the place of the old.
func (r *renaming) moved(name api.AppName) api.AppName {
	if name == r.from {
		return r.to
	}
	return name
}

func (r *renaming) resealed(old []byte) []byte {
	i := slices.IndexFunc(r.Secrets, func(s Resealed) bool { return bytes.Equal(s.Old, old) })
	if i < 0 {
		r.overtaken = r.overtaken || len(old) > 0
		return old
	}
	return r.Secrets[i].New
}

func (r *renaming) moveReleases() {
	for _, old := range slices.Collect(r.change.Builds(r.from)) {
		r.overtaken = r.overtaken || !slices.Contains(r.RenameApp.Builds, old.ID)
		b := *old
		b.App, b.Images = r.to, maps.Clone(b.Images)
		for name, image := range b.Images {
			image.Repository = string(r.moved(api.AppName(image.Repository)))
			b.Images[name] = image
		}
		r.change.eraseBuild(old)
		r.change.saveBuild(b)
	}
	for _, old := range slices.Collect(r.change.Releases(r.from)) {
		release := *old
		release.App = r.to
		drop(r.change, &r.change.releasesOf, releaseKey(old))
		r.change.saveRelease(release)
	}
	for _, old := range slices.Collect(r.change.Deployments(r.from)) {
		d := *old
		d.App = r.to
		r.change.eraseDeployment(old)
		r.change.saveDeployment(d)
	}
	r.change.eraseProposals(r.from)
}

func (r *renaming) moveWork() {
	for _, p := range slices.Collect(r.change.ProcessesOfApp(r.from)) {
		r.change.eraseProcess(p)
		r.keepStrays(p)
	}
	for _, old := range slices.Collect(r.change.Services(r.from)) {
		s := *old
		s.Key.App = r.to
		r.change.eraseService(old.Key)
		r.change.saveService(s)
	}
	for _, old := range slices.Collect(r.change.Timers(r.from)) {
		t := *old
		t.App = r.to
		r.change.eraseTimer(old)
		r.change.saveTimer(t)
	}
	for _, old := range slices.Collect(r.change.Jobs(r.from)) {
		j := *old
		j.App, j.Stranded = r.to, nil // stranded tasks run under the old name
		r.change.eraseJob(old)
		r.change.saveJob(j)
	}
}

func (r *renaming) moveData() {
	for _, old := range r.change.Volumes(r.from) {
		r.overtaken = r.overtaken || old.Restoring() || old.Moving() || old.BackingUp() != nil
		record := *old
		record.App = r.to
		r.change.eraseVolume(old)
		r.change.saveVolume(record)
	}
	for _, old := range r.change.Backups(r.from, "") {
		r.overtaken = r.overtaken || old.Status == api.BackupRunning
		b := *old
		b.App = r.to
		if b.Elsewhere != "" {
			b.File = BackupFile(old)
		}
		r.change.eraseBackup(old)
		r.change.saveBackup(b)
	}
}

// moveOutside moves what connects the app with others: its repository, channels, log drains and clones.
func (r *renaming) moveOutside() {
	if old, ok := r.change.GitConnection(r.from); ok {
		g := *old
		g.App, g.Sealed = r.to, r.resealed(g.Sealed)
		dropAll(r.change, &r.change.gitRuns, string(r.to)+"/") // of a deleted app
		for _, known := range r.change.GitRuns(r.from) {
			run := *known
			run.App, run.Target = r.to, r.moved(run.Target)
			r.change.saveGitRun(run)
		}
		drop(r.change, &r.change.gitConnections, string(r.from))
		dropAll(r.change, &r.change.gitRuns, string(r.from)+"/")
		dropAll(r.change, &r.change.pulls, string(r.from)+"/")
		r.change.saveConnection(g)
	}
	for _, channel := range r.change.channelsToKeep(r.from) {
		channel.App, channel.Sealed = r.to, r.resealed(channel.Sealed)
		r.change.saveChannel(channel)
	}
	r.change.eraseAlerts(r.from)
	for _, old := range slices.Collect(r.change.Drains()) {
		if d := *old; d.App == r.from {
			d.App, d.Version = r.to, r.change.index
			r.change.saveDrain(d)
		}
	}
	for _, old := range slices.Collect(r.change.Apps()) {
		if clone := *old; clone.Origin == r.from {
			clone.Origin = r.to
			r.change.saveApp(clone)
		}
	}
}

// moveRights lets tokens and login rules follow the app.
func (r *renaming) moveRights(a *api.App) {
	follow := func(names *[]api.AppName, lives *[]appLife) bool {
		i := slices.IndexFunc(*lives, func(l appLife) bool { return l.Is(a) })
		if i < 0 {
			return false
		}
		*lives = slices.Clone(*lives)
		(*lives)[i].App = r.to
		*names = append(slices.DeleteFunc(slices.Clone(*names), func(n api.AppName) bool { return n == r.from }), r.to)
		*names = slices.Compact(slices.Sorted(slices.Values(*names)))
		return true
	}
	r.change.changeGrants(func(_ *Token, g *Grant) bool { return follow(&g.Apps, &g.Lives) })
	for _, old := range slices.Collect(r.change.LoginRules()) {
		if rule := *old; follow(&rule.Apps, &rule.Lives) {
			put(r.change, &r.change.loginRules, rule.Name, &rule)
		}
	}
}

// moveHosts keeps the host names of the app with it, so that no other app that asks for one gets it.
func (r *renaming) moveHosts() {
	for _, old := range slices.Collect(r.change.AddedDomains(r.from)) {
		d := *old
		d.App = r.to
		r.change.eraseDomain(old)
		r.change.saveDomain(d)
	}
	for _, old := range slices.Collect(r.change.Hosts()) {
		h := *old
		h.App, h.To, h.Asks = r.moved(h.App), r.moved(h.To), slices.Clone(h.Asks)
		for i := range h.Asks {
			h.Asks[i] = r.moved(h.Asks[i])
		}
		if old.App == r.from || old.To == r.from || slices.Contains(old.Asks, r.from) {
			r.change.saveHost(h)
		}
	}
	r.change.settleApp(r.to)
	r.change.changeTable()
}
