package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"path"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/client"
	"slipway/manifest"
	"slipway/source/compose"
	"slipway/source/edit"
)

// ComposeFlags say how Compose files are read.
type ComposeFlags struct {
	Profiles  []string
	UpdateEnv bool
	// KeepEnv keeps the app's value of a variable that has changed both in the checkout and in the app.
	KeepEnv bool
	// Pushed means that the source is a commit that somebody has pushed. It gets no variables of this machine.
	Pushed bool
	// NotHTTP is that of compose.Options.
	NotHTTP map[string]int
}

// readCompose converts the Compose files of a source. file is "" for the usual names.
func readCompose(ctx context.Context, s Terminal, r Request, file string) (m ManifestFile, err error) {
	var newest Release
	if r.Earlier != nil {
		if newest, err = r.Earlier(); err != nil {
			return m, err
		}
	}
	o := compose.Options{
		Dir: r.Dir, File: file, Profiles: r.Compose.Profiles, UpdateEnv: r.Compose.UpdateEnv, Committed: r.Compose.Pushed,
		App: string(r.App), NotHTTP: r.Compose.NotHTTP, Upload: r.Upload, Shell: r.variables(s),
		Previous: newest.Manifest, Env: newest.Env, Plain: r.WritesManifest, Local: r.Development && r.LocalRack,
	}
	var here *checkout
	if r.local() {
		o.Git = gitIn(ctx, s, r.Dir)
	} else {
		o.Had = parseSentValues(newest.Env).had
	}
	if r.local() && !r.Development { // values for a developer's session must not stay in the app
		here = openCheckout(o.Shell, r.Dir, o.Git)
	}
	if here != nil {
		here.failed, here.env = newest.Failed, newest.Env
		o.Had = here.load(newest.App).had
	}
	app, err := compose.Read(ctx, o)
	if err != nil {
		return m, err
	}
	if r.Compose.KeepEnv { // the checkout then remembers its values, so later deployments keep the app's too
		app.Kept, app.Conflicts = append(app.Kept, app.Conflicts...), nil
	}
	if !r.local() {
		rememberSent(app, newest.Env, r.Compose.Pushed)
	}
	m = ManifestFile{Name: app.File, Text: app.Manifest, Compose: app, newest: newest.ID, checkout: here}
	if r.Alone && !r.FilesOnly { // nobody has the file in a repository, so the rack keeps its manifest
		m.Held = &api.Held{Settled: true, Revision: cmp.Or(r.Known.Held, &api.Held{}).Revision}
	}
	return m, r.checkDebugging(m, newest.Env)
}

// withoutNewOverride leaves out an override file for development, unless the app already runs with it. with is the
// manifest that includes the file.
func withoutNewOverride(ctx context.Context, s Terminal, r Request, with ManifestFile, override string) ManifestFile {
	m, err := readCompose(ctx, s, r, with.Name)
	if err != nil || edit.HasAny(r.Known.Text, m.Text, with.Text) { // after an error, it cannot have run without
		return with
	}
	m.Warnings = []string{fmt.Sprintf("%s is not deployed, because it seems to be for development; to deploy it anyway, "+
		"list it after %s in COMPOSE_FILE", override, m.Name)}
	return m
}

func gitIn(ctx context.Context, s Terminal, dir string) func(args ...string) (string, error) {
	return func(args ...string) (string, error) {
		c := exec.CommandContext(ctx, "git", append([]string{"-C", dir}, args...)...)
		c.Env = s.Environ()
		out, err := c.Output()
		return string(out), err
	}
}

// Explain makes an error about lines of the manifest name the places in the Compose files that it was written from.
// If the manifest is in no file, the error names keys instead of lines, and says where to change them.
func (m ManifestFile) Explain(err error) error {
	if m.isInNoFile() && err != nil {
		return explainHeld(m.Text, err)
	}
	if m.Compose == nil || err == nil {
		return err
	}
	if problems, ok := errors.AsType[*manifest.Problems](err); ok {
		explained := &manifest.Problems{More: problems.More, Warnings: m.ExplainWarnings(problems.Warnings)}
		for _, p := range problems.List {
			explained.List = append(explained.List, m.explain(p))
		}
		return explained
	}
	if text := m.Compose.Explain(err.Error()); text != err.Error() {
		return api.Errorf(api.CodeOf(err), "%s", text)
	}
	return err
}

// ExplainWarnings is Explain for warnings.
func (m ManifestFile) ExplainWarnings(warnings []manifest.Warning) (explained []manifest.Warning) {
	for _, w := range warnings {
		explained = append(explained, manifest.Warning(m.explain(manifest.Problem(w))))
	}
	return explained
}

func (m ManifestFile) explain(p manifest.Problem) manifest.Problem {
	if m.Compose != nil && p.Line != 0 {
		p.Line, p.Message = 0, m.Compose.Explain(fmt.Sprintf("line %d: %s", p.Line, p.Message))
	}
	return p
}

// env returns the variables that the manifest is known to get.
func (m ManifestFile) env() map[string]string {
	if m.Compose == nil {
		return nil
	}
	return m.Compose.Env
}

// Notes says how the source was read, and what became of its Compose files. What loses data or opens a port
// comes last. Without all, the rest is only counted.
func (m ManifestFile) Notes(all bool) (notes []string) {
	notes = m.composeNotes(all)
	for _, warning := range m.Warnings {
		notes = append(notes, "note: "+oneLine(warning))
	}
	return notes
}

