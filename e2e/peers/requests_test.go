package peers

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"slipway/e2e/bench"
	"slipway/e2e/programs"
)

var (
	requestRounds  = flag.Int("request-rounds", 3, "how often each proxy gets each kind of load")
	requestSeconds = flag.Int("request-seconds", 3, "how long each of these loads lasts")
	requestBefore  = flag.String("request-before", "", "another slipwayd, whose router is measured as a peer")
)

// requestFigures has the results of one proxy under one kind of load, by round.
type requestFigures struct {
	rate, cpu, p99   []float64
	requests, errors int
}

// load loads a proxy once, and returns its CPU time too.
type load func(*Proxy) (bench.Load, time.Duration)

// startProxies starts the router first, and then its peers.
func startProxies(t *testing.T) (*Site, []*Proxy) {
	slipwayd := programs.Need(t) + "/slipwayd"
	site := NewMachine(t).StartSite()
	all := []*Proxy{site.StartRouter(slipwayd), site.StartTraefik(), site.StartCaddy(), site.StartNginx(), site.StartHAProxy()}
	if *requestBefore != "" {
		before := site.StartRouter(*requestBefore)
		before.Name, before.Version = "before", *requestBefore
		all = append(all, before)
	}
	for _, p := range all {
		p.Load("http", 1) // fills the pools of connections and the heaps
	}
	return site, all
}

// TestRequests compares the router with other proxies over HTTP/1.1.
func TestRequests(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_PEERS_REQUESTS")
	_, all := startProxies(t)
	for _, scheme := range []string{"http", "https"} {
		compareProxies(t, rows, all, scheme, "wrk, 64 open connections, responses of 1 KB",
			func(p *Proxy) (bench.Load, time.Duration) { return p.Load(scheme, *requestSeconds) })
	}
}

// TestHTTP2 compares the router with other proxies over HTTP/2, and with Go's server answering by itself.
func TestHTTP2(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_PEERS_HTTP2")
	site, all := startProxies(t)
	all = append(all, site.StartFloor())
	for _, w := range Workloads {
		compareProxies(t, rows, all, "h2_"+w.Name, "h2load, "+w.Says,
			func(p *Proxy) (bench.Load, time.Duration) { return p.LoadHTTP2(w, *requestSeconds) })
	}
}

// compareProxies adds the rows for one kind of load. The proxies take turns, and another one begins each round.
func compareProxies(t *testing.T, rows *bench.Report, all []*Proxy, name, note string, run load) {
	figures := make([]requestFigures, len(all))
	for round := range *requestRounds {
		for turn := range all {
			i := (round + turn) % len(all)
			figures[i].add(run(all[i]))
		}
	}
	for i, p := range all {
		if f := figures[i]; f.errors > f.requests/1000 {
			t.Errorf("%s, %s: %d errors in %d requests, so its figures mean nothing", p.Name, name, f.errors, f.requests)
		}
		if i > 0 {
			figures[0].compare(rows, name, note, p, figures[i])
		}
	}
}

func (f *requestFigures) add(load bench.Load, cpu time.Duration) {
	f.rate = append(f.rate, load.Rate)
	f.cpu = append(f.cpu, cpu.Seconds()*1e6/float64(load.Requests))
	f.p99 = append(f.p99, load.P99.Seconds()*1e3)
	f.requests += load.Requests
	f.errors += load.Errors
}

// compare adds the rows that set the router's figures against those of a peer.
func (f *requestFigures) compare(rows *bench.Report, name, how string, peer *Proxy, theirs requestFigures) {
	add := func(figure, unit string, ours, theirs []float64, note string) {
		rows.Add(fmt.Sprintf("%s_%s_over_%s", name, figure, peer.Name), bench.Median(ours), unit,
			peer.Name+" "+peer.Version, bench.Median(theirs), fmt.Sprintf("%.1f to %.1f against %.1f to %.1f; %s",
				slices.Min(ours), slices.Max(ours), slices.Min(theirs), slices.Max(theirs), note))
	}
	add("rate", "req/s", f.rate, theirs.rate, fmt.Sprintf("more is better; %d errors in %d requests against %d in %d",
		f.errors, f.requests, theirs.errors, theirs.requests))
	add("cpu", "us/req", f.cpu, theirs.cpu, fmt.Sprintf("median of %d x %d s in turns, each proxy alone on a core",
		*requestRounds, *requestSeconds))
	add("p99", "ms", f.p99, theirs.p99, how)
}
