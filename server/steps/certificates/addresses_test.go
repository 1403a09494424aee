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

// issue gives the rack certificates until it requests no more, and returns the names of each.
func (r *rack) issue() (all []string) {
	for {
		r.settle()
		p := Next(r.View(), start)
		if len(p.Request) == 0 {
			return all
		}
		id := p.Request[0]
		r.Must(state.PutOrder{Host: id})
		r.certificate(id, true, p.Names(id)...)
		all = append(all, strings.Join(p.Names(id), "+"))
	}
}

func (r *rack) issues(what string, want ...string) {
	r.t.Helper()
	if got := r.issue(); !slices.Equal(got, want) {
		r.t.Errorf("%s: the rack gets %q, want %q", what, got, want)
	}
}

func (r *rack) waits(app api.AppName) []api.CertificateWait {
	v := r.View()
	a, _ := v.App(app)
	p := Next(v, start)
	return p.Waits(v, a, start)
}

func TestAnAppTakesOneCertificate(t *testing.T) {
	r := rackWithCA(t, "rack.test")
	r.deploy("shop", true, "www.test")
	if got := r.waits("shop"); len(got) != 2 || got[0].ID != "shop.rack.test" || !got[0].Until.IsZero() {
		t.Errorf("before the first order: %+v", got)
	}
	r.issues("a new app", "www.test", "shop.rack.test+web.shop.rack.test")
	if got := r.waits("shop"); got != nil {
		t.Errorf("afterwards: %+v", got)
	}
	r.expect("the renewal", 60, "request shop.rack.test www.test")
	r.setProvider()
	r.issues("a provider", "*.rack.test")
	r.expect("the alias keeps its certificate", 60, "request *.rack.test shop.rack.test www.test")
}

// TestReleasedNamesKeepTheirCertificates: the upgrade orders nothing for them, and each is renewed as it is.
func TestReleasedNamesKeepTheirCertificates(t *testing.T) {
	r := newRackWith(t, statetest.Options{Format: state.FormatV05 - 1})
	r.setCA()
	r.deploy("shop", true)
	for _, host := range []string{"shop.rack.test", "web.shop.rack.test"} { // each name had a certificate of its own
		r.Must(state.PutOrder{Host: host})
		r.certificate(host, true, host)
	}
	r.deploy("blog", true)
	r.FinishUpgrade()
	r.issues("an app that was waiting", "web.blog.rack.test+blog.rack.test")
	r.expect("the renewals", 60, "request shop.rack.test web.blog.rack.test web.shop.rack.test")
}

func TestARefusedNameHoldsNoOtherBack(t *testing.T) {
	r := rackWithCA(t, "rack.test")
	r.deploy("shop", true)
	for _, want := range []int{2, 1} {
		r.refuse("shop.rack.test")
		p := Next(r.View(), start)
		c, _ := r.View().Certificate("shop.rack.test")
		if got := p.NamesToOrder(c, start); len(got) != want {
			t.Errorf("after %d refusals: %q", c.Failures, got)
		}
	}
	r.certificate("shop.rack.test", true, "shop.rack.test")
	r.issues("the rest", "web.shop.rack.test")
}

// TestTheWeeklyLimit: an address that waits is reported, and holds back neither the wildcard nor an admin.
func TestTheWeeklyLimit(t *testing.T) {
	r := rackWithCA(t, "rack.test")
	for i := range addressesMax + 2 {
		r.deploy(api.AppName(fmt.Sprintf("app%02d", i)), true)
	}
	if got := r.issue(); len(got) != addressesMax {
		t.Fatalf("%d certificates", len(got))
	}
	last := api.AppName(fmt.Sprint("app", addressesMax+1))
	waits := r.waits(last)
	if len(waits) != 1 || !waits[0].Until.Equal(start.Add(week)) {
		t.Fatalf("the last app: %+v", waits)
	}
	r.Must(state.FailCertificate{Host: waits[0].ID})
	r.MustAt(start.Add(time.Minute), state.RenewCertificate{ID: waits[0].ID})
	if got := Next(r.View(), start.Add(time.Minute)).Request; !slices.Equal(got, []string{waits[0].ID}) {
		t.Errorf("after certs renew: %q", got)
	}
	r.Must(state.ConfigureRack{Rack: state.Rack{Name: "test", Domain: "rack.test", HTTPSPort: 443}})
	r.Must(state.PutServer{Server: api.Server{ID: "s1", Raft: "s1", Formats: state.Formats(), Registry: "192.0.2.1:7421"}})
	r.Must(state.PublishConsole{Name: "console"})
	r.issues("the console", "console.rack.test")
	r.setProvider()
	r.issues("a provider", "*.rack.test")
	if waits = r.waits(last); waits != nil {
		t.Errorf("with the wildcard: %+v", waits)
	}
}

// TestAliasesLeaveRoom: with a wildcard, names that are not printed get few certificates, and those of previews none.
func TestAliasesLeaveRoom(t *testing.T) {
	r := rackWithCA(t, "rack.test")
	r.setProvider()
	r.deploy("shop", true)
	r.issues("the first app", "*.rack.test", "web.shop.rack.test")
	for pull := 1; pull <= 60; pull++ {
		name := state.PreviewName("shop", pull)
		r.Must(state.CreateApp{App: api.App{Name: name, Preview: &api.PreviewOf{App: "shop", Pull: pull}}})
		r.deploy(name, true)
		if waits := r.waits(name); waits != nil {
			t.Fatalf("%s: %+v", name, waits)
		}
	}
	r.issues("previews")
	for i := range addressesMax {
		r.deploy(api.AppName(fmt.Sprint("app", i)), true)
	}
	if got := r.issue(); len(got) != aliasesMax-2 {
		t.Errorf("%d more certificates", len(got))
	}
}
