package network

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"slipway/e2e/bench"
)

// TestBenchPaths measures the processor time of the tests between nodes, with one peer and with 1,000. Those exist
// only as routes and never answer, which is the most expensive case: each round also has all suspects, twice.
func TestBenchPaths(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_PROBES")
	hosts := machines(t, 2, DirectNever)
	h, peers := hosts[0], peersOf(hosts)
	for _, one := range hosts {
		one.cfg.Cluster = netip.MustParsePrefix("10.88.0.0/13")
		one.open()
		one.set(peers)
	}
	share := func() (percent float64) {
		const rounds = 20
		h.do(func() error {
			var before, after unix.Timespec
			_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &before)
			for i := range rounds {
				if err := h.testPaths(time.Now().Add(time.Duration(i) * pathsEvery)); err != nil {
					return err
				}
			}
			_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &after)
			percent = 100 * float64(after.Nano()-before.Nano()) / float64(rounds*pathsEvery)
			return nil
		})
		return percent
	}
	few, base := share(), h.cfg.Cluster.Addr().As4()
	for i := range 998 {
		subnet := netip.AddrFrom4([4]byte{base[0], base[1] + 1 + byte(i/250), byte(i % 250), 0})
		peers = append(peers, Peer{fmt.Sprint("far", i), netip.AddrFrom4([4]byte{198, 18, byte(i / 250), byte(1 + i%250)}),
			netip.PrefixFrom(subnet, 24)})
	}
	commands(t, h.ns, "ip route add 198.18.0.0/16 via "+hosts[1].cfg.Underlay.String())
	h.set(peers)
	rows.Add("path_tests_1000_nodes", share(), "% core", "with two nodes", few,
		"time of the thread that tests, with the kernel's part; 998 of the peers never answer")
}
