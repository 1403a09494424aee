package dispatch

import (
	"testing"

	"slipway/api"
	"slipway/raftstore/state/statetest"
)

func TestConditionsAreStoredOnce(t *testing.T) {
	s := statetest.New(t)
	s.Must(registration("first"))
	hung := &api.NodeConditions{{Part: api.NodeEngine}}
	cmd, news := conditionsOf(s.View(), "s0", hung)
	if !news {
		t.Fatal("a new fault is not stored")
	}
	s.Must(cmd)
	for name, reported := range map[string]*api.NodeConditions{"the same fault": hung, "not tested yet": nil} {
		if cmd, news := conditionsOf(s.View(), "s0", reported); news {
			t.Errorf("%s: %+v is stored", name, cmd)
		}
	}
}
