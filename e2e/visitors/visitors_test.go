package visitors

import (
	"flag"
	"runtime"
	"slices"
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
	need.Long(t)
	run(t, 1, on(together, serversCut(12), unplugged.untilHealed(lone)))
}

// TestASampleOfFaults has one case for each kind of fault that a rack is likely to meet. It is part of the release check.
func TestASampleOfFaults(t *testing.T) {
	need.Long(t)
	run(t, 2, slices.Concat(
		on(together,
			poweredOff.untilHealed(database),
			isolated.lasting(30, lone),
			serverDead.lasting(20, leader).expecting(unnoticed),
			faultCase{name: "peers-cut-heals", fault: peersCutHeals},
			drained(lone).duringDeployment(),
			faultCase{name: "blackout", fault: blackout, terms: terms{noLeader: true, noSpare: true}}),
		on(separate,
			crashing(web, web),
			crashing(engine, database).expecting(unnoticed),
			serversCut(30).duringDeployment(),
			diskFull.untilNamed(files),
			volumeCutOff(peersCut, 60),
			faultCase{name: "singleton-cut-off", fault: takeover(singleton)})))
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
