package dispatch

import (
	"strconv"
	"testing"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

func TestConditionsOfOldAndNewAgents(t *testing.T) {
	hung := &api.NodeConditions{{Part: api.NodeEngine}}
	for name, c := range map[string]struct {
		rack, agent int
		reported    *api.NodeConditions
		stored      int
	}{
		"a new agent":    {14, 14, hung, 2},
		"not tested yet": {14, 14, nil, 0},
		"an older agent": {14, 13, nil, 1},
		"an older rack":  {13, 14, hung, 0},
	} {
		s := statetest.NewWith(t, statetest.Options{PreviousFormat: c.rack < state.FormatV05})
		n := api.Node{ID: "n1", Name: "n1", Capacity: api.Amount{CPU: 1000, Memory: api.GiB},
			Attributes: map[string]string{api.AttributeFormat: strconv.Itoa(c.agent), api.AttributeDNSBlocked: "true"}}
		s.Must(state.RegisterNode{Node: n})
		if cmd, news := conditionsOf(s.View(), "n1", c.reported); news {
			s.Must(cmd)
		}
		stored, _ := s.View().Node("n1")
		if _, again := conditionsOf(s.View(), "n1", c.reported); again || len(stored.Conditions) != c.stored {
			t.Errorf("%s: %+v, news again: %v", name, stored.Conditions, again)
		}
	}
}
