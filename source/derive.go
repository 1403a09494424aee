package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/internal/engines"
	"slipway/manifest"
	"slipway/source/detect"
	"slipway/source/edit"
	"slipway/source/gitfiles"
)

// Proposal says how a manifest was derived from a source.
type Proposal struct {
	Decisions []detect.Decision
	Checks    []string
	// First means that the app has not been live yet.
	First bool
}

// Derive returns the manifest of a source that has none: what `slipway init` would write, with the user's changes.
func Derive(ctx context.Context, s Terminal, r Request) (m ManifestFile, err error) {
	held := *cmp.Or(r.Known.Held, &api.Held{})
	m = ManifestFile{Name: manifest.FileNames()[0], Held: &held}
	if held.Settled && !isDerived(&held) {
		held, err = edit.Change(held, r.Changes...)
		m.Text = held.Manifest
		return m, err
	}
	options := r.lookOptions(ctx, s, held)
	p, err := look(r.Dir, options)
	switch {
	case err == nil:
		held.SourceDate = options.Left
		if err = r.checkExposures(p.Exposures); err == nil {
			err = m.derive(r, p)
		}
	case held.Settled && !errors.Is(err, detect.ErrPlatformFile):
		// For example, a second program has appeared beside the one that runs.
		m.Warnings = []string{"this build reuses the last manifest and Dockerfile, because " + err.Error()}
		held, err = edit.Change(held, r.Changes...)
	}
	m.Text = held.Manifest
	return m, err
}

// lookOptions returns what the files do not say. A live app keeps its source date, or its language version would
// change after a year without commits, and again with the next commit.
func (r Request) lookOptions(ctx context.Context, s Terminal, held api.Held) detect.Options {
	o := detect.Options{Committed: r.Compose.Pushed, Left: held.SourceDate}
	switch {
	case !r.local():
	case held.Settled && held.Derived != "":
		o.Git = checkoutStatus(ctx, s, r.Dir)
	default:
		o = GitFacts(ctx, s, r.Dir)
	}
	if m, err := manifest.Load(held.Manifest, manifest.Options{SkipRequired: true, AllowPrivileged: true}); err == nil {
		o.Supplied = suppliedVariables(m)
		o.HasDatabase = held.Settled && slices.ContainsFunc(m.Resources, isSQL)
	}
	o.WithoutFile = !r.WritesManifest
	if held.Settled {
		o.LiveResources = edit.ResourceTypes(held.Derived, held.Manifest)
		o.LiveManifest = cmp.Or(held.Derived, held.Manifest)
		for _, d := range held.Decisions {
			o.LiveDecisions = append(o.LiveDecisions, detect.Decision(d))
		}
		o.LiveDockerfile = cmp.Or(held.Files[detect.Beside], held.Files["Dockerfile"])
	}
	o.PortGiven = !held.Settled && slices.ContainsFunc(slices.Concat(held.Changes, held.Edits, r.Changes), givesWebAPort)
	isService := edit.Has(cmp.Or(held.Derived, held.Manifest), "services", detect.MongoName)
	if held.Settled && (isService || edit.Has(held.Manifest, "resources", detect.MongoName)) {
		o.MongoService = &isService
	}
	return o
}

// suppliedVariables returns the variables that the resources of a manifest fill. A user who set one of them would
// replace the resource.
func suppliedVariables(m *manifest.Manifest) (names []string) {
	for _, s := range m.Services {
		for _, link := range s.Links {
			names = append(names, link.Env...)
		}
	}
	return names
}

func isSQL(r manifest.Resource) bool { return engines.Of(r.Type).Detection.SQL }

// GitFacts returns what git knows about a directory: which files it tracks or ignores, and the day of the last
// change if that is over a year ago.
func GitFacts(ctx context.Context, s Terminal, dir string) detect.Options {
	o := detect.Options{Git: checkoutStatus(ctx, s, dir)}
	ctx, cancel := context.WithTimeout(ctx, gitTimeout)
	defer cancel()
	out, _ := askGit(ctx, s, dir, "log", "-1", "--no-show-signature", "--format=%cs", "--", ".", ":!*.md") // "" is no day
	if day, err := time.Parse(time.DateOnly, out); err == nil && day.AddDate(1, 0, 0).Before(time.Now()) {
		o.Left = day
	}
	return o
}

// checkoutStatus returns what git thinks of the files of a working directory.
func checkoutStatus(ctx context.Context, s Terminal, dir string) gitfiles.Lookup {
	return gitfiles.InCheckout(dir, func(dir string, args ...string) (string, error) {
		ctx, cancel := context.WithTimeout(ctx, gitTimeout)
		defer cancel()
		return askGit(ctx, s, dir, args...)
	})
}

