package dns

import (
	"net/netip"
	"testing"

	"github.com/miekg/dns"

	"slipway/api"
)

func TestOnlyItsOwnAppGetsASteadyAddress(t *testing.T) {
	own, stranger := netip.MustParseAddr("10.88.0.7"), netip.MustParseAddr("10.88.0.8")
	s := New("10.88.0.1:53", "dev.local")
	s.Set(WithLocals(map[string][]netip.AddrPort{
		"api.blog": at("10.88.0.2:80"), "many.blog": at("10.88.0.3:80"),
		api.SteadyKey(api.ServiceKey{App: "blog", Service: "api"}):  at("172.17.9.9:1"),
		api.SteadyKey(api.ServiceKey{App: "blog", Service: "many"}): at("172.17.9.8:0"),
	}, []Local{{Addr: own, Steady: "blog"}, {Addr: stranger, Steady: "shop"}}))
	for _, c := range []struct {
		asker      netip.Addr
		name, want string
	}{
		{own, "api.blog.dev.local.", "172.17.9.9"}, {own, "api.", "172.17.9.9"}, {own, "many.", "10.88.0.3"},
		{own, "other.", ""}, {stranger, "api.blog.dev.local.", "10.88.0.2"}, {stranger, "api.", ""},
	} {
		got := ""
		if m := s.answer(new(dns.Msg).SetQuestion(c.name, dns.TypeA), c.asker); m != nil && len(m.Answer) == 1 {
			got = m.Answer[0].(*dns.A).A.String()
		}
		if got != c.want {
			t.Errorf("%s asks for %s: %q, want %q", c.asker, c.name, got, c.want)
		}
	}
}
