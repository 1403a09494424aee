package commands

import (
	"context"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/archive"
	"slipway/cmd/slipway/shell"
)

func (s CLI) exportAppCommand() *cobra.Command {
	file := ""
	c := s.NewCommand(shell.Command{
		Use: "export [NAME]", Names: shell.AppNames,
		Short: "Export an app's environment variables and images to a file",
		Args:  shell.Between(0, 1),
		Long: "Export an app to a file or to standard output. The export contains the app's\n" +
			"environment variables in plain text, and the active release's build with its\n" +
			"images. If no release is active, the newest release is exported.\n\n" +
			"To create an app from the file, on this rack or another, run\n" +
			"`slipway apps import`. On a Convox rack, run `convox apps import`.",
		Example: "  slipway apps export shop -f shop.tgz\n  slipway apps export -a shop > shop.tgz",
		Run: func(ctx context.Context, args []string) error {
			if err := s.CheckOutput(file); err != nil {
				return err
			}
			export := func(ctx context.Context, rack *client.Client, app api.AppName) error {
				return s.exportApp(ctx, rack, app, file)
			}
			return s.withApp(export)(ctx, args)
		},
	})
	c.Flags().StringVarP(&file, "file", "f", "", "file to write (default: standard output)")
	return c
}

func (s CLI) exportApp(ctx context.Context, rack *client.Client, app api.AppName, file string) error {
	info, err := rack.App(ctx, app)
	if err != nil {
		return err
	}
	release, err := exportedRelease(ctx, rack, info)
	if err != nil {
		return err
	}
	a := archive.Contents{App: archive.ExportedApp{
		Generation: "3", Name: string(app), Locked: info.Locked, Release: string(release.ID), Status: "running",
		Parameters: map[string]string{},
	}}
	if release.ID != "" {
		if a.Env, _, err = rack.Env(ctx, app, string(release.ID)); err != nil {
			return err
		}
	}
	write := func(w io.Writer) error {
		if release.Build == "" {
			return a.Write(w, nil)
		}
		return a.Write(w, func(w io.Writer) error { return rack.ExportBuild(ctx, app, string(release.Build), w) })
	}
	return s.WriteOutput(file, write, map[string]any{"app": app, "release": release.ID, "build": release.Build})
}

// exportedRelease returns the release that is exported: the active one, or else the newest, if there is one.
func exportedRelease(ctx context.Context, rack *client.Client, info api.AppInfo) (api.ReleaseInfo, error) {
	if info.Release != "" {
		return rack.Release(ctx, info.Name, string(info.Release))
	}
	releases, err := rack.Releases(ctx, info.Name)
	if err != nil || len(releases) == 0 {
		return api.ReleaseInfo{}, err
	}
	return releases[0], nil
}

func (s CLI) importAppCommand() *cobra.Command {
	f, file := importFlags{confirmed: true}, ""
	c := s.NewCommand(shell.Command{
		Use: "import [NAME]", Short: "Create an app from an export", Args: shell.Between(0, 1),
		Long: "Create an app from the output of `slipway apps export` or `convox apps export`,\n" +
			"read from a file or from standard input. The app keeps its name unless you pass\n" +
			"a new one. It gets the exported environment variables, and a release with the\n" +
			"exported images is deployed.\n\n" +
			"Pass --dry-run to see what would happen. `slipway import convox` does the same\n" +
			"as this command, but asks for confirmation first.",
		Example: "  slipway apps import -f shop.tgz\n  slipway apps import store < shop.tgz",
		Run: func(ctx context.Context, args []string) error {
			if err := s.NameApp(args); err != nil {
				return err
			}
			return s.importApp(ctx, file, f)
		},
	})
	c.Flags().StringVarP(&file, "file", "f", "", "file to read (default: standard input)")
	f.add(c)
	return c
}

// importApp imports an archive. Standard input is saved to a temporary file, because the archive is read twice.
func (s CLI) importApp(ctx context.Context, file string, f importFlags) error {
	if file != "" {
		return s.importConvox(ctx, file, f)
	}
	if shell.Terminal(s.In) != nil {
		return shell.Usage("standard input is a terminal; name a file with -f")
	}
	dir, err := os.MkdirTemp("", "slipway-")
	if err != nil {
		return fmt.Errorf("keep the archive: %w", err)
	}
	defer os.RemoveAll(dir)
	file = filepath.Join(dir, "stdin")
	in, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return fmt.Errorf("keep the archive: %w", err)
	}
	defer in.Close()
	if err := s.CopyInput(ctx, in, math.MaxInt64); err != nil {
		return err
	}
	return s.importConvox(ctx, file, f)
}
