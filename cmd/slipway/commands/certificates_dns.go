package commands

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
	"slipway/internal/dotenv"
)

// variablesMax limits a file with the variables of a DNS provider, in bytes.
const variablesMax = 16 << 10

func (s CLI) dnsCommand() *cobra.Command {
	list := func(ctx context.Context, _ []string) error { return s.listProviders(ctx) }
	c := s.NewCommand(shell.Command{
		Use: "dns", Short: "Manage DNS providers for wildcard certificates", Run: list,
		Long: "List the rack's DNS providers. You need a DNS provider for wildcard\n" +
			"certificates such as *.example.com, because the CA checks a DNS record before\n" +
			"it issues one (the dns-01 challenge). The rack creates that record and removes\n" +
			"it afterwards.",
		Example: "  slipway rack certs dns\n  slipway rack certs dns set cloudflare cloudflare.env",
	})
	c.AddCommand(
		s.NewCommand(shell.Command{
			Use: "list", Short: "List DNS providers", Run: list, Example: "  slipway rack certs dns list",
			Long: "List the rack's DNS providers and the names of their variables. The values are\n" +
				"never shown.",
		}),
		s.setProviderCommand(),
		s.NewCommand(shell.Command{
			Use: "remove PROVIDER", Short: "Forget a DNS provider", Args: shell.Between(1, 1),
			Loss:    shell.Loses("The rack forgets the login for %s, and renews no certificate that needs it."),
			Example: "  slipway rack certs dns remove cloudflare",
			Long: "Remove a DNS provider and its credentials from the rack. Existing certificates\n" +
				"stay in use until they expire.",
			Run: func(ctx context.Context, args []string) error {
				rack, err := s.Connect(ctx)
				if err != nil {
					return err
				}
				err = s.Step("Removing "+shell.OneLine(args[0]), func() (string, error) {
					return "", rack.RemoveDNSProvider(ctx, args[0])
				})
				if err != nil {
					return err
				}
				return s.Print(map[string]any{"name": args[0], "removed": true}, shell.Nothing)
			},
		}),
	)
	return c
}

func (s CLI) listProviders(ctx context.Context) error {
	rack, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	providers, err := rack.DNSProviders(ctx)
	if err != nil {
		return err
	}
	return s.Print(providers, func() error {
		var rows [][]string
		for _, p := range providers {
			domains := hostsText(p.Domains)
			if domains == "" {
				domains = "all others"
			}
			rows = append(rows, []string{p.Name, domains, strings.Join(p.Variables, ", "), s.Ago(p.Changed)})
		}
		return s.Table([]string{"PROVIDER", "DOMAINS", "VARIABLES", "CHANGED"}, rows)
	})
}

func (s CLI) setProviderCommand() *cobra.Command {
	var domains []string
	c := s.NewCommand(shell.Command{
		Use: "set PROVIDER [FILE]", Short: "Add a DNS provider, or update its credentials", Args: shell.Between(1, 2),
		Long: "Give the rack access to your DNS provider, so that it can request wildcard\n" +
			"certificates. The credentials are read from FILE or from standard input, one\n" +
			"NAME=VALUE per line. Each provider needs these variables:\n\n" +
			"  cloudflare    CLOUDFLARE_DNS_API_TOKEN\n" +
			"  digitalocean  DO_AUTH_TOKEN\n" +
			"  hetzner       HETZNER_API_TOKEN\n" +
			"  rfc2136       RFC2136_NAMESERVER, RFC2136_TSIG_KEY, RFC2136_TSIG_SECRET,\n" +
			"                RFC2136_TSIG_ALGORITHM\n" +
			"  route53       AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY;\n" +
			"                or AWS_ACCESS_KEY_ID=role\n" +
			"  command       COMMAND, a program in /etc/slipway/dns on the servers. Its\n" +
			"                arguments are `present` or `cleanup`, the record's name, and\n" +
			"                the record's value\n\n" +
			"If you use several providers, pass --domain to say which domains each one\n" +
			"manages.",
		Example: "  slipway rack certs dns set cloudflare cloudflare.env\n" +
			"  slipway rack certs dns set hetzner --domain example.com < hetzner.env",
		Run: func(ctx context.Context, args []string) error { return s.setProvider(ctx, args, domains) },
	})
	c.Flags().StringSliceVar(&domains, "domain", nil, "domain that this provider manages, including its subdomains")
	c.ValidArgsFunction = nil // files
	return c
}

func (s CLI) setProvider(ctx context.Context, args, domains []string) error {
	text, err := s.readVariables(ctx, args[1:])
	if err != nil {
		return err
	}
	variables, notes, err := dotenv.Parse(text)
	if err != nil {
		return shell.Usage("read the variables: %w", err)
	}
	for _, note := range notes {
		s.Say("WARNING: %s", note)
	}
	rack, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	var p api.DNSProvider
	err = s.Step("Setting "+shell.OneLine(args[0]), func() (string, error) {
		p, err = rack.SetDNSProvider(ctx, args[0], domains, variables)
		return "see: slipway rack certs", err
	})
	if err != nil {
		return err
	}
	return s.Print(p, shell.Nothing)
}

// readVariables reads a file, or standard input if none is named.
func (s CLI) readVariables(ctx context.Context, files []string) (string, error) {
	if len(files) > 0 {
		text, err := shell.ReadText(files[0])
		if err != nil {
			return "", shell.Usage("read the variables: %w", err)
		}
		return string(text), nil
	}
	if shell.Terminal(s.In) != nil {
		return "", shell.Usage("name a file with the variables, one NAME=VALUE a line, or let standard input have them")
	}
	return s.ReadInput(ctx, variablesMax)
}
