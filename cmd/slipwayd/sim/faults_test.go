package sim

import (
	"flag"
	"fmt"
	"testing"

	"slipway/e2e/need"
)

var (
	seed  = flag.Uint64("seed", 0, "run this one seed instead of the usual ones")
	tries = flag.Uint64("tries", 1, "with -seed: run so many, from that one on, until one breaks something")
)

// regressions are more seeds to run, which once broke something.
var regressions = []uint64{24, 50, 51, 211, 267}

// shapes are the racks that are simulated.
var shapes = []struct{ servers, nodes int }{{1, 4}, {3, 4}, {5, 6}, {3, 12}}

// TestFaults simulates many racks with every kind of fault. At the end of each hour the faults stop, and every rack
// must converge.
func TestFaults(t *testing.T) {
	need.Time(t)
	if *seed != 0 {
		for s := *seed; s < *seed+*tries && t.Run(fmt.Sprint("seed ", s), func(t *testing.T) { runSeed(t, s) }); s++ {
		}
		return
	}
	var seeds []uint64
	for s := uint64(1); s <= need.Size[uint64](18, 1000)/each; s++ {
		seeds = append(seeds, s)
	}
	for _, s := range append(seeds, regressions...) {
		t.Run(fmt.Sprint("seed ", s), func(t *testing.T) {
			t.Parallel()
			runSeed(t, s)
		})
	}
}

// TestAFewSeeds is a quick sample of TestFaults, with other seeds: a rack with one server, and one with three.
func TestAFewSeeds(t *testing.T) {
	for _, s := range []uint64{1000, 1001} {
		t.Run(fmt.Sprint("seed ", s), func(t *testing.T) {
			t.Parallel()
			runSeed(t, s)
		})
	}
}

// each is how many hours of a seed are simulated.
const each = 3

// runSeed simulates a rack with this seed.
func runSeed(t *testing.T, seed uint64) {
	shape := shapes[seed%uint64(len(shapes))]
	r := Run(Config{Seed: seed, Servers: shape.servers, Nodes: shape.nodes, Hours: each, Faults: Faults})
	if len(r.Broken) > 0 {
		t.Fatalf("%s\n%s", r.Text(), r.Trace)
	}
}

func TestSameSeedSameHistory(t *testing.T) {
	need.Time(t)
	history := func(seed uint64) string {
		r := Run(Config{Seed: seed, Servers: 3, Nodes: 5, Hours: 1, Faults: Faults, Trace: true})
		return r.Text() + r.Trace
	}
	for seed := uint64(42); seed < 42+need.Size[uint64](4, 12); seed++ { // a random difference may not show with every seed
		if a, b := history(seed), history(seed); a != b {
			t.Fatalf("two runs of seed %d differ", seed)
		}
	}
}
