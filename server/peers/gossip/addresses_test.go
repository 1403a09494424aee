package gossip

import (
	"slices"
	"testing"
)

// TestWhereOthersGossip: a replica that knows only the addresses for Raft finds the others, but never itself.
func TestWhereOthersGossip(t *testing.T) {
	raft := []string{"192.0.2.1:7422", "192.0.2.2:7422", "[2001:db8::3]:7422", "none"}
	got, want := AddressesOf(raft, "192.0.2.2:7424"), []string{"192.0.2.1:7424", "[2001:db8::3]:7424"}
	if !slices.Equal(got, want) {
		t.Errorf("the others gossip at %q, want %q", got, want)
	}
}
