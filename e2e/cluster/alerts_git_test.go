package cluster

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"time"
)

// unreadableRepository connects an app to a host that names a commit, but does not deliver it.
func (r *watched) unreadableRepository() func() {
	public, key, err := ed25519.GenerateKey(nil)
	r.must(err)
	self := &x509.Certificate{NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.ParseIP(r.uplink)}}
	der, err := x509.CreateCertificate(rand.Reader, self, self, public, key)
	r.must(err)
	r.must(os.WriteFile(r.File("git.pem"), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600))
	l, err := tls.Listen("tcp", net.JoinHostPort(r.uplink, "0"),
		&tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}})
	r.must(err)
	host := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"id": 1, "full_name": "acme/blog", "name": "main", "commit": {"id": %q}}`, strings.Repeat("a", 40))
	})}
	go host.Serve(l) // until its Close
	r.T.Cleanup(func() { host.Close() })
	r.In("token\n").Must("git", "hosts", "add", "https://"+l.Addr().String(), "--kind", "gitea", "--ca", r.File("git.pem"))
	r.Must("git", "connect", "acme/blog", "--branch", "main", "-a", "blog")
	return func() { r.Must("git", "disconnect", "-a", "blog") }
}
