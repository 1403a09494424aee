package commands

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) consoleCommand() *cobra.Command {
	var direct bool
	c := s.NewCommand(shell.Command{
		Use: "console", Short: "Print a sign-in link for the web console",
		Example: "  slipway console\n  slipway console --json",
		Long: "Print a link that signs you in to the web console. Open it in your browser\n" +
			"within five minutes; it works only once. The console session has the same\n" +
			"permissions as your token, and lasts up to twelve hours.",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error { return s.console(ctx, c, direct) }),
	})
	c.Flags().BoolVar(&direct, "direct", false, "link directly to a server, even if the console is published")
	c.AddCommand(
		s.NewCommand(shell.Command{
			Use: "publish [NAME]", Short: "Serve the console on the rack's domain", Args: shell.Between(0, 1),
			Long: "Serve the web console through the rack's routers at NAME.DOMAIN (default:\n" +
				"console.DOMAIN). The console gets a certificate the same way that apps do.\n" +
				"Anyone who can reach your apps can then open its sign-in page.",
			Example: "  slipway console publish\n  slipway console publish admin",
			Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
				return s.publishConsole(ctx, c, "Publishing the console", cmp.Or(shell.First(c.Args), "console"))
			}),
		}),
		s.NewCommand(shell.Command{
			Use: "unpublish", Short: "Stop serving the console on the rack's domain",
			Example: "  slipway console unpublish",
			Long: "Stop serving the web console through the routers. It remains available on the\n" +
				"servers' own port.",
			Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
				return s.publishConsole(ctx, c, "Taking the console off the routers", "")
			}),
		}),
	)
	return c
}

// console prints the link. Its secret is after the #, which browsers do not send to servers.
func (s CLI) console(ctx context.Context, c shell.Call, direct bool) error {
	address, err := s.consoleAddress(ctx, c.Rack, direct)
	if err != nil {
		return err
	}
	link, err := c.Rack.OpenConsole(ctx)
	if err != nil {
		return err
	}
	at := address + "/console/sign-in#" + link.Secret
	return s.Print(map[string]any{"url": at, "expires": link.Expires.UTC()}, func() error {
		fmt.Fprintln(s.Err, "Open this link in your browser. It works once, within five minutes.")
		return s.Println(at)
	})
}

// consoleAddress returns where browsers reach the console: at the routers if they serve it, or else at a server.
func (s CLI) consoleAddress(ctx context.Context, rack *client.Client, direct bool) (string, error) {
	info, err := rack.Rack(ctx)
	if err != nil || !direct && info.Console != "" {
		return info.Console, err
	}
	host, err := s.apiHost(ctx, rack)
	return "https://" + host, err
}

func (s CLI) publishConsole(ctx context.Context, c shell.Call, what, name string) error {
	var info api.RackInfo
	err := s.Step(what, func() (_ string, err error) {
		if err := c.Rack.PublishConsole(ctx, name); err != nil {
			return "", err
		}
		info, err = c.Rack.Rack(ctx)
		return info.Console, err
	})
	if err != nil {
		return err
	}
	if name != "" {
		s.Say("Browsers trust it once it has a certificate from a CA, or an imported one; see: slipway rack certs")
	}
	return s.Print(map[string]string{"url": info.Console}, shell.Nothing)
}
