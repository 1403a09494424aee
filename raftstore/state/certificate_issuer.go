package state

import (
	"iter"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// Certifier is the CA outside the rack that signs certificates, and the rack's account there.
type Certifier struct {
	api.CertificateAuthority
	// Account is the URL of the account, "" until the first request. Sealed has its key and the binding key, encrypted
	// with the servers' keyring.
	Account string `json:",omitempty"`
	Sealed  []byte
	// Told is the e-mail address that the CA knows.
	Told string `json:",omitempty"`
}

// CertifierSecrets are the secrets of a Certifier.
type CertifierSecrets struct {
	AccountKey string // PEM, "" until the first request
	// BindingKey is the key of the account at the CA that the rack's account is bound to, if there is one.
	BindingKey string
}

// DNSProvider lets the rack change the DNS records of domains.
type DNSProvider struct {
	api.DNSProvider
	Sealed []byte // the values of its variables, encrypted with the servers' keyring
}

// Certifier returns the CA that signs certificates.
func (v *View) Certifier() (*Certifier, bool) { return table.Get(v.certifier, theCertifier) }

// DNSProvider returns a DNS provider.
func (v *View) DNSProvider(name string) (*DNSProvider, bool) {
	return table.Get(v.dnsProviders, name)
}

// DNSProviders iterates over the DNS providers, by name.
func (v *View) DNSProviders() iter.Seq[*DNSProvider] { return table.Values(v.dnsProviders, "") }

func (c *change) saveCertifier(r Certifier) { put(c, &c.certifier, theCertifier, &r) }

func (c *change) eraseCertifier() { drop(c, &c.certifier, theCertifier) }

func (c *change) saveDNSProvider(r DNSProvider) { put(c, &c.dnsProviders, r.Name, &r) }

func (c *change) eraseDNSProvider(name string) { drop(c, &c.dnsProviders, name) }

func (cmd PutCertifier) apply(c *change) *api.Error {
	r := cmd.Certifier
	if r.Directory == "" {
		return api.Errorf(api.CodeInvalid, "a certificate authority needs the URL of its directory")
	}
	old, known := c.Certifier()
	if known && r.Account != "" && old.Directory == r.Directory && (old.Account != r.Account || old.Told != r.Told) {
		r.Changed = old.Changed
		c.saveCertifier(r) // the rack has created the account, or told the CA the address
		return nil
	}
	r.Changed = c.at
	c.saveCertifier(r)
	c.retryCertificates(known && old.Directory != r.Directory)
	c.event("certificates.authority", "", r.Directory, "signs certificates for the domains of apps")
	return nil
}

// retryCertificates makes the rack try all failed requests again. From a new CA, it requests every certificate
// anew: the old one may have been the CA for tests, which clients do not trust.
func (c *change) retryCertificates(anew bool) {
	for _, r := range slices.Collect(c.Certificates()) {
		if !r.Automatic || r.Next.IsZero() && !anew {
			continue
		}
		again := *r
		again.Next, again.Failures = time.Time{}, 0
		if anew {
			again.Renew = c.at
		}
		c.saveCertificate(again)
	}
	c.changes.MarkRoutes("")
}

func (RemoveCertifier) apply(c *change) *api.Error {
	r, ok := c.Certifier()
	if !ok {
		return api.Errorf(api.CodeNotFound,
			"the rack requests no certificates; set an authority with: slipway rack certs authority")
	}
	c.eraseCertifier()
	c.event("certificates.authority", "", r.Directory, "signs no certificates any more")
	return nil
}

func (cmd PutDNSProvider) apply(c *change) *api.Error {
	r := cmd.Provider
	r.Changed = c.at
	c.saveDNSProvider(r)
	c.retryCertificates(false)
	c.event("certificates.dns", "", r.Name, "changes DNS records for the certificates of wildcards")
	return nil
}

func (cmd RemoveDNSProvider) apply(c *change) *api.Error {
	if _, ok := c.DNSProvider(cmd.Name); !ok {
		return api.NotFoundSee("DNS provider", cmd.Name, nil, "slipway rack certs dns list")
	}
	c.eraseDNSProvider(cmd.Name)
	c.event("certificates.dns", "", cmd.Name, "changes no DNS records any more")
	return nil
}
