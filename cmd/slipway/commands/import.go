package commands

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/archive"
	"slipway/cmd/slipway/shell"
	"slipway/manifest"
	"slipway/source"
)

// importFlags are the flags of an import.
type importFlags struct {
	source            string
	env               []string
	promote, wait     bool
	dryRun, confirmed bool
}

func (s CLI) importCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "import", Short: "Import apps from other platforms", Example: "  slipway import convox shop.tgz --dry-run",
		Long: "Import apps from other platforms.",
		Run: func(context.Context, []string) error {
			return shell.Usage("import takes: convox FILE, or nomad FILE; see: slipway import --help")
		},
	})
	f := importFlags{}
	convox := s.NewCommand(shell.Command{
		Use: "convox FILE", Short: "Create an app from a Convox export", Args: shell.Between(1, 1),
		Long: "Create an app from a file written by `convox apps export -f FILE`. The app gets\n" +
			"the exported environment variables and the images of its last build. The rack\n" +
			"starts its databases and loads their dumps, and then deploys the app. To build\n" +
			"the release from a directory instead, pass --source.\n\n" +
			"The command first shows what it will do, and what it will leave out and why,\n" +
			"and asks for confirmation. --dry-run stops there. If the import fails, run the\n" +
			"command again to continue it.\n\n" +
			"To keep using an existing database, set its URL with --env.",
		Example: "  slipway import convox shop.tgz --dry-run\n  slipway import convox shop.tgz\n" +
			"  slipway import convox shop.tgz -a store --source . --yes",
		Run: func(ctx context.Context, args []string) error { return s.importConvox(ctx, args[0], f) },
	})
	f.add(convox)
	convox.Flags().BoolVarP(&f.confirmed, "yes", "y", false, "do not ask for confirmation")
	c.AddCommand(convox, s.importNomadCommand())
	return c
}

func (f *importFlags) add(c *cobra.Command) {
	flags := c.Flags()
	flags.StringVar(&f.source, "source", "", "build this directory instead of using the images")
	flags.StringArrayVarP(&f.env, "env", "e", nil,
		"set a variable in addition to those in the archive, NAME=VALUE; may be repeated")
	flags.BoolVarP(&f.promote, "promote", "p", true, "deploy the release")
	flags.BoolVarP(&f.wait, "wait", "w", true, "wait for the deployment to finish")
	flags.BoolVar(&f.dryRun, "dry-run", false, "only show what would be done")
}

// importPlan is what an import will do, and what it leaves out.
type importPlan struct {
	App     api.AppName   `json:"app"`
	Steps   []string      `json:"steps"`
	Skipped []skippedPart `json:"left_out"`
	// Missing are variables that need a value before the import, with the reason.
	Missing map[string]string `json:"missing,omitempty"`

	archive  archive.Contents
	env      map[string]string
	source   source.ManifestFile // from --source or the archive
	specs    []api.ServiceSpec
	hasBuild bool
	dumps    []api.ResourceName // that are loaded
}

// skippedPart is a part of the app that is not imported.
type skippedPart struct {
	What string `json:"what"`
	Why  string `json:"why"`
}

func (s CLI) importConvox(ctx context.Context, file string, f importFlags) error {
	p, err := s.planImport(file, f)
	if err != nil {
		return err
	}
	rack, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	if err := p.checkApp(ctx, rack, file); err != nil {
		return err
	}
	if err := s.printImportPlan(p, f.dryRun); err != nil {
		return err
	}
	if len(p.Missing) > 0 {
		name := slices.Sorted(maps.Keys(p.Missing))[0]
		return shell.Usage("%s of app %s has no value: %s; give it one: --env %s=...", name, p.App, p.Missing[name], name)
	}
	if f.dryRun {
		return nil
	}
	if !f.confirmed {
		if err := s.Confirm(ctx, fmt.Sprintf("Import app %s?", p.App)); err != nil {
			return err
		}
	}
	return s.runImport(ctx, rack, file, p, f)
}

