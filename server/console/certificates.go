package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api"
)

// certificateState says in a word whether clients can trust a certificate now.
func certificateState(now time.Time, c *api.Certificate) string {
	switch {
	case c.Until.IsZero() && c.Problem != "":
		return "failed"
	case c.Until.IsZero():
		return "pending"
	case !now.Before(c.Until):
		return "expired"
	case c.Problem != "":
		return "not renewed"
	}
	return "valid"
}

// authority returns the ACME CA of the rack. It has no directory if there is none.
func (l *call) authority() (api.CertificateAuthority, error) {
	a, err := l.rack.CertificateAuthority(l)
	if api.CodeOf(err) == api.CodeNotFound {
		err = nil
	}
	return a, err
}

// certificatesPage is the data of the page with the certificates.
type certificatesPage struct {
	Authority    api.CertificateAuthority
	Certificates []api.Certificate
	More         int
	Find         string
}

// showCertificates lists the certificates of the rack, those with a problem first.
func showCertificates(l *call) (*page, error) {
	all, err := l.rack.Certificates(l)
	if err != nil {
		return nil, err
	}
	data := certificatesPage{Find: l.query("find")}
	if data.Authority, err = l.authority(); err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(c api.Certificate) bool {
		return !strings.Contains(strings.Join(c.Hosts, " "), strings.ToLower(data.Find))
	})
	slices.SortStableFunc(all, func(a, b api.Certificate) int {
		return order(certificateState(l.now, &a) == "valid") - order(certificateState(l.now, &b) == "valid")
	})
	data.Certificates, data.More = first(all, rowsShown)
	return &page{Title: "Certificates", Tab: "certificates", Parts: []part{{ID: "certificates", Data: data}}}, nil
}

func askAuthority(l *call) (*form, error) {
	a, err := l.authority()
	return &form{
		Title: "Set up automatic certificates", Label: "Save", Back: Path + "certificates", Tab: "certificates",
		Says: "The rack uses ACME to request and renew a certificate for every domain that points to it. By saving, you " +
			"agree to the certificate authority's terms of service.",
		Fields: []field{
			{Name: "directory", Label: "Certificate authority", Value: cmp.Or(a.Directory, "production"), Required: true,
				Stored: true,
				Help:   "Enter production or staging to use Let's Encrypt, or the URL of another ACME directory."},
			{Name: "email", Label: "Email address", Kind: "email", Value: a.Email, Stored: true,
				Help: "Optional. The certificate authority sends its notices here."},
		},
		Command: "slipway rack certs authority set", Basis: basis(a),
		do: func() (outcome, error) {
			if l.field("directory") != a.Directory { // its roots and its account are those of another CA
				a = api.CertificateAuthority{Directory: l.field("directory")}
			}
			a.Email = l.field("email")
			set, err := l.rack.SetCertificateAuthority(l, a, "")
			return said("The rack will request certificates from "+set.Directory+".", err)
		},
	}, err
}

func askImportCertificate(l *call) (*form, error) {
	return &form{
		Title: "Import a certificate", Label: "Import", Back: Path + "certificates", Tab: "certificates",
		Says: "The rack does not renew imported certificates. If you imported a certificate for the same host names " +
			"before, this one replaces it.",
		Fields: []field{
			{Name: "pem", Label: "Certificate, chain and private key", Kind: "area", Required: true,
				Help: "Paste them in PEM format, in any order."},
			{Name: "password", Label: "Private key password", Kind: "password", Help: "Only needed if the key is encrypted."},
		},
		Command: "slipway rack certs import fullchain.pem privkey.pem",
		do: func() (outcome, error) {
			c, err := l.rack.ImportCertificate(l, []byte(l.text("pem")), l.text("password"))
			return said("Imported the certificate for "+strings.Join(c.Hosts, ", ")+".", err)
		},
	}, nil
}

// certificateForm returns the beginning of a form about a certificate.
func (l *call) certificateForm(verb string) (*form, string, error) {
	all, err := l.rack.Certificates(l)
	if err != nil {
		return nil, "", err
	}
	c, err := find(all, "certificate", l.query("id"), func(c *api.Certificate) string { return c.ID })
	if err != nil {
		return nil, "", err
	}
	return &form{
		Title: verb + " the certificate for " + strings.Join(c.Hosts, ", "), Label: verb, Basis: basis(c.From, c.Until),
		Back: Path + "certificates", Tab: "certificates",
		Command: fmt.Sprintf("slipway rack certs %s %s", strings.ToLower(verb), c.ID),
	}, c.ID, nil
}

func askRenewCertificate(l *call) (*form, error) {
	f, id, err := l.certificateForm("Renew")
	if err != nil {
		return nil, err
	}
	f.Says = "The rack requests a new certificate now. Certificate authorities have rate limits, so avoid renewing " +
		"repeatedly."
	f.do = func() (outcome, error) { return said("Requesting a new certificate.", l.rack.RenewCertificate(l, id)) }
	return f, nil
}

func askRemoveCertificate(l *call) (*form, error) {
	f, id, err := l.certificateForm("Remove")
	if err != nil {
		return nil, err
	}
	f.Says, f.Danger = "This deletes the certificate and its private key. Browsers will show a security warning for "+
		"these domains until they have another certificate.", true
	f.do = func() (outcome, error) { return said("Removed the certificate.", l.rack.RemoveCertificate(l, id)) }
	return f, nil
}
