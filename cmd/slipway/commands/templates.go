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
		Long: "List the templates in the catalogues of the rack: at first, those of Dokploy and Coolify. The first list\n" +
			"takes a while, because the rack fetches them.",
		Example: "  slipway templates search wiki\n  slipway templates install wordpress -a blog", Run: s.listTemplates,
	})
	c.AddCommand(
		s.NewCommand(shell.Command{
			Use: "search WORD...", Short: "List the templates that have some words", Args: shell.Between(1, -1),
			Long:    "List the templates that have all of the words in their name, description or tags.",
			Example: "  slipway templates search git postgres", Run: s.listTemplates,
		}),
		s.NewCommand(shell.Command{
			Use: "info NAME", Short: "Show the files of a template", Args: shell.Between(1, 1),
			Long:    "Show a template as its catalogue has it. Without CATALOGUE/ in its name, the first that has one counts.",
			Example: "  slipway templates info coolify/gitea", Run: s.showTemplate,
		}),
		s.installTemplateCommand(), s.cataloguesCommand())
	return c
}

func (s CLI) listTemplates(ctx context.Context, words []string) error {
	rack, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	found, err := rack.Templates(ctx, strings.Join(words, " "))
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

func (s CLI) showTemplate(ctx context.Context, args []string) error {
	rack, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	t, err := rack.Template(ctx, args[0])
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
	put := func(ctx context.Context, doing string, one api.Catalogue) error {
		rack, err := s.Connect(ctx)
		if err != nil {
			return err
		}
		err = s.Step(doing+" "+one.Name, func() (string, error) { return "", rack.PutCatalogue(ctx, one) })
		if err != nil {
			return err
		}
		return s.Print(one, shell.Nothing)
	}
	c := s.NewCommand(shell.Command{
		Use: "catalogues", Short: "List where the templates come from", Run: s.listCatalogues,
		Long:    "List the git repositories from which the rack reads templates, each at one commit.",
		Example: "  slipway templates catalogues",
	})
	c.AddCommand(s.NewCommand(shell.Command{
		Use: "add NAME URL COMMIT", Short: "Add a catalogue, or move one to another commit", Args: shell.Between(3, 3),
		Long: "Add a git repository that can be read without a login. It has blueprints/ as Dokploy's does, or\n" +
			"templates/compose/ as Coolify's. The commit is a whole hash. A new catalogue comes before the others.",
		Example: "  slipway templates catalogues add ours https://git.example/acme/templates COMMIT",
		Run: func(ctx context.Context, args []string) error {
			if args[1] == "" {
				return shell.Usage("the URL is empty")
			}
			return put(ctx, "Reading", api.Catalogue{Name: args[0], URL: args[1], Commit: args[2]})
		},
	}), s.NewCommand(shell.Command{
		Use: "remove NAME", Short: "Remove a catalogue", Args: shell.Between(1, 1),
		Loss:    shell.Loses("The rack forgets the URL and the commit of %s, and no longer offers its templates."),
		Long:    "Remove a catalogue. Apps that were installed from it stay as they are.",
		Example: "  slipway templates catalogues remove coolify",
		Run: func(ctx context.Context, args []string) error {
			return put(ctx, "Removing", api.Catalogue{Name: args[0]})
		},
	}))
	return c
}

func (s CLI) listCatalogues(ctx context.Context, _ []string) error {
	rack, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	all, err := rack.Catalogues(ctx)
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
