package commands

import (
	"context"
	"fmt"
	"net/url"

	"github.com/spf13/cobra"

	"slipway/cmd/slipway/shell"
)

func (s CLI) consoleCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "console", Short: "Print a link to the web console", Example: "  slipway console\n  slipway console --json",
		Long: "Print a link that signs your browser in to the web console. The link works once, and within five\n" +
			"minutes. In the console you have the rights of your token, for up to twelve hours.",
		Run: func(ctx context.Context, _ []string) error { return s.console(ctx) },
	})
}

// console prints the link. Its secret is after the #, which browsers do not send to servers.
func (s CLI) console(ctx context.Context) error {
	rack, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	host, err := s.apiHost(ctx, rack)
	if err != nil {
		return err
	}
	link, err := rack.OpenConsole(ctx)
	if err != nil {
		return err
	}
	at := url.URL{Scheme: "https", Host: host, Path: "/console/sign-in", Fragment: link.Secret}
	return s.Print(map[string]any{"url": at.String(), "expires": link.Expires.UTC()}, func() error {
		fmt.Fprintln(s.Err, "Open this link in your browser. It works once, within five minutes.")
		return s.Println(at.String())
	})
}
