package network

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"slipway/e2e/need"
)

func TestBrokenPathsAreFound(t *testing.T) {
	need.Time(t)
	t.Parallel()
	for _, c := range []struct {
		direct     Direct
		drop, want string
	}{
		{DirectNever, "udp dport 4789", "&{[{n2 4789 0}]}"},
		{DirectNever, "meta length > 1400", "&{[{n2 4789 1500}]}"},
		{DirectAlways, "meta length > 1400", "&{[{n2 0 1450}]}"},
		{DirectAlways, "ip saddr 10.88.0.0/16", "&{[{n2 0 0}]}"},
	} {
		t.Run(fmt.Sprint(c.direct, " ", c.drop), func(t *testing.T) {
			t.Parallel()
			hosts, _ := rack(t, 3, c.direct)
			for _, h := range hosts {
				commands(t, h.ns, "sysctl -q -w net.ipv4.icmp_ratelimit=0") // the rounds follow each other at once
			}
			now := time.Now()
			after := func(d time.Duration, want string) {
				t.Helper()
				now = now.Add(d)
				hosts[0].do(func() error { return hosts[0].testPaths(now) })
				if got := fmt.Sprint(hosts[0].Paths()); got != want {
					t.Fatalf("the report is %s, want %s", got, want)
				}
			}
			commands(t, hosts[1].ns, "nft add table ip t",
				"nft add chain ip t in { type filter hook prerouting priority -500 ; }", "nft add rule ip t in "+c.drop+" drop")
			after(0, "<nil>")
			after(brokenAfter, c.want)
			commands(t, hosts[1].ns, "nft delete table ip t")
			after(pathsEvery, "&{[]}")
		})
	}
}

func TestBrokenPathsAreFoundWithEncryption(t *testing.T) {
	need.Time(t)
	t.Parallel()
	for drop, want := range map[string]string{
		"udp dport 7425": "&{[{n2 7425 0}]}", "iifname eth0 meta length > 1400": "&{[{n2 7425 1480}]}",
	} {
		t.Run(drop, func(t *testing.T) {
			t.Parallel()
			m := newMesh(t, machines(t, 2, DirectAuto))
			one, two := m.hosts[0], m.hosts[1]
			m.enter(on)
			now := time.Now()
			report := func() string {
				now = now.Add(pathsEvery)
				one.do(func() error { return one.testPaths(now) })
				return fmt.Sprint(one.Paths())
			}
			commands(t, two.ns, "sysctl -q -w net.ipv4.icmp_ratelimit=0") // the rounds follow each other at once
			eventually(t, "a sound path", report, "&{[]}")
			commands(t, two.ns, "nft add table ip t", "nft add chain ip t in { type filter hook prerouting priority -500 ; }",
				"nft add rule ip t in "+drop+" drop")
			eventually(t, "the broken path", report, want)
			commands(t, two.ns, "nft delete table ip t")
			eventually(t, "the repaired path", report, "&{[]}")
		})
	}
}

func TestARoundIsSmallInALargeRack(t *testing.T) {
	peers := make([]Peer, 1000)
	for i := range peers {
		peers[i] = Peer{Node: fmt.Sprint("n", i), Addr: netip.AddrFrom4([4]byte{10, 0, byte(i / 256), byte(i)})}
	}
	for _, answer := range []bool{true, false} {
		var w pathWatch
		tested, now := map[string]bool{}, time.Now()
		for range len(peers) / pathsPerRound {
			var results []pathResult
			for _, p := range w.next(peers, 700) {
				tested[p.Node] = true
				results = append(results, pathResult{Peer: p, full: answer})
			}
			if len(results) > pathsPerRound+suspectsMax {
				t.Fatalf("a round tests %d peers", len(results))
			}
			now = now.Add(pathsEvery)
			w.take(results, now)
		}
		if len(tested) != len(peers) || (len(w.report.Broken) == 0) != answer {
			t.Errorf("with answers %t, %d peers were tested, and the report is %v", answer, len(tested), w.report)
		}
	}
}
