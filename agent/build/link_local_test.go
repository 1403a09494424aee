package build

import (
	"net"
	"runtime"
	"testing"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"

	"slipway/agent/build/stepnet"
	"slipway/e2e/need"
)

// TestBuildsCannotReachLinkLocalAddresses has a listener at one, in a namespace that leads nowhere.
func TestBuildsCannotReachLinkLocalAddresses(t *testing.T) {
	need.Root(t)
	runtime.LockOSThread() // for good: the thread ends with the test, and the namespace with it
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	closed, err := netns.New()
	must(err)
	defer closed.Close()
	lo, err := netlink.LinkByName("lo")
	must(err)
	must(netlink.LinkSetUp(lo))
	must(netlink.AddrAdd(lo, &netlink.Addr{IPNet: &net.IPNet{IP: net.IPv4(169, 254, 77, 7), Mask: net.CIDRMask(32, 32)}}))
	l, err := net.Listen("tcp", "169.254.77.7:0")
	must(err)
	defer l.Close()
	conn, err := net.Dial("tcp", l.Addr().String())
	must(err)
	conn.Close()

	egress := stepnet.Egress{Local: func() ([]net.Addr, error) { return nil, nil }}
	if conn, err := (&net.Dialer{Control: egress.Control}).Dial("tcp", l.Addr().String()); err == nil {
		conn.Close()
		t.Error("a build has reached the listener")
	}
}
