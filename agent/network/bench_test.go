package network

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"slipway/e2e/bench"
)

// TestBench measures how much a TCP stream carries between processes on two nodes, over the bare link between the
// nodes, and between the processes without the rules of the firewall. It writes the results to the file in
// SLIPWAY_BENCH_NET. The measurements alternate, so that a busy machine slows them all.
func TestBench(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_NET")
	const rounds = 7
	for _, mode := range []struct {
		name   string
		direct Direct
	}{{"vxlan", DirectNever}, {"direct", DirectAuto}} {
		hosts, _ := rack(t, 2, mode.direct)
		a, b := hosts[0].process("pone"), hosts[1].process("ptwo")
		bare, over := sink(t, hosts[1].ns), sink(t, b.NetNS)
		var raw, ours, open, tunnel []float64
		for range rounds {
			raw = append(raw, stream(t, hosts[0].ns, fmt.Sprint(hosts[1].cfg.Underlay, ":", bare)))
			ours = append(ours, stream(t, a.NetNS, fmt.Sprint(b.Addr, ":", over)))
			restore := dropRules(t, hosts)
			open = append(open, stream(t, a.NetNS, fmt.Sprint(b.Addr, ":", over)))
			if mode.direct == DirectNever {
				tunnel = append(tunnel, streamThroughTunnel(t, hosts, bare))
			}
			restore()
		}
		note := fmt.Sprintf("one TCP stream between processes of two nodes, %s; both ends on one machine; median of %d, %.1f to %.1f against %.1f to %.1f",
			mode.name, rounds, slices.Min(ours), slices.Max(ours), slices.Min(raw), slices.Max(raw))
		rows.Add("net_over_veth_"+mode.name, bench.Median(ours), "Gbit/s", "raw veth and bridge", bench.Median(raw), note)
		rows.Add("net_over_devices_"+mode.name, bench.Median(ours), "Gbit/s", "the same without a firewall", bench.Median(open),
			"so that only the devices between the processes are left: two more pairs of veth, and a bridge on each node")
		if len(tunnel) > 0 {
			rows.Add("net_floor_vxlan", bench.Median(tunnel), "Gbit/s", "raw veth and bridge", bench.Median(raw),
				"nothing of ours: a VXLAN device on each machine, without containers, bridges or a firewall")
		}
	}
}

// streamThroughTunnel is stream from the first host to a port of the second, through plain VXLAN devices.
func streamThroughTunnel(t *testing.T, hosts []*host, port int) float64 {
	t.Helper()
	for i, h := range hosts {
		commands(t, h.ns, fmt.Sprint("ip link add plain type vxlan id 1 dstport 4790 dev eth0 remote ", hosts[1-i].cfg.Underlay),
			fmt.Sprintf("ip addr add 10.98.0.%d/24 dev plain", 1+i), "ip link set plain up")
		defer commands(t, h.ns, "ip link del plain")
	}
	return stream(t, hosts[0].ns, fmt.Sprint("10.98.0.2:", port))
}

// dropRules removes the rules of the firewall until restore is called.
func dropRules(t *testing.T, hosts []*host) (restore func()) {
	t.Helper()
	dir := t.TempDir()
	for i, h := range hosts {
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprint(i)), []byte(commands(t, h.ns, "nft list ruleset")), 0o600); err != nil {
			t.Fatal(err)
		}
		commands(t, h.ns, "nft flush ruleset")
	}
	return func() {
		for i, h := range hosts {
			commands(t, h.ns, "nft -f "+filepath.Join(dir, fmt.Sprint(i)))
		}
	}
}

// sink listens on a free port in a namespace. It reads each connection to its end, and then answers with one byte.
func sink(t *testing.T, ns string) (port int) {
	t.Helper()
	err := inNamespace(t, ns, func() error {
		l, err := net.Listen("tcp4", ":0")
		if err != nil {
			return err
		}
		t.Cleanup(func() { l.Close() })
		port = l.Addr().(*net.TCPAddr).Port
		go func() {
			for c, err := l.Accept(); err == nil; c, err = l.Accept() {
				buffer := make([]byte, 1<<18)
				for _, err := c.Read(buffer); err == nil; _, err = c.Read(buffer) {
				}
				c.Write([]byte("."))
				c.Close()
			}
		}()
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return port
}

// stream sends for a second, waits until everything has arrived, and returns the rate in Gbit/s.
func stream(t *testing.T, ns, addr string) float64 {
	t.Helper()
	var c net.Conn
	if err := inNamespace(t, ns, func() (err error) { c, err = net.Dial("tcp4", addr); return err }); err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	buffer, sent, began := make([]byte, 1<<18), 0, time.Now()
	for time.Since(began) < time.Second {
		k, err := c.Write(buffer)
		if err != nil {
			t.Fatal(err)
		}
		sent += k
	}
	if err := c.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadAll(c); err != nil {
		t.Fatal(err)
	}
	return float64(sent) * 8 / time.Since(began).Seconds() / 1e9
}
