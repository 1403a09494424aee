package certificates

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"log/slog"
	"math/big"
	"path/filepath"
	"testing"
	"time"

	"slipway/api"
)

// certificate makes a certificate for a name, with its key, as PEM.
func certificate(t *testing.T, serial int64, name string, from, until time.Duration) []byte {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	template := &x509.Certificate{
		SerialNumber: big.NewInt(serial), DNSNames: []string{name}, NotBefore: now.Add(from), NotAfter: now.Add(until),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	b, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: b})...)
}

// TestWhichCertificateClientsGet: a valid one, then one that they trust, then one for the exact name.
func TestWhichCertificateClientsGet(t *testing.T) {
	const hour, exact, wildcard = time.Hour, "www.shop.test", "*.shop.test"
	type offer struct {
		name, host  string
		from, until time.Duration
	}
	own, trusted, other := "shop", Name("www.shop.test"), Name("import 1")
	for what, offers := range map[string][]offer{ // the first one must be chosen
		"trusted, though it expires first": {{trusted, exact, -hour, hour}, {own, exact, -hour, 9 * hour}},
		"own, the trusted one has expired": {{own, exact, -hour, hour}, {trusted, exact, -2 * hour, -hour}},
		"own, the trusted one is too new":  {{own, exact, -hour, hour}, {trusted, exact, hour, 9 * hour}},
		"trusted, both have expired":       {{trusted, exact, -3 * hour, -2 * hour}, {own, exact, -3 * hour, -hour}},
		"exact, though it expires first":   {{trusted, exact, -hour, hour}, {other, wildcard, -hour, 9 * hour}},
		"the trusted wildcard":             {{other, wildcard, -hour, hour}, {own, exact, -hour, 9 * hour}},
		"wildcard, the other has expired":  {{other, wildcard, -hour, hour}, {trusted, exact, -2 * hour, -hour}},
		"the one that expires last":        {{other, exact, -hour, 2 * hour}, {trusted, exact, -hour, hour}},
	} {
		d := Open(filepath.Join(t.TempDir(), "certs"), slog.New(slog.DiscardHandler))
		t.Cleanup(d.Finish)
		for i, o := range offers {
			if err := d.Put(o.name, certificate(t, int64(i+1), o.host, o.from, o.until)); err != nil {
				t.Fatal(err)
			}
		}
		if got := d.Find("www.shop.test"); got == nil || got.Leaf.SerialNumber.Int64() != 1 {
			t.Errorf("%s: another one was chosen", what)
		}
		if got := d.Find("a.www.shop.test"); got != nil {
			t.Errorf("%s: also chosen for a name that it does not cover", what)
		}
	}
}

// TestTheTableDecidesWhichCertificatesStay: the rack's own ones do in any case.
func TestTheTableDecidesWhichCertificatesStay(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "certs")
	d := Open(dir, slog.New(slog.DiscardHandler))
	for name, host := range map[string]string{
		"default": "rack.test", "shop": "a.test", Name("*.shop.test"): "b.test", Name("Import: 1"): "c.test",
	} {
		if err := d.Put(name, certificate(t, 1, host, -time.Hour, time.Hour)); err != nil {
			t.Fatal(err)
		}
	}
	d.Keep(api.RouteTable{Certificates: []api.CertificateVersion{{ID: "*.shop.test", Version: 4}, {ID: "not here yet", Version: 5}}})
	d.Finish()
	again := Open(dir, slog.New(slog.DiscardHandler))
	for what, d := range map[string]*Directory{"at once": d, "after a restart": again} {
		for host, stays := range map[string]bool{"rack.test": true, "a.test": true, "b.test": true, "c.test": false} {
			if got := d.Find(host) != nil; got != stays {
				t.Errorf("%s: there is a certificate for %s: %v", what, host, got)
			}
		}
		if d.Default() == nil {
			t.Errorf("%s: the default certificate is gone", what)
		}
	}
}

// TestAppChoosesItsCertificate: the routers use the one that the manifest names, as long as it is valid.
func TestAppChoosesItsCertificate(t *testing.T) {
	d := Open(filepath.Join(t.TempDir(), "certs"), slog.New(slog.DiscardHandler))
	t.Cleanup(d.Finish)
	for id, c := range map[string]struct {
		serial int64
		host   string
		until  time.Duration
	}{
		"www.shop.test": {1, "www.shop.test", 9 * time.Hour}, "imported:1": {2, "*.shop.test", time.Hour},
		"imported:2": {3, "www.shop.test", -time.Minute},
	} {
		if err := d.Put(Name(id), certificate(t, c.serial, c.host, -time.Hour, c.until)); err != nil {
			t.Fatal(err)
		}
	}
	for id, want := range map[string]int64{"": 1, "imported:1": 2, "imported:2": 1, "gone": 1} {
		d.Keep(api.RouteTable{
			Routes:       []api.Route{{Hosts: []string{"www.shop.test"}, Certificate: id}},
			Certificates: []api.CertificateVersion{{ID: "www.shop.test"}, {ID: "imported:1"}, {ID: "imported:2"}},
		})
		if got := d.Find("www.shop.test").Leaf.SerialNumber.Int64(); got != want {
			t.Errorf("the manifest names %q: certificate %d, want %d", id, got, want)
		}
	}
}

func TestCertificatesDoNotWaitForTheDisk(t *testing.T) {
	dir := t.TempDir()
	d := Open(dir, slog.New(slog.DiscardHandler))
	put := func(host string) {
		if err := d.Put(Name(host), certificate(t, 1, host, -time.Hour, time.Hour)); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(when string, d *Directory) {
		if d.Reload(); d.Find("old.test") != nil || d.Find("new.test") == nil {
			t.Errorf("%s: the new certificate has not replaced the old one", when)
		}
	}
	put("old.test")
	thaw := make(chan struct{})
	d.disk.Go("frozen", func() error { <-thaw; return nil })
	put("new.test")
	d.Keep(api.RouteTable{Certificates: []api.CertificateVersion{{ID: "new.test"}}})
	expect("while the disk hangs", d)
	close(thaw)
	d.Finish()
	expect("after a restart", Open(dir, slog.New(slog.DiscardHandler)))
}
