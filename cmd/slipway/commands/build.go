package commands

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
	"slipway/source"
)

// BuildFlags are the flags that build and deploy share.
type BuildFlags struct {
	manifest, description string
	args                  []string
	port                  string // "" if it is not given
	verbose               bool
	Compose               source.ComposeFlags
	noCache, development  bool
	id                    bool
	promote               bool // not a flag: set by deploy, not by build
	rehearse              bool // a flag of deploy only
	create                bool // not a flag: create the app if it does not exist
	// commit and project say where the source is in git; if commit is "", git is asked. They are not flags.
	commit  string
	project *api.Project
	// guessed is set by Build, see compose.App.
	guessed map[string]int
	// Edit changes the text of the manifest; nil leaves it as it is. This is not a flag either.
	Edit func(text string) (string, error)
}

// ForDevelopment is the description of builds for a developer.
const ForDevelopment = "slipway start"

// Development returns the flags of a build for a developer, who works on the files while it runs. args are NAME=VALUE.
func Development(manifest string, args []string, noCache bool) *BuildFlags {
	return &BuildFlags{manifest: manifest, description: ForDevelopment, args: args, noCache: noCache, development: true,
		promote: true}
}

// add defines the flags for a command.
func (f *BuildFlags) add(flags *pflag.FlagSet) {
	flags.StringVarP(&f.manifest, "manifest", "m", "", source.ManifestUsage)
	AddComposeFlags(flags, &f.Compose)
	flags.StringVarP(&f.description, "description", "d", "",
		"description of the build (default: the git commit, if there are no uncommitted changes)")
	flags.StringArrayVar(&f.args, "build-args", nil, "a build argument, NAME=VALUE; may be repeated")
	flags.StringVar(&f.port, "port", "", "port that an app without a manifest listens on, or 0 for none")
	flags.BoolVar(&f.verbose, "verbose", false, "show the full build log and all notes, even on a terminal")
	flags.BoolVar(&f.noCache, "no-cache", false, "do not use cached build steps")
	flags.BoolVar(&f.development, "development", false, "build the stage named development")
	flags.BoolVar(&f.id, "id", false, "print only the release ID to standard output")
}

// options returns the options for the builder.
func (f *BuildFlags) options() (o api.BuildOptions, err error) {
	o = api.BuildOptions{NoCache: f.noCache, Development: f.development}
	if len(f.args) > 0 {
		o.Args, err = shell.NamedValues("--build-args", f.args)
	}
	return o, err
}

func (s CLI) buildCommand() *cobra.Command {
	f := &BuildFlags{}
	c := s.NewCommand(shell.Command{
		Use: "build [DIR]", Names: shell.DirectoryNames, Short: "Build a release without deploying it",
		Long: "Upload the source to the rack, build its images, and create a release without\n" +
			"deploying it. Run `slipway promote` to deploy the release later.\n\n" +
			"Files listed in .dockerignore are not uploaded. Neither is .git, unless you set\n" +
			"the build argument BUILDKIT_CONTEXT_KEEP_GIT_DIR=1. If the rack already has the\n" +
			"same source, the upload is skipped.",
		Example: "  slipway builds create\n" +
			"  slipway builds create services/api -a api --build-args VERSION=2", Args: shell.Between(0, 1),
		Run: s.OnAppIn(func(ctx context.Context, c shell.Call) error {
			dir := shell.Directory(c.Args)
			s.Quiet = f.id
			b, err := s.Build(ctx, c.Rack, c.App, dir, f)
			if err != nil {
				return err
			}
			if f.id {
				return s.Println(string(b.Release))
			}
			return s.Print(b, shell.Nothing)
		}),
	})
	f.add(c.Flags())
	return c
}

// Build uploads a directory, builds it and returns the finished build with its release.
func (s CLI) Build(
	ctx context.Context, rack *client.Client, app api.AppName, dir string, f *BuildFlags,
) (api.BuildInfo, error) {
	var b api.BuildInfo
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		return b, shell.Usage("%s is not a directory; to name an app, use -a", dir)
	}
	options, err := f.options()
	if err == nil {
		err = s.CheckGuess(ctx, rack, app, dir)
	}
	if err != nil {
		return b, err
	}
	options.Promote, options.Rehearse = f.promote, f.rehearse
	if f.Compose.Pushed { // git leaves no terminal on which to ask
		options.Consent = api.ConsentHold
	}
	m, err := s.readBuildSource(ctx, rack, app, dir, f)
	if err != nil {
		return b, err
	}
	s.Verbose = f.verbose || f.development
	if f.create {
		if err := s.EnsureApp(ctx, rack, app); err != nil {
			return b, err
		}
	}
	build := client.Build{
		Manifest: m.Text, ManifestFile: filepath.ToSlash(m.Name), GitSHA: f.commit, Options: options, Project: f.project,
		Held: m.Held, Notes: m.BuildNotes(),
	}
	build.Source, err = source.Send(ctx, s.Shell, rack, app, dir, m, f.args)
	if err == nil {
		err = m.AddVariables(ctx, s.Shell, rack, app, &build)
	}
	if err != nil {
		return b, err
	}
	if f.commit == "" {
		build.GitSHA, build.Description = source.Describe(ctx, s.Shell, dir)
		build.Project = source.ProjectIn(ctx, s.Shell, dir)
	}
	build.Description = cmp.Or(f.description, build.Description)
	err = s.detail("Starting build", func() (string, error) {
		err := s.withConsent(ctx, func(ctx context.Context) (err error) {
			b, err = rack.CreateBuild(ctx, app, build)
			return err
		})
		return "", m.Explain(err)
	})
	if err == nil {
		b, err = s.followBuild(ctx, rack, app, b)
	}
	if err != nil {
		return b, err
	}
	return b, m.RememberVariables(ctx, rack, app, b.Release)
}

// readBuildSource reads and checks the manifest of a build, and prints its notes.
func (s CLI) readBuildSource(
	ctx context.Context, rack *client.Client, app api.AppName, dir string, f *BuildFlags,
) (m source.ManifestFile, err error) {
	request := source.Request{Dir: dir, Name: f.manifest, Compose: f.Compose, App: app, Development: f.development,
		BuildArgs: f.args}
	request.Changes, err = portChange(f.port)
	if err != nil {
		return m, err
	}
	m, err = s.ReadSource(ctx, rack, request)
	if f.create && errors.Is(err, source.ErrExposed) { // the error advises slipway env set, which needs the app
		err = cmp.Or(s.EnsureApp(ctx, rack, app), err)
	}
	if err != nil {
		return m, err
	}
	if f.Edit != nil {
		if m.Text, err = f.Edit(m.Text); err != nil {
			return m, err
		}
	}
	if err := cmp.Or(m.Check(), m.CheckVariables(app)); err != nil {
		return m, err
	}
	request.LocalRack = f.development && isLocalRack(ctx, rack)
	if err := m.ScreenSecrets(ctx, s.Shell, request); err != nil {
		return m, err
	}
	for _, note := range m.Notes(f.verbose) {
		s.Say("%s", note)
	}
	s.sayHeld(m, app)
	if m.Compose != nil {
		f.guessed = m.Compose.Guessed
	}
	return m, nil
}
