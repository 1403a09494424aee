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
		Use: "dns", Short: "Name DNS providers, for certificates with wildcards", Run: list,
		Long: "List the DNS providers of the rack. Before a CA issues a certificate for a wildcard such as\n" +
			"*.example.com, it checks a DNS record (dns-01). The rack adds it and removes it again.",
		Example: "  slipway certs dns\n  slipway certs dns set cloudflare cloudflare.env",
	})
	c.AddCommand(
		s.NewCommand(shell.Command{
			Use: "list", Short: "List DNS providers", Run: list, Example: "  slipway certs dns list",
			Long: "List the DNS providers of the rack, with the names of their variables. Values are never shown.",
		}),
		s.setProviderCommand(),
		s.NewCommand(shell.Command{
			Use: "remove PROVIDER", Short: "Forget a DNS provider", Args: shell.Between(1, 1),
			Loss:    shell.Loses("The rack forgets the login for %s, and renews no certificate that needs it."),
			Example: "  slipway certs dns remove cloudflare",
			Long:    "Make the rack forget a DNS provider and its login. Certificates stay in use until they expire.",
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
		Use: "set PROVIDER [FILE]", Short: "Let the rack change records at a DNS provider", Args: shell.Between(1, 2),
		Long: "Let the rack change records at a DNS provider, so that it can request certificates for wildcards. The\n" +
			"variables with the login are read from a file, or from standard input, one NAME=VALUE a line:\n\n" +
			"  cloudflare    CLOUDFLARE_DNS_API_TOKEN\n" +
			"  digitalocean  DO_AUTH_TOKEN\n" +
			"  hetzner       HETZNER_API_TOKEN\n" +
			"  rfc2136       RFC2136_NAMESERVER, RFC2136_TSIG_KEY, RFC2136_TSIG_SECRET, RFC2136_TSIG_ALGORITHM\n" +
			"  route53       AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY; or AWS_ACCESS_KEY_ID=role\n" +
			"  command       COMMAND, a program in /etc/slipway/dns on the servers: it is run with `present` or\n" +
			"                `cleanup`, the name of the record, and its value\n\n" +
			"If your domains are at several providers, say with --domain which ones each has.",
		Example: "  slipway certs dns set cloudflare cloudflare.env\n" +
			"  slipway certs dns set hetzner --domain example.com < hetzner.env",
		Run: func(ctx context.Context, args []string) error { return s.setProvider(ctx, args, domains) },
	})
	c.Flags().StringSliceVar(&domains, "domain", nil, "domain that the provider has, with all names below it")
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
		return "see: slipway certs", err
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
