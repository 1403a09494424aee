package control_test

import (
	"strings"
	"testing"

	"slipway/api"
	"slipway/api/managed"
	"slipway/api/pb"
	"slipway/api/pools"
	"slipway/raftstore/state"
)

// TestTheAccountAtAWS: it can be removed only when no pool gets its machines there.
func TestTheAccountAtAWS(t *testing.T) {
	r, s := newRacingStore(t)
	refused := func(what string, err error, want string) {
		t.Helper()
		if api.CodeOf(err) != api.CodeConflict || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", what, err, want)
		}
	}
	set := &pb.PutAWSRequest{Account: pb.Marshal(managed.Account{Region: "eu-west-1"})}
	if _, err := s.PutAWS(t.Context(), set); err != nil {
		t.Fatal(err)
	}

	growth := pools.Growth{Max: 3, Provider: pools.AWS, Group: "slipway-front", Idle: pools.IdleDefault}
	r.Must(state.SetGrowth{Pool: "front", Growth: &growth})
	err := s.RemoveAWS(t.Context(), &pb.RemoveAWSRequest{})
	refused("with a pool", err, "pool front gets its machines from the Auto Scaling group slipway-front at AWS; "+
		"choose another provider, or none: slipway rack pools set front --provider none")
	r.Must(state.SetGrowth{Pool: "front"})
	if err := s.RemoveAWS(t.Context(), &pb.RemoveAWSRequest{}); err != nil {
		t.Error(err)
	}
}
