package router

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/machine"
)

// signedBy returns a certificate for a machine. Without a signer, it is that of a new CA.
func signedBy(t *testing.T, signer *tls.Certificate, role string) *tls.Certificate {
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	leaf := &x509.Certificate{NotAfter: time.Now().Add(time.Hour), IsCA: signer == nil, BasicConstraintsValid: true}
	if signer == nil {
		leaf.Subject.CommonName, signer = rand.Text(), &tls.Certificate{Leaf: leaf, PrivateKey: key}
	} else {
		leaf.URIs = []*url.URL{machine.Name{Cluster: "c1", Role: role, ID: "m1"}.URI()}
	}
	der, err := x509.CreateCertificate(rand.Reader, leaf, signer.Leaf, key.Public(), signer.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	leaf, _ = x509.ParseCertificate(der)
	return &tls.Certificate{Certificate: [][]byte{der}, Leaf: leaf, PrivateKey: key}
}

// TestOnlyAServerOfTheRackGetsTheConsolesRequests also covers the cookies of previews, which the servers check.
func TestOnlyAServerOfTheRackGetsTheConsolesRequests(t *testing.T) {
	t.Parallel()
	var shown atomic.Pointer[tls.Certificate]
	var reached atomic.Int32
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { reached.Add(1) }))
	server.TLS = &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		return &tls.Config{Certificates: []tls.Certificate{*shown.Load()}}, nil
	}}
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.Config.SetKeepAlivesEnabled(false) // so that each request needs a handshake
	server.StartTLS()
	defer server.Close()
	addr, dir := server.Listener.Addr().String(), t.TempDir()

	console := routeTo(addr)
	console.Key, console.Scheme, console.Hosts = api.ConsoleKey, api.SchemeHTTPS, []string{"console.test"}
	preview := routeTo(backend(t, func(http.ResponseWriter, *http.Request) {}))
	preview.HTTP = &api.HTTP{ForwardAuth: &api.ForwardAuth{URL: "https://servers/guard", Timeout: deadline}}
	preview.Verifier = &api.Verifier{Key: api.ConsoleKey, Addrs: []string{addr}}
	g := newRig(t, func(c *Config) { c.IdentityDir = dir })
	g.apply(console, preview)

	first, second := signedBy(t, nil, ""), signedBy(t, nil, "")
	for _, c := range []struct {
		name    string
		trusted []*tls.Certificate
		shown   *tls.Certificate
		passes  bool
	}{
		{"no trusted CA", nil, signedBy(t, first, machine.RoleServer), false},
		{"a server", []*tls.Certificate{first}, signedBy(t, first, machine.RoleServer), true},
		{"a node", []*tls.Certificate{first}, signedBy(t, first, machine.RoleAgent), false},
		{"another CA", []*tls.Certificate{first}, signedBy(t, second, machine.RoleServer), false},
		{"an added CA", []*tls.Certificate{first, second}, signedBy(t, second, machine.RoleServer), true},
		{"a removed CA", []*tls.Certificate{second}, signedBy(t, first, machine.RoleServer), false},
	} {
		var trust []byte
		for _, ca := range c.trusted {
			trust = append(trust, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.Leaf.Raw})...)
		}
		if err := os.WriteFile(filepath.Join(dir, machine.TrustFile), trust, 0o600); err != nil {
			t.Fatal(err)
		}
		shown.Store(c.shown)
		for _, host := range []string{"console.test", "app.test"} {
			resp, _ := g.do("GET", "/", nil, func(r *http.Request) { r.Host = host })
			if n := reached.Swap(0); (resp.StatusCode == http.StatusOK) != c.passes || (n > 0) != c.passes {
				t.Errorf("%s, %s: %s, and the other end got %d requests", c.name, host, resp.Status, n)
			}
		}
	}
}
