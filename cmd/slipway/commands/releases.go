package commands

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
	"slipway/internal/dotenv"
)

func (s CLI) releasesCommand() *cobra.Command {
	limit := 0
	list := s.OnApp(func(ctx context.Context, c shell.Call) error { return s.listReleases(ctx, c, limit) })
	c := s.NewCommand(shell.Command{
		Use: "releases", Short: "List and compare releases", Run: list,
		Long: "List the app's releases, newest first. A release is a build together with\n" +
			"environment variables and a manifest. It never changes, and has a version\n" +
			"number such as v3.",
		Example: "  slipway releases\n  slipway releases diff",
	})
	c.PersistentFlags().IntVarP(&limit, "limit", "l", 20, "maximum number to list; 0 lists all")
	c.AddCommand(
		s.NewCommand(shell.Command{Use: "list", Short: "List releases", Long: "List the app's releases, newest first.",
			Example: "  slipway releases list", Run: list}),
		s.releaseInfoCommand(),
		s.NewCommand(shell.Command{
			Use: "manifest [RELEASE]", Names: shell.ReleaseNames, Short: "Print a release's manifest",
			Example: "  slipway releases manifest v3",
			Long: "Print a release's manifest as it appeared in the source. The default is the\n" +
				"newest release.",
			Args: shell.Between(0, 1),
			Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
				return s.releaseManifest(ctx, c, shell.First(c.Args))
			}),
		}),
		shell.SameAs("promote", s.newPromoteCommand()),
		s.rollbackReleaseCommand(),
		s.createFromCommand(),
		s.diffCommand(),
	)
	return c
}

func (s CLI) listReleases(ctx context.Context, c shell.Call, limit int) error {
	releases, err := c.Rack.Releases(ctx, c.App)
	if err != nil {
		return err
	}
	releases = shell.Newest(releases, limit)
	return s.Print(releases, func() error {
		var rows [][]string
		for _, r := range releases {
			rows = append(rows, []string{
				string(r.ID), fmt.Sprintf("v%d", r.Number), r.Status, string(r.Build), s.Ago(r.Created), r.Author, r.Description,
			})
		}
		return s.Table([]string{"ID", "VERSION", "STATUS", "BUILD", "CREATED", "AUTHOR", "DESCRIPTION"}, rows)
	})
}

func (s CLI) releaseInfoCommand() *cobra.Command {
	reveal := false
	c := s.NewCommand(shell.Command{
		Use: "info [RELEASE]", Names: shell.ReleaseNames, Short: "Show a release's details", Args: shell.Between(0, 1),
		Example: "  slipway releases info v3\n  slipway releases info --reveal",
		Long: "Show a release's details. RELEASE is an ID or a version such as v3, and\n" +
			"defaults to the newest release.",
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			return s.releaseInfo(ctx, c, shell.First(c.Args), reveal)
		}),
	})
	c.Flags().BoolVar(&reveal, "reveal", false, "show the values of environment variables")
	return c
}

// revealed is a release with the values of its environment variables.
type revealed struct {
	api.ReleaseInfo
	Values map[string]string `json:"values"`
}

func (s CLI) releaseInfo(ctx context.Context, c shell.Call, id string, reveal bool) error {
	r, err := c.Rack.Release(ctx, c.App, id)
	if err != nil {
		return err
	}
	doc, env := any(r), strings.Join(r.EnvNames, " ")
	if reveal {
		values, _, err := c.Rack.Env(ctx, c.App, string(r.ID))
		if err != nil {
			return err
		}
		doc, env = revealed{r, values}, dotenv.Format(values)
	}
	return s.Print(doc, func() error {
		return s.PrintFields("Id", string(r.ID), "Version", fmt.Sprintf("v%d", r.Number), "Status", r.Status,
			"Build", string(r.Build),
			"Created", s.Ago(r.Created), "Author", r.Author, "Description", r.Description, "Env", env)
	})
}

func (s CLI) releaseManifest(ctx context.Context, c shell.Call, id string) error {
	r, err := c.Rack.Release(ctx, c.App, id)
	if err != nil {
		return err
	}
	doc := map[string]any{"id": r.ID, "manifest": r.Manifest}
	return s.Print(doc, func() error { return s.Println(strings.TrimSuffix(shell.Clean(r.Manifest), "\n")) })
}

func (s CLI) diffCommand() *cobra.Command {
	reveal := false
	c := s.NewCommand(shell.Command{
		Use: "diff [FROM] [TO]", Names: shell.ReleaseNames, Short: "Compare two releases",
		Long: "Show the differences between two releases. Without arguments, you see what\n" +
			"would change if you promoted the newest release. With one argument, that\n" +
			"release is compared with the newest.",
		Example: "  slipway releases diff\n  slipway releases diff v3 v5 --reveal", Args: shell.Between(0, 2),
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			to := ""
			if len(c.Args) > 1 {
				to = c.Args[1]
			}
			d, err := c.Rack.DiffReleases(ctx, c.App, shell.First(c.Args), to, reveal)
			if err != nil {
				return err
			}
			return s.Print(d, func() error { return s.printDiff(d) })
		}),
	})
	c.Flags().BoolVar(&reveal, "reveal", false, "show the values of environment variables")
	return c
}

// mark returns the symbol for a change.
func mark(change string) string {
	switch change {
	case "add":
		return "+"
	case "remove":
		return "-"
	}
	return "~"
}

func (s CLI) printDiff(d api.ReleaseDiff) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s -> %s\n", cmp.Or(string(d.From), "nothing"), d.To)
	if d.Builds[0] != d.Builds[1] {
		fmt.Fprintf(&b, "build %s -> %s\n", cmp.Or(string(d.Builds[0]), "none"), d.Builds[1])
	}
	for _, e := range d.Env {
		fmt.Fprintf(&b, "%s env %s%s\n", mark(e.Change), e.Name, values(e))
	}
	for _, service := range d.Services {
		fmt.Fprintf(&b, "%s service %s\n", mark(service.Change), service.Service)
		for _, f := range service.Fields {
			fmt.Fprintf(&b, "    %s %s%s\n", mark(f.Change), f.Name, values(f))
		}
	}
	if d.Manifest != "" {
		fmt.Fprintf(&b, "manifest\n%s", d.Manifest)
	}
	return s.Println(strings.TrimSuffix(shell.Clean(b.String()), "\n"))
}

// values formats the old and new value of a change, if they are known.
func values(d api.ValueDiff) string {
	switch {
	case d.From == "" && d.To == "":
		return ""
	case d.Change == "add":
		return ": " + d.To
	case d.Change == "remove":
		return ": " + d.From
	}
	return fmt.Sprintf(": %s -> %s", d.From, d.To)
}
