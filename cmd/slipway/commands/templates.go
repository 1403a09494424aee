package commands

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

func (s CLI) templatesCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "templates", Short: "Find and install ready-made apps",
		Long: "List the app templates in the rack's catalogues. By default, the rack uses\n" +
			"Dokploy's and Coolify's catalogues. The first listing takes a while, because\n" +
			"the rack has to download them.",
		Example: "  slipway apps templates search wiki\n" +
			"  slipway apps templates install wordpress -a blog", Run: s.OnRack(s.listTemplates),
	})
	c.AddCommand(
		s.NewCommand(shell.Command{
			Use: "search WORD...", Short: "Search the templates", Args: shell.Between(1, -1),
			Long:    "List the templates whose name, description or tags contain all the words.",
			Example: "  slipway apps templates search git postgres", Run: s.OnRack(s.listTemplates),
		}),
		s.NewCommand(shell.Command{
			Use: "info NAME", Short: "Show a template's files", Args: shell.Between(1, 1),
			Long: "Show a template as it appears in its catalogue. If you do not prefix the name\n" +
				"with CATALOGUE/, the first catalogue that has the template is used.",
			Example: "  slipway apps templates info coolify/gitea", Run: s.OnRack(s.showTemplate),
		}),
		s.installTemplateCommand(), s.cataloguesCommand())
	return c
}

func (s CLI) listTemplates(ctx context.Context, c shell.Call) error {
	found, err := c.Rack.Templates(ctx, strings.Join(c.Args, " "))
	if err != nil {
		return err
	}
	for _, problem := range found.Problems {
		fmt.Fprintf(s.Err, "warning: %s\n", shell.OneLine(problem))
	}
	return s.Print(found, func() error {
		var rows [][]string
		for _, t := range found.Templates {
			about := fmt.Sprintf("%.80s", t.Description)
			if t.Refusal != "" {
				about = "not installable: " + t.Refusal
			}
			rows = append(rows, []string{t.Name, about})
		}
		return s.Table([]string{"NAME", "ABOUT"}, rows)
	})
}

func (s CLI) showTemplate(ctx context.Context, c shell.Call) error {
	t, err := c.Rack.Template(ctx, c.Args[0])
	if err != nil {
		return err
	}
	return s.Print(t, func() error { return s.Println(describeTemplate(t)) })
}

func describeTemplate(t api.Template) string {
	text := t.Name + ": " + cmp.Or(t.Description, "no description") + "\n"
	for _, f := range t.Files {
		text += fmt.Sprintf("\n--- %s\n%s\n", f.Name, strings.TrimSpace(f.Text))
	}
	if t.Refusal != "" {
		text += "\nIt cannot be installed: " + t.Refusal
	}
	return shell.Clean(strings.TrimSpace(text))
}

func (s CLI) cataloguesCommand() *cobra.Command {
	put := func(ctx context.Context, c shell.Call, doing string, one api.Catalogue) error {
		err := s.Step(doing+" "+one.Name, func() (string, error) { return "", c.Rack.PutCatalogue(ctx, one) })
		if err != nil {
			return err
		}
		return s.Print(one, shell.Nothing)
	}
	c := s.NewCommand(shell.Command{
		Use: "catalogues", Short: "List the template catalogues", Run: s.OnRack(s.listCatalogues),
		Long: "List the catalogues: the git repositories that the rack reads templates from.\n" +
			"Each catalogue is pinned to one commit.",
		Example: "  slipway apps templates catalogues",
	})
	c.AddCommand(s.NewCommand(shell.Command{
		Use: "add NAME URL COMMIT", Short: "Add a catalogue, or pin it to another commit", Args: shell.Between(3, 3),
		Long: "Add a git repository as a template catalogue. The repository must be readable\n" +
			"without credentials, and have either a blueprints/ directory like Dokploy's or\n" +
			"a templates/compose/ directory like Coolify's. COMMIT is a full commit hash.\n\n" +
			"A new catalogue takes precedence over the existing ones.",
		Example: "  slipway apps templates catalogues add ours https://git.example/acme/templates COMMIT",
		Check: func(_ context.Context, args []string) error {
			if args[1] == "" {
				return shell.Usage("the URL is empty")
			}
			return nil
		},
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			return put(ctx, c, "Reading", api.Catalogue{Name: c.Args[0], URL: c.Args[1], Commit: c.Args[2]})
		}),
	}), s.NewCommand(shell.Command{
		Use: "remove NAME", Short: "Remove a catalogue", Args: shell.Between(1, 1),
		Loss:    shell.Loses("The rack forgets the URL and the commit of %s, and no longer offers its templates."),
		Long:    "Remove a catalogue. Apps that were installed from it are not affected.",
		Example: "  slipway apps templates catalogues remove coolify",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			return put(ctx, c, "Removing", api.Catalogue{Name: c.Args[0]})
		}),
	}))
	return c
}

func (s CLI) listCatalogues(ctx context.Context, c shell.Call) error {
	all, err := c.Rack.Catalogues(ctx)
	if err != nil {
		return err
	}
	return s.Print(all, func() error {
		var rows [][]string
		for _, one := range all {
			rows = append(rows, []string{one.Name, one.URL, one.Commit})
		}
		return s.Table([]string{"NAME", "URL", "COMMIT"}, rows)
	})
}
