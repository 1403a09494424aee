package commands

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
	"slipway/source"
	"slipway/source/compose"
	"slipway/source/draft"
	"slipway/source/templates"
)

// templateInstall has the flags of `templates install`.
type templateInstall struct {
	cli CLI
	templates.Options
	yes bool
	dir string
}

func (s CLI) installTemplateCommand() *cobra.Command {
	i := &templateInstall{cli: s}
	c := s.NewCommand(shell.Command{
		Use: "install NAME [VARIABLE=VALUE...]", Short: "Create an app from a template", Args: shell.Between(1, -1),
		Long: "Deploy a template as a new app. The command shows the template's files and asks\n" +
			"for confirmation. It generates the app's secrets, fills in the app's address on\n" +
			"this rack, and turns its databases into resources with backups. The rack stores\n" +
			"the app's manifest. The app is named after the template unless you pass -a.\n\n" +
			"To edit the template first, pass --save. Nothing is deployed: you get a Compose\n" +
			"file, with its secrets in .env.",
		Example: "  slipway apps templates install wordpress -a blog --updates\n" +
			"  slipway apps templates install gitea --save gitea",
		Check: func(ctx context.Context, args []string) (err error) {
			if len(args) > 1 {
				i.Set, err = s.variables(ctx, args[1:], false)
			}
			return err
		},
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error { return i.run(ctx, c.Rack, c.Args[0]) }),
	})
	c.Flags().BoolVar(&i.Updates, "updates", false, "test new images every night, and propose the updates that work")
	c.Flags().StringVar(&i.dir, "save", "", "write the template into this new directory instead of deploying it")
	c.Flags().BoolVarP(&i.yes, "yes", "y", false, "do not show the files or ask for confirmation")
	return c
}

func (i *templateInstall) run(ctx context.Context, rack *client.Client, name string) error {
	t, err := rack.Template(ctx, name)
	if err != nil {
		return err
	}
	app := api.AppName(cmp.Or(i.cli.AppFlag, draft.Name(path.Base(t.Name))))
	if i.dir != "" {
		return i.save(t, app)
	}
	if _, err := rack.App(ctx, app); api.CodeOf(err) != api.CodeNotFound {
		return cmp.Or[error](err, api.Errorf(api.CodeConflict, "app %s exists already; choose another name with -a", app))
	}
	project, m, err := ReadTemplate(ctx, t, app, i.Options)
	if err != nil {
		return err
	}
	if !i.yes {
		fmt.Fprintf(i.cli.Err, "%s\n\n", describeTemplate(t))
	}
	for _, warning := range slices.Concat(project.Warnings, m.Compose.Warnings) {
		i.cli.Say("warning: %s", shell.OneLine(warning))
	}
	if !i.yes {
		if err := i.cli.Confirm(ctx, fmt.Sprintf("Install %s as the app %s?", t.Name, app)); err != nil {
			return err
		}
	}
	err = i.install(ctx, rack, app, project, m)
	if code := api.CodeOf(err); err != nil && ctx.Err() == nil && code != api.CodeDenied && code != api.CodeUnavailable {
		i.cli.Say("Note: %s", shell.OneLine(templates.EditAdvice(t.Name)))
	}
	return err
}

// save writes the template as a Compose project.
func (i *templateInstall) save(t api.Template, app api.AppName) error {
	i.ForEditing = true
	project, err := templates.Convert(t, i.Options)
	if err != nil {
		return err
	}
	if err := project.Save(i.dir); err != nil {
		return err
	}
	for _, warning := range project.Warnings {
		i.cli.Say("warning: %s", shell.OneLine(warning))
	}
	i.cli.Say("Saved compose.yaml and .env in %s. Review them, because they will be deployed as your own files.", i.dir)
	i.cli.Say("Then run this in that directory: slipway deploy -a %s", app)
	return i.cli.Print(map[string]string{"saved": i.dir}, shell.Nothing)
}

// install creates the app and deploys it. If the rack refuses the manifest, the app goes again.
func (i *templateInstall) install(
	ctx context.Context, rack *client.Client, app api.AppName, project *templates.Project, m source.ManifestFile,
) error {
	if err := i.cli.Step("Creating "+string(app), func() (string, error) {
		_, err := rack.CreateApp(ctx, app)
		return "", err
	}); err != nil {
		return err
	}
	var result api.ManifestResult
	var err error
	if env := m.Compose.Env; len(env) > 0 {
		_, err = rack.SetEnv(ctx, app, client.EnvChange{Set: env})
	}
	if err == nil {
		result, err = rack.ChangeManifest(ctx, app, api.ManifestChange{Kind: api.SetText, Text: m.Text})
	}
	if err != nil {
		if api.CodeOf(err) != api.CodeUnavailable {
			_ = rack.DeleteApp(ctx, app) // the first error is more useful
		}
		return err
	}
	b, err := i.cli.followBuild(ctx, rack, app, *result.Build)
	if err == nil {
		err = i.cli.AfterBuild(ctx, rack, app, b, PromoteFlags{Wait: true})
	}
	if len(project.Env) > 0 {
		i.cli.Say("To see %s: slipway env -a %s", strings.Join(slices.Sorted(maps.Keys(project.Env)), ", "), app)
	}
	return err
}

// ReadTemplate returns the manifest of a new app from a template. It reads nothing of this machine.
func ReadTemplate(
	ctx context.Context, t api.Template, app api.AppName, o templates.Options,
) (project *templates.Project, m source.ManifestFile, err error) {
	if project, err = templates.Convert(t, o); err != nil {
		return nil, m, err
	}
	dir, err := os.MkdirTemp("", "slipway-template-")
	if err != nil {
		return nil, m, err
	}
	defer os.RemoveAll(dir)
	if err := os.WriteFile(filepath.Join(dir, compose.FileNames()[0]), []byte(project.Compose), 0o600); err != nil {
		return nil, m, err
	}
	read, err := compose.Read(ctx, compose.Options{Dir: dir, App: string(app), Env: project.Env, Upload: true})
	if err == nil {
		m = source.ManifestFile{Name: read.File, Text: read.Manifest, Compose: read}
		err = cmp.Or(m.Check(), project.CheckVariables(read.Env))
	}
	if err != nil {
		return nil, m, api.Errorf(api.CodeInvalid, "template %s cannot be installed: %s; %s", t.Name,
			templates.Explain(err), templates.EditAdvice(t.Name))
	}
	return project, m, nil
}
