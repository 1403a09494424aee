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

// TestTheAccountAtAWS: it can be set when the upgrade to its format is finished, and removed when no pool gets its
// machines there.
func TestTheAccountAtAWS(t *testing.T) {
	r, s := newRacingStore(t)
	refused := func(what string, err error, want string) {
		t.Helper()
		if api.CodeOf(err) != api.CodeConflict || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", what, err, want)
		}
	}
	set := &pb.PutAWSRequest{Account: pb.Marshal(managed.Account{Region: "eu-west-1"})}
	r.apply(state.RaiseFormat{To: state.FormatManaged - 1})
	_, err := s.PutAWS(t.Context(), set)
	refused("before the upgrade", err,
		"the rack has format 7, and an account at AWS needs format 8; finish the upgrade first: slipway rack upgrade")
	if _, ok := r.View().Cloud(); ok {
		t.Error("the rack has an account that older servers cannot read")
	}
	r.apply(state.RaiseFormat{To: state.FormatNewest})
	if _, err := s.PutAWS(t.Context(), set); err != nil {
		t.Fatal(err)
	}

	growth := pools.Growth{Max: 3, Provider: pools.AWS, Group: "slipway-front", Idle: pools.IdleDefault}
	r.apply(state.SetGrowth{Pool: "front", Growth: &growth})
	err = s.RemoveAWS(t.Context(), &pb.RemoveAWSRequest{})
	refused("with a pool", err, "pool front gets its machines from the Auto Scaling group slipway-front at AWS; "+
		"choose another provider, or none: slipway pools set front --provider none")
	r.apply(state.SetGrowth{Pool: "front"})
	if err := s.RemoveAWS(t.Context(), &pb.RemoveAWSRequest{}); err != nil {
		t.Error(err)
	}
}

// TestALogDrainWithARoleNeedsItsFormat: older machines would take the word for an access key.
func TestALogDrainWithARoleNeedsItsFormat(t *testing.T) {
	r, s := newRacingStore(t)
	put := &pb.PutDrainRequest{App: "missing", // which is checked later
		Target: pb.Marshal(api.DrainTarget{URL: "cloudwatch:///slipway/apps?region=eu-west-1&access-key=role"})}
	for i, want := range []string{"a log drain with a role needs format 12", "missing"} {
		r.apply(state.RaiseFormat{To: []uint32{state.FormatOrigins - 1, state.FormatOrigins}[i]})
		if _, err := s.PutDrain(t.Context(), put); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
