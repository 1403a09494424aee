package commands

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) rackDomainCommand() *cobra.Command {
	forget := false
	c := s.NewCommand(shell.Command{
		Use: "domain [DOMAIN]", Short: "Show or change the rack's domain", Args: shell.Between(0, 1),
		Long: "Show the domain that the rack serves apps under, or change it to DOMAIN. Before\n" +
			"you change it, point *.DOMAIN to the rack.\n\n" +
			"Addresses under the old domain redirect to the new ones until you turn the\n" +
			"redirects off with --forget. Environment variables that contain a service's URL\n" +
			"are updated by the next deployment. After a change, the servers' --domain flag\n" +
			"is ignored.",
		Example: "  slipway rack domain apps.example.org\n  slipway rack domain --forget apps.example.com",
		Loss: func(_ context.Context, args []string) (string, error) {
			if !forget {
				return "", nil
			}
			return "The names below " + args[0] + " stop answering.", nil
		},
		Check: func(_ context.Context, args []string) error {
			if forget && shell.First(args) == "" {
				return shell.Usage("name the former domain to forget; see: slipway rack domain")
			}
			return nil
		},
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			return s.rackDomain(ctx, c.Rack, shell.First(c.Args), forget)
		}),
	})
	c.Flags().BoolVar(&forget, "forget", false, "stop redirecting from DOMAIN, a domain that the rack used before")
	return c
}

func (s CLI) rackDomain(ctx context.Context, rack *client.Client, domain string, forget bool) (err error) {
	switch {
	case forget:
		err = s.Step("Forgetting "+shell.OneLine(domain), func() (string, error) { return "", rack.ForgetDomain(ctx, domain) })
	case domain != "":
		err = s.Step("Moving to "+shell.OneLine(domain), func() (string, error) { return "", rack.SetDomain(ctx, domain) })
	}
	if err != nil {
		return err
	}
	info, err := rack.Rack(ctx)
	if err != nil {
		return err
	}
	return s.Print(info, func() error {
		return s.PrintFields("Domain", info.Domain, "Redirected", strings.Join(info.FormerDomains.All(), ", "),
			"Console", info.Console)
	})
}
