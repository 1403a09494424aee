package network

import (
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// TestANameServerInTheRacksNetworkStaysReachable: a machine reaches its name server by the default route, so no route
// shows that the address is in use. The rack once took it away, and the whole machine resolved no names.
func TestANameServerInTheRacksNetworkStaysReachable(t *testing.T) {
	t.Parallel()
	h := machines(t, 1, DirectAuto)[0]
	commands(t, h.ns, "ip route add default via 10.99.0.1")
	file := filepath.Join(t.TempDir(), "resolv.conf")
	h.cfg.resolvConfs = []string{file, file + ".absent"}
	routed := func(want map[string]bool) {
		t.Helper()
		for addr, routed := range want {
			out, err := exec.Command("nsenter", "--net="+h.ns, "ip", "route", "get", addr).CombinedOutput()
			if (err == nil) != routed {
				t.Errorf("%s has a route: %v, want %v: %s", addr, err == nil, routed, out)
			}
		}
	}
	name := func(servers string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(servers), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	name("# nameserver 10.88.9.9\nnameserver 10.88.255.53\nnameserver fd00::1\nnameserver 10.88.7.0\n")
	h.open()
	routed(map[string]bool{
		"10.88.255.53": true, "10.88.7.0": true,
		"10.88.255.52": false, "10.88.255.54": false, "10.88.7.1": false, "10.88.6.255": false, "10.88.9.9": false,
	})

	name("nameserver 10.88.9.9\n")
	h.do(func() error {
		h.repair(t.Context())
		return nil
	})
	routed(map[string]bool{"10.88.9.9": true, "10.88.255.53": false, "10.88.7.0": false})
}

func TestAroundCoversAllButTheSpared(t *testing.T) {
	network := netip.MustParsePrefix("10.0.0.0/24")
	spared := []netip.Addr{netip.MustParseAddr("10.0.0.53"), netip.MustParseAddr("10.0.0.255")}
	prefixes := around(network, spared)
	for addr := network.Addr(); network.Contains(addr); addr = addr.Next() {
		covers, want := 0, 1
		for _, p := range prefixes {
			if p.Contains(addr) {
				covers++
			}
		}
		if addr == spared[0] || addr == spared[1] {
			want = 0
		}
		if covers != want {
			t.Errorf("%d prefixes cover %s, want %d", covers, addr, want)
		}
	}
}
