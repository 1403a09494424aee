package machines

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/await"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// TestNodesThatDoNotReachEachOther: the provider passes no addresses of processes, and has closed the port of
// WireGuard. Later it loses large packets. At the end, the first server is off, and the login finds the others.
func TestNodesThatDoNotReachEachOther(t *testing.T) {
	need.Long(t)
	l := newLab(t, 3)
	deb, a, b, c := l.deb("../..", "v0.3.0", l.bin), l.boxes[0], l.boxes[1], l.boxes[2]
	drop := func(what string) {
		b.run(`nft 'add table ip t; flush table ip t; add chain ip t in { type filter hook prerouting priority -500; }
			add rule ip t in iifname != "sl*" iifname != "lo" ip saddr 10.192.0.0/10 drop
			add rule ip t in ` + what + ` drop'`)
	}
	says := func(pattern string) {
		t.Helper()
		began := time.Now()
		await.For(t, "a status with "+pattern, time.Minute, func() (string, bool) {
			all, err := l.dial().Troubles(t.Context(), "")
			var found []string
			for _, one := range all {
				if one.Kind == api.TroubleNode {
					found = append(found, one.Evidence...)
				}
			}
			return fmt.Sprint(all, err), err == nil && regexp.MustCompile(pattern).MatchString(fmt.Sprint(found))
		})
		t.Logf("%s after %s", pattern, time.Since(began).Round(time.Second))
	}
	l.must(install(deb, a.root())...)
	drop("udp dport 7425")
	add := []string{"nodes", "add", b.root(), c.root(), "--server", "--package", deb}
	l.fails(add, "gets no work yet", "open UDP port 7425")
	says(`its handshakes get no answer`)
	drop("udp dport 1")
	says(`^\[\]$`)
	l.must(add...)
	l.deploy("hello", 3)
	drop("udp dport 7425 meta length > 1400")
	says(`packets of 1480 bytes from h2 \S+ to h1 \S+ are lost`)
	for range 30 { // a request of this size to the copy on the second node would be lost
		body, err := get(t.Context(), rig.HTTP(c.Addr().String()), "https://web.hello."+domain+"/"+strings.Repeat("x", 4000))
		if err != nil {
			t.Fatalf("the router has not avoided the copies that it does not reach: %.200v %.80s", err, body)
		}
	}

	l.check(a.PowerOff())
	l.must("apps")
}

// TestWarningsOfANewServer: its firewall lets the rack in, but not the traffic of processes, and its link has a low
// MTU. The machine is refused until the printed fixes have run. After that, it joins with warnings.
func TestWarningsOfANewServer(t *testing.T) {
	need.Long(t)
	l := newLab(t, 2)
	deb, a, b := l.deb("../..", "v0.3.0", l.bin), l.boxes[0], l.boxes[1]
	a.run("ip link set eth0 mtu 1280")
	b.run(`ip link set eth0 mtu 1280; nft 'table ip t { chain in { type filter hook input priority 0;
		iifname { "lo", "eth0" } accept; ct state established accept; reject; }
		chain through { type filter hook forward priority 0; policy drop; }; }'`)
	l.must(install(deb, a.root())...)
	add := []string{"nodes", "add", b.root(), "--server", "--package", deb}
	out, code := l.slipway(add...)
	if code == 0 {
		t.Fatal("the machine has joined in spite of its firewall")
	}
	l.says(out, "a container cannot query the node's DNS server", "ip saddr 10.192.0.0/10 accept") // of all nodes
	for _, fix := range regexp.MustCompile(`firewall .*; fix: (.*)`).FindAllStringSubmatch(out, -1) {
		b.run(fix[1])
	}
	out = l.must(add...)
	l.says(out, "1280 on eth0, which leads to this peer: processes get an MTU of 1200")
	if n := strings.Count(out, "firewall ip t in"); n != 1 {
		t.Errorf("%d warnings about the firewall", n)
	}
}
