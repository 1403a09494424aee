package state

import (
	"fmt"
	"slices"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// An upgrade is a restore whose data come from the database itself. It goes on with FillVolume and EndRestore.
type (
	// BeginUpgrade adds a generation to the volume of a resource, and a build that fetches the image for it. It returns
	// the ID of the record. Suffix is as in GiveUpVolume.
	BeginUpgrade struct {
		Key    api.ServiceKey
		Build  api.Build
		Suffix string
		// Patch keeps the files of the database; see ApplyPatch.
		Patch bool `json:",omitzero" since:"14"`
	}
	// PauseDatabase restarts a database so that no client reaches it, until its upgrade or import has ended.
	PauseDatabase struct {
		App        api.AppName
		Volume     api.VolumeID
		Generation int32
	}
)

// Type names of the commands in the log.
func (BeginUpgrade) Type() string  { return "begin_upgrade" }
func (PauseDatabase) Type() string { return "pause_database" }

// VersionIn returns the server that a resource has in a release: the one that the release names, unless an upgrade has
// put another in its place. It is zero if the release has no such service.
func (v *View) VersionIn(id api.ReleaseID, service api.ServiceName) api.DatabaseVersion {
	spec, ok := v.Spec(id, service)
	if !ok {
		return api.DatabaseVersion{}
	}
	r, _ := v.Release(id)
	if upgraded := v.Upgraded(r.App, spec); upgraded != nil {
		return *upgraded
	}
	return api.DatabaseVersion{Image: spec.Image, Build: r.Build}
}

// Upgraded returns the server that runs in the place of the one that a spec names; nil if there is none.
func (v *View) Upgraded(app api.AppName, spec *api.ServiceSpec) *api.DatabaseVersion {
	if spec.Resource == "" {
		return nil
	}
	for r := range table.Values(v.volumes, api.ServiceKey{App: app, Service: spec.Name}.String()+"/") {
		if r.Version.Replaces(spec.Image) {
			return r.Version
		}
	}
	return nil
}

// VersionOf returns the server of a process of a resource. One that fills a generation, or is left on an older one, has
// that of its data.
func (v *View) VersionOf(p *api.Process) api.DatabaseVersion {
	for _, r := range v.RecordedVolumes(p.Key()) {
		if last := r.Restore; last != nil && last.Upgrade != nil && last.Process == p.ID {
			return last.Upgrade.To
		}
		if RestartsForPatch(r) && p.Created.Before(r.Restore.Ended) {
			return r.Restore.Patch().Previous
		}
		for _, g := range r.Older {
			if g.Version != nil && p.Kind == api.KindService && g.Number == max(1, p.Generation) {
				return *g.Version
			}
		}
	}
	return v.VersionIn(p.Release, p.Service)
}

// needsBuild reports whether the data of a database need the image of a build.
func (v *View) needsBuild(b *api.Build) bool {
	for r := range table.Values(v.volumes, string(b.App)+"/") {
		if runsFrom(r, b.ID) {
			return true
		}
	}
	return false
}

// runsFrom reports whether a generation of a record needs the image of a build.
func runsFrom(r *api.VolumeRecord, build api.BuildID) bool {
	has := func(d *api.DatabaseVersion) bool { return d != nil && d.Build == build }
	if patch := r.Restore.Patch(); patch != nil && has(&patch.Previous) && (r.Restoring() || RestartsForPatch(r)) {
		return true
	}
	return has(r.Version) || r.Restoring() && r.Restore.Upgrade != nil && has(&r.Restore.Upgrade.To) ||
		slices.ContainsFunc(r.Older, func(g api.Generation) bool { return has(g.Version) })
}

// database returns a copy of the record of a resource that is deployed and has data, and its spec.
func (c *change) database(k api.ServiceKey) (api.VolumeRecord, *api.ServiceSpec, *api.Error) {
	a, err := c.app(k.App)
	if err != nil {
		return api.VolumeRecord{}, nil, err
	}
	spec, ok := c.Spec(c.TargetRelease(&a), k.Service)
	known := c.RecordedVolumes(k)
	if !ok || spec.Database() == "" || a.Deleting || len(known) == 0 {
		return api.VolumeRecord{}, nil, api.NotFoundSee("database", string(k.Service.Resource()), nil,
			"slipway resources -a "+string(k.App))
	}
	r, err := c.volume(k.App, known[0].ID)
	return r, spec, err
}

func (cmd BeginUpgrade) apply(c *change) *api.Error {
	r, spec, err := c.database(cmd.Key)
	if err != nil {
		return err
	}
	if err := c.refusal(api.OpUpgrade, &r); err != nil {
		return err
	}
	if id, _ := Unsettled(&r); id != "" && (cmd.Patch || RestartsForPatch(&r)) {
		return c.busy(r.App, &api.Blocker{Kind: api.OpUpgrade, ID: id, Text: r.Name() + " is still restarting"})
	}
	if err := c.checkStarted(&r); err != nil {
		return err
	}
	a, _ := c.App(r.App)
	if len(cmd.Build.Services) != 1 || cmd.Build.App != r.App {
		return api.Errorf(api.CodeInvalid, "the build of an upgrade has one service of its app")
	}
	if err := (CreateBuild{Build: cmd.Build}).apply(c); err != nil {
		return err
	}
	up := &api.ResourceUpgrade{
		From: c.VersionIn(a.Release, spec.Name).Image,
		To:   api.DatabaseVersion{Image: cmd.Build.Services[0].Image, Build: cmd.Build.ID},
	}
	into := c.nextGeneration(&r, cmd.Suffix)
	if cmd.Patch {
		up.Patch = &api.ResourcePatch{Previous: c.VersionIn(a.Release, spec.Name)}
	} else {
		into.Used = KeptVolumes(spec, 1)
	}
	r.Restore = &api.Restore{Status: api.RestoreRunning, Into: into, Author: c.actor, Upgrade: up,
		Course: c.newCourse(cmd.Suffix)}
	c.saveVolume(r)
	c.value = string(r.ID)
	c.event("upgrade.started", r.App, r.Name(), fmt.Sprintf("from %s to %s", up.From, up.To.Image))
	return nil
}

func (cmd PauseDatabase) apply(c *change) *api.Error {
	r, err := c.restoring(cmd.App, cmd.Volume, cmd.Generation)
	if err != nil || r.Isolated() {
		return err
	}
	if !r.Restore.KeepsData() {
		return api.Errorf(api.CodeConflict, "generation %d of %s is not a copy of its data", cmd.Generation, r.Name())
	}
	if err := c.checkPause(&r); err != nil {
		return err
	}
	if r.Switching() {
		return api.Errorf(api.CodeConflict, "a standby of %s takes over just now; try again", r.Name())
	}
	if last := r.Restore; last.Upgrade != nil {
		last.Upgrade = new(*last.Upgrade)
		last.Upgrade.Paused, last.Upgrade.Source = c.at, r.Current.Number
	} else {
		last.Import = new(*last.Import)
		last.Import.Paused, last.Import.Source = c.at, r.Current.Number
	}
	c.saveVolume(r)
	c.restartDatabase(&r, "its data is being copied to "+r.Restore.Destination())
	word := restoreWord(&r)
	c.event(word+".paused", r.App, r.Name(), "it accepts no connections until the "+word+" has ended")
	return nil
}

// restartDatabase replaces the copy of a database. Those that have ended do not delay the next one.
func (c *change) restartDatabase(r *api.VolumeRecord, reason string) {
	for _, p := range slices.Collect(c.ProcessesOf(r.Key())) {
		switch {
		case p.Kind != api.KindService:
		case p.Live():
			c.retire(p, api.StopData, reason)
		default:
			c.eraseProcess(p)
		}
	}
}

// useCopy switches to a generation that began as a copy of the current data, unless the copy may have missed a write.
func (c *change) useCopy(r *api.VolumeRecord, notes string) {
	if _, source := r.Restore.Pause(); !r.Isolated() || source != r.Current.Number {
		c.failRestore(r, "the database was open to its clients during the copy")
		return
	}
	r.Restore.Status, r.Restore.Ended, r.Restore.Message = api.RestoreDone, c.at, notes
	c.announceUse(r)
	into, reason := r.Restore.Into, "a dump was imported"
	if up := r.Restore.Upgrade; up != nil {
		into.Version, reason = &up.To, "it was upgraded to "+up.To.Image
	}
	c.endHistory(r)
	c.use(r, into, reason)
}

// changeVersion makes the version of a generation that comes into use that of the record. The others remember theirs.
func (c *change) changeVersion(r *api.VolumeRecord, g *api.Generation) {
	if g.Version == nil {
		return
	}
	before := r.Version
	if a, ok := c.App(r.App); ok {
		if now := c.VersionIn(c.TargetRelease(a), r.Service); now.Image != "" {
			before = &api.DatabaseVersion{Image: now.Image, Build: now.Build}
		}
	}
	r.Current.Version = before
	for i := range r.Older {
		if r.Older[i].Version == nil {
			r.Older[i].Version = before
		}
	}
	next := api.DatabaseVersion{Image: g.Version.Image, Build: g.Version.Build}
	if r.Version != nil {
		next.Instead = slices.Clone(r.Version.Instead)
	}
	for release := range c.Releases(r.App) {
		if spec, ok := c.Spec(release.ID, r.Service); ok {
			next.Instead = append(next.Instead, spec.Image)
		}
	}
	slices.Sort(next.Instead)
	next.Instead = slices.DeleteFunc(slices.Compact(next.Instead), func(image string) bool { return image == next.Image })
	r.Version, g.Version = &next, nil
}
