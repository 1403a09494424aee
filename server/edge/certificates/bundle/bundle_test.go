package bundle

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"
)

var now = time.Date(2026, 12, 20, 12, 0, 0, 0, time.UTC)

const day = 24 * time.Hour

// issued is a certificate with its key.
type issued struct {
	t    *testing.T
	cert *x509.Certificate
	key  crypto.Signer
}

// issue signs a certificate with the issuer's key; without one, it signs itself. Authorities have no hosts.
func issue(t *testing.T, by *issued, subject string, change func(*x509.Certificate), hosts ...string) *issued {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return issueFor(t, by, key, subject, change, hosts...)
}

func issueFor(
	t *testing.T, by *issued, key crypto.Signer, subject string, change func(*x509.Certificate), hosts ...string,
) *issued {
	t.Helper()
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: subject, Organization: []string{"Test"}},
		NotBefore: now.Add(-day), NotAfter: now.Add(90 * day),
		DNSNames: hosts, BasicConstraintsValid: true, IsCA: len(hosts) == 0,
	}
	if change != nil {
		change(template)
	}
	parent, signer := template, key
	if by != nil {
		parent, signer = by.cert, by.key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), signer)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return &issued{t: t, cert: cert, key: key}
}

func (i *issued) pem() string { return encode("CERTIFICATE", i.cert.Raw) }

func (i *issued) keyPEM() string {
	der, err := x509.MarshalPKCS8PrivateKey(i.key)
	if err != nil {
		i.t.Fatal(err)
	}
	return encode("PRIVATE KEY", der)
}

// CAs are a root, and two below it.
func authorities(t *testing.T) (root, upper, lower *issued) {
	root = issue(t, nil, "Root", nil)
	upper = issue(t, root, "Upper", nil)
	return root, upper, issue(t, upper, "Lower", nil)
}

