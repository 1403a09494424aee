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
	list := s.OnRack(s.listProviders)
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
			Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
				err := s.Step("Removing "+shell.OneLine(c.Args[0]), func() (string, error) {
					return "", c.Rack.RemoveDNSProvider(ctx, c.Args[0])
				})
				if err != nil {
					return err
				}
				return s.Print(map[string]any{"name": c.Args[0], "removed": true}, shell.Nothing)
			}),
		}),
	)
	return c
}

func (s CLI) listProviders(ctx context.Context, c shell.Call) error {
	providers, err := c.Rack.DNSProviders(ctx)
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
	var variables map[string]string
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
		Check: func(ctx context.Context, args []string) (err error) {
			variables, err = s.readProviderVariables(ctx, args[1:])
			return err
		},
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			return s.setProvider(ctx, c, variables, domains)
		}),
	})
	c.Flags().StringSliceVar(&domains, "domain", nil, "domain that this provider manages, including its subdomains")
	c.ValidArgsFunction = nil // files
	return c
}

// readProviderVariables reads the variables of a DNS provider from the file in files, or from standard input.
func (s CLI) readProviderVariables(ctx context.Context, files []string) (map[string]string, error) {
	text, err := s.readVariables(ctx, files)
	if err != nil {
		return nil, err
	}
	variables, notes, err := dotenv.Parse(text)
	if err != nil {
		return nil, shell.Usage("read the variables: %w", err)
	}
	for _, note := range notes {
		s.Say("WARNING: %s", note)
	}
	return variables, nil
}

func (s CLI) setProvider(ctx context.Context, c shell.Call, variables map[string]string, domains []string) error {
	var p api.DNSProvider
	err := s.Step("Setting "+shell.OneLine(c.Args[0]), func() (_ string, err error) {
		p, err = c.Rack.SetDNSProvider(ctx, c.Args[0], domains, variables)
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
