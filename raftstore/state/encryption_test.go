package state

import (
	"cmp"
	"testing"
	"time"

	"slipway/api"
)

// TestEncryptionWaitsForEachNode: the rack enters a phase only when no node would send what another refuses.
func TestEncryptionWaitsForEachNode(t *testing.T) {
	s, index := New(), uint64(0)
	apply := func(c Command) *api.Error {
		index++
		return s.Apply(index, Entry{At: time.Unix(int64(index), 0), Command: c}).Err
	}
	step := func(c Command, want api.EncryptionPhase) {
		t.Helper()
		if err := apply(c); err != nil {
			t.Fatalf("%+v: %v", c, err)
		}
		if got := s.View().Rack().Encryption; got != want {
			t.Fatalf("after %+v: phase %q, want %q", c, got, want)
		}
	}
	report := func(node api.NodeID, phase api.EncryptionPhase, plain ...api.NodeID) ReportWireGuard {
		w := &api.WireGuard{Key: "key of " + string(node), Phase: phase, Links: map[api.NodeID]api.WireGuardLink{}}
		for _, to := range plain {
			w.Links[to] = api.WireGuardLink{Plain: true}
		}
		return ReportWireGuard{Node: node, WireGuard: w}
	}
	register := func(id api.NodeID) RegisterNode {
		n := api.Node{ID: id, Name: string(id), Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}
		if id != "old" {
			n.Attributes = map[string]string{api.AttributeLevel: "12"}
		}
		return RegisterNode{Node: n}
	}
	const off, starting, on = api.EncryptionOff, api.EncryptionStarting, api.EncryptionOn
	const opening, stopping = api.EncryptionOpening, api.EncryptionStopping

	step(ConfigureRack{Rack: Rack{Name: "test"}}, off)
	if err := apply(SetEncryption{On: true}); err == nil {
		t.Fatal("a rack without a network between nodes is encrypted")
	}
	configure := ConfigureRack{Rack: Rack{Name: "test", Network: "10.192.0.0/16"}}
	step(configure, off)
	for _, id := range []api.NodeID{"a", "b", "old"} {
		step(register(id), off)
	}
	step(SetEncryption{On: true}, starting)
	step(report("a", starting, "old"), starting)
	step(report("b", starting, "old", "a"), starting)
	step(SetNodeStatus{Node: "old", Status: api.NodeDown}, starting)
	step(report("b", starting, "old"), on)
	step(configure, on)
	if step(register("a"), on); report("a", starting, "old").IsNews(s.View()) {
		t.Error("a node that registers again has lost its report")
	}

	if apply(register("old")) == nil {
		t.Error("an agent without WireGuard has joined an encrypted rack")
	}
	vpn := []api.PortClaim{{Balancer: "vpn", Port: api.WireGuardPort, Protocol: api.UDP}}
	if s.View().checkWireGuardPort(vpn) == nil {
		t.Error("a balancer gets the port of WireGuard")
	}
	step(SetEncryption{}, opening)
	step(report("a", opening), opening)
	step(report("b", opening), stopping)
	step(report("a", stopping, "b"), stopping)
	step(report("b", stopping, "a"), off)
	if err := cmp.Or(api.CheckRackPorts(vpn, 80, 443), s.View().checkWireGuardPort(vpn)); err != nil {
		t.Errorf("without encryption: %v", err)
	}

	step(register("old"), off)
	step(SetEncryption{On: true}, starting)
	step(report("a", starting), starting)
	step(report("b", starting), starting)
	step(RemoveNode{Node: "old"}, on)
}
