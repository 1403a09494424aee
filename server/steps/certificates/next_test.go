package certificates

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

var start = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// rack is a state to which the test applies commands.
type rack struct {
	*statetest.Rack
	t *testing.T
}

func newRack(t *testing.T, domain string) *rack {
	t.Helper()
	return newRackWith(t, statetest.Options{Settings: state.Rack{Name: "test", Domain: domain}})
}

func newRackWith(t *testing.T, o statetest.Options) *rack {
	t.Helper()
	o.Now = start
	return &rack{Rack: statetest.NewWith(t, o), t: t}
}

// setCA gives the rack a CA.
func (r *rack) setCA() {
	r.t.Helper()
	a := api.CertificateAuthority{Directory: "https://acme.test/dir"}
	r.Must(state.PutCertifier{Certifier: state.Certifier{CertificateAuthority: a}})
}

// deploy makes a release with these domains the active one of an app, or only begins to.
func (r *rack) deploy(app api.AppName, active bool, domains ...string) {
	r.t.Helper()
	if _, ok := r.View().App(app); !ok {
		r.Must(state.CreateApp{App: api.App{Name: app}})
	}
	release, id := api.ReleaseID(fmt.Sprint("R", r.View().Index())), api.DeploymentID(fmt.Sprint("D", r.View().Index()))
	web := api.ServiceSpec{Name: "web", Port: api.Port{Number: 80}, Domains: domains}
	r.Must(state.CreateRelease{Release: api.Release{ID: release, App: app, Services: []api.ServiceSpec{web}}})
	r.Must(state.CreateDeployment{Deployment: api.Deployment{ID: id, App: app, Release: release}})
	if active {
		d, _ := r.View().Deployment(id)
		ended := *d
		ended.Status, ended.Receipt = api.DeploySucceeded, &api.Receipt{Verified: true}
		r.Must(state.UpdateDeployment{Deployment: ended})
	}
}

// certificate stores a certificate that is valid for 90 days and renewed after 60.
func (r *rack) certificate(id string, automatic bool, hosts ...string) {
	r.t.Helper()
	r.Must(state.PutCertificate{Certificate: state.Certificate{
		ID: id, Hosts: hosts, Automatic: automatic, Chain: "chain", Sealed: []byte("key"),
		From: start, Until: start.Add(90 * 24 * time.Hour), Renew: start.Add(60 * 24 * time.Hour),
	}})
}

// expect compares the plan some days after the start: what is requested, the commands, and the day of the next look.
func (r *rack) expect(what string, day int, want string) {
	r.t.Helper()
	p := Next(r.View(), start.Add(time.Duration(day)*24*time.Hour))
	got := "request " + strings.Join(p.Request, " ")
	for _, cmd := range p.Commands {
		switch cmd := cmd.(type) {
		case state.FailCertificate:
			got += ", cannot " + cmd.Host
		case state.RemoveCertificate:
			got += ", remove " + cmd.ID
		}
	}
	if !p.Wake.IsZero() {
		got += fmt.Sprintf(", look on day %.0f", p.Wake.Sub(start).Hours()/24)
	}
	if got != want {
		r.t.Errorf("%s: on day %d: %s; want: %s", what, day, got, want)
	}
}

// TestNames: only the domains and addresses of active releases need a certificate, and only if no imported one is valid
// for them.
func TestNames(t *testing.T) {
	r := newRack(t, "rack.example.com")
	r.deploy("shop", true, "www.shop.test", "Shop.test", "*.shop.test", "a.rack.example.com")
	r.deploy("blog", false, "blog.test")
	r.expect("no authority", 0, "request ")
	r.setCA()
	r.expect("an authority", 0, "request a.rack.example.com shop.test www.shop.test shop.rack.example.com, cannot *.shop.test")
	r.Must(Next(r.View(), start).Commands[0])
	r.expect("the problem is recorded", 0, "request a.rack.example.com shop.test www.shop.test shop.rack.example.com")
	r.certificate("cert-1", false, "*.shop.test")
	r.expect("an imported wildcard", 0, "request a.rack.example.com shop.test shop.rack.example.com, remove *.shop.test, look on day 89")
	r.expect("it ends soon", 89, "request a.rack.example.com shop.test www.shop.test shop.rack.example.com")
	r.Must(state.DeleteApp{App: "shop"})
	r.expect("the app is being deleted", 0, "request , remove *.shop.test, look on day 89")
}

// TestLocalNames: no CA signs for names that only exist here.
func TestLocalNames(t *testing.T) {
	for domain, want := range map[string]string{
		"localhost": "shop.test", "rack.internal": "shop.test", "192.0.2.1": "shop.test",
		"rack.test": "a.rack.test shop.test shop.rack.test", "example.com": "a.example.com shop.test shop.example.com",
	} {
		r := newRack(t, domain)
		r.setCA()
		r.deploy("shop", true, "shop.test", "a."+domain)
		r.expect("domain "+domain, 0, "request "+want)
	}
}

