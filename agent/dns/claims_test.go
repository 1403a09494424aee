package dns

import (
	"net/netip"
	"testing"

	"github.com/miekg/dns"

	"slipway/api"
)

func TestAClaimedNameNeverReachesTheInternet(t *testing.T) {
	blog, stranger := netip.MustParseAddr("10.88.0.8"), netip.MustParseAddr("10.88.0.9")
	s := New("127.0.0.1:0", "dev.local")
	newWorld(t, s, "web.shop", "down.shop")
	s.Set(WithLocals(map[string][]netip.AddrPort{
		"web.shop": at("10.88.0.2:80"),
		api.ClaimKey("blog", api.ServiceKey{App: "shop", Service: "web"}):  at("0.0.0.0"),
		api.ClaimKey("blog", api.ServiceKey{App: "shop", Service: "down"}): at("0.0.0.0"),
	}, []Local{{Addr: blog, App: "blog"}, {Addr: stranger, App: "other"}}))
	for _, c := range []struct {
		asker      netip.Addr
		name, want string
	}{
		{blog, "web.shop.blog.dev.local.", "service"}, {blog, "Web.Shop.", "service"},
		{blog, "down.shop.blog.dev.local.", "nothing"}, {blog, "down.shop.", "nothing"},
		{blog, "www.web.shop.", "internet"}, {blog, "other.shop.", "internet"},
		{stranger, "web.shop.other.dev.local.", "nothing"}, {stranger, "web.shop.", "internet"},
	} {
		got := "nothing"
		if m := s.answer(new(dns.Msg).SetQuestion(c.name, dns.TypeA), c.asker); m == nil {
			got = "internet"
		} else if len(m.Answer) == 1 && m.Answer[0].Header().Name == c.name {
			got = "service"
		}
		if got != c.want {
			t.Errorf("%s asks for %s, and gets the answer of: %s, want %s", c.asker, c.name, got, c.want)
		}
	}
}
