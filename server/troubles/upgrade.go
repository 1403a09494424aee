package troubles

import (
	"fmt"
	"maps"
	"slices"

	"slipway/api"
)

// upgrade finds an upgrade that is not finished: machines have different versions, or the format is still the old one.
func (s *search) upgrade() {
	if len(s.Servers) == 0 {
		return
	}
	machines, reads := map[string][]string{}, s.Servers[0].Formats.Upto()
	for _, one := range s.Servers {
		if one.Version == "" {
			return // it is joining, and has not told its version yet
		}
		machines[one.Version] = append(machines[one.Version], "server "+one.Called())
		reads = min(reads, one.Formats.Upto())
	}
	for n := range s.v.Nodes() {
		if n.Version != "" && !isAway(n) {
			machines[n.Version] = append(machines[n.Version], nodeName(n))
		}
	}
	t := api.Trouble{
		Kind: api.TroubleUpgrade, Object: "rack", State: "unfinished", Summary: "an upgrade is not finished",
		Next: []string{command("", "rack", "upgrade")},
	}
	switch {
	case len(machines) > 1:
		for _, version := range slices.Sorted(maps.Keys(machines)) {
			t.Evidence = append(t.Evidence, fmt.Sprintf("version %s: %s", version, some(machines[version])))
		}
	case reads > s.v.Format():
		t.Evidence = []string{fmt.Sprintf("the rack still uses data format %d, and all servers support format %d",
			s.v.Format(), reads)}
		t.Advice = "Once you are sure that you will not roll back to the old version, run: " +
			command("", "rack", "upgrade", "--finish")
	default:
		return
	}
	if !s.v.AtFloor() {
		t.Advice = "Until you have upgraded every server, the rack accepts no changes and replaces no processes."
	}
	s.add(t)
}
