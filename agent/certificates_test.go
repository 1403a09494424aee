package agent

import (
	"crypto/tls"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"

	"slipway/agent/router"
	"slipway/agent/router/certificates"
	"slipway/api"
	"slipway/api/pb"
	"slipway/e2e/await"
	"slipway/e2e/virtual"
)

// shop is a table with one app and certificates from another CA.
func shop(version uint64, list ...api.CertificateVersion) []byte {
	web := api.ServiceKey{App: "shop", Service: "web"}
	return pb.Marshal(api.RouteTable{Version: version, Certificates: list, Routes: []api.Route{
		{Key: web, Hosts: []string{"shop.test", "www.test"}, Scheme: api.SchemeHTTP},
	}})
}

// TestTheRouterGetsEachVersionOfACertificateOnce: a request that fails is repeated, and holds up no table.
func TestTheRouterGetsEachVersionOfACertificateOnce(t *testing.T) {
	dir := t.TempDir()
	virtual.Test(t, func(t *testing.T) {
		d, server := &fakeRouter{}, &signer{t: t, life: 90 * 24 * time.Hour}
		a, stop := ingress(t, dir, server, d)
		defer func() { stop() }()
		expect := func(when string, version uint64, ids ...string) {
			t.Helper()
			synctest.Wait()
			d.mu.Lock()
			defer d.mu.Unlock()
			got := slices.DeleteFunc(d.certs, func(name string) bool { return name == "default" || name == "shop" })
			for i, id := range ids {
				ids[i] = certificates.Name(id)
			}
			slices.Sort(got)
			slices.Sort(ids)
			if d.served.Version != version || !slices.Equal(got, ids) {
				t.Errorf("%s: table %d and certificates %q, want %d and %q", when, d.served.Version, got, version, ids)
			}
			d.certs = nil
		}
		first := api.CertificateVersion{ID: "shop.test", Version: 3}
		second := api.CertificateVersion{ID: "www.test", Version: 4}
		a.tables <- shop(4, first, second)
		expect("new ones", 4, "shop.test", "www.test")
		a.tables <- shop(5, first, second)
		expect("the same ones", 5)
		second.Version = 6
		a.tables <- shop(6, first, second)
		expect("a renewed one", 6, "www.test")
		for i, code := range []codes.Code{codes.Internal, codes.Unimplemented, codes.NotFound, codes.Unavailable} {
			version := uint64(10 + i)
			first.Version, second.Version = version, version
			server.refusal.Store(uint32(code))
			a.tables <- shop(version, first, second)
			expect("refused with "+code.String(), version)
			server.refusal.Store(0)
			time.Sleep(2 * certifyRetry) // virtual
			expect("after "+code.String(), version, "shop.test", "www.test")
		}
		a.tables <- shop(20)
		expect("removed ones", 20)
		a.tables <- shop(21, first)
		expect("one that is back with its old version", 21, "shop.test")
	})
}

// TestDomainsHaveACertificateAtAnyTime: the one from another CA if there is one, and else the rack's own.
func TestDomainsHaveACertificateAtAnyTime(t *testing.T) {
	dir := t.TempDir()
	r, stopRouter := serveRouter(t, router.Config{
		HTTPSAddr: "127.0.0.1:0", ControlSocket: dir + "/socket", CertificateDir: dir + "/certs",
	})
	defer stopRouter()
	server, client := &signer{t: t, life: time.Hour}, router.Dial(dir+"/socket")
	a, stop := ingress(t, dir, server, client)
	defer func() { stop() }()
	expect := func(when string, version uint64, host, want string) {
		t.Helper()
		await.For(t, when, time.Minute, func() (string, bool) {
			st, err := client.Status(t.Context())
			return fmt.Sprint(st, err), err == nil && st.Version == version
		})
		conn, err := tls.Dial("tcp", r.HTTPSAddr(), &tls.Config{InsecureSkipVerify: true, ServerName: host})
		if err != nil {
			t.Fatalf("%s: %v", when, err)
		}
		defer conn.Close()
		leaf := conn.ConnectionState().PeerCertificates[0]
		if leaf.Subject.CommonName != want || leaf.VerifyHostname(host) != nil {
			t.Errorf("%s: %s has the certificate of %q for %q, want one of %q",
				when, host, leaf.Subject.CommonName, leaf.DNSNames, want)
		}
	}
	const other, own = "another authority", ""
	a.tables <- shop(1)
	expect("before the request", 1, "shop.test", own)
	a.tables <- shop(2, api.CertificateVersion{ID: "shop.test", Version: 2})
	expect("with a certificate", 2, "shop.test", other)
	expect("with a certificate for another host", 2, "www.test", own)
	server.refusal.Store(uint32(codes.Internal))
	a.tables <- shop(3, api.CertificateVersion{ID: "shop.test", Version: 3})
	expect("renewed, but the server refuses it", 3, "shop.test", other)
	await.For(t, "the table in the agent's store", time.Minute, func() (string, bool) {
		doc, err := a.store.routes()
		table, _ := pb.Unmarshal[api.RouteTable](doc)
		return fmt.Sprint(table.Version, err), table.Version == 3
	})
	stop()
	server.away.Store(true)
	a, stop = ingress(t, dir, server, client)
	expect("after a restart without servers", 3, "shop.test", other)
	a.tables <- shop(4)
	expect("removed", 4, "shop.test", own)
}
