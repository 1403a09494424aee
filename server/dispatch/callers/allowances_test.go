package callers

import (
	"fmt"
	"maps"
	"testing"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

func TestTheClosingAwaitsOnlyNodesThatMayKnowCalls(t *testing.T) {
	r := statetest.New(t)
	level := fmt.Sprint(api.OldestLevel + 1)
	for id, attributes := range map[api.NodeID]map[string]string{
		"answers": {api.AttributeLevel: level},
		"silent":  {api.AttributeLevel: level},
		"old":     {api.AttributeLevel: fmt.Sprint(api.OldestLevel)},
		"unable":  {api.AttributeLevel: level, api.AttributeNoIsolation: "its kernel lacks the module br_netfilter"},
	} {
		r.Must(state.RegisterNode{Node: api.Node{ID: id, Name: string(id), Version: "0.6.0", Attributes: attributes,
			Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}})
	}
	silent := map[api.NodeID]string{"silent": "no answer", "unable": "no firewall"}
	want := map[api.NodeID]string{"silent": "no answer", "old": "it still runs slipway 0.6.0"}
	if got := Awaited(r.View().AtStage(state.ClosingCollects), silent); !maps.Equal(got, want) {
		t.Errorf("the rack waits for %v, want %v", got, want)
	}
	if got := Awaited(r.View().AtStage(state.ClosingSettles), silent); len(got) > 0 {
		t.Errorf("a closed rack waits for %v", got)
	}
}
