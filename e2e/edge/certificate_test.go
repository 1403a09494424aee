package edge

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"slipway/e2e/edge/acmetest"
	"slipway/e2e/rig"
)

const (
	host = "www.shop.test"
	// balancer is where the domain leads. Authorities use only the ports 80 and 443.
	balancer = "127.0.77.1"
)

// TestCertificate: an operator names an authority once. Then an app answers at its domain, with a certificate that
// clients trust.
func TestCertificate(t *testing.T) {
	if testing.Short() || os.Geteuid() != 0 {
		t.Skip("needs root, containerd and time")
	}
	dns := acmetest.NewDNS(t)
	dns.Set(host, balancer)
	authority := acmetest.New(t, acmetest.Config{DNS: dns, HTTPPort: 80, TLSPort: 443})
	r := rig.Start(t, rig.Config{Place: rig.InOneProcess, Flags: []string{"--resolver", dns.Addr}})
	acmetest.Forward(t, balancer+":80", r.HTTP)
	acmetest.Forward(t, balancer+":443", r.HTTPS)
	roots := filepath.Join(r.Dir, "roots.pem")
	if err := os.WriteFile(roots, []byte(authority.Roots), 0o600); err != nil {
		t.Fatal(err)
	}
	r.Must("certs", "authority", "set", "--directory", authority.Directory, "--roots", roots)
	r.Must("apps", "create", "shop")
	r.Must("deploy", r.Source("shop", "services:\n  web:\n    build: .\n    port: 3000\n    health: /check\n    domain: "+host+"\n"), "-a", "shop")

	client := &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: authority.Signers},
		DialContext: (&net.Dialer{Resolver: dns.Resolver()}).DialContext,
	}}
	r.Await("trusted certificate", time.Minute, func() (string, bool) {
		res, err := client.Get("https://" + host + "/check")
		if err != nil {
			return fmt.Sprintf("%v\n%s", err, r.Must("certs")), false
		}
		res.Body.Close()
		return res.Status, res.StatusCode == http.StatusOK
	})
}
