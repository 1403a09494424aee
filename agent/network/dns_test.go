package network

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"path/filepath"
	"sync"
	"testing"

	mdns "github.com/miekg/dns"

	"slipway/agent/dns"
)

// TestNamesOutliveTheAgent: processes get DNS answers while the agent is stopped, while a new one starts, and while one
// secondary server replaces another. This also holds for a client that keeps using the same socket.
func TestNamesOutliveTheAgent(t *testing.T) {
	t.Parallel()
	h := machines(t, 1, DirectNever)[0]
	h.open()
	a := h.process("pone")
	notes := dns.Zone{
		Gateway: h.Gateway(), Domain: "test.local", Network: h.Cluster(),
		Names: map[string][]netip.AddrPort{"web.shop": {netip.AddrPortFrom(netip.MustParseAddr("10.88.0.7"), 0)}},
	}
	file := filepath.Join(t.TempDir(), "names.json")
	if err := notes.Save(file); err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	defer running.Wait()
	// start runs a function on the host until stop is called.
	start := func(run func(context.Context) error) (stop func()) {
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan struct{})
		running.Go(func() {
			defer close(ended)
			if err := inNamespace(t, h.ns, func() error { return run(ctx) }); err != nil {
				t.Error(err)
			}
		})
		return func() { cancel(); <-ended }
	}
	secondary := func() (stop func()) {
		return start(func(ctx context.Context) error {
			dns.NewSecondary(file, slog.New(slog.NewTextHandler(t.Output(), nil))).Run(ctx)
			return nil
		})
	}
	// lead waits for a secondary server on another port than before, and redirects DNS queries to it.
	lead := func(before uint16) (port uint16) {
		eventually(t, "no secondary", func() string {
			err := inNamespace(t, h.ns, func() (err error) { port, err = dns.FindSecondary(t.Context(), file, notes); return err })
			if err == nil && port == before {
				return "it is the last one"
			}
			return fmt.Sprint(err)
		}, "<nil>")
		h.do(func() error { return h.RedirectDNS(t.Context(), port) })
		return port
	}
	var conn net.Conn
	if err := inNamespace(t, a.NetNS, func() (err error) { conn, err = net.Dial("udp4", h.Gateway().String()+":53"); return err }); err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	resolves := func(when string) {
		t.Helper()
		q := new(mdns.Msg).SetQuestion("web.shop.test.local.", mdns.TypeA)
		if m, _, err := (&mdns.Client{Timeout: waitMax}).ExchangeWithConn(q, &mdns.Conn{Conn: conn}); err != nil || len(m.Answer) != 1 {
			t.Errorf("%s, from the same socket: %v, %v", when, m, err)
		}
		for _, network := range []string{"udp", "tcp"} {
			err := inNamespace(t, a.NetNS, func() error {
				m, _, err := (&mdns.Client{Net: network, Timeout: waitMax}).Exchange(q, h.Gateway().String()+":53")
				if err == nil && len(m.Answer) != 1 {
					err = fmt.Errorf("answer %v", m)
				}
				return err
			})
			if err != nil {
				t.Errorf("%s, over %s: %v", when, network, err)
			}
		}
	}

	agent := dns.New(h.Gateway().String()+":53", "test.local")
	agent.Set(notes.Names)
	var servers []*mdns.Server
	h.do(func() error {
		l, err := net.Listen("tcp", h.Gateway().String()+":53")
		if err != nil {
			return err
		}
		c, err := net.ListenPacket("udp", l.Addr().String())
		servers = []*mdns.Server{{Listener: l, Handler: agent}, {PacketConn: c, Handler: agent}}
		return err
	})
	for _, s := range servers {
		began := make(chan struct{})
		s.NotifyStartedFunc = func() { close(began) }
		running.Go(func() { _ = s.ActivateAndServe() }) // until Shutdown
		<-began
	}
	resolves("by the agent")
	stopFirst := secondary()
	first := lead(0)
	resolves("by both")
	for _, s := range servers {
		if err := s.Shutdown(); err != nil {
			t.Fatal(err)
		}
	}
	resolves("without an agent")
	h.open() // a new agent starts
	resolves("while one starts")
	stopSecond := secondary()
	lead(first)
	stopFirst()
	resolves("by the next secondary")
	stopSecond()
	defer secondary()()
	lead(0)
	resolves("by one that comes after a crash")
}
