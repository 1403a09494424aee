package convox

import (
	"cmp"
	"io"
	"slices"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/server/convox/shapes"
)

// `convox apps import` is a series of ordinary requests. It creates an app, imports the build and the environment,
// promotes the release, and then sends the dump of each resource.

// importPauseMax is the longest pause between two requests of `apps import`. After a longer one, a proxy may have given
// the connection to another command.
const importPauseMax = 30 * time.Second

// appImport is how far the client of a connection has come with `apps import`.
type appImport struct {
	app   api.AppName // that it has created
	built bool        // it has also imported a build
}

// recordNewApp records that the client has created an app.
func (v *connState) recordNewApp(app api.AppName) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.importing = appImport{app: app}
}

// recordImportedBuild records that the client has imported a build.
func (v *connState) recordImportedBuild(app api.AppName) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.importing.built = v.importing.app == app
}

// importsApp reports whether the client is running `apps import` for an app. The app's databases then have only what
// its migrations have just created.
func (v *connState) importsApp(app api.AppName) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.importing.built && v.importing.app == app
}

// okOrSilent is ok, but sends nothing during `apps import`. The CLI would leave the answer unread and open another
// connection, on which the rack would not recognise the command.
func (c *call) okOrSilent(err error) error {
	if c.conn.importsApp(c.app()) {
		return err
	}
	return c.ok(err)
}

// createApp also accepts the name of an app whose import has failed, so that `apps import` can be run again.
func createApp(c *call) error {
	name := api.AppName(c.text("name"))
	a, err := c.rack.CreateTeamApp(c, name, api.TeamName(c.text("team")))
	if api.CodeOf(err) == api.CodeConflict {
		if existing, unfinished := unfinishedImport(c, name); unfinished {
			a, err = existing, nil
		}
	}
	if err == nil {
		c.conn.recordNewApp(name)
		c.failedUploads.Delete(name)
	}
	return c.json(shapes.AppOf(a), err)
}

// unfinishedImport returns an app if it has only imported builds or the upload of its first one has failed, and has
// either never run or has a database that has refused its first dump.
func unfinishedImport(c *call, name api.AppName) (a api.AppInfo, ok bool) {
	builds, err := c.rack.Builds(c, name)
	built := slices.ContainsFunc(builds, func(b api.BuildInfo) bool { return b.Process != "" })
	_, uploadFailed := c.failedUploads.Load(name)
	if err != nil || len(builds) == 0 && !uploadFailed || built {
		return a, false
	}
	if a, err = c.rack.App(c, name); err != nil || a.Status == "deleting" {
		return a, false
	}
	records, err := c.rack.VolumeRecords(c, name)
	refused := slices.ContainsFunc(records, func(r api.VolumeStatus) bool {
		last := r.Restore
		return r.Current.Number == 1 && last != nil && last.Import != nil && last.Status == api.RestoreFailed &&
			c.now().Sub(last.Ended) < api.KeptGeneration
	})
	return a, err == nil && (a.Release == "" || refused)
}

// replaceData loads a dump of `apps import`. Convox loads it over the tables that the app's migrations have created,
// and ignores the errors. Replacing the data gives the same rows, and fails if any are missing.
func (c *call) replaceData(dump io.Reader) error {
	r, err := c.rack.Resource(c, c.app(), c.resource())
	if err != nil {
		return err
	}
	if r.Status == "elsewhere" || r.Type == api.TypeMailbox { // one keeps its data, and the other stores none
		return nil
	}
	op, err := c.rack.BeginImport(c, c.app(), r.Name, api.ImportOptions{Replace: r.AWS == ""}, dump)
	if err == nil && !op.Status.Ended() {
		op, err = c.rack.WaitOperation(c, op, client.Wait{}, nil)
	}
	return cmp.Or(err, op.Err())
}
