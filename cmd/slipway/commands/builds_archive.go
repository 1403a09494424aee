package commands

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) exportBuildCommand() *cobra.Command {
	file := ""
	c := s.NewCommand(shell.Command{
		Use: "export [BUILD]", Names: shell.BuildNames, Short: "Export a build with its images to a file",
		Args: shell.Between(0, 1),
		Long: "Export a build and its images to a file or to standard output. The default is\n" +
			"the newest completed build. Environment variables are not included. Both\n" +
			"Slipway and Convox racks can import the file.",
		Example: "  slipway builds export BABCDEFGHIJ -f build.tgz\n  slipway builds export -a staging > build.tgz",
		Check:   func(context.Context, []string) error { return s.CheckOutput(file) },
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			return s.exportBuild(ctx, c, shell.First(c.Args), file)
		}),
	})
	c.Flags().StringVarP(&file, "file", "f", "", "file to write (default: standard output)")
	return c
}

func (s CLI) exportBuild(ctx context.Context, c shell.Call, id, file string) (err error) {
	if id == "" {
		if id, err = newestComplete(ctx, c.Rack, c.App); err != nil {
			return err
		}
	}
	write := func(w io.Writer) error { return c.Rack.ExportBuild(ctx, c.App, id, w) }
	return s.WriteOutput(file, write, map[string]any{"build": id})
}

// newestComplete returns the newest build that can be exported.
func newestComplete(ctx context.Context, rack *client.Client, app api.AppName) (string, error) {
	builds, err := rack.Builds(ctx, app)
	if err != nil {
		return "", err
	}
	for _, b := range builds {
		if b.Status == api.BuildComplete {
			return string(b.ID), nil
		}
	}
	return "", api.Errorf(api.CodeNotFound, "app %q has no complete build; create one with: slipway builds create -a %s", app, app)
}

func (s CLI) importBuildCommand() *cobra.Command {
	file, id := "", false
	c := s.NewCommand(shell.Command{
		Use: "import", Short: "Import a build and create a release from it",
		Long: "Import the output of `slipway builds export` or `convox builds export`, from a\n" +
			"file or from standard input. This creates a release with the app's latest\n" +
			"environment variables, but does not deploy it.",
		Example: "  slipway builds import -f build.tgz\n  slipway builds import -a production < build.tgz",
		Run: func(ctx context.Context, _ []string) error {
			s.Quiet = id
			return s.importBuild(ctx, file)
		},
	})
	c.Flags().StringVarP(&file, "file", "f", "", "file to read (default: standard input)")
	c.Flags().BoolVar(&id, "id", false, "print only the release ID to standard output")
	return c
}

func (s CLI) importBuild(ctx context.Context, file string) error {
	in := s.In
	switch {
	case file != "":
		f, err := os.Open(file)
		if err != nil {
			return fmt.Errorf("read the build: %w", err)
		}
		defer f.Close()
		in = f
	case shell.Terminal(s.In) != nil:
		return shell.Usage("standard input is a terminal; name a file with -f")
	}
	rack, app, err := s.Open(ctx)
	if err != nil {
		return err
	}
	var b api.BuildInfo
	err = s.Step("Importing build", func() (string, error) {
		b, err = rack.ImportBuild(ctx, app, in)
		return "", err
	})
	if err != nil {
		return err
	}
	s.Say("Build:   %s", b.ID)
	s.Say("Release: %s", b.Release)
	if s.Quiet && !s.JSON {
		return s.Println(string(b.Release))
	}
	return s.Print(b, shell.Nothing)
}
