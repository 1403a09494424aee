package certificates

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/edge/acmetest"
	"slipway/e2e/need"
	"slipway/raftstore/state"
)

// provider lets the rack change the records in a directory.
func (r *rack) provider(program string) {
	r.t.Helper()
	p := state.DNSProvider{DNSProvider: api.DNSProvider{Name: "command"}}
	if err := r.secrets.SealDNSProvider(&p, map[string]string{"COMMAND": program}); err != nil {
		r.t.Fatal(err)
	}
	r.Must(state.PutDNSProvider{Provider: p})
}

// TestWildcard: a wildcard gets a certificate when the rack may change the DNS of its domain. The domain itself gets one
// too, and records of others stay.
func TestWildcard(t *testing.T) {
	t.Parallel()
	r, dir := newRack(t), t.TempDir()
	foreign := filepath.Join(dir, "_acme-challenge.shop.test.", "foreign")
	if err := os.MkdirAll(filepath.Dir(foreign), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(foreign, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	r.dns.Set("shop.test", "127.0.0.1")
	r.dns.Zone("shop.test", "127.0.0.1", dir)
	a := r.startCA(acmetest.Config{})
	r.deploy("shop", "*.shop.test")
	r.deploy("front", "shop.test")
	r.lead()
	r.failed("*.shop.test", "slipway rack certs dns set")
	r.provider(acmetest.Program(t, dir))
	for _, h := range []string{"*.shop.test", "shop.test"} {
		verify(t, r, a, r.obtained(h, 0))
	}
	left, err := os.ReadDir(filepath.Dir(foreign))
	if err != nil || len(left) != 1 || left[0].Name() != "foreign" {
		t.Errorf("records afterwards: %v %v", left, err)
	}
}

// TestLateRecord: the CA is not asked before the name servers have the record. The rack says which one does not,
// and continues the same order with the same record.
func TestLateRecord(t *testing.T) {
	need.Time(t)
	t.Parallel()
	r, dir, slow := newRack(t), t.TempDir(), t.TempDir()
	r.patience = 2 * time.Second
	count := &loss{only: `"*.shop.test"`} // with a provider, the rack also orders the app's own addresses
	r.dns.Zone("shop.test", "127.0.0.1", dir)
	r.startCA(acmetest.Config{Before: count.before})
	r.deploy("shop", "*.shop.test")
	r.provider(acmetest.Program(t, slow))
	r.lead()
	c := r.failed("*.shop.test", "the name server ns.shop.test of shop.test does not have the new record _acme-challenge.shop.test")
	if c.Failures != 0 || c.Next.Sub(r.now()) > unresolvedMax {
		t.Errorf("%d failures, next attempt in %s", c.Failures, c.Next.Sub(r.now()))
	}
	if err := os.Rename(filepath.Join(slow, "_acme-challenge.shop.test."), filepath.Join(dir, "_acme-challenge.shop.test.")); err != nil {
		t.Fatal(err)
	}
	r.forward(c.Next.Sub(r.now()) + time.Second)
	r.obtained("*.shop.test", 0)
	if n := count.orders.Load(); n != 1 {
		t.Errorf("%d orders", n)
	}
}

// TestProgramFails: what the program prints is shown.
func TestProgramFails(t *testing.T) {
	t.Parallel()
	r := newRack(t)
	program := filepath.Join(t.TempDir(), "program")
	if err := os.WriteFile(program, []byte("#!/bin/sh\necho no login >&2\nexit 3\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	r.startCA(acmetest.Config{})
	r.dns.Zone("shop.test", "127.0.0.1", t.TempDir())
	r.deploy("shop", "*.shop.test")
	r.provider(program)
	r.lead()
	r.failed("*.shop.test", "exit status 3: no login")
}

// TestNewAddress: the CA gets a changed e-mail address.
func TestNewAddress(t *testing.T) {
	t.Parallel()
	r := newRack(t)
	r.dns.Set(host, "127.0.0.1")
	r.startCA(acmetest.Config{})
	r.deploy("shop", host)
	r.lead()
	old := r.obtained(host, 0)
	c, _ := r.View().Certifier()
	if c.Told != "ops@shop.test" {
		t.Errorf("the authority was told %q", c.Told)
	}
	next := *c
	next.Email = "bob@shop.test"
	r.Must(state.PutCertifier{Certifier: next})
	for v := r.View(); c.Told != next.Email; c, _ = v.Certifier() {
		var err error
		if v, err = r.Next(t.Context(), v.Index()); err != nil {
			t.Fatal(err)
		}
	}
	if now, _ := r.View().Certificate(host); now.Version != old.Version || c.Account != next.Account {
		t.Error("the rack has another account or certificate")
	}
}
