package console

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"slipway/api"
	"slipway/api/client"
)

// Upload is a source that a browser has sent.
type Upload struct {
	App api.AppName
	// Dir has the files. None of its links leads out of it, and the directory above it has nothing else.
	Dir string
	// File is the manifest or Compose file, below Dir; "" for the usual names.
	File string
	// Earlier returns the newest manifest of the app, and its variables with those that were just given.
	Earlier func() (manifest string, env map[string]string, err error)
}

// Reader reads an upload.
type Reader func(ctx context.Context, u Upload) (*Source, error)

// Source is an upload that was read as `slipway deploy` reads a directory.
type Source struct {
	File, Manifest string
	// Set are the variables that the app must get for it.
	Set   map[string]string
	Notes []string
	// Send packs and uploads the files that a build needs. The app must exist.
	Send func(ctx context.Context, rack *client.Client) (digest string, warnings []string, err error)
	// Pack returns these files as an archive instead; nil if it needs none.
	Pack func(ctx context.Context) (io.ReadCloser, error)
}

// sourceFields returns the fields of a form that takes a source.
func sourceFields() []field {
	return []field{
		{Name: "folder", Label: "A directory", Kind: "folder",
			Help: "With slipway.yml, convox.yml or compose.yaml. What .dockerignore names is not built."},
		{Name: "archive", Label: "Or an archive, or only a Compose file", Kind: "file",
			Help: fmt.Sprintf("A .zip, .tar, .tar.gz or .yaml. An upload may have %s, unpacked %s in %s files.", uploadMax,
				unpackedMax, number(filesMax))},
		{Name: "compose", Label: "Or paste a Compose file", Kind: "area", Hint: "services:\n  web:\n    image: …"},
		{Name: "variables", Label: "Variables", Kind: "area", Help: "Optional. One NAME=VALUE on each line, as in a .env."},
		{Name: "file", Label: "Manifest or Compose file", Help: "Only if it has another name, such as compose.prod.yaml."},
	}
}

func askNewApp(l *call) (*form, error) {
	f := &form{
		Title: "New app", Label: "Create", Back: Path, Tab: "new", Command: "slipway deploy -a NAME",
		Says: "The rack creates the app, builds your source and deploys it. Without a source, the app is empty.",
		Fields: slices.Concat([]field{{Name: "name", Label: "Name", Required: true, Hint: "shop",
			Help: "Lower-case letters, digits and hyphens. It becomes a part of its address."}}, teamField(l),
			sourceFields()),
	}
	f.do = func() (outcome, error) {
		app := api.AppName(l.field("name"))
		if err := api.CheckName("app", string(app)); err != nil {
			return outcome{}, err
		}
		d := deploy{call: l, form: f, name: app, release: api.ReleaseInfo{ID: noRelease}, create: true}
		return d.run()
	}
	return f, nil
}

func askDeploy(l *call) (*form, error) {
	_, r, err := l.newest()
	f := &form{
		Title: "Deploy a source to " + string(l.app()), Label: "Build and deploy", Back: l.at("builds"), Tab: "builds",
		Says:   "The rack builds a release, and switches to it without dropping a request. If it fails, the old one stays.",
		Fields: sourceFields(), Command: l.command("deploy"), Basis: string(r.ID),
	}
	f.do = (&deploy{call: l, form: f, name: l.app(), release: r}).run
	return f, err
}

// deploy takes the steps of `slipway deploy`.
type deploy struct {
	*call
	form    *form
	name    api.AppName
	release api.ReleaseInfo // the newest
	create  bool
}

func (d *deploy) run() (outcome, error) {
	set, notes, err := d.pasted("variables")
	if err != nil {
		return outcome{}, err
	}
	src, err := d.read(set) // first, so that a mistake in it leaves nothing behind
	if err != nil {
		return outcome{}, err
	}
	if d.create {
		if err := d.createApp(); err != nil {
			return outcome{}, err
		}
	}
	o, err := d.build(src, set)
	if err != nil && d.create && !unsure(err) { // the form goes on as that of the new app
		f := d.form
		f.Title, f.Label, f.Says = "Deploy a source to "+string(d.name), "Build and deploy", ""
		f.To, f.Basis = appPath(d.name, "deploy"), string(d.release.ID)
		f.Fields = f.Fields[len(f.Fields)-len(sourceFields()):]
		err = fmt.Errorf("the app %s was created, but not deployed: %w", d.name, err)
	}
	if o.Warnings = slices.Concat(notes, o.Warnings); len(o.Warnings) > 0 {
		o.Title, o.Next = "Read this about your source", "Go on"
	}
	return o, err
}

// read reads what was uploaded. It returns nil for a new app without a source.
func (d *deploy) read(set map[string]string) (*Source, error) {
	file, err := d.upload.finish(d.field("file"), d.text("compose"))
	switch {
	case err != nil:
		return nil, err
	case d.upload.files == 0 && d.create:
		return nil, nil
	case d.upload.files == 0:
		return nil, api.Errorf(api.CodeInvalid, "there is no source; choose a directory or a file, or paste a Compose file")
	case d.upload.read == nil:
		return nil, api.Errorf(api.CodeConflict, "this server reads no sources; use: slipway deploy -a %s", d.name)
	}
	earlier := func() (_ string, env map[string]string, err error) {
		env = map[string]string{}
		if d.release.ID != noRelease {
			env, _, err = d.rack.Env(client.WithReason(d, "to read a Compose file"), d.name, string(d.release.ID))
		}
		if err != nil {
			return "", nil, err
		}
		maps.Copy(env, set)
		return d.release.Manifest, env, nil
	}
	return d.upload.read(d, Upload{App: d.name, Dir: d.upload.source(), File: file, Earlier: earlier})
}

// build sends the source, sets the variables and starts the build. src may be nil.
func (d *deploy) build(src *Source, set map[string]string) (o outcome, err error) {
	digest := ""
	if src != nil {
		if digest, o.Warnings, err = src.Send(d, d.rack); err != nil {
			return o, err
		}
		o.Warnings = slices.Concat(src.Notes, d.upload.notes, o.Warnings)
		maps.Copy(set, src.Set)
	}
	if len(set) > 0 {
		change := client.EnvChange{Set: set, IfRelease: string(d.release.ID), Parent: client.NewestRelease}
		made, err := d.rack.SetEnv(d, d.name, change)
		if err != nil {
			return o, err
		}
		d.release = made
		if !d.create {
			d.form.Basis = string(made.ID)
		}
	}
	if src == nil {
		return outcome{To: appPath(d.name, ""), Says: fmt.Sprintf("Created %s.", d.name)}, nil
	}
	b, err := d.rack.CreateBuild(d, d.name, client.Build{Source: digest, Manifest: src.Manifest, ManifestFile: src.File,
		Description: cmp.Or(d.field("reason"), "uploaded in the console"), Options: api.BuildOptions{Promote: true}})
	o.To, o.Says = appPath(d.name, "builds/"+string(b.ID)), "The build has begun. If it succeeds, the rack deploys it."
	return o, err
}
