package auth

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"net/url"
	"time"

	"slipway/api"
	"slipway/api/machine"
)

const (
	caLife   = 10 * 365 * 24 * time.Hour
	leafLife = 365 * 24 * time.Hour
	// clockSkew is how far the clock of a machine that checks a new certificate may be behind.
	clockSkew = time.Hour
)

// CA is one certificate authority of a rack.
type CA struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
	pem  []byte
}

// NewCA creates a CA for a rack.
func NewCA(rack string, now time.Time) (*CA, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("create the rack's CA: %w", err)
	}
	template := &x509.Certificate{
		SerialNumber: serial(), Subject: pkix.Name{CommonName: "slipway rack " + rack},
		// Nothing can renew a CA that is not valid yet, so it must survive the correction of a clock that is far ahead.
		NotBefore: now.Add(-caLife), NotAfter: now.Add(caLife),
		IsCA: true, BasicConstraintsValid: true, MaxPathLen: 1, // 1 for the cross-signed CAs of CrossSign
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		return nil, fmt.Errorf("create the rack's CA: %w", err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("create the rack's CA: %w", err)
	}
	return &CA{cert: cert, key: key, pem: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})}, nil
}

// ParseCA reads a CA from the results of PEM and KeyPEM.
func ParseCA(certPEM, keyPEM []byte) (*CA, error) {
	pair, err := tls.X509KeyPair(certPEM, keyPEM)
	if err != nil {
		return nil, fmt.Errorf("read the rack's CA: %w", err)
	}
	key, ok := pair.PrivateKey.(*ecdsa.PrivateKey)
	if !ok || !pair.Leaf.IsCA {
		return nil, api.Errorf(api.CodeInvalid, "read the rack's CA: not the certificate and key of a CA")
	}
	return &CA{cert: pair.Leaf, key: key, pem: bytes.Clone(certPEM)}, nil
}

// KeyPEM returns the private key in PEM.
func (c *CA) KeyPEM() ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(c.key)
	if err != nil {
		return nil, fmt.Errorf("encode the rack's CA: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), nil
}

// PEM returns the certificate of the CA.
func (c *CA) PEM() []byte { return bytes.Clone(c.pem) }

// Pool returns a pool that contains only this CA.
func (c *CA) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(c.cert)
	return pool
}

// Fingerprint returns the SHA-256 of the certificate in hex, for people to compare.
func (c *CA) Fingerprint() string { return machine.Fingerprint(c.cert) }

// CrossSign cross-signs another CA and returns the certificate in PEM. Whoever trusts c then also trusts what
// next signs, until c expires.
func (c *CA) CrossSign(next *CA) ([]byte, error) {
	template := &x509.Certificate{
		SerialNumber: serial(), Subject: next.cert.Subject, SubjectKeyId: next.cert.SubjectKeyId,
		NotBefore: next.cert.NotBefore, NotAfter: next.cert.NotAfter,
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
	}
	if c.cert.NotAfter.Before(template.NotAfter) {
		template.NotAfter = c.cert.NotAfter
	}
	der, err := c.sign(template, next.cert.PublicKey)
	if err != nil {
		return nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), nil
}

// Issue creates a key and signs a certificate for hosts: IP addresses, host names or wildcards like
// "*.app.example.com". It is valid for a year, and only for servers with these names: it does not identify a machine
// of the rack.
func (c *CA) Issue(now time.Time, hosts ...string) (tls.Certificate, error) {
	return c.issue(now, leafLife, hosts)
}

// IssueLasting is Issue for a server that reads its certificate only when it starts. It is valid as long as the CA.
func (c *CA) IssueLasting(now time.Time, hosts ...string) (tls.Certificate, error) {
	return c.issue(now, c.cert.NotAfter.Sub(now), hosts)
}

func (c *CA) issue(now time.Time, life time.Duration, hosts []string) (tls.Certificate, error) {
	if len(hosts) == 0 {
		return tls.Certificate{}, api.Errorf(api.CodeInvalid, "issue a certificate: no host is given")
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("issue a certificate for %s: %w", hosts[0], err)
	}
	der, err := c.sign(certificate(now, life, clockSkew, hosts, x509.ExtKeyUsageServerAuth), key.Public())
	if err != nil {
		return tls.Certificate{}, err
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("issue a certificate for %s: %w", hosts[0], err)
	}
	return tls.Certificate{Certificate: [][]byte{der, c.cert.Raw}, PrivateKey: key, Leaf: leaf}, nil
}

// Machine signs the certificate of a machine and returns the chain in PEM. It uses only the public key of the request
// (PKCS #10, DER). The certificate is for both clients and servers.
func (c *CA) Machine(
	now time.Time, life time.Duration, name machine.Name, hosts []string, request []byte,
) ([]byte, error) {
	r, err := x509.ParseCertificateRequest(request)
	if err == nil {
		err = r.CheckSignature()
	}
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "certificate for %s: the request is not valid: %w", name, err)
	}
	template := certificate(now, life, min(clockSkew, life/2), append([]string{name.Role + "-" + name.ID}, hosts...),
		x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth)
	template.URIs = []*url.URL{name.URI()}
	der, err := c.sign(template, r.PublicKey)
	if err != nil {
		return nil, err
	}
	return append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), c.pem...), nil
}

// certificate returns the template for a certificate that is not a CA.
func certificate(now time.Time, life, skew time.Duration, hosts []string, usage ...x509.ExtKeyUsage) *x509.Certificate {
	t := &x509.Certificate{
		SerialNumber: serial(), Subject: pkix.Name{CommonName: commonName(hosts[0])},
		NotBefore: now.Add(-skew), NotAfter: now.Add(life), KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: usage,
	}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			t.IPAddresses = append(t.IPAddresses, ip)
			continue
		}
		t.DNSNames = append(t.DNSNames, host)
	}
	return t
}

func (c *CA) sign(template *x509.Certificate, key crypto.PublicKey) ([]byte, error) {
	der, err := x509.CreateCertificate(rand.Reader, template, c.cert, key, c.key)
	if err != nil {
		return nil, fmt.Errorf("issue a certificate for %s: %w", template.Subject.CommonName, err)
	}
	return der, nil
}

// commonNameMax is the limit of X.520.
const commonNameMax = 64

func commonName(host string) string {
	if len(host) > commonNameMax {
		return host[:commonNameMax]
	}
	return host
}

// serial returns a random serial number: 127 bits, in practice never zero.
func serial() *big.Int {
	b := make([]byte, 16)
	_, _ = rand.Read(b) // never fails, as documented
	b[0] &= 0x7f
	return new(big.Int).SetBytes(b)
}
