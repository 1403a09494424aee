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
	var pull int64
	c := s.NewCommand(shell.Command{
		Use: "previews", Short: "Deploy a preview app for each pull request", Run: s.OnApp(s.listPreviews),
		Long: "List the app's pull requests and their previews. A preview is a separate app\n" +
			"that runs a pull request's code.\n\n" +
			"To use previews, connect the app to a repository with `slipway git connect`,\n" +
			"then run `slipway git previews enable`.",
		Example: "  slipway git previews enable -a shop\n  slipway git previews -a shop",
	})
	c.AddCommand(s.enablePreviewsCommand(),
		s.NewCommand(shell.Command{
			Use: "disable", Short: "Remove all previews and stop creating new ones",
			Example: "  slipway git previews disable -a shop",
			Loss:    s.appLoses("loses all its previews, with their data, settings and variables."),
			Long: "Turn previews off for an app. This removes the existing previews, along with\n" +
				"the preview settings and variables.",
			Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
				return s.changeGit(ctx, c, "Disabling the previews of", (*client.Client).DisablePreviews)
			}),
		}),
		s.NewCommand(shell.Command{
			Use: "approve PULL COMMIT", Short: "Approve a commit from a fork for a preview", Args: shell.Between(2, 2),
			Long: "Allow a commit from a fork to run in a preview. Review the code first, because\n" +
				"it will run on your rack. PULL is the pull request's number, and COMMIT is the\n" +
				"full commit hash. Each new commit needs its own approval.",
			Example: "  slipway git previews approve 12 3f786850e387550fdab836ed7e6dc881de23001b -a shop",
			Check: func(_ context.Context, args []string) (err error) {
				if pull, err = strconv.ParseInt(args[0], 10, 32); err != nil {
					return shell.Usage("%q is not the number of a pull request", args[0])
				}
				return nil
			},
			Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
				approve := func(rack *client.Client, ctx context.Context, app api.AppName) error {
					return rack.ApprovePreview(ctx, app, int(pull), c.Args[1])
				}
				return s.changeGit(ctx, c, "Approving for", approve)
			}),
		}))
	return c
}

func (s CLI) enablePreviewsCommand() *cobra.Command {
	var asked api.PreviewSettings
	var unset []string
	login, set := false, map[string]string{}
	var c *cobra.Command
	c = s.NewCommand(shell.Command{
		Use: "enable [NAME=VALUE...]", Short: "Turn previews on, or change their settings", Args: shell.Between(0, 1000),
		Long: "Create a preview for each pull request that targets the app's branch. Run the\n" +
			"command again to change the settings; anything that you omit stays as it is.\n\n" +
			"Previews do not inherit the app's environment variables. They get only the\n" +
			"variables that you set here, and previews of forks get only the variables\n" +
			"listed in --forks. A changed variable reaches an existing preview with its next\n" +
			"commit.\n\n" +
			"A preview that starts from the app's backups (--mask) is never public. Visitors\n" +
			"sign in to the published console, or else enter a generated password, which\n" +
			"`slipway apps password` shows.",
		Example: "  slipway git previews enable -a shop PAYMENTS=sandbox --seed bin/seed\n" +
			"  slipway git previews enable -a shop --mask bin/mask --label preview",
		Check: func(_ context.Context, args []string) error {
			for _, arg := range args {
				name, value, ok := strings.Cut(arg, "=")
				set[name] = value
				if !ok {
					return shell.Usage("write a variable as NAME=VALUE")
				}
			}
			return nil
		},
		Run: s.OnApp(func(ctx context.Context, call shell.Call) error {
			enable := func(rack *client.Client, ctx context.Context, a api.AppName) error {
				g, err := connectionOf(ctx, rack, a)
				if err != nil {
					return err
				}
				keepPreviewSettings(&asked, cmp.Or(g.Previews, &api.PreviewSettings{}), c.Flags().Changed)
				if c.Flags().Changed("login") {
					asked.Visitors = map[bool]api.Visitors{true: api.VisitorsLogin, false: api.VisitorsAnyone}[login]
				}
				return rack.EnablePreviews(ctx, a, asked, set, unset)
			}
			return s.changeGit(ctx, call, "Enabling previews of", enable)
		}),
	})
	f := c.Flags()
	f.IntVar(&asked.Max, "max", 0, "maximum number of previews at a time (default 5)")
	f.StringVar(&asked.Seed, "seed", "", "command that seeds a new preview's empty databases")
	f.StringVar(&asked.Mask, "mask", "",
		"start from the app's latest backups, and run this command to mask sensitive data")
	f.StringVar((*string)(&asked.Service), "service", "",
		"service that runs --seed and --mask (default: the first service)")
	f.StringArrayVar(&unset, "unset", nil, "stop passing this variable to new previews; may be repeated")
	f.StringSliceVar(&asked.Forks, "forks", nil,
		"variables that forks also get; anyone who opens a pull request can read them")
	f.BoolVar(&asked.Drafts, "drafts", false, "also create previews for draft pull requests")
	f.StringVar(&asked.Label, "label", "", "create previews only for pull requests with this label")
	f.BoolVar(&login, "login", false, "require the console's login also for previews without production data")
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

func (s CLI) listPreviews(ctx context.Context, c shell.Call) error {
	g, err := connectionOf(ctx, c.Rack, c.App)
	if err != nil {
		return err
	}
	return s.Print(g.Pulls, func() error {
		if g.Previews == nil {
			s.Say("Pull requests of %s get no previews. To change that: slipway git previews enable -a %[1]s", c.App)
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
