package source

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/manifest"
	"slipway/source/compose"
	"slipway/source/detect"
	"slipway/source/edit"
)

// Kind says what describes an app.
type Kind int

// The kinds of sources.
const (
	FromManifest Kind = iota + 1 // slipway.yml, convox.yml, or a manifest that the user names
	FromCompose                  // Compose files
	Derived                      // neither, so the rack holds the manifest
)

// Choice says how a source is read.
type Choice struct {
	Kind Kind
	// File is the manifest or Compose file; "" for the usual names.
	File string
	// Notes explain a choice that the user may not expect.
	Notes []string

	// override is an override file for development. It counts only if the app already runs with it.
	override string
}

// Choose decides the kind of a source from its files and from r.Known. Every client uses it. An app changes its kind
// only on purpose: when the user names a file, or adds or deletes a manifest.
func Choose(s Terminal, r Request) (Choice, error) {
	if kind, err := r.explicitKind(); err != nil || kind != Derived {
		return Choice{Kind: kind, File: r.Name}, err
	}
	file, chosen := compose.Find(r.Dir), compose.Chosen(r.Dir, r.variables(s))
	switch {
	case file == "" && !chosen:
		return r.withoutCompose("")
	case len(r.Compose.Profiles) > 0:
		return Choice{Kind: FromCompose}, nil
	case isDerived(r.Known.Held) && r.Known.Held.Settled:
		return r.withoutCompose(notDeployed(cmp.Or(file, "COMPOSE_FILE"), "this app is built from its source"))
	case chosen || r.Development || r.FilesOnly:
		return Choice{Kind: FromCompose}, nil
	}
	return r.withCompose(file)
}

// explicitKind returns the kind of the file that the user has named, or of the manifest; Derived if there is neither.
func (r Request) explicitKind() (Kind, error) {
	m, err := ReadManifest(r.Dir, r.Name)
	switch {
	case r.Name == "" && api.CodeOf(err) == api.CodeNotFound:
		return Derived, nil
	case r.Name != "" && compose.Is(r.Name, m.Text):
		return FromCompose, err
	}
	return FromManifest, err
}

// HasManifest reports whether a manifest describes the app, whatever the other files and the rack say.
func (r Request) HasManifest() bool {
	kind, err := r.explicitKind()
	return err == nil && kind == FromManifest
}

// withCompose chooses for a source whose Compose file nobody has asked for.
func (r Request) withCompose(file string) (Choice, error) {
	root, err := os.OpenRoot(r.Dir)
	if err != nil {
		return Choice{}, err
	}
	defer root.Close()
	if last := r.Known.File; r.ranCompose() && !r.Known.Development {
		if last == file || slices.Contains(manifest.FileNames(), last) { // the name is lost in a clone
			return Choice{Kind: FromCompose, override: detect.DevelopmentOverride(root.FS())}, nil
		}
		if _, err := readInside(r.Dir, last); err == nil {
			note := notDeployed(file, "this app is deployed from "+last)
			return Choice{Kind: FromCompose, File: last, Notes: []string{note}}, nil
		}
	}
	if why := detect.WhyForDevelopment(root.FS()); why != "" {
		return r.withoutCompose(notDeployed(file, "it seems to be for development ("+why+")"))
	}
	return Choice{Kind: FromCompose}, nil
}

// withoutCompose chooses for a source that has no Compose file, or one that is not deployed, as the note explains.
func (r Request) withoutCompose(note string) (Choice, error) {
	c := Choice{Kind: Derived}
	if note != "" {
		c.Notes = []string{note}
	}
	if r.FilesOnly {
		_, missing := ReadManifest(r.Dir, "")
		return c, c.explain(missing)
	}
	if r.Known.File == "" || r.Known.Development && r.ranCompose() && note != "" {
		return c, nil
	}
	// Most likely it is the wrong directory, and a guess would take the app's databases away.
	return c, c.explain(api.Errorf(api.CodeNotFound, "app %s was deployed from its %s, and %s has none; deploy the "+
		"directory that has it, or write one with slipway init", r.App, r.Known.File, r.Dir))
}

// explain adds the notes to an error that follows from the choice.
func (c Choice) explain(err error) error {
	if err == nil || len(c.Notes) == 0 {
		return err
	}
	return api.Errorf(api.CodeOf(err), "%s\n%s", err, strings.Join(c.Notes, "\n")).Because(api.ReasonOf(err))
}

func notDeployed(file, because string) string {
	return fmt.Sprintf("%s is not deployed, because %s; to deploy it anyway, name it once: slipway deploy -m %[1]s",
		file, because)
}

// ranCompose reports whether the manifest of the app was converted from Compose files.
func (r Request) ranCompose() bool { return strings.Contains("\n"+r.Known.Text, "\nx-compose:") }

// isDerived reports whether a held manifest comes from a source, rather than from an image or a template.
func isDerived(held *api.Held) bool {
	if held == nil {
		return false
	}
	return held.Derived != "" || len(held.Files) > 0 || buildKey.MatchString(held.Manifest)
}

var buildKey = pattern.New(`(?m)^ +build:`)

// replacementNotes warns if a file takes the place of the manifest that the app has had so far.
func replacementNotes(known api.ManifestInfo, m ManifestFile) []string {
	old, what := known.Text, known.File
	switch {
	case known.Held != nil && known.Held.Settled && m.Held == nil:
		old, what = known.Held.Manifest, "the manifest that the rack holds"
	case m.Compose != nil || m.Held != nil || !edit.FromCompose(known.File, known.Text):
		return nil
	}
	note := m.Name + " replaces " + what
	missing := edit.Missing(old, m.Text)
	if len(missing) > 0 {
		note += ", and lacks its " + strings.Join(missing, ", ")
	}
	if m.Compose == nil && !strings.HasSuffix(m.Text, old) {
		note += fmt.Sprintf("; for a manifest with everything that the app had, move %s aside and run slipway init "+
			"(after slipway rollback, if %[1]s is already live)", m.Name)
	}
	return []string{note}
}