// checkApp returns an error if the app exists, unless it is empty or an earlier attempt at this import has left it
// unfinished. The services of such an app have never run, so it has no data of its own.
func (p *importPlan) checkApp(ctx context.Context, rack *client.Client, file string) error {
	builds, err := rack.Builds(ctx, p.App)
	if api.CodeOf(err) == api.CodeNotFound {
		return nil
	}
	if err != nil || len(builds) == 0 {
		return err
	}
	foreign := slices.ContainsFunc(builds, func(b api.BuildInfo) bool {
		sent := b.Process == "" && b.Description == p.archive.Build.Description
		return !sent && b.Description != importDescription(file)
	})
	served, err := hasServed(ctx, rack, p.App)
	if err != nil || !foreign && !served {
		return err
	}
	return api.Errorf(api.CodeConflict,
		"app %q exists already and has builds, and is not an unfinished import of this file; "+
			"choose another name with -a, or deploy to it: slipway deploy -a %s", p.App, p.App)
}

// hasServed reports whether the active release of an app has any services besides its resources.
func hasServed(ctx context.Context, rack *client.Client, app api.AppName) (bool, error) {
	info, err := rack.App(ctx, app)
	if err != nil || info.Release == "" {
		return false, err
	}
	services, err := rack.Services(ctx, app)
	return len(services) > 0, err
}

// importDescription is the description of the build of an import with --source.
func importDescription(file string) string { return "import of " + shell.OneLine(filepath.Base(file)) }

// planImport reads an archive and plans its import.
func (s CLI) planImport(file string, f importFlags) (*importPlan, error) {
	a, err := archive.Open(file)
	if err != nil {
		return nil, err
	}
	p := &importPlan{App: api.AppName(cmp.Or(s.AppFlag, a.App.Name)), archive: a, env: map[string]string{},
		Missing: map[string]string{}, Skipped: []skippedPart{}}
	if err := api.CheckName("app", string(p.App)); err != nil {
		return nil, shell.Usage("%w; name the app with -a", err)
	}
	given, err := shell.NamedValues("--env", f.env)
	if err != nil {
		return nil, err
	}
	maps.Copy(p.env, a.Env)
	maps.Copy(p.env, given)
	p.source = source.ManifestFile{Name: "convox.yml", Text: a.Build.Manifest}
	if f.source != "" {
		if p.source, err = source.ReadManifest(f.source, ""); err != nil {
			return nil, err
		}
	}
	p.hasBuild = p.source.Text != ""
	if p.hasBuild {
		if err := p.readManifest(); err != nil {
			return nil, err
		}
	}
	p.plan(f)
	return p, nil
}

// readManifest reads the services from the manifest, the variables that they need, and the settings that have no
// effect here.
func (p *importPlan) readManifest() error {
	m, err := manifest.Load(p.source.Text, manifest.Options{Env: p.env, SkipRequired: true, AllowPrivileged: true})
	if err != nil {
		return fmt.Errorf("%s of app %s: %w", p.source.Name, p.App, err)
	}
	if p.specs = m.Specs(); len(p.specs) == 0 {
		return api.Errorf(api.CodeInvalid,
			"%s of app %s has no services; manifests of generation 1 (docker-compose) are not supported: write a convox.yml and use --source DIR", p.source.Name, p.App)
	}
	for _, name := range m.Missing {
		p.Missing[name] = "the manifest requires it"
	}
	p.planData(m)
	for _, note := range m.Unlinked() {
		p.skip("resource", note)
	}
	for _, path := range m.NotActing {
		p.skip(path, "it stays in the manifest, but "+m.Effect(path))
	}
	return nil
}

func (p *importPlan) skip(what, why string) { p.Skipped = append(p.Skipped, skippedPart{what, why}) }

// plan lists the steps of the import, and what is left out.
func (p *importPlan) plan(f importFlags) {
	do := func(format string, args ...any) { p.Steps = append(p.Steps, fmt.Sprintf(format, args...)) }
	do("create the app %s", p.App)
	if len(p.env) > 0 {
		do("set %s: %s", shell.Count(len(p.env), "variable"), strings.Join(slices.Sorted(maps.Keys(p.env)), " "))
	}
	switch {
	case !p.hasBuild:
	case f.source == "":
		do("use the images of build %s: %s", p.archive.Build.ID, strings.Join(specNames(p.specs), ", "))
	default:
		do("build the source in %s: %s", f.source, strings.Join(specNames(p.specs), ", "))
	}
	for _, name := range p.dumps {
		do("start %s, and load its dump", name)
	}
	if p.hasBuild && f.promote {
		do("deploy the release")
	}
	for _, name := range slices.Sorted(maps.Keys(p.archive.App.Parameters)) {
		p.skip("parameter "+name, "apps have no parameters; configure the app in the manifest")
	}
	for _, name := range slices.Sorted(maps.Keys(p.archive.Dumps)) {
		if !slices.Contains(p.dumps, api.ResourceName(name)) {
			p.skip("data of resource "+name, "the app has no such database in the rack, or its URL points elsewhere")
		}
	}
	if p.archive.App.Locked {
		p.skip("lock", "the new app is not locked; to lock it: slipway apps lock -a "+string(p.App))
	}
	if !p.hasBuild {
		p.skip("release", "the archive has no build; deploy the source: slipway deploy -a "+string(p.App))
	}
	p.skip("address",
		"services get URLs under the rack's domain; to keep their own domains, point those to the rack")
}

