package visitors

import (
	"flag"
	"runtime"
	"strings"
	"testing"

	"slipway/e2e/need"
)

var (
	racks     = flag.Int("racks", min(2*runtime.NumCPU(), 8), "how many racks TestEveryFault runs at once")
	firstSeed = flag.Uint64("seed", 1, "the first seed of the seeded faults")
	seeds     = flag.Uint64("seeds", 60, "the number of seeded faults")
)

// TestCommonFaults cuts the servers off briefly, and then unplugs a machine until its work has moved.
func TestCommonFaults(t *testing.T) {
	need.Rack(t)
	run(t, 1, on(together, serversCut(12), unplugged.untilHealed(lone)))
}

// TestEveryFault runs all cases. They are one test so that they can share racks.
func TestEveryFault(t *testing.T) {
	need.Long(t)
	records := run(t, *racks, everyCase(*firstSeed, *seeds))
	for _, c := range duringUpgrade() {
		name := c.name
		upgrading, ran := records[name]
		if !ran || !c.compared || c.layout != mixed {
			continue
		}
		old, ran := records[strings.Replace(name, string(mixed), string(released), 1)]
		if !ran {
			t.Errorf("%s has nothing to be compared with; use -run 'TestEveryFault/(mixed|released)'", name)
			continue
		}
		if found := noWorseThan(old, upgrading); len(found) > 0 {
			t.Errorf("BROKEN %s is worse than the last release: %q\n%s%s\nthe last release:\n%s",
				name, found, upgrading.chart(), upgrading.timeline(nil), old.chart())
		}
	}
}