func TestReadFindsTheChain(t *testing.T) {
	root, upper, lower := authorities(t)
	leaf := issue(t, lower, "", nil, "www.example.com", "Example.com", "*.example.com")
	old := issueFor(t, lower, leaf.key, "", func(c *x509.Certificate) { c.NotAfter = now.Add(-time.Hour) }, "example.com")
	want := leaf.pem() + lower.pem() + upper.pem()
	for name, file := range map[string]string{
		"in order":       leaf.pem() + lower.pem() + upper.pem() + leaf.keyPEM(),
		"with the root":  leaf.pem() + lower.pem() + upper.pem() + root.pem() + leaf.keyPEM(),
		"the other way":  leaf.keyPEM() + root.pem() + upper.pem() + lower.pem() + leaf.pem(),
		"the key twice":  leaf.keyPEM() + leaf.pem() + lower.pem() + upper.pem() + leaf.keyPEM(),
		"an old one too": old.pem() + leaf.pem() + lower.pem() + upper.pem() + leaf.keyPEM(),
		"Windows":        "\uFEFF" + strings.ReplaceAll(leaf.pem()+lower.pem()+upper.pem(), "\n", "\r\n") + "\uFEFF" + leaf.keyPEM(),
		"joined lines":   strings.ReplaceAll(leaf.pem()+lower.pem()+upper.pem()+leaf.keyPEM(), "-----\n-----", "----------"),
		"attributes": "Bag Attributes\n    friendlyName: www\nKey Attributes: <No Attributes>\n" + leaf.keyPEM() +
			"subject=CN = x\n\n" + leaf.pem() + "Bag Attributes: <Empty>\n" + lower.pem() + upper.pem(),
		"other blocks also": encode("EC PARAMETERS", []byte{6, 0}) + leaf.keyPEM() + leaf.pem() + upper.pem() + lower.pem(),
	} {
		b, err := Read([]byte(file), "", now)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if b.Chain != want {
			t.Errorf("%s: the chain is\n%swant\n%s", name, b.Chain, want)
		}
		if _, err := tls.X509KeyPair([]byte(b.Chain), []byte(b.Key)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if !slices.Equal(b.Hosts, []string{"*.example.com", "example.com", "www.example.com"}) || b.Issuer != "Test" ||
			!b.Until.Equal(leaf.cert.NotAfter) || !b.From.Equal(leaf.cert.NotBefore) {
			t.Errorf("%s: %+v", name, b)
		}
	}
	self := issue(t, nil, "example.com", nil, "example.com")
	if b, err := Read([]byte(self.pem()+self.keyPEM()), "", now); err != nil || b.Chain != self.pem() {
		t.Errorf("a certificate that signed itself: %v\n%s", err, b.Chain)
	}
}

func TestReadKeys(t *testing.T) {
	root := issue(t, nil, "Root", nil)
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	withRSA, withEC := issueFor(t, root, key, "", nil, "a.example.com"), issue(t, root, "", nil, "a.example.com")
	ec, err := x509.MarshalECPrivateKey(withEC.key.(*ecdsa.PrivateKey))
	if err != nil {
		t.Fatal(err)
	}
	encrypted, err := pkcs8.MarshalPrivateKey(key, []byte("pass word"), nil)
	if err != nil {
		t.Fatal(err)
	}
	//lint:ignore SA1019 That is what the test is about.
	old, err := x509.EncryptPEMBlock(rand.Reader, "EC PRIVATE KEY", ec, []byte("pass word"), x509.PEMCipherAES256)
	if err != nil {
		t.Fatal(err)
	}
	archive := func(encoder *pkcs12.Encoder, password string) string {
		file, err := encoder.Encode(withRSA.key, withRSA.cert, []*x509.Certificate{root.cert}, password)
		if err != nil {
			t.Fatal(err)
		}
		return string(file)
	}
	damaged := bytes.Clone(encrypted[:len(encrypted)-1])
	for name, c := range map[string]struct{ file, password, err string }{
		"PKCS#1":                      {withRSA.pem() + encode("RSA PRIVATE KEY", x509.MarshalPKCS1PrivateKey(key)), "", ""},
		"EC":                          {withEC.pem() + encode("EC PRIVATE KEY", ec), "", ""},
		"a password too many":         {withEC.pem() + encode("EC PRIVATE KEY", ec), "pass word", ""},
		"encrypted":                   {withRSA.pem() + encode("ENCRYPTED PRIVATE KEY", encrypted), "pass word", ""},
		"encrypted, no password":      {withRSA.pem() + encode("ENCRYPTED PRIVATE KEY", encrypted), "", "its password is needed"},
		"encrypted, another password": {withRSA.pem() + encode("ENCRYPTED PRIVATE KEY", encrypted), "word", "check the password"},
		"encrypted, damaged":          {withRSA.pem() + encode("ENCRYPTED PRIVATE KEY", damaged), "pass word", "cannot be decrypted"},
		"old encryption":              {withEC.pem() + string(pem.EncodeToMemory(old)), "pass word", ""},
		"old encryption, no password": {withEC.pem() + string(pem.EncodeToMemory(old)), "", "its password is needed"},
		"PKCS#12":                     {archive(pkcs12.Modern, "pass word"), "pass word", ""},
		"PKCS#12 of old programs":     {archive(pkcs12.LegacyDES, "pass word"), "pass word", ""},
		"PKCS#12 without a password":  {archive(pkcs12.Modern, ""), "", ""},
		"PKCS#12, no password":        {archive(pkcs12.Modern, "pass word"), "", "its password is needed"},
		"PKCS#12, another password":   {archive(pkcs12.Modern, "pass word"), "word", "check the password"},
		"no PEM":                      {"hello", "", "neither PEM nor PKCS#12"},
		"nothing":                     {"", "", "neither PEM nor PKCS#12"},
		"a damaged key":               {withEC.pem() + strings.Replace(encode("EC PRIVATE KEY", ec), "M", "-", 1), "", "1 of the 3 blocks in the file are damaged"},
		"a key that is none":          {withEC.pem() + encode("EC PRIVATE KEY", ec[:20]), "", "the key (ec private key) cannot be read"},
	} {
		file := c.file
		if strings.Contains(file, begin) {
			file += root.pem()
		}
		b, err := Read([]byte(file), c.password, now)
		switch {
		case c.err != "" && (err == nil || !strings.Contains(err.Error(), c.err)):
			t.Errorf("%s: %v, want %q", name, err, c.err)
		case c.err == "" && err != nil:
			t.Errorf("%s: %v", name, err)
		case c.err == "":
			if _, err := tls.X509KeyPair([]byte(b.Chain), []byte(b.Key)); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

func TestReadRefuses(t *testing.T) {
	root, upper, lower := authorities(t)
	leaf, other := issue(t, lower, "", nil, "www.example.com"), issue(t, lower, "", nil, "other.example.com")
	with := func(change func(*x509.Certificate), hosts ...string) string {
		i := issue(t, lower, "the subject", change, hosts...)
		return i.pem() + i.keyPEM() + lower.pem() + upper.pem()
	}
	for _, c := range []struct{ file, err string }{
		{leaf.keyPEM(), "there is no certificate in the file"},
		{leaf.pem() + lower.pem() + upper.pem(), "there is no key in the file"},
		{leaf.pem() + lower.pem() + other.keyPEM(), "the key is that of another certificate, not of www.example.com or Lower"},
		{leaf.pem() + lower.pem() + leaf.keyPEM() + other.keyPEM(), "there are 2 keys in the file"},
		{leaf.pem() + leaf.keyPEM(), "the certificate of Test Lower is missing, which issued that of www.example.com"},
		{leaf.pem() + leaf.keyPEM() + upper.pem() + root.pem(), "the certificate of Test Lower is missing"},
		{leaf.pem() + leaf.keyPEM() + lower.pem() + root.pem(), "the certificate of Test Upper is missing, which issued that of Lower"},
		{with(func(c *x509.Certificate) { c.NotAfter = now.Add(-time.Hour) }, "a.example.com"), "the certificate of a.example.com expired on 2026-12-20"},
		{with(func(c *x509.Certificate) { c.NotBefore = now.Add(day) }, "a.example.com"), "the certificate of a.example.com is not valid before 2026-12-21"},
		{with(func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth} }, "a.example.com"), "is not for servers"},
		{with(nil), `certificate "the subject" has no host names`},
		{encode("CERTIFICATE", []byte("x")) + leaf.keyPEM(), "a certificate in the file cannot be read"},
	} {
		if _, err := Read([]byte(c.file), "", now); err == nil || !strings.Contains(err.Error(), c.err) {
			t.Errorf("%v, want %q", err, c.err)
		}
	}
}
