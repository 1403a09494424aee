package commands

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
	"slipway/manifest"
	"slipway/source"
	"slipway/source/detect"
	"slipway/source/edit"
)

// newAppNote keeps a user from taking a fresh manifest for that of an app whose name differs from its directory's.
const newAppNote = "NOTE: this source is not deployed as %s, so the manifest is for a new app. If you deployed it " +
	"under another name, delete slipway.yml and run slipway init -a APP to keep that app's databases and other changes\n"

func (s CLI) initCommand() *cobra.Command {
	program, compose, noCompose, flags := "", false, false, source.ComposeFlags{}
	c := s.NewCommand(shell.Command{
		Use: "init [DIR]", Names: shell.DirectoryNames, Short: "Generate a manifest and a Dockerfile for an app",
		Long: "Generate the files that an app needs to run on a rack: slipway.yml, a\n" +
			"Dockerfile and .dockerignore. The command prints each decision with the file\n" +
			"that it was based on, followed by anything that you should check. It never\n" +
			"overwrites a file, and fails if the directory already has a manifest.\n\n" +
			"Slipway recognizes Go, Ruby, PHP, Python, Java, Node, Bun, Rust, Elixir and\n" +
			".NET apps, and static sites. It also converts Heroku, Fly.io, Render and\n" +
			"Railway configuration, and the services in a Compose file. From a Compose file\n" +
			"that is meant for development, it takes only the databases.\n\n" +
			"If you have already deployed the app without a manifest, the new slipway.yml\n" +
			"includes the changes that you made on the rack, such as added databases,\n" +
			"volumes and timers. For that, you must be logged in, and init must know the\n" +
			"app's name. It uses -a, then .slipway/app, then the directory's name.\n\n" +
			"If the directory is not named after the app, run `slipway init -a APP`.\n" +
			"Otherwise init says that it found no such app, and generates the files from\n" +
			"the source alone, so your changes are missing. --program also ignores the\n" +
			"changes on the rack. To confirm that they were included, look for\n" +
			"\"your change in the rack\" in the output. -a is not saved: pass it to later\n" +
			"commands too, or write the app's name to .slipway/app.",
		Example: "  slipway init\n  slipway init services/api --program cmd/api", Args: shell.Between(0, 1),
		Run: func(ctx context.Context, args []string) error {
			r := source.Request{Dir: shell.Directory(args), Compose: flags}
			if app := s.askIfDeployed(ctx, &r); app != "" {
				fmt.Fprintf(s.Err, newAppNote, app)
			}
			asked := compose || len(flags.Profiles) > 0
			if asked { // whatever the file is for, and whatever the app was so far
				r.Known, r.Development = api.ManifestInfo{}, true
			}
			choice, _ := source.Choose(s.Shell, r) // init writes a manifest also where deploy misses one
			unfit := func() bool { return !asked && r.Known.File == "" && holds(r.Dir, detect.ComposeIsUnfit) }
			if noCompose || program != "" || choice.Kind != source.FromCompose || unfit() {
				return s.init(ctx, r, program)
			}
			done, err := s.initFromCompose(ctx, r)
			switch {
			case done:
				return err
			case err == nil:
				return s.init(ctx, r, program)
			case asked || !holds(r.Dir, detect.Knows):
				return fmt.Errorf("%w\nTo look at the source instead of the Compose file, add --no-compose", err)
			}
			return s.init(ctx, r, program, "a rack cannot run the Compose file as it is, so the files are written from "+
				"the source; to see why, run slipway init --compose without them")
		},
	})
	c.Flags().StringVar(&program, "program", "", "directory of the program to use, if the source contains several")
	c.Flags().BoolVar(&compose, "compose", false,
		"convert the whole Compose file, even if it looks like a development setup")
	c.Flags().BoolVar(&noCompose, "no-compose", false,
		"detect the app from its source, even if there is a Compose file")
	addProfileFlag(c.Flags(), &flags)
	return c
}

// written is what --json prints.
type written struct {
	// Dir has the files, if that is a directory below the one that was named.
	Dir       string            `json:"dir,omitempty"`
	Wrote     []string          `json:"wrote"`
	Kept      []string          `json:"kept"`
	Decisions []detect.Decision `json:"decisions"`
	Checks    []string          `json:"checks"`
}

func (s CLI) init(ctx context.Context, r source.Request, program string, checks ...string) error {
	dir := r.Dir
	root, err := os.OpenRoot(dir)
	if err != nil {
		return shell.Usage("%w", err)
	}
	defer root.Close()
	if err := noManifest(root); err != nil {
		return err
	}
	if r.Known.Held != nil && program == "" {
		if done, err := s.initFromHeld(ctx, root, r); done {
			return err
		}
	}
	options := source.GitFacts(ctx, s.Shell, dir)
	options.Program = program
	p, err := detect.Look(root.FS(), options)
	if err != nil {
		return err
	}
	if p.Dir != "" {
		if root, err = root.OpenRoot(p.Dir); err != nil {
			return err
		}
		defer root.Close()
		if err := noManifest(root); err != nil {
			return fmt.Errorf("%s: %w", p.Dir, err)
		}
		dir = filepath.Join(dir, p.Dir)
	}
	p.Checks = append(checks, p.Checks...)
	p.Withhold()
	return s.writeProposal(root, dir, p)
}

