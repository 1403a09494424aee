package commands

import (
	"context"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

func (s CLI) issuerCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "authority", Short: "Choose the ACME CA that issues the certificates", Run: s.OnRack(s.showIssuer),
		Long: "Show the certificate authority (CA) that issues the certificates for your apps'\n" +
			"domains. You can use any CA that supports ACME, such as Let's Encrypt.",
		Example: "  slipway rack certs authority\n  slipway rack certs authority set --email ops@example.com",
	})
	c.AddCommand(s.setIssuerCommand(), s.NewCommand(shell.Command{
		Use: "remove", Short: "Stop requesting certificates", Example: "  slipway rack certs authority remove",
		Loss: shell.Loses("The rack forgets the ACME CA, and renews no certificate any more."),
		Long: "Stop requesting and renewing certificates. Existing certificates stay in use\n" +
			"until they expire.",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			err := s.Step("Removing the ACME CA", func() (string, error) {
				return "", c.Rack.RemoveCertificateAuthority(ctx)
			})
			if err != nil {
				return err
			}
			return s.Print(map[string]any{"removed": true}, shell.Nothing)
		}),
	}))
	return c
}

func (s CLI) showIssuer(ctx context.Context, c shell.Call) error {
	a, err := c.Rack.CertificateAuthority(ctx)
	if err != nil {
		return err
	}
	return s.Print(a, func() error {
		return s.PrintFields("Directory", a.Directory, "Email", a.Email, "Key ID", a.KeyID,
			"Changed", s.Ago(a.Changed), "Roots", a.Roots)
	})
}

func (s CLI) setIssuerCommand() *cobra.Command {
	var given api.CertificateAuthority
	var roots string
	key := ""
	var c *cobra.Command
	c = s.NewCommand(shell.Command{
		Use: "set", Short: "Request certificates from an ACME CA",
		Long: "Have the rack request a certificate for each app domain from an ACME CA, and\n" +
			"renew it before it expires. The CA is Let's Encrypt unless you pass\n" +
			"--directory. By running this command, you accept the CA's terms of service. The\n" +
			"CA sends notices about your account to the --email address.\n\n" +
			"Flags that you omit keep their current values, unless you change the directory.\n\n" +
			"Some CAs require external account binding (EAB), which uses a key ID and a key.\n" +
			"Pass the ID with --key-id. You are prompted for the key, or it is read from\n" +
			"standard input.",
		Example: "  slipway rack certs authority set --email ops@example.com\n" +
			"  slipway rack certs authority set --directory staging\n" +
			"  slipway rack certs authority set --directory https://acme.example.com/directory --key-id K1 < key",
		Check: func(ctx context.Context, _ []string) (err error) {
			if roots != "" {
				text, err := shell.ReadText(roots)
				if err != nil {
					return shell.Usage("read the roots: %w", err)
				}
				given.Roots = string(text)
			}
			if given.KeyID != "" {
				key, err = s.ReadSecret(ctx, "Key: ")
			}
			return err
		},
		Run: s.OnRack(func(ctx context.Context, call shell.Call) error {
			return s.setIssuer(ctx, call, given, key, c.Flags().Changed)
		}),
	})
	flags := c.Flags()
	flags.StringVar(&given.Directory, "directory", "",
		"URL of the ACME directory, or production or staging for Let's Encrypt")
	flags.StringVar(&given.Email, "email", "", "e-mail address for notices from the CA")
	flags.StringVar(&roots, "roots", "", "file with the root certificates that verify the ACME directory")
	flags.StringVar(&given.KeyID, "key-id", "", "key ID for external account binding, if the CA requires it")
	return c
}

// setIssuer changes the values that changed reports. The others stay, except those of another directory.
func (s CLI) setIssuer(
	ctx context.Context, c shell.Call, given api.CertificateAuthority, key string, changed func(flag string) bool,
) error {
	old, err := c.Rack.CertificateAuthority(ctx)
	if err != nil && api.CodeOf(err) != api.CodeNotFound {
		return err
	}
	next := old
	if changed("directory") && given.Directory != old.Directory {
		next = api.CertificateAuthority{Directory: given.Directory, Email: old.Email}
	}
	if changed("email") {
		next.Email = given.Email
	}
	if changed("roots") {
		next.Roots = given.Roots
	}
	if changed("key-id") {
		next.KeyID = given.KeyID
	}
	err = s.Step("Setting the ACME CA", func() (string, error) {
		next, err = c.Rack.SetCertificateAuthority(ctx, next, key)
		return next.Directory, err
	})
	if err != nil {
		return err
	}
	if old.Directory != "" && old.Directory != next.Directory {
		s.Say("The rack replaces the certificates of the old CA; see: slipway rack certs")
	}
	return s.Print(next, shell.Nothing)
}
