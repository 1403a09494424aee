package forbidden

import (
	"net"
	"net/netip"
	"testing"
)

// forms returns the ways to write an address that all lead to the same place.
func forms(text string) []netip.Addr {
	addr := netip.MustParseAddr(text)
	if addr.Is6() {
		return []netip.Addr{addr, addr.WithZone("eth0")}
	}
	return []netip.Addr{addr, netip.MustParseAddr("::ffff:" + text), netip.MustParseAddr("64:ff9b::" + text),
		netip.MustParseAddr("64:ff9b::" + text + "%eth0")}
}

func TestClassify(t *testing.T) {
	machine := []net.Addr{
		&net.IPNet{IP: net.IPv4(192, 168, 7, 1), Mask: net.CIDRMask(24, 32)},
		&net.IPNet{IP: net.ParseIP("2001:db8::1"), Mask: net.CIDRMask(64, 128)},
	}
	rack := []netip.Prefix{netip.MustParsePrefix("10.88.0.0/16"), netip.MustParsePrefix("2001:db8:1::/48")}
	for want, texts := range map[Class][]string{
		Allowed: {"192.0.2.7", "10.89.0.1", "172.16.0.1", "192.168.7.2", "100.64.0.1", "100.100.100.201", "fd00::1",
			"2001:db8::2"},
		Local: {"127.0.0.1", "127.8.9.1", "::1", "0.0.0.0", "0.1.2.3", "::", "224.0.0.1", "ff02::1", "255.255.255.255",
			"169.254.77.7", "fe80::1", "fd00:ec2::77", "100.100.100.200", "168.63.129.16"},
		Rack:    {"10.88.0.0", "10.88.255.255", "2001:db8:1::7"},
		Machine: {"192.168.7.1", "2001:db8::1"},
	} {
		for _, text := range texts {
			for _, addr := range forms(text) {
				if got := Classify(addr, machine, rack); got != want {
					t.Errorf("%s is %q, want %q", addr, got, want)
				}
				if got := Classify(addr, nil, nil); (got == Allowed) != (want != Local) {
					t.Errorf("%s is %q for a caller that may reach the machine and the rack", addr, got)
				}
			}
		}
	}
	if got := Classify(netip.Addr{}, machine, rack); got != Local {
		t.Errorf("an invalid address is %q", got)
	}
}

func TestPublic(t *testing.T) {
	for want, texts := range map[bool][]string{
		true: {"192.0.2.7", "::ffff:192.0.2.7", "100.128.0.1", "2001:db8::2"},
		false: {"10.0.0.1", "::ffff:10.0.0.1", "fd00::1", "100.64.0.1", "192.0.0.8", "240.0.0.1", "2001::1", "2002:a00:1::1",
			"2002:a00:1::1%eth0", "64:ff9b::192.0.2.7", "127.0.0.1", "169.254.77.7"},
	} {
		for _, text := range texts {
			if Public(netip.MustParseAddr(text)) != want {
				t.Errorf("%s is public: %t, want %t", text, !want, want)
			}
		}
	}
	for _, network := range local {
		if Public(network.Addr()) {
			t.Errorf("%s is both local and public", network)
		}
	}
}
