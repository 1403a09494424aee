package fleet

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/bench"
)

// benchLimit bounds each measurement.
const benchLimit = 4 * time.Minute

// TestBenchMillion measures a million processes from their promotion until all is durable, beside the same messages
// alone. The rows go to the file in SLIPWAY_BENCH_MILLION.
func TestBenchMillion(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_MILLION")
	million := Load{Name: "app", Apps: 100, Services: 10, Copies: 1000, CPU: 50, Memory: 64 * api.MiB}
	var messages time.Duration
	var m measured
	t.Run("messages", func(t *testing.T) { messages = messagesAlone(t, 5000, 200) })
	t.Run("rack", func(t *testing.T) {
		r := start(t, benchLimit)
		m = r.deploy(r.fleet(Config{Nodes: 5000, Capacity: roomy}), million)
	})
	rows.Add("million_s", m.Durable.Seconds(), "s", "limit", 30, fmt.Sprintf(
		"1,000 services x 1,000 copies on 5,000 simulated agents over mutual TLS, 3 servers on one disk: promoted in %.1f s, every agent has its processes at %.1f s, every report durable at %.1f s, every receipt at %.1f s; the servers had a processor for %.1f s",
		m.Submit.Seconds(), m.Delivered.Seconds(), m.Durable.Seconds(), m.Settled.Seconds(), m.Busy.Seconds()))
	rows.Add("million_over_messages", m.Durable.Seconds(), "s", "the same messages alone", messages.Seconds(),
		"the same agents with one program that sends each 200 assignments and stores the reports in three files: no scheduler, no state, no replication")
	rows.Add("million_rss_mb", float64(m.Peak)/(1<<20), "MB", "limit", 4096, "the most that the largest of the three servers of the row above had")
}

// TestBenchNodes10k measures the loss of nodes among ten thousand, while another program wants a processor. The rows
// go to the file in SLIPWAY_BENCH_NODES10K.
func TestBenchNodes10k(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_NODES10K")
	r := start(t, benchLimit)
	w, had := newWitness(""), neighbour(t)
	f := r.fleet(Config{Nodes: 10_000, Capacity: roomy, Addresses: true, Assigned: w.assigned, Names: w.names})
	r.addLoss(rows, "node_loss_s_p99", f, w, had)
}

// neighbour starts a program that never rests. had tells how much of a processor it has got, because it competes with
// the others.
func neighbour(t *testing.T) (had func() string) {
	t.Helper()
	pid, began := neighbours(t, 1)[0], time.Now()
	return func() string {
		return fmt.Sprintf("beside a program that never rests, and had %.0f %% of a processor",
			100*processorTime(pid).Seconds()/time.Since(began).Seconds())
	}
}

// addLoss measures the loss of nodes of a fleet. machine tells afterwards what else it did.
func (r *rack) addLoss(rows *bench.Report, name string, f *Fleet, w *witness, machine func() string) {
	r.T.Helper()
	n := f.Alive()
	took := r.nodeLoss(f, w, n)
	rows.Add(name, p99(took).Seconds(), "s", "the leader's own wait", 5+float64(n)/1000, fmt.Sprintf(
		"power of a node gone, to each of its processes assigned elsewhere; %d of %d nodes, %d processes; median %.2f s, longest %.2f s; %s",
		lost, n, len(took), bench.Median(took).Seconds(), slices.Max(took).Seconds(), machine()))
}

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// p99 is what one of a hundred takes longer than.
func p99(took []time.Duration) time.Duration {
	took = slices.Sorted(slices.Values(took))
	return took[(len(took)*99+99)/100-1]
}
