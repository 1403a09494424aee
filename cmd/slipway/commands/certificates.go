package commands

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/hostname"
	"slipway/cmd/slipway/shell"
	"slipway/internal/textfile"
)

func (s CLI) certificatesCommand() *cobra.Command {
	list := s.OnRack(s.listCertificates)
	c := s.NewCommand(shell.Command{
		Use: "certs", Short: "Manage TLS certificates for apps' domains", Run: list,
		Long: "List the TLS certificates for your apps' domains. If a domain has no\n" +
			"certificate, you see why. Private keys are never shown.\n\n" +
			"Once you have chosen an ACME CA such as Let's Encrypt with\n" +
			"`slipway rack certs authority set`, the rack automatically requests and renews a\n" +
			"certificate for each domain in an active release's manifest.",
		Example: "  slipway rack certs\n  slipway rack certs authority set --email ops@example.com\n" +
			"  slipway rack certs import www.example.com.pem",
	})
	c.AddCommand(
		s.NewCommand(shell.Command{
			Use: "list", Short: "List certificates", Run: list, Example: "  slipway rack certs list",
			Long: "List the TLS certificates for your apps' domains, and the domains that have no\n" +
				"certificate.",
		}),
		s.importCertificateCommand(),
		s.NewCommand(shell.Command{
			Use: "remove ID", Short: "Remove a certificate", Args: shell.Between(1, 1),
			Loss:  shell.Loses("Certificate %s is deleted with its key. The routers stop using it at once."),
			Names: shell.CertificateNames, Example: "  slipway rack certs remove imported:www.example.com",
			Long: "Remove a certificate. The routers stop using it immediately. If the rack\n" +
				"requested the certificate and an active release still uses the domain, the rack\n" +
				"requests a new one.",
			Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
				return s.removeCertificate(ctx, c, c.Args[0])
			}),
		}),
		s.NewCommand(shell.Command{
			Use: "renew ID...", Short: "Renew certificates now", Args: shell.Between(1, -1),
			Names: shell.CertificateNames, Example: "  slipway rack certs renew www.example.com",
			Long: "Request certificates now instead of waiting for the rack's next attempt. The\n" +
				"old certificates stay in use until the new ones are issued.\n\n" +
				"CAs limit how often they issue a certificate for the same domain. Let's Encrypt\n" +
				"allows 5 per week.",
			Run: s.OnRack(s.renewCertificates),
		}),
		s.NewCommand(shell.Command{
			Use: "use ID SERVICE", Short: "Choose which certificate a service uses", Args: shell.Between(2, 2),
			Names: shell.CertificateNames, SecondNames: shell.ServiceNames,
			Example: "  slipway rack certs use imported:www.example.com web",
			Long: "Tell the routers to prefer a certificate for a service's domains, regardless of\n" +
				"the manifest. Your choice persists across deployments. To follow the manifest\n" +
				"again, pass `auto` as the ID.",
			Run: s.OnApp(s.useCertificate),
		}),
		s.issuerCommand(),
		s.dnsCommand(),
	)
	return c
}

func (s CLI) listCertificates(ctx context.Context, call shell.Call) error {
	certificates, err := call.Rack.Certificates(ctx)
	if err != nil {
		return err
	}
	return s.Print(certificates, func() error {
		var rows [][]string
		for _, c := range certificates {
			expires := ""
			if !c.Until.IsZero() {
				expires = c.Until.UTC().Format(time.DateOnly)
			}
			rows = append(rows,
				[]string{hostname.Show(c.ID), hostsText(c.Hosts), c.Issuer, expires, certificateStatus(&c, s.Now())})
		}
		return s.Table([]string{"ID", "HOSTS", "ISSUER", "EXPIRES", "STATUS"}, rows)
	})
}

