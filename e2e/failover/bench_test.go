package failover

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/bench"
)

const (
	benchLosses   = 5
	benchSwitches = 3
	benchStalls   = 4
	// pgbenchRun are the arguments of one of pgbenchRuns.
	pgbenchRun  = "-n -c 4 -T 5"
	pgbenchRuns = 5
)

// TestBench measures failovers beside Patroni.
func TestBench(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_FAILOVER")
	r := start(t, 3, 3, "mem: 256, durable: true")
	var losses, switches []float64
	for range benchLosses {
		primary, began := r.node(r.whole(3).Current.NodeName), time.Now()
		r.writes()
		r.check(primary.PowerOff())
		r.writes(r.others(primary)...)
		r.writes(r.others(primary)...) // the first may have been on its way
		losses = append(losses, pause(r.acks(), began).Seconds())
		r.check(primary.PowerOn())
		r.Launch()
	}
	for range benchSwitches {
		before, began := r.whole(3), time.Now()
		r.restart(before)
		r.writes()
		switches = append(switches, pause(r.intact(), began).Seconds())
	}

	rows.Add("failover_s", slices.Max(losses), "s", "Patroni", newPeers(t).patroni(r.source).Seconds(), fmt.Sprintf(
		"power loss of the primary's node until the next acknowledged commit; the slowest of %d, median %.1f s, with WireGuard; Patroni once, with its defaults",
		benchLosses, bench.Median(losses)))
	rows.Add("switch_s", slices.Max(switches), "s", "limit", 2,
		fmt.Sprintf("longest pause of writers in a restart; the slowest of %d", benchSwitches))
}

// TestBenchCommits measures commits beside the same copies set up by hand.
func TestBenchCommits(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_COMMITS")
	r := start(t, 3, 3, "mem: 256, durable: true")
	r.Must("rack", "encrypt", "off") // like the copies by hand
	writer := r.writerOn(r.whole(3).Standbys[0].NodeName)
	inRack := func(args string) string {
		return r.Must("exec", writer, "-a", app, "--", "sh", "-c", "pgbench "+args+` "$DATABASE_URL"`)
	}
	byHand := newPeers(t).byHand()
	inRack("-q -i -s 4")
	byHand("-q -i -s 4")
	var ours, theirs []float64
	for range pgbenchRuns {
		ours, theirs = append(ours, tps(t, inRack(pgbenchRun))), append(theirs, tps(t, byHand(pgbenchRun)))
	}
	rows.Add("durable_tps", bench.Median(ours), "1/s", "the same copies by hand", bench.Median(theirs),
		"pgbench "+pgbenchRun+" from another host; both archive the WAL, and neither encrypts")
}

// writerOn returns the process of the writer on a node.
func (r *rack) writerOn(node string) string {
	list, err := r.Processes(r.T.Context(), client.ProcessFilter{App: app, Service: "writer"})
	r.check(err)
	at := slices.IndexFunc(list, func(p api.ProcessInfo) bool { return p.Node == node })
	if at < 0 {
		r.T.Fatalf("%s has no writer: %+v", node, list)
	}
	return string(list[at].ID)
}

func tps(t *testing.T, out string) float64 {
	t.Helper()
	found := regexp.MustCompile(`tps = ([0-9.]+)`).FindStringSubmatch(out)
	if found == nil {
		t.Fatalf("pgbench has no result:\n%s", out)
	}
	n, _ := strconv.ParseFloat(found[1], 64) // it has only digits
	return n
}

// TestBenchSick measures the failover of a primary that still runs, and what looking for that costs.
func TestBenchSick(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_SICK")
	r := startOnDisks(t, "15", 3, "mem: 256, durable: true")
	var stalls, hangs []float64
	for i := range benchStalls {
		s := r.scene(i)
		s.rested()
		r.writes()
		began := time.Now()
		if i%2 == 0 {
			s.freezeDisk()
			stalls = append(stalls, firstAfterFailover(r.intact(), began).Seconds())
		} else {
			s.stopPostmaster()
			hangs = append(hangs, firstAfterFailover(r.intact(), began).Seconds())
		}
	}
	r.whole(3)
	r.write("slipway.yml", strings.Split(r.manifest("mem: 256, durable: true"), "services:")[0])
	r.Must("deploy", r.source, "-a", app)
	size := func() api.Bytes {
		a, err := r.Archive(t.Context(), app, "database")
		r.check(err)
		return a.Size
	}
	r.query("CHECKPOINT")
	time.Sleep(20 * time.Second) // the last WAL of the writers is archived
	before, since := size(), time.Now()
	patroni := newPeers(t).stalledPatroni(r.source) // meanwhile the database is idle
	idleFor := time.Since(since)
	idle := float64(size()-before) / float64(api.KiB) / idleFor.Hours()

	rows.Add("stalled_s", slices.Max(stalls), "s", "Patroni", patroni.Seconds(), fmt.Sprintf(
		"frozen disk of the primary until the next commit; the slowest of %d; Patroni once, with its defaults, given up after %s",
		len(stalls), patroniMax))
	rows.Add("hung_s", slices.Max(hangs), "s", "limit", 20,
		fmt.Sprintf("stopped postmaster until the first commit of its successor; the slowest of %d", len(hangs)))
	rows.Add("idle_archive", idle, "KiB/h", "limit", 1024, fmt.Sprintf("growth of the archive of an idle durable database in %s",
		idleFor.Round(time.Second)))
}

// firstAfterFailover returns how long after a time the newest timeline had its first commit.
func firstAfterFailover(acks []ack, since time.Time) time.Duration {
	newest := slices.MaxFunc(acks, func(a, b ack) int { return a.timeline - b.timeline }).timeline
	return acks[slices.IndexFunc(acks, func(a ack) bool { return a.timeline == newest })].came.Sub(since)
}
