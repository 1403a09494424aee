package dns

import (
	"log/slog"
	"net"
	"net/netip"
	"path/filepath"
	"testing"
	"time"

	"github.com/miekg/dns"

	"slipway/e2e/virtual"
)

func TestALookupWaitsForADatabaseThatFailsOver(t *testing.T) {
	rack := &dormitory{t: t, file: filepath.Join(t.TempDir(), "names"), zone: Zone{
		Gateway: netip.MustParseAddr("10.88.0.1"), Domain: "test.local", Network: netip.MustParsePrefix("10.88.0.0/16"),
	}}
	virtual.Test(t, func(t *testing.T) {
		d := NewSecondary(rack.file, slog.New(slog.DiscardHandler))
		d.Sleepers = rack
		serve := func(services ...string) {
			rack.zone.Names = map[string][]netip.AddrPort{}
			for _, s := range services {
				rack.zone.Names[s+".shop"] = []netip.AddrPort{netip.MustParseAddrPort("10.88.0.5:5432")}
			}
			rack.save()
			d.refresh()
		}
		ask := func(service string, code int, wait time.Duration) {
			t.Helper()
			began, a := time.Now(), &asker{from: net.ParseIP("10.88.0.7")}
			d.ServeDNS(a, new(dns.Msg).SetQuestion(service+".shop.test.local.", dns.TypeA))
			if a.got.Rcode != code || time.Since(began) != wait {
				t.Errorf("%s: code %d after %s, want %d after %s", service, a.got.Rcode, time.Since(began), code, wait)
			}
		}
		serve("resource-db", "resource-old", "api")
		serve()
		ask("api", dns.RcodeNameError, 0)
		ask("resource-unknown", dns.RcodeNameError, 0)
		time.AfterFunc(zoneDelay, func() { serve("resource-db") })
		ask("resource-db", dns.RcodeSuccess, zoneDelay)
		ask("resource-db", dns.RcodeSuccess, 0)
		ask("resource-old", dns.RcodeNameError, holdMax)
		time.Sleep(returnMax) // virtual
		ask("resource-old", dns.RcodeNameError, 0)
	})
}