// TestTimes: a certificate is renewed before its end, and failures wait for their time. Names without a certificate
// come first, and the app's own address comes last.
func TestTimes(t *testing.T) {
	r := newRack(t, "rack.test")
	r.setCA()
	r.deploy("shop", true, "a.test", "b.test")
	r.certificate("a.test", true, "a.test")
	r.expect("one has a certificate", 0, "request b.test shop.rack.test, look on day 60")
	r.Must(state.FailCertificate{Host: "b.test", Problem: "refused", Next: start.Add(48 * time.Hour), Asked: true})
	r.expect("the other failed", 0, "request shop.rack.test, look on day 2")
	r.expect("both are due", 60, "request b.test a.test shop.rack.test")
	r.Must(state.FailCertificate{Host: "a.test", Problem: "refused", Next: start.Add(61 * 24 * time.Hour), Asked: true})
	r.expect("the renewal failed", 60, "request b.test shop.rack.test, look on day 61")
	r.Must(state.RenewCertificate{ID: "a.test"})
	r.expect("a user does not want to wait", 0, "request a.test shop.rack.test, look on day 2")
	if p := Next(r.View(), start); len(p.Valid) != 0 {
		t.Errorf("%q are to be renewed now or have no certificate, but count as valid", p.Valid)
	}
}

// TestLeftCertificates: the certificate of a name that no release has any more stays until it expires, because the name
// may come back. It is not renewed.
func TestLeftCertificates(t *testing.T) {
	r := newRack(t, "rack.test")
	r.setCA()
	r.deploy("shop", true, "a.test", "b.test")
	r.certificate("a.test", true, "a.test")
	r.Must(state.FailCertificate{Host: "b.test", Problem: "refused"})
	r.deploy("shop", true, "c.test")
	r.expect("a release without the names", 0, "request c.test shop.rack.test, remove b.test, look on day 90")
	r.expect("the time for a renewal", 70, "request c.test shop.rack.test, remove b.test, look on day 90")
	r.expect("it has expired", 90, "request c.test shop.rack.test, remove a.test, remove b.test")
	r.deploy("shop", true, "a.test")
	r.expect("the name is back", 0, "request shop.rack.test, remove b.test, look on day 60")
	if p := Next(r.View(), start); !slices.Equal(p.Valid, []string{"a.test"}) {
		t.Errorf("valid: %q", p.Valid)
	}
}

// TestWildcards: a wildcard is requested if a DNS provider has its domain. The one with the longest domain is used.
func TestWildcards(t *testing.T) {
	r := newRack(t, "rack.test")
	r.setCA()
	r.deploy("shop", true, "*.shop.test", "*.blog.test")
	provider := func(name string, domains ...string) {
		r.Must(state.PutDNSProvider{Provider: state.DNSProvider{DNSProvider: api.DNSProvider{Name: name, Domains: domains}}})
	}
	r.expect("no provider", 0, "request shop.rack.test, cannot *.blog.test, cannot *.shop.test")
	provider("hetzner", "test", "shop.test")
	provider("cloudflare", "blog.test", "other.test")
	// The first provider also has the rack's domain. The rack records that it chose a wildcard for it, with a
	// FailCertificate that has no problem. That wildcard does not cover the app's alias with two labels.
	r.expect("two providers", 0, "request *.rack.test *.blog.test *.shop.test web.shop.rack.test, cannot *.rack.test")
	provider("route53")
	for host, want := range map[string]string{
		"*.blog.test": "cloudflare", "*.a.shop.test": "hetzner", "*.myblog.test": "hetzner", "*.shop.example": "route53",
	} {
		if p := ProviderOf(r.View(), host); p == nil || p.Name != want {
			t.Errorf("%s: %+v, want %s", host, p, want)
		}
	}
}

// TestAFailureByAWrongClockDelaysNothing: an order fails while the clock is a year ahead, and the clock is then corrected.
func TestAFailureByAWrongClockDelaysNothing(t *testing.T) {
	const host = "www.example.com"
	r := newRack(t, "localhost")
	r.setCA()
	r.deploy("shop", true, host)
	ahead := start.AddDate(1, 0, 0)
	r.MustAt(ahead, state.FailCertificate{Host: host, Problem: "refused", Asked: true, Next: ahead.Add(time.Hour)})
	for now, due := range map[time.Time]bool{
		start: true, ahead.Add(-time.Second): false, ahead.Add(time.Minute): false, ahead.Add(time.Hour): true,
	} {
		if got := slices.Contains(Next(r.View(), now).Request, host); got != due {
			t.Errorf("at %s, the certificate is requested: %t", now, got)
		}
	}
}