func specNames(specs []api.ServiceSpec) (out []string) {
	for _, spec := range specs {
		if spec.Resource == "" {
			out = append(out, string(spec.Name))
		}
	}
	return out
}

func (s CLI) printImportPlan(p *importPlan, only bool) error {
	if s.JSON {
		if !only {
			return nil // the document is the result of the import
		}
		return s.PrintJSON(p)
	}
	var rows [][]string
	for i, step := range p.Steps {
		rows = append(rows, []string{fmt.Sprintf("%d.", i+1), step})
	}
	if err := s.Table([]string{"STEP", "WHAT"}, rows); err != nil {
		return err
	}
	rows = nil
	for _, l := range p.Skipped {
		rows = append(rows, []string{l.What, l.Why})
	}
	if err := s.Println(""); err != nil {
		return err
	}
	return s.Table([]string{"LEFT OUT", "WHY"}, rows)
}

// runImport carries out the plan.
func (s CLI) runImport(ctx context.Context, rack *client.Client, file string, p *importPlan, f importFlags) error {
	if err := s.createAppIfMissing(ctx, rack, p.App); err != nil {
		return err
	}
	if len(p.env) > 0 {
		err := s.Step("Setting "+shell.Count(len(p.env), "variable"), func() (string, error) {
			r, err := rack.SetEnv(ctx, p.App, client.EnvChange{Set: p.env, Replace: true})
			return string(r.ID), err
		})
		if err != nil {
			return err
		}
	}
	if !p.hasBuild {
		info, err := rack.App(ctx, p.App)
		if err != nil {
			return err
		}
		return s.Print(info, shell.Nothing)
	}
	b, err := s.buildForImport(ctx, rack, file, p, f)
	if err == nil && len(p.dumps) > 0 {
		b.Release, err = s.importData(ctx, rack, file, p, b.Release)
	}
	switch {
	case err != nil:
		return fmt.Errorf("%w; when that is solved, run this command again to continue", err)
	case !f.promote:
		return s.Print(b, func() error { return s.Println("Deploy it: slipway promote -a " + string(p.App)) })
	}
	return s.promote(ctx, rack, p.App, string(b.Release), PromoteFlags{Wait: f.wait, notesPrinted: true})
}

// buildForImport sends the build of an archive, or builds the source.
func (s CLI) buildForImport(
	ctx context.Context, rack *client.Client, file string, p *importPlan, f importFlags,
) (api.BuildInfo, error) {
	if f.source == "" {
		return s.sendBuild(ctx, rack, p.App, file)
	}
	return s.Build(ctx, rack, p.App, f.source, &BuildFlags{manifest: p.source.Name, description: importDescription(file)})
}

// sendBuild uploads the build in an archive to the rack.
func (s CLI) sendBuild(
	ctx context.Context, rack *client.Client, app api.AppName, file string,
) (b api.BuildInfo, err error) {
	err = s.Step("Sending the images of "+shell.OneLine(filepath.Base(file)), func() (string, error) {
		return "", archive.WithBuild(file, func(r io.Reader) (err error) {
			b, err = rack.ImportBuild(ctx, app, r)
			return err
		})
	})
	if err != nil {
		return b, err
	}
	s.Say("Build:   %s", b.ID)
	s.Say("Release: %s", b.Release)
	return b, nil
}

// createAppIfMissing creates an app if it does not exist.
func (s CLI) createAppIfMissing(ctx context.Context, rack *client.Client, app api.AppName) error {
	return s.Step("Creating "+string(app), func() (string, error) {
		_, err := rack.CreateApp(ctx, app)
		if api.CodeOf(err) == api.CodeConflict {
			return "it exists", nil
		}
		return "", err
	})
}
