package commands

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) previewsCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "previews", Short: "Give each pull request an app of its own", Run: s.listPreviews,
		Long:    "List the pull requests of an app with their previews. The app must follow a repository: slipway git connect.",
		Example: "  slipway previews enable -a shop\n  slipway previews -a shop",
	})
	c.AddCommand(s.enablePreviewsCommand(),
		s.NewCommand(shell.Command{
			Use: "disable", Short: "Remove all previews of an app", Example: "  slipway previews disable -a shop",
			Loss: s.appLoses("loses all its previews, with their data, settings and variables."),
			Long: "Remove the previews of an app, with their settings and variables. Pull requests get none any more.",
			Run: func(ctx context.Context, _ []string) error {
				return s.changeGit(ctx, "Disabling the previews of", (*client.Client).DisablePreviews)
			},
		}),
		s.NewCommand(shell.Command{
			Use: "approve PULL COMMIT", Short: "Let one commit of a fork run", Args: shell.Between(2, 2),
			Long: "Let a commit of a fork run in a preview. Read it first: it runs in your rack. COMMIT is the whole hash.\n" +
				"The next commit needs another approval.",
			Example: "  slipway previews approve 12 3f786850e387550fdab836ed7e6dc881de23001b -a shop",
			Run: func(ctx context.Context, args []string) error {
				pull, err := strconv.ParseInt(args[0], 10, 32)
				if err != nil {
					return shell.Usage("%q is not the number of a pull request", args[0])
				}
				return s.changeGit(ctx, "Approving for", func(c *client.Client, ctx context.Context, a api.AppName) error {
					return c.ApprovePreview(ctx, a, int(pull), args[1])
				})
			},
		}))
	return c
}

func (s CLI) enablePreviewsCommand() *cobra.Command {
	var asked api.PreviewSettings
	var unset []string
	login := false
	var c *cobra.Command
	c = s.NewCommand(shell.Command{
		Use: "enable [NAME=VALUE...]", Short: "Turn previews on, or change their settings", Args: shell.Between(0, 1000),
		Long: "Give each pull request into the app's branch a preview. It has no variable of the app, only those that\n" +
			"you set here, and a fork only those of --forks. What you do not name stays as it is. A change of\n" +
			"variables reaches a preview with its next commit.",
		Example: "  slipway previews enable -a shop PAYMENTS=sandbox --seed bin/seed\n" +
			"  slipway previews enable -a shop --mask bin/mask --login --label preview",
		Run: func(ctx context.Context, args []string) error {
			set := map[string]string{}
			for _, arg := range args {
				name, value, ok := strings.Cut(arg, "=")
				set[name] = value
				if !ok {
					return shell.Usage("write a variable as NAME=VALUE")
				}
			}
			return s.changeGit(ctx, "Enabling previews of", func(rack *client.Client, ctx context.Context, a api.AppName) error {
				g, err := connectionOf(ctx, rack, a)
				if err != nil {
					return err
				}
				keepPreviewSettings(&asked, cmp.Or(g.Previews, &api.PreviewSettings{}), c.Flags().Changed)
				if c.Flags().Changed("login") {
					asked.Visitors = map[bool]api.Visitors{true: api.VisitorsLogin, false: api.VisitorsAnyone}[login]
				}
				return rack.EnablePreviews(ctx, a, asked, set, unset)
			})
		},
	})
	f := c.Flags()
	f.IntVar(&asked.Max, "max", 0, "how many previews exist at once (default 5)")
	f.StringVar(&asked.Seed, "seed", "", "a command that fills the empty databases of a new preview")
	f.StringVar(&asked.Mask, "mask", "", "begin with the last backups of the app, and clean them with this command")
	f.StringVar((*string)(&asked.Service), "service", "", "the service in which these commands run (default: the first)")
	f.StringArrayVar(&unset, "unset", nil, "a variable that new previews do not get any more; may be repeated")
	f.StringSliceVar(&asked.Forks, "forks", nil, "the variables that forks get too; strangers can read them")
	f.BoolVar(&asked.Drafts, "drafts", false, "give drafts a preview too")
	f.StringVar(&asked.Label, "label", "", "give a preview only to pull requests with this label")
	f.BoolVar(&login, "login", false, "let only those visit who can sign in to the console and see the app")
	return c
}

// keepPreviewSettings gives new settings what no flag has changed.
func keepPreviewSettings(asked, old *api.PreviewSettings, changed func(flag string) bool) {
	asked.Max, asked.Service = cmp.Or(asked.Max, old.Max), cmp.Or(asked.Service, old.Service)
	for flag, keep := range map[string]func(){
		"seed": func() { asked.Seed = old.Seed }, "mask": func() { asked.Mask = old.Mask },
		"forks": func() { asked.Forks = old.Forks }, "drafts": func() { asked.Drafts = old.Drafts },
		"label": func() { asked.Label = old.Label },
	} {
		if !changed(flag) {
			keep()
		}
	}
}

func (s CLI) listPreviews(ctx context.Context, _ []string) error {
	rack, app, err := s.Open(ctx)
	if err != nil {
		return err
	}
	g, err := connectionOf(ctx, rack, app)
	if err != nil {
		return err
	}
	return s.Print(g.Pulls, func() error {
		if g.Previews == nil {
			s.Say("Pull requests of %s get no previews. To change that: slipway previews enable -a %[1]s", app)
		}
		var rows [][]string
		for _, p := range g.Pulls {
			if p.Status == api.RunLive && !p.Exists {
				p.Status = "removed"
			}
			rows = append(rows, []string{fmt.Sprint(p.Number), string(p.App), string(p.Status), fmt.Sprintf("%.10s", p.Commit),
				shell.OneLine(p.Title), shell.OneLine(cmp.Or(p.Message, strings.Join(p.URLs, " ")))})
		}
		return s.Table([]string{"PULL", "APP", "STATUS", "COMMIT", "TITLE", "ADDRESS"}, rows)
	})
}