// hostsText lists the first names of a certificate, which may have a hundred.
func hostsText(hosts []string) string {
	const most = 3
	var shown []string
	for _, host := range hosts[:min(most, len(hosts))] {
		shown = append(shown, hostname.Show(host))
	}
	if len(hosts) <= most {
		return strings.Join(shown, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(shown, ", "), len(hosts)-most)
}

// certificateID returns the ID of a certificate as the rack stores it. The list shows host names in Unicode.
func certificateID(text string) string {
	if host, problem := hostname.Parse(text); problem == nil {
		return host
	}
	return text
}

// certificateStatus says whether a certificate is valid, what is in the way if not, and when something changes.
func certificateStatus(c *api.Certificate, now time.Time) string {
	valid := now.Before(c.Until)
	problem := c.Problem
	if now.Before(c.Next) {
		problem += "; next attempt at " + c.Next.UTC().Format(shell.StampLayout)
	}
	switch {
	case !c.Automatic && valid:
		return "valid; import the next one before it expires"
	case !c.Automatic && !c.Until.IsZero():
		return "expired; import the new one"
	case c.Problem != "" && valid:
		return "valid, but not renewed: " + problem
	case c.Problem != "" && !c.Until.IsZero():
		return "expired, and not renewed: " + problem
	case c.Problem != "":
		return problem
	case !valid && !c.Until.IsZero():
		return "expired; requesting a new one"
	case !valid || !now.Before(c.Renew):
		return "being requested"
	}
	return "valid, renews on " + c.Renew.UTC().Format(time.DateOnly)
}

func (s CLI) importCertificateCommand() *cobra.Command {
	var chain string
	var id bool
	var bundle []byte
	var password string
	c := s.NewCommand(shell.Command{
		Use: "import FILE [KEYFILE]", Short: "Import a certificate", Args: shell.Between(1, 2),
		Long: "Import a certificate that you obtained elsewhere, along with its private key\n" +
			"and CA chain. They can be in one file or several, in any order, in PEM or\n" +
			"PKCS#12 format. If the key is encrypted, you are prompted for its password, or\n" +
			"it is read from standard input.\n\n" +
			"The certificate replaces any imported certificate with the same host names. The\n" +
			"rack does not renew imported certificates.",
		Example: "  slipway rack certs import fullchain.pem privkey.pem\n" +
			"  slipway rack certs import www.example.com.pfx < password",
		Check: func(ctx context.Context, args []string) (err error) {
			s.Quiet = id
			if chain != "" {
				args = append(args, chain)
			}
			bundle, password, err = s.readBundle(ctx, args)
			return err
		},
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			return s.importCertificate(ctx, c, bundle, password)
		}),
	})
	c.Flags().StringVar(&chain, "chain", "", "file with the CA certificates (the chain)")
	c.Flags().BoolVar(&id, "id", false, "print only the ID of the certificate")
	c.ValidArgsFunction = nil // files
	return c
}

// readBundle returns the contents of the files with a certificate and its key, and the password if they need one.
func (s CLI) readBundle(ctx context.Context, files []string) (bundle []byte, password string, err error) {
	var all [][]byte
	for _, file := range files {
		text, err := textfile.Read(file, shell.FileMax)
		if err != nil {
			return nil, "", shell.Usage("read the certificate: %w", err)
		}
		if !bytes.Contains(text, []byte("-----BEGIN ")) && len(files) > 1 {
			return nil, "", shell.Usage("%s is not in PEM; a PKCS#12 file has everything, so name only that", file)
		}
		all = append(all, text)
	}
	bundle = bytes.Join(all, []byte("\n"))
	password, err = s.readKeyPassword(ctx, bundle)
	return bundle, password, err
}

func (s CLI) importCertificate(ctx context.Context, c shell.Call, bundle []byte, password string) error {
	var r api.Certificate
	err := s.Step("Importing "+shell.OneLine(c.Args[0]), func() (_ string, err error) {
		r, err = c.Rack.ImportCertificate(ctx, bundle, password)
		return r.ID, err
	})
	if err != nil {
		return err
	}
	return s.Print(r, func() error {
		if s.Quiet {
			return s.Println(r.ID)
		}
		return nil
	})
}

// readKeyPassword reads the password of a key if it is encrypted. PKCS#12 files always are, but their password may be
// empty.
func (s CLI) readKeyPassword(ctx context.Context, bundle []byte) (string, error) {
	const prompt, most = "Password of the key: ", 16 << 10
	switch {
	case bytes.Contains(bundle, []byte("ENCRYPTED")):
		return s.ReadSecret(ctx, prompt)
	case bytes.Contains(bundle, []byte("-----BEGIN ")):
		return "", nil
	case shell.Terminal(s.In) != nil:
		return s.ReadSecret(ctx, prompt)
	}
	password, err := s.ReadInput(ctx, most)
	return strings.TrimSpace(password), err
}

func (s CLI) removeCertificate(ctx context.Context, c shell.Call, id string) error {
	err := s.Step("Removing certificate "+shell.OneLine(id), func() (string, error) {
		return "", c.Rack.RemoveCertificate(ctx, certificateID(id))
	})
	if err != nil {
		return err
	}
	return s.Print(map[string]any{"id": id, "removed": true}, shell.Nothing)
}

func (s CLI) useCertificate(ctx context.Context, c shell.Call) error {
	id, service := certificateID(c.Args[0]), c.Args[1]
	if id == "auto" {
		id = ""
	}
	err := s.Step("Choosing the certificate of "+shell.OneLine(service), func() (string, error) {
		return "", c.Rack.UseCertificate(ctx, c.App, api.ServiceName(service), id)
	})
	if err != nil {
		return err
	}
	return s.Print(map[string]any{"service": service, "certificate": id}, shell.Nothing)
}

func (s CLI) renewCertificates(ctx context.Context, c shell.Call) error {
	for _, id := range c.Args {
		err := s.Step("Requesting certificate "+shell.OneLine(id), func() (string, error) {
			return "see: slipway rack certs", c.Rack.RenewCertificate(ctx, certificateID(id))
		})
		if err != nil {
			return err
		}
	}
	return s.Print(map[string]any{"ids": c.Args, "requested": true}, shell.Nothing)
}

// certificateText says whether a certificate is valid, what is in the way if not, and when something changes.
func certificateText(c *api.Certificate, now time.Time) string { return certificateStatus(c, now) }