// look examines the app in the root of a directory.
func look(dir string, o detect.Options) (*detect.Proposal, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	p, err := detect.Look(root.FS(), o)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s has no slipway.yml, and none can be made: %w", dir, err)
	case p.Dir != "":
		return nil, api.Errorf(api.CodeNotFound, "%s has no slipway.yml, and its app seems to be in the directory %s; "+
			"deploy that one", dir, p.Dir)
	}
	for i := range p.Services { // nobody could list the variables of a manifest that is in no file
		if s := &p.Services[i]; s.Image == "" && !slices.Contains(p.Environment, "*") {
			s.Environment = append(s.Environment, "*")
		}
	}
	return p, nil
}

// derive brings m.Held up to date with a proposal, and makes the changes of the request.
func (m *ManifestFile) derive(r Request, p *detect.Proposal) error {
	withoutNewHook(p, *m.Held)
	if r.WritesManifest {
		p.Withhold()
	}
	before, derived, changes := *m.Held, p.Manifest(), r.Changes
	held := before
	switch {
	case held.Derived == "" && held.Settled:
		held = edit.Adopt(held, derived, r.Known.Original)
		m.Warnings = append(m.Warnings, adoptionNote(held))
	case held.Derived == "":
		held.Manifest, held.Derived, changes = derived, derived, slices.Concat(held.Changes, changes)
	}
	held, notes, err := edit.Rebase(held, derived)
	if err != nil {
		return err
	}
	for _, c := range changes {
		if held, err = edit.Change(held, c); err != nil && api.CodeOf(err) != api.CodeConflict { // it has that already
			return err
		}
	}
	if gone := edit.Missing(before.Manifest, held.Manifest); held.Settled && len(gone) > 0 {
		notes = append(notes, "the source no longer asks for "+strings.Join(gone, ", ")+"; to keep a resource or a "+
			"volume whatever the source says, run slipway resources add or slipway volumes add before this build goes "+
			"live, or after slipway rollback")
	}
	if !p.WithoutWeb && !knowsPort(p.Services[0], before, held) {
		return api.Errorf(api.CodeInvalid, "no file in %s tells on which port the app listens; add EXPOSE to its "+
			"Dockerfile, or give the port, 0 for none: slipway deploy --port PORT", r.Dir).Because(api.ReasonNoPort)
	}
	if p.Services[0].Port == 0 || slices.ContainsFunc(held.Edits, setsPort) {
		p.Checks = slices.DeleteFunc(p.Checks, func(c string) bool { return c == p.PortCheck })
	}
	held.Files = p.Files()
	held.Decisions, held.HookDeclared = guessesOf(p), p.HookDeclared
	*m.Held, m.Warnings = held, append(m.Warnings, notes...)
	m.Proposal = &Proposal{Decisions: p.Decisions, Checks: p.Checks, First: !held.Settled}
	return nil
}

// withoutNewHook takes back the guess of a hook for a live app that has none, because the command may change or delete
// the app's data. The exception is a source that brings the app's first SQL database, which needs its tables; the plan
// then asks for consent.
func withoutNewHook(p *detect.Proposal, held api.Held) {
	main := &p.Services[0]
	hasHook := func(text string) bool { return edit.Has(text, "services", main.Name, "hooks", string(api.HookBefore)) }
	hasSQL := func(text string) bool {
		return slices.ContainsFunc(slices.Collect(maps.Values(edit.ResourceTypes(text))), func(kind string) bool {
			return isSQL(manifest.Resource{Type: kind})
		})
	}
	if !held.Settled || main.Release == "" || p.HookDeclared || hasHook(held.Derived) || hasHook(held.Manifest) ||
		!hasSQL(held.Manifest) && hasSQL(p.Manifest()) {
		return
	}
	p.Checks = append(p.Checks, fmt.Sprintf("%q looks like a migration, and does not run, because the app is live; "+
		"to run it before each deployment, add this line to a Procfile: release: %[1]s", main.Release))
	p.DropHook()
}

func guessesOf(p *detect.Proposal) (guesses []api.Guess) {
	for _, d := range p.Decisions {
		guesses = append(guesses, api.Guess(d))
	}
	return append(guesses, api.Guess(detect.CurrentReading))
}

func setsPort(c api.ManifestChange) bool { return c.Kind == api.SetPort }

func givesWebAPort(c api.ManifestChange) bool {
	return setsPort(c) && c.Port != 0 && cmp.Or(c.Service, "web") == "web"
}

// knowsPort reports whether the source or the user has said which port the main service has, if any.
func knowsPort(main detect.Service, before, after api.Held) bool {
	return main.Port != 0 || slices.ContainsFunc(after.Edits, setsPort) || edit.HasPort(after.Manifest, main.Name) ||
		before.Settled && !edit.HasPort(before.Manifest, main.Name)
}

func adoptionNote(held api.Held) string {
	note := "from now on, each build derives the app's manifest and Dockerfile from the source"
	if len(held.Edits) == 0 {
		return note
	}
	return note + ". These differences are kept as your changes, which you can edit under Settings in the console: " +
		strings.Join(edit.Describe(held.Edits), "; ")
}