func (m ManifestFile) composeNotes(all bool) (notes []string) {
	if m.Compose == nil {
		return nil
	}
	for _, note := range m.Compose.Notes {
		if !slices.Contains(m.Compose.Warnings, note) {
			notes = append(notes, "note: "+oneLine(note))
		}
	}
	if !all && len(notes) > 0 {
		notes = []string{fmt.Sprintf("%s: to read %s about what became of it, run: slipway apps validate", m.Name,
			count(len(notes), "note"))}
	}
	for _, warning := range m.Compose.Warnings {
		notes = append(notes, "warning: "+oneLine(warning))
	}
	for _, note := range m.keptNote() {
		notes = append(notes, "note: "+note)
	}
	return notes
}

// keptNote names the values that the app keeps because those in the source are not known to be newer, as in the
// first deployment of a checkout or after a rollback.
func (m ManifestFile) keptNote() []string {
	if len(m.Compose.Kept) == 0 {
		return nil
	}
	return []string{"the app keeps its own values of " + strings.Join(m.Compose.Kept, ", ") +
		", because those in the source may be stale; to replace one, use slipway env set; to replace all of them, " +
		"deploy with --update-env"}
}

// CheckVariables returns an error if a variable has changed both in the source and in the app.
func (m ManifestFile) CheckVariables(app api.AppName) error {
	if m.Compose == nil || len(m.Compose.Conflicts) == 0 {
		return nil
	}
	names := m.Compose.Conflicts
	if m.checkout == nil {
		return api.Errorf(api.CodeConflict, "nothing was deployed, because the source has new values for variables "+
			"that app %[1]s already has, and the rack cannot tell which are right: %[2]s; to use a new value, set it "+
			"in the app first: slipway env set %[3]s=VALUE -a %[1]s; to keep the app's, remove it from the env file",
			app, strings.Join(names, ", "), names[0])
	}
	return api.Errorf(api.CodeConflict, "nothing was deployed, because these variables have changed both here and in "+
		"app %[1]s: %[2]s; to keep the app's values, deploy once with --update-env=false; to use "+
		"yours, run: slipway env set %[3]s=VALUE -a %[1]s; or add --update-env to use all values here",
		app, strings.Join(names, ", "), names[0])
}

// AddVariables gives a build the variables that a manifest from Compose files refers to.
func (m ManifestFile) AddVariables(
	ctx context.Context, s Terminal, rack *client.Client, app api.AppName, b *client.Build,
) error {
	if m.Compose == nil {
		return nil
	}
	b.Variables = manifest.FileValues(m.Text, m.Compose.Env)
	maps.Copy(b.Variables, m.Compose.Set)
	if len(m.Compose.Set) == 0 {
		return nil
	}
	takes, err := rack.TakesVariables(ctx, app)
	if err != nil {
		return err
	}
	if !takes {
		change := client.EnvChange{Set: m.Compose.Set, IfRelease: m.newest, Parent: client.NewestRelease}
		if _, err := rack.SetEnv(ctx, app, change); err != nil {
			return err
		}
		b.Variables = nil
	}
	if names := slices.Sorted(maps.Keys(manifest.WithoutFileValues(m.Compose.Set))); len(names) > 0 {
		s.Say("This build sets %s.", strings.Join(names, ", "))
		if takes {
			b.IfRelease = m.newest
		}
	}
	return nil
}

// RememberVariables records the values that the checkout has, after its build has made a release.
func (m ManifestFile) RememberVariables(
	ctx context.Context, rack *client.Client, app api.AppName, release api.ReleaseID,
) error {
	if m.checkout == nil || len(m.Compose.Offered) == 0 {
		return nil
	}
	info, err := rack.App(ctx, app)
	if err == nil {
		// With a read-only home, as in some CI jobs, each deployment is the checkout's first, which overwrites nothing.
		_ = m.checkout.remember(info, release, m.Compose.Offered)
	}
	return err
}

// omitted returns the paths that are not sent: directories that became volumes, and the files that variables come
// from. ScreenSecrets decides about those of the latter that are in the context of a build.
func (m ManifestFile) omitted(stanzas []*api.BuildSpec) (paths []string) {
	if m.Compose == nil {
		return nil
	}
	for _, dir := range m.Compose.Data {
		if !slices.ContainsFunc(stanzas, func(b *api.BuildSpec) bool { return within(b.Path, dir) }) {
			paths = append(paths, dir)
		}
	}
	for _, file := range m.Compose.Secret {
		if !slices.ContainsFunc(stanzas, func(b *api.BuildSpec) bool { return within(file, b.Path) }) {
			paths = append(paths, file)
		}
	}
	return paths
}

// unreadComposeFiles returns the Compose files that no Dockerfile names. They are not sent, because of their values.
func (m ManifestFile) unreadComposeFiles(dir string, stanzas []*api.BuildSpec) []string {
	if m.Compose == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(m.Compose.Files), func(file string) bool {
		return slices.ContainsFunc(stanzas, func(b *api.BuildSpec) bool {
			text, _ := readInside(dir, path.Join(b.Path, b.Dockerfile)) // the build reports a missing one
			return strings.Contains(string(text), path.Base(file))
		})
	})
}

// within reports whether a path is a directory or below it.
func within(name, dir string) bool {
	dir = path.Clean(dir)
	return dir == "." || strings.HasPrefix(path.Clean(name)+"/", dir+"/")
}
