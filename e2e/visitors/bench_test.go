package visitors

import (
	"slices"
	"testing"
	"time"

	"slipway/e2e/bench"
)

// TestBench measures how the rack reacts to faults. The failover of Postgres is measured in e2e/failover.
func TestBench(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_VISITORS")
	cases := on(separate, serversCut(30), faultCase{name: "power-loss", fault: powerLossUnderProbes},
		engineHung.untilNamed(web), diskAborted.untilNamed(web))
	records := run(t, 1, slices.Clone(cases))
	if len(records) < len(cases) {
		t.Fatal("the rows need all cases")
	}
	cut := records[cases[0].name]
	rows.Add("cut_failed", float64(len(where(cut.visits, visit.failed))), "requests", "no reaction",
		float64(len(where(cut.control, visit.failed))), "failed requests if all nodes lose the servers for 30 s")
	rows.Add("cut_lost", float64(len(cut.lost())), "copies", "limit", 0, "containers that end because of that cut")
	rows.Add("rerouted_s", rerouted(records[cases[1].name]).Seconds(), "s", "limit", 5,
		"power loss of a node until the last request at another router that fails or takes over half a second")
	hung, _ := records[cases[2].name].named() // otherwise the case has failed
	rows.Add("engine_named_s", hung.Seconds(), "s", "limit", 60, "hung containerd until the status names the node")
	readOnly, _ := records[cases[3].name].named() // as above
	rows.Add("disk_named_s", readOnly.Seconds(), "s", "limit", 60, "read-only disk until the status names the node")
}

func powerLossUnderProbes(s *scene) {
	victim := s.nodeOf(web)
	for _, m := range except(s.nodes(), victim) {
		s.knock(m, 50*time.Millisecond, pages)
	}
	s.wait(time.Second) // the routers open connections to all copies
	s.seen.began = time.Now()
	s.powerOff(victim)
	s.wait(2 * calm)
}

// rerouted returns how long after the start of a fault the last direct request was sent that suffered from it.
func rerouted(r record) (after time.Duration) {
	for _, v := range r.direct {
		if v.sent.Before(r.repaired) && (v.failed() || v.done.Sub(v.sent) > 500*time.Millisecond) {
			after = max(after, v.sent.Sub(r.began))
		}
	}
	return after
}
