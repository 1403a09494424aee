package firewall

import (
	"flag"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"testing"
	"time"

	"slipway/agent/network"
	"slipway/api"
	"slipway/e2e/bench"
	"slipway/internal/isolation"
)

var benchRounds = flag.Int("rounds", 15, "how many streams TestBench sends with the rules, and without")

// TestBench measures a closed rack of 10,000 processes in 1,000 apps, each of which allows two others: what the rules
// cost a TCP stream to a closed service, and how long a change takes. The measurements alternate.
func TestBench(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_FIREWALL")
	const apps, processes, changes = 1000, 10_000, 100
	rounds := *benchRounds
	r := newRack(t, network.DirectNever)
	from, to := r.start(0, "shop/web"), r.start(1, "bank/api")
	policy := allow("bank", "shop")
	policy.Closed = true
	app := func(i int) api.AppName { return api.AppName(fmt.Sprint("app", i%apps)) }
	add := func(i int) {
		name := string(app(i)) + "/api"
		r.addresses[name] = append(r.addresses[name], netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 88, byte(3 + i/250), byte(2 + i%250)}), 0))
	}
	for i := range processes {
		add(i)
		policy.Apps[app(i)] = isolation.App{Allow: map[api.ServiceName][]api.AppName{"api": {app(i + 1), app(i + 2)}}}
	}
	sink(t, to)
	var with, without, each, whole, workWith, workWithout []float64
	for range rounds {
		for _, n := range r.nodes {
			n.do(func() error { n.Close(); return Remove(t.Context(), n.net.Bridge()) })
		}
		rate, work := stream(t, from, to)
		without, workWithout = append(without, rate), append(workWithout, work)
		whole = append(whole, r.timeTell(policy))
		r.tell(policy)
		rate, work = stream(t, from, to)
		with, workWith = append(with, rate), append(workWith, work)
	}
	before := cpu()
	for i := range changes {
		add(processes + i)
		each = append(each, r.timeTell(policy))
	}
	work := (cpu() - before) / changes
	rows.Add("isolation_cpu", bench.Median(workWith), "ms/Gbit", "the same without these rules", bench.Median(workWithout),
		"processor time of both ends of the stream below")
	rows.Add("isolation_throughput", bench.Median(with), "Gbit/s", "the same without these rules", bench.Median(without),
		fmt.Sprintf("one TCP stream over VXLAN to a closed service, among 10,000 processes; median of %d, %.1f to %.1f against %.1f to %.1f; the goal is 0.95",
			rounds, slices.Min(with), slices.Max(with), slices.Min(without), slices.Max(without)))
	rows.Add("isolation_change", bench.Median(each), "ms", "writing the whole table", bench.Median(whole),
		fmt.Sprintf("one more process among 10,000, until it is in the kernel and on disk; median of %d, at most %.1f, %.1f of processor time; the goal is 20",
			changes, slices.Max(each), work))
}

// timeTell returns how many milliseconds the first node takes for a policy and the addresses.
func (r *rack) timeTell(p isolation.Policy) float64 {
	began := time.Now()
	r.tell(p, r.nodes[0])
	return time.Since(began).Seconds() * 1000
}

// sink makes a process read each connection to its port 81 to the end.
func sink(t *testing.T, p *process) {
	var l net.Listener
	if err := within(p.NetNS, func() (err error) { l, err = net.Listen("tcp4", ":81"); return err }); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		buffer := make([]byte, 1<<18)
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			for _, err := c.Read(buffer); err == nil; _, err = c.Read(buffer) {
			}
			c.Close()
		}
	}()
}

// stream sends for a second, waits until everything has arrived, and returns the rate in Gbit/s and the
// processor time for each Gbit.
func stream(t *testing.T, from, to *process) (rate, work float64) {
	before := cpu()
	c, err := dial(from.NetNS, "tcp4", to.Addr.String()+":81", answerWait)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	buffer, sent, began := make([]byte, 1<<18), 0, time.Now()
	for ; err == nil && time.Since(began) < time.Second; sent += len(buffer) {
		_, err = c.Write(buffer)
	}
	if err == nil {
		c.(*net.TCPConn).CloseWrite()
		_, err = io.ReadAll(c)
	}
	if err != nil {
		t.Fatal(err)
	}
	gbit := float64(sent) * 8 / 1e9
	return gbit / time.Since(began).Seconds(), (cpu() - before) / gbit
}

// cpu returns the processor time of this program, in milliseconds.
func cpu() float64 {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // fails only for wrong arguments
	return float64(u.Utime.Nano()+u.Stime.Nano()) / 1e6
}