// noManifest returns an error if a directory has a manifest.
func noManifest(root *os.Root) error {
	for _, name := range manifest.FileNames() {
		if _, err := root.Lstat(name); err == nil {
			return api.Errorf(api.CodeConflict, "there is a %s already; to check it, run: slipway apps validate", name)
		}
	}
	return nil
}

// initFromHeld writes the manifest that a deployment would use, which has all the user's changes. done is false for an
// app that was never live, and whose source could not be deployed as it is.
func (s CLI) initFromHeld(ctx context.Context, root *os.Root, r source.Request) (done bool, err error) {
	r.WritesManifest = true
	m, err := source.Derive(ctx, s.Shell, r)
	if held := r.Known.Held; api.ReasonOf(err) == api.ReasonNoPort && held.Settled {
		m, err = source.ManifestFile{Text: held.Manifest, Held: held}, nil
	}
	if err != nil {
		return r.Known.Held.Settled, err
	}
	doc := written{Checks: m.BuildNotes()}
	doc.Decisions = []detect.Decision{{What: "all as it is deployed", From: "the manifest that the rack holds"}}
	if m.Proposal != nil {
		doc.Decisions = m.Proposal.Decisions
	}
	for _, change := range edit.Describe(m.Held.Edits) {
		doc.Decisions = append(doc.Decisions, detect.Decision{What: change, From: "your change in the rack"})
	}
	return true, s.writeFiles(root, r.Dir, doc, m.Held.Files, m.Text)
}

func (s CLI) writeProposal(root *os.Root, dir string, p *detect.Proposal) error {
	text := p.Manifest()
	if _, err := manifest.Load(text, manifest.Options{SkipRequired: true}); err != nil {
		return fmt.Errorf("the files of this app lead to a manifest that is not valid: %w", err)
	}
	dockerfile, ignore := p.FileNames()
	return s.writeFiles(root, dir, written{Dir: p.Dir, Decisions: p.Decisions, Checks: p.Checks},
		map[string]string{dockerfile: p.Dockerfile, ignore: p.Ignore}, text)
}

// writeFiles writes a manifest and the files beside it, all or none. One without a text is that of the app.
func (s CLI) writeFiles(root *os.Root, dir string, doc written, beside map[string]string, text string) error {
	names := slices.SortedFunc(maps.Keys(beside), func(a, b string) int { return len(a) - len(b) }) // the Dockerfile first
	files := map[string]string{manifest.FileNames()[0]: manifest.SchemaLine + text}
	maps.Copy(files, beside)
	doc.Wrote, doc.Kept = []string{}, []string{}
	for _, name := range append(names, manifest.FileNames()[0]) {
		switch err := create(root, name, files[name]); {
		case files[name] == "" || errors.Is(err, fs.ErrExist):
			doc.Kept = append(doc.Kept, name)
		case err != nil:
			for _, wrote := range doc.Wrote {
				err = errors.Join(err, root.Remove(wrote))
			}
			return fmt.Errorf("write %s: %w", name, err)
		default:
			doc.Wrote = append(doc.Wrote, name)
		}
	}
	s.nameApp(root, dir, &doc)
	writeSchema(root, &doc)
	return s.Print(doc, func() error { return s.printWritten(doc) })
}

// writeSchema writes the file that the first line of the manifest names. It is the same in every project.
func writeSchema(root *os.Root, doc *written) {
	err := root.MkdirAll(path.Dir(manifest.SchemaFile), 0o755)
	if err == nil {
		err = create(root, manifest.SchemaFile, string(manifest.Schema()))
	}
	if err == nil {
		doc.Wrote = append(doc.Wrote, manifest.SchemaFile)
	} else if !errors.Is(err, fs.ErrExist) {
		doc.Checks = append(doc.Checks, "editors cannot check the manifest: "+err.Error())
	}
}

// create writes a new file. It never replaces one.
func create(root *os.Root, name, text string) error {
	if text == "" {
		return nil
	}
	f, err := root.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	if err = errors.Join(err, f.Close()); err != nil {
		err = errors.Join(err, root.Remove(name))
	}
	return err
}

func (s CLI) printWritten(doc written) error {
	var rows [][]string
	for _, d := range doc.Decisions {
		rows = append(rows, []string{d.What, d.From})
	}
	if err := s.Table([]string{"DECISION", "BECAUSE OF"}, rows); err != nil {
		return err
	}
	lines := []string{"", "Wrote " + strings.Join(doc.Wrote, ", ")}
	run := "Run the app with: slipway start"
	if doc.Dir != "" {
		lines[1] += " in " + doc.Dir
		run = "Run the app in " + doc.Dir + " with: slipway start"
	}
	if len(doc.Kept) > 0 {
		lines = append(lines, "Kept "+strings.Join(doc.Kept, ", "))
	}
	for _, c := range doc.Checks {
		lines = append(lines, "Check: "+shell.OneLine(c))
	}
	lines = append(lines, run)
	return s.Println(strings.Join(lines, "\n"))
}
