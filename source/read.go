package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"slipway/api"
	"slipway/api/client"
)

// Request has everything that decides how a source is read, apart from its files.
type Request struct {
	Dir, Name string // as for ReadManifest
	Compose   ComposeFlags
	App       api.AppName
	// Known is what the rack knows about the app's manifest; empty for a new app.
	Known api.ManifestInfo
	// Earlier returns the app's newest release. Few sources need it, and nil reads them as for a new app.
	Earlier func() (Release, error) `json:"-"`
	// Changes are the user's new changes to a manifest that the rack holds.
	Changes []api.ManifestChange
	// BuildArgs are the arguments of the build, as NAME=VALUE.
	BuildArgs []string
	// Upload means that Dir is a copy on a server, and Alone that it has only one file.
	Upload, Alone bool
	// Development means that the app runs for a developer, who may want a Compose file for development.
	Development bool
	// LocalRack means that the rack's apps are only reached from its own machine.
	LocalRack bool
	// FilesOnly refuses a source whose manifest the rack would have to hold.
	FilesOnly bool
	// WritesManifest means that a derived manifest will be saved as a file, so advice can refer to that file.
	WritesManifest bool
}

// Release is what Compose files need to know about the newest release of their app.
type Release struct {
	ID, Manifest string
	Env          map[string]string
	// App is empty if the app does not exist, or if no checkout is deployed.
	App api.AppInfo `json:"-"`
	// Failed are the releases whose deployment has failed or was cancelled.
	Failed []api.ReleaseID `json:"-"`
}

// ErrComposeFlags is in the error for flags that only Compose files take.
var ErrComposeFlags = errors.New("--profile and --update-env are for Compose files")

// ErrOwnManifest is in the error for changes to a source that has its own manifest or Compose file.
var ErrOwnManifest = errors.New("the source has its own")

// Read returns the manifest of a source of any kind.
func Read(ctx context.Context, s Terminal, r Request) (m ManifestFile, err error) {
	c, err := Choose(s, r)
	switch {
	case err != nil:
		return m, err
	case c.Kind == FromManifest:
		m, err = ReadManifest(r.Dir, c.File)
		if err == nil && (len(r.Compose.Profiles) > 0 || r.Compose.UpdateEnv) {
			err = fmt.Errorf("%w, and %s is a manifest", ErrComposeFlags, m.Name)
		}
	case c.Kind == FromCompose:
		m, err = readCompose(ctx, s, r, c.File)
		if err == nil && c.override != "" {
			m = withoutNewOverride(ctx, s, r, m, c.override)
		}
	default:
		m, err = Derive(ctx, s, r)
		err = c.explain(err)
	}
	if err == nil && m.Held == nil && len(r.Changes) > 0 {
		err = fmt.Errorf("%w %s, so write the port and the database there", ErrOwnManifest, m.Name)
	}
	m.Warnings = slices.Concat(c.Notes, replacementNotes(r.Known, m), m.Warnings)
	return m, err
}

// Ask fills in what a rack knows about the app, which need not exist.
func (r *Request) Ask(ctx context.Context, rack *client.Client) (err error) {
	app := r.App
	r.Earlier = func() (Release, error) {
		release, err := rack.Release(ctx, app, "")
		if api.CodeOf(err) == api.CodeNotFound {
			return Release{ID: "none"}, nil
		}
		if err != nil {
			return Release{}, err
		}
		env, err := rack.EnvWithFileValues(ctx, app, "")
		if err != nil {
			return Release{}, err
		}
		info, err1 := rack.App(ctx, app)
		failed, err2 := failedReleases(ctx, rack, app)
		return Release{ID: string(release.ID), Manifest: release.Manifest, Env: env, App: info, Failed: failed},
			cmp.Or(err1, err2)
	}
	r.Known, err = rack.Manifest(ctx, app)
	if api.CodeOf(err) == api.CodeNotFound {
		return nil
	}
	return err
}

// failedReleases returns the releases of an app whose last deployment has failed or was cancelled.
func failedReleases(ctx context.Context, rack *client.Client, app api.AppName) (failed []api.ReleaseID, err error) {
	all, err := rack.Deployments(ctx, app)
	seen := map[api.ReleaseID]bool{}
	for _, d := range all {
		if !seen[d.Release] && (d.Cancel || d.Status == api.DeployFailed || d.Status == api.DeployRollingBack) {
			failed = append(failed, d.Release)
		}
		seen[d.Release] = true
	}
	return failed, err
}

// local reports whether the source is a working directory, so that git and the user's variables apply to it.
func (r Request) local() bool { return !r.Upload && !r.Compose.Pushed }

func (r Request) variables(s Terminal) map[string]string {
	if !r.local() {
		return nil
	}
	return variablesOf(s)
}

// BuildNotes returns the notes that are stored with the build, the most important first.
func (m ManifestFile) BuildNotes() []string {
	notes := slices.Clone(m.Warnings)
	if m.Proposal != nil {
		notes = append(notes, m.Proposal.Checks...)
	}
	if c := m.Compose; c != nil {
		notes = append(notes, c.Notes...)
		notes = append(notes, m.keptNote()...)
	}
	return notes
}
