package peers

import (
	"flag"
	"fmt"
	"slices"
	"testing"

	"slipway/e2e/bench"
	"slipway/e2e/programs"
)

var (
	requestRounds  = flag.Int("request-rounds", 3, "how often TestRequests loads each proxy with each scheme")
	requestSeconds = flag.Int("request-seconds", 3, "how long each of these loads lasts")
	requestBefore  = flag.String("request-before", "", "another slipwayd, whose router TestRequests measures as a peer")
)

// requestFigures has the results of one proxy with one scheme, by round.
type requestFigures struct {
	rate, cpu, p99   []float64
	requests, errors int
}

// TestRequests compares the router with other proxies. They take turns, and another one begins each round.
func TestRequests(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_PEERS_REQUESTS")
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
	for _, scheme := range []string{"http", "https"} {
		figures := make([]requestFigures, len(all))
		for round := range *requestRounds {
			for turn := range all {
				i := (round + turn) % len(all)
				figures[i].measure(all[i], scheme)
			}
		}
		for i, p := range all {
			if f := figures[i]; f.errors > f.requests/1000 {
				t.Errorf("%s, %s: %d errors in %d requests, so its figures mean nothing", p.Name, scheme, f.errors, f.requests)
			}
			if i > 0 {
				figures[0].compare(rows, scheme, p, figures[i])
			}
		}
	}
}

func (f *requestFigures) measure(p *Proxy, scheme string) {
	load, cpu := p.Load(scheme, *requestSeconds)
	f.rate = append(f.rate, load.Rate)
	f.cpu = append(f.cpu, cpu.Seconds()*1e6/float64(load.Requests))
	f.p99 = append(f.p99, load.P99.Seconds()*1e3)
	f.requests += load.Requests
	f.errors += load.Errors
}

// compare adds the rows that set the router's figures against those of a peer.
func (f *requestFigures) compare(rows *bench.Report, scheme string, peer *Proxy, theirs requestFigures) {
	add := func(figure, unit string, ours, theirs []float64, note string) {
		rows.Add(fmt.Sprintf("%s_%s_over_%s", scheme, figure, peer.Name), bench.Median(ours), unit,
			peer.Name+" "+peer.Version, bench.Median(theirs), fmt.Sprintf("%.1f to %.1f against %.1f to %.1f; %s",
				slices.Min(ours), slices.Max(ours), slices.Min(theirs), slices.Max(theirs), note))
	}
	add("rate", "req/s", f.rate, theirs.rate, fmt.Sprintf("more is better; %d errors in %d requests against %d in %d",
		f.errors, f.requests, theirs.errors, theirs.requests))
	add("cpu", "us/req", f.cpu, theirs.cpu, fmt.Sprintf("median of %d x %d s in turns, each proxy alone on a core",
		*requestRounds, *requestSeconds))
	add("p99", "ms", f.p99, theirs.p99, "wrk, 64 open connections, responses of 1 KB")
}
