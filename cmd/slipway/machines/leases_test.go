package machines

import (
	"strings"
	"testing"

	"slipway/api"
)

func TestARestartNamesWhatMayStop(t *testing.T) {
	leased := []string{"singleton shop/clock", "timer shop/bill"}
	for name, c := range map[string]struct {
		servers int
		leased  []string
		want    string
	}{
		"the only server":     {1, leased, "10 minutes, these will stop: singleton shop/clock, timer shop/bill."},
		"nothing has a lease": {1, nil, ""},
		"one of two servers":  {2, leased, "a minute, these will stop: singleton shop/clock"},
		"one of three":        {3, leased, ""},
	} {
		all := fleet{{node: &api.Node{ID: "n1"}}}
		for range c.servers {
			all = append(all, member{server: &api.Server{Voter: true, Status: "alive"}})
		}
		if all.losesLeader(func(m member) bool { return m.server == nil }) {
			t.Errorf("%s: a node takes the leader with it", name)
		}
		got := ""
		if all.losesLeader(func(member) bool { return true }) {
			got = leaseWarning(all, []api.Risk{{Leased: c.leased}, {Leased: c.leased}})
		}
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
