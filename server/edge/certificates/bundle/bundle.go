package bundle

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/manifest"
)

// Bundle is a certificate with all that a router needs to serve it.
type Bundle struct {
	Hosts       []string // sorted
	Chain       string   // PEM, the certificate itself first, without the root
	Key         string   // PEM
	Issuer      string
	From, Until time.Time
}

// Read reads a file: PEM with one key and certificates in any order, or PKCS#12. The password may be empty.
func Read(file []byte, password string, now time.Time) (Bundle, error) {
	found, err := parse(file, password)
	if err != nil {
		return Bundle{}, err
	}
	leaf, err := found.leaf()
	if err != nil {
		return Bundle{}, err
	}
	hosts := hostsOf(leaf)
	if err := check(leaf, hosts, now); err != nil {
		return Bundle{}, err
	}
	chain, err := found.chain(leaf, now)
	if err != nil {
		return Bundle{}, err
	}
	key, err := x509.MarshalPKCS8PrivateKey(found.keys[0])
	if err != nil {
		return Bundle{}, api.Errorf(api.CodeInvalid, "the key cannot be used: %w", err)
	}
	b := Bundle{
		Hosts: hosts, Key: encode("PRIVATE KEY", key), Issuer: organization(leaf), From: leaf.NotBefore, Until: leaf.NotAfter,
	}
	for _, c := range chain {
		b.Chain += encode("CERTIFICATE", c.Raw)
	}
	return b, nil
}

func encode(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

// hostsOf lists the host names that a certificate is for.
func hostsOf(c *x509.Certificate) []string {
	var hosts []string
	for _, name := range c.DNSNames {
		if name = strings.ToLower(name); manifest.CheckHost(name) == nil {
			hosts = append(hosts, name)
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// check returns why clients would not accept a certificate.
func check(leaf *x509.Certificate, hosts []string, now time.Time) error {
	forServers := func(u x509.ExtKeyUsage) bool { return u == x509.ExtKeyUsageServerAuth || u == x509.ExtKeyUsageAny }
	switch {
	case len(hosts) == 0:
		return api.Errorf(api.CodeInvalid,
			"certificate %q has no host names (subject alternative names); request one that has them", name(leaf))
	case now.After(leaf.NotAfter):
		return api.Errorf(api.CodeInvalid,
			"the certificate of %s expired on %s; import the new one", hosts[0], date(leaf.NotAfter))
	case now.Before(leaf.NotBefore):
		return api.Errorf(api.CodeInvalid,
			"the certificate of %s is not valid before %s; import it then", hosts[0], date(leaf.NotBefore))
	case len(leaf.ExtKeyUsage) > 0 && !slices.ContainsFunc(leaf.ExtKeyUsage, forServers):
		return api.Errorf(api.CodeInvalid,
			"the certificate of %s is not for servers (extended key usage); request one for a web server", hosts[0])
	}
	return nil
}

func date(t time.Time) string { return t.UTC().Format(time.DateOnly) }

// contents is what a file has.
type contents struct {
	certs []*x509.Certificate
	keys  []crypto.Signer
}

// leaf returns the certificate of the key: the newest, if the key has several.
func (c *contents) leaf() (*x509.Certificate, error) {
	switch {
	case len(c.certs) == 0:
		return nil, api.Errorf(api.CodeInvalid,
			"there is no certificate in the file; it starts with -----BEGIN CERTIFICATE-----")
	case len(c.keys) == 0:
		return nil, api.Errorf(api.CodeInvalid,
			"there is no key in the file; add the one that the certificate was requested with")
	case len(c.keys) > 1:
		return nil, api.Errorf(api.CodeInvalid,
			"there are %d keys in the file; leave only that of the certificate", len(c.keys))
	}
	var leaf *x509.Certificate
	var names []string
	for _, cert := range c.certs {
		names = append(names, name(cert))
		if same(c.keys[0].Public(), cert.PublicKey) && (leaf == nil || cert.NotAfter.After(leaf.NotAfter)) {
			leaf = cert
		}
	}
	if leaf == nil {
		return nil, api.Errorf(api.CodeInvalid,
			"the key is that of another certificate, not of %s; look for the right one", strings.Join(names, " or "))
	}
	return leaf, nil
}

// same reports whether two public keys are equal.
func same(a, b crypto.PublicKey) bool {
	key, ok := a.(interface{ Equal(crypto.PublicKey) bool })
	return ok && key.Equal(b)
}

// chain returns a certificate and those of its CAs, without the root: clients have that. Files rarely have the
// root either. So the chain may end with a CA whose own issuer is missing, unless the file has others, which
// shows that there is a gap.
func (c *contents) chain(leaf *x509.Certificate, now time.Time) ([]*x509.Certificate, error) {
	chain := []*x509.Certificate{leaf}
	for last := leaf; !isRoot(last); {
		next := c.issuer(last, chain, now)
		switch {
		case next == nil && (last == leaf || c.unreached(chain)):
			return nil, api.Errorf(api.CodeInvalid,
				"the certificate of %s is missing, which issued that of %s; add it: it is in the “full chain” from the CA",
				authority(last), name(last))
		case next == nil || isRoot(next):
			return chain, nil
		}
		chain, last = append(chain, next), next
	}
	return chain, nil
}

// issuer returns the certificate of the CA that signed another one, preferably a root.
func (c *contents) issuer(of *x509.Certificate, chain []*x509.Certificate, now time.Time) *x509.Certificate {
	var found *x509.Certificate
	for _, cert := range c.certs {
		usable := !slices.ContainsFunc(chain, cert.Equal) && now.Before(cert.NotAfter)
		signed := bytes.Equal(cert.RawSubject, of.RawIssuer) && of.CheckSignatureFrom(cert) == nil
		if usable && signed && (found == nil || isRoot(cert)) {
			found = cert
		}
	}
	return found
}

// unreached reports whether the file has a root, and the chain does not reach it.
func (c *contents) unreached(chain []*x509.Certificate) bool {
	return slices.ContainsFunc(c.certs, func(cert *x509.Certificate) bool {
		return isRoot(cert) && !slices.ContainsFunc(chain, func(used *x509.Certificate) bool {
			return bytes.Equal(used.RawSubject, cert.RawSubject)
		})
	})
}

// isRoot reports whether a certificate names itself as its issuer.
func isRoot(c *x509.Certificate) bool { return bytes.Equal(c.RawSubject, c.RawIssuer) }

// name returns what people call a certificate.
func name(c *x509.Certificate) string {
	if hosts := hostsOf(c); len(hosts) > 0 {
		return hosts[0]
	}
	if c.Subject.CommonName != "" {
		return c.Subject.CommonName
	}
	return c.Subject.String()
}

// organization returns the name of the organization that issued a certificate.
func organization(c *x509.Certificate) string {
	if len(c.Issuer.Organization) > 0 {
		return c.Issuer.Organization[0]
	}
	return authority(c)
}

// authority returns the full name of the CA that issued a certificate. Organizations have several.
func authority(c *x509.Certificate) string {
	common := c.Issuer.CommonName
	switch {
	case common == "":
		return c.Issuer.String()
	case len(c.Issuer.Organization) > 0 && !strings.Contains(common, c.Issuer.Organization[0]):
		return c.Issuer.Organization[0] + " " + common
	}
	return common
}
