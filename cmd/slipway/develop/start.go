package develop

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/commands"
	"slipway/cmd/slipway/shell"
	"slipway/source"
)

// CLI has the commands of this package.
type CLI struct{ *shell.Shell }

// Command returns `slipway start`.
func Command(s *shell.Shell) *cobra.Command { return CLI{s}.startCommand() }

// startFlags are the flags of start.
type startFlags struct {
	manifest        string
	compose         source.ComposeFlags
	noBuild, noSync bool
	noCache, yes    bool
	shift           int
	remotes         []string
	services        []api.ServiceName
}

func (s CLI) startCommand() *cobra.Command {
	f := startFlags{}
	c := s.NewCommand(shell.Command{
		Use: "start [SERVICE...]", Short: "Run an app in development mode, syncing your edits",
		Long: "Build the app in the current directory and run it, with its databases, while\n" +
			"you work on it. The services' ports are forwarded to this machine, their logs\n" +
			"are shown, and files that you edit are copied into the running containers. If\n" +
			"you change something that the image depends on, such as a package list, the\n" +
			"image is rebuilt.\n\n" +
			"If the Dockerfile has a stage named development, that stage is built.\n" +
			"Environment variables that the manifest declares are read from your shell and\n" +
			"from .env, and apply to this session only.\n\n" +
			"Press Ctrl-C to stop. If the app did not exist before, it is deleted. Otherwise\n" +
			"it returns to its previous state.",
		Example: "  slipway start\n  slipway start web worker --shift 1000\n" +
			"  slipway start --remote database=staging/database",
		Args: shell.Between(0, -1), Names: shell.ServiceNames,
		Run: func(ctx context.Context, args []string) error {
			for _, name := range args {
				f.services = append(f.services, api.ServiceName(name))
			}
			return s.start(ctx, f)
		},
	})
	c.Flags().StringVarP(&f.manifest, "manifest", "m", "", source.ManifestUsage)
	commands.AddComposeFlags(c.Flags(), &f.compose)
	c.Flags().BoolVar(&f.noBuild, "no-build", false, "run the active release instead of building one")
	c.Flags().BoolVar(&f.noCache, "no-cache", false, "do not use cached build steps for the first build")
	c.Flags().BoolVar(&f.noSync, "no-sync", false, "do not copy changed files into the containers")
	c.Flags().BoolVarP(&f.yes, "yes", "y", false, "replace a running app's code, and accept a destructive plan")
	c.Flags().StringArrayVar(&f.remotes, "remote", nil,
		"use another app's resource instead, as RESOURCE=APP/RESOURCE or RESOURCE=RACK/APP/RESOURCE")
	c.Flags().IntVarP(&f.shift, "shift", "s", 0, "add this offset to the local port numbers")
	return c
}

// request says how the working directory is read. A session watches the manifest and the Dockerfile, so it needs them
// as files.
func (f startFlags) request() source.Request {
	return source.Request{Dir: ".", Name: f.manifest, Compose: f.compose, Development: true, FilesOnly: true}
}

func (s CLI) start(ctx context.Context, f startFlags) error {
	if _, err := source.Choose(s.Shell, f.request()); err != nil {
		return err // before anything is created
	}
	if f.shift < 0 {
		return shell.Usage("--shift must be 0 or more, got %d", f.shift)
	}
	if f.noBuild && len(f.remotes) > 0 {
		return shell.Usage("--remote needs a release of its own; leave out --no-build")
	}
	if conf, err := s.LoadConfig(); err == nil && len(conf.Racks) == 0 && s.Env["SLIPWAY_ADDR"] == "" {
		return shell.Usage("there is no rack yet; to start one on this machine, run this in the source of Slipway: make up")
	}
	rack, app, err := s.Open(ctx)
	if err == nil {
		err = commands.New(s.Shell).CheckGuess(ctx, rack, app, ".")
	}
	if err != nil {
		return err
	}
	var remotes []*remoteResource
	for _, flag := range f.remotes {
		r, done, err := s.findRemote(ctx, flag, app)
		if err != nil {
			return err
		}
		defer done()
		remotes = append(remotes, r)
	}
	l, err := s.enter(ctx, rack, app, f)
	if err != nil {
		return err
	}
	v := newSession(s.Shell, rack, l, f)
	v.remotes = remotes
	err = v.run(ctx)
	if ctx.Err() != nil {
		err = nil // Ctrl-C is how it ends
	}
	return errors.Join(err, v.restore(ctx), s.leave(l))
}
