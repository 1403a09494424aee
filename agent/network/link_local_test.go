package network

import (
	"errors"
	"net"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"slipway/api"
)

// TestLinkLocalAddressesAreClosed: processes do not reach a link-local neighbour of their node, unless the operator has
// opened its address. The node and its neighbour are namespaces that have no other link.
func TestLinkLocalAddressesAreClosed(t *testing.T) {
	const mock, other, ordinary = "169.254.77.7", "169.254.77.8", "192.0.2.7"
	h := machines(t, 1, DirectAuto)[0]
	neighbour := namespace(t, filepath.Join(t.TempDir(), "neighbour"))
	commands(t, h.ns, "ip link add mock0 type veth peer name eth0 netns "+neighbour, "ip addr add 169.254.77.1/24 dev mock0",
		"ip addr add 192.0.2.1/24 dev mock0", "ip link set mock0 up")
	commands(t, neighbour, "ip addr add "+mock+"/24 dev eth0", "ip addr add "+other+"/24 dev eth0",
		"ip addr add "+ordinary+"/24 dev eth0", "ip link set eth0 up")
	answer(t, Endpoint{NetNS: neighbour}, 80, "neighbour")
	restart := func(open ...string) {
		t.Helper()
		var err error
		if h.cfg.LinkLocal, err = ParseLinkLocal(open); err != nil {
			t.Fatal(err)
		}
		h.open()
	}
	restart()
	p := h.process("pone", api.HostPort{Host: 8080, Port: 80, Protocol: api.TCP})
	reaches := func(from string, protocol api.Protocol, addr string) {
		t.Helper()
		if _, _, err := ask(t, from, protocol, addr); err != nil {
			t.Errorf("%s over %s: %v", addr, protocol, err)
		}
	}
	refused := func(protocol api.Protocol, addr string) {
		t.Helper()
		name, _, err := ask(t, p.NetNS, protocol, addr+":80")
		if !errors.Is(err, syscall.ECONNREFUSED) && !errors.Is(err, syscall.EHOSTUNREACH) {
			t.Errorf("%s over %s is not refused at once: %q, %v", addr, protocol, name, err)
		}
	}
	refused(api.TCP, mock)
	refused(api.UDP, mock)
	reaches(p.NetNS, api.TCP, ordinary+":80")
	reaches(h.ns, api.TCP, mock+":80")               // the agent itself
	reaches(neighbour, api.TCP, "169.254.77.1:8080") // and a process answers a client with such an address

	restart(mock)
	reaches(p.NetNS, api.TCP, mock+":80")
	reaches(p.NetNS, api.UDP, mock+":80")
	refused(api.TCP, other)
	var open net.Conn
	if err := inNamespace(t, p.NetNS, func() (err error) { open, err = net.DialTimeout("tcp4", mock+":80", waitMax); return err }); err != nil {
		t.Fatal(err)
	}
	defer open.Close()
	if _, _, err := hear(open); err != nil {
		t.Fatal(err)
	}

	restart() // as an upgrade does, under a running process
	refused(api.TCP, mock)
	_, _ = open.Write([]byte("more words\n")) // the neighbour would send them back
	if name, _, err := hear(open); err == nil {
		t.Errorf("a connection from before goes on: %q", name)
	}
}

func TestParseLinkLocal(t *testing.T) {
	open, err := ParseLinkLocal([]string{"169.254.77.7", "169.254.78.9/24", "169.254.0.0/16"})
	if err != nil || len(open) != 3 || open[0].String() != "169.254.77.7/32" || open[1].String() != "169.254.78.0/24" {
		t.Errorf("%v, %v", open, err)
	}
	for _, text := range []string{"", "true", "192.0.2.1", "169.254.0.0/15", "0.0.0.0/0", "fe80::1", "169.254.77.7/33"} {
		if _, err := ParseLinkLocal([]string{text}); api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), text) {
			t.Errorf("%q: %v", text, err)
		}
	}
}
