package dns

import (
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"
)

// world is the name server of a machine. It has some names, and can fail.
type world struct {
	names sync.Map
	fails atomic.Bool
	asked atomic.Int32
}

// newWorld makes a world the name server of s.
func newWorld(t *testing.T, s *Server, names ...string) *world {
	t.Helper()
	w := &world{}
	for _, name := range names {
		w.names.Store(name+".", true)
	}
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	started := make(chan struct{})
	server := &dns.Server{PacketConn: conn, NotifyStartedFunc: func() { close(started) }}
	server.Handler = dns.HandlerFunc(func(to dns.ResponseWriter, q *dns.Msg) {
		code := dns.RcodeNameError
		if _, ok := w.names.Load(q.Question[0].Name); w.fails.Load() {
			code = dns.RcodeServerFailure
		} else if ok {
			code = dns.RcodeSuccess
		}
		w.asked.Add(1)
		_ = to.WriteMsg(new(dns.Msg).SetRcode(q, code))
	})
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.ActivateAndServe() }) // until Shutdown
	<-started
	t.Cleanup(func() { server.Shutdown(); serving.Wait() })
	s.upstreams.file, s.upstreams.addrs = "", []string{conn.LocalAddr().String()}
	return w
}

func rackWith(names ...string) *Server {
	s, table := New("127.0.0.1:0", "dev.local"), map[string][]netip.AddrPort{}
	for _, name := range names {
		table[name] = at("10.88.0.2:80")
	}
	s.Set(table)
	return s
}

// inRack reports whether a process of an app gets an answer of the rack for a name, in its search domain or as it is.
func inRack(s *Server, app, name string) bool {
	for _, full := range []string{name + "." + app + ".dev.local.", name + "."} {
		if m := s.answer(new(dns.Msg).SetQuestion(full, dns.TypeANY), netip.Addr{}); m != nil &&
			m.Rcode != dns.RcodeNameError {
			return true
		}
	}
	return false
}

// TestAppsTakeNoNamesOfTheInternet: an app may be called like a top-level domain. Its short names then are its own, and
// those of other apps only where they hide nothing.
func TestAppsTakeNoNamesOfTheInternet(t *testing.T) {
	s := rackWith("example.com", "unused.com", "sentry.io", "github.io", "go.dev", "db.dev", "web.app", "web.stall", "store.store")
	newWorld(t, s, "example.com", "sentry.io", "github.io", "go.dev", "web.app", "web.stall", "store.store")
	for _, c := range []struct {
		asker, name string
		want        bool
	}{
		{"blog", "example.com", false}, {"blog", "unused.com", false}, {"blog", "10-88-0-2.example.com", false},
		{"blog", "_example._tcp.com", false}, {"blog", "sentry.io", false}, {"blog", "go.dev", false},
		{"blog", "github.io", false}, {"blog", "web.app", false}, // these are suffixes themselves
		{"blog", "10-88-0-2.go.dev", false},
		{"com", "example.com", true}, {"com", "example", true}, {"dev", "go.dev", true}, {"app", "web.app", true},
		{"blog", "example.com.dev.local", true}, {"blog", "go.dev.dev.local", true},
		{"blog", "db.dev", true}, {"blog", "_db._tcp.dev", true}, {"blog", "10-88-0-2.db.dev", true},
		{"blog", "web.stall", true}, {"blog", "store.store", true},
		{"blog", "db", false}, {"blog", "nobody.stall", false},
	} {
		if got := inRack(s, c.asker, c.name); got != c.want {
			t.Errorf("%s asks for %s: answered by the rack: %v, want %v", c.asker, c.name, got, c.want)
		}
	}
}

// TestVerdictsOutliveTheNameServers: a failure of the machine's name servers gives no name of the internet to an app,
// and takes none from the rack.
func TestVerdictsOutliveTheNameServers(t *testing.T) {
	s := rackWith("go.dev", "db.dev", "web.shop", "example.com")
	w := newWorld(t, s, "go.dev")
	// renewed asks for a name as if its verdict had just been renewed.
	renewed := func(name string) bool {
		inRack(s, "blog", name)
		s.internet.renew(name, s.internet.names[name], false, &s.upstreams)
		return inRack(s, "blog", name)
	}
	for range 10 {
		if inRack(s, "blog", "go.dev") || !inRack(s, "blog", "db.dev") {
			t.Fatal("go.dev is a name of the internet, and db.dev is none")
		}
	}
	if n := w.asked.Load(); n != 2 {
		t.Errorf("%d questions for two names", n)
	}
	w.fails.Store(true)
	if renewed("go.dev") || !renewed("db.dev") || !renewed("web.shop") || inRack(s, "blog", "example.com") {
		t.Error("a failure has changed whose a name is")
	}

	w.names.Store("db.dev.", true) // somebody registers it
	w.fails.Store(false)
	s.internet.names["db.dev"].asked = time.Now().Add(-verdictLife)
	for end := time.Now().Add(time.Minute); inRack(s, "blog", "db.dev"); time.Sleep(time.Millisecond) { // polls
		if time.Now().After(end) {
			t.Fatal("an old verdict is not renewed")
		}
	}
	if s.Set(map[string][]netip.AddrPort{"go.dev": at("10.88.0.2")}); len(s.internet.names) != 1 {
		t.Errorf("%d verdicts for one name", len(s.internet.names))
	}
}

// TestNamesOfConvoxV2: the rack answers for its own services, and leaves the others to a Convox rack that may have them.
func TestNamesOfConvoxV2(t *testing.T) {
	s := rackWith("api.shop", "example.com")
	for name, want := range map[string]bool{
		"api.shop.dev.convox": true, "API.Shop.dev.convox": true, "example.com.dev.convox": true,
		"web.shop.dev.convox": false, "api.shop.other.convox": false, "rack.dev.convox": false, "dev.convox": false,
	} {
		m := s.answer(new(dns.Msg).SetQuestion(name+".", dns.TypeA), netip.Addr{})
		if got := m != nil; got != want || got && (len(m.Answer) != 1 || m.Answer[0].Header().Name != name+".") {
			t.Errorf("%s: answered by the rack: %v, want %v\n%v", name, got, want, m)
		}
	}
	if name, ok := s.serviceName("api.shop.dev.convox."); !ok || name != "api.shop" {
		t.Errorf("the name would not wake its service: %q, %v", name, ok)
	}
}
