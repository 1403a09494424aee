package dns

import (
	"context"
	"log/slog"
	"net/netip"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"
)

// TestSecondaryFollowsItsZone: the secondary server answers with the newest zone in its file, on the gateway in that
// zone. After a crash, it uses the same port again.
func TestSecondaryFollowsItsZone(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "names.json")
	start := func() (stop func()) {
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { NewSecondary(file, slog.New(slog.NewTextHandler(t.Output(), nil))).Run(ctx) })
		return func() { cancel(); running.Wait() }
	}
	// find waits until the secondary answers on the gateway of the zone.
	find := func(n Zone) (port uint16) {
		t.Helper()
		var err error
		for deadline := time.Now().Add(20 * time.Second); time.Now().Before(deadline); {
			if port, err = FindSecondary(t.Context(), file, n); err == nil {
				return port
			}
		}
		t.Fatal(err)
		return 0
	}
	addresses := func(n Zone, port uint16, name string) int {
		t.Helper()
		m, _, err := (&dns.Client{Timeout: 5 * time.Second}).Exchange(new(dns.Msg).SetQuestion(name, dns.TypeA), netip.AddrPortFrom(n.Gateway, port).String())
		if err != nil {
			t.Fatal(err)
		}
		return len(m.Answer)
	}
	keep := func(n Zone) {
		t.Helper()
		if err := n.Save(file); err != nil {
			t.Fatal(err)
		}
	}
	stop := start()
	defer func() { stop() }()
	if port, err := FindSecondary(t.Context(), file, Zone{}); err == nil {
		t.Errorf("without notes there is a secondary on port %d", port)
	}
	n := Zone{Gateway: netip.MustParseAddr("127.0.0.1"), Domain: "dev.local", Network: netip.MustParsePrefix("10.88.0.0/16"), Names: map[string][]netip.AddrPort{"web.shop": at("10.88.0.2")}}
	keep(n)
	port := find(n)
	for count := range 5 { // faster than the file's modification time may change
		n.Names = map[string][]netip.AddrPort{"web.shop": at("10.88.0.2", "10.88.0.3", "10.88.0.4", "10.88.0.5", "10.88.0.6")[:count]}
		keep(n)
		if got := addresses(n, port, "web.shop.dev.local."); got != count {
			t.Errorf("%d addresses, want %d", got, count)
		}
	}
	stop()
	stop = start()
	if again := find(n); again != port {
		t.Errorf("after a crash on port %d, and not %d", again, port)
	}
	n.Gateway = netip.MustParseAddr("127.0.0.2") // the node has another subnet
	keep(n)
	if got := addresses(n, find(n), "web.shop.dev.local."); got != 4 {
		t.Errorf("on another gateway: %d addresses", got)
	}
}
