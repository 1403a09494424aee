package troubles_test

import (
	"fmt"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/troubles"
)

// networked returns a rack that has a network between its nodes, and has made no choice about encryption yet.
func networked(t *testing.T) *rack {
	r := newRack(t)
	r.apply(state.ConfigureRack{Rack: state.Rack{Name: "test", Domain: "rack.test", Network: "10.192.0.0/16"}})
	return r
}

// join registers a node whose agent says whether its kernel has WireGuard.
func (r *rack) join(id api.NodeID, kernel bool) {
	r.t.Helper()
	r.apply(state.RegisterNode{Node: api.Node{
		ID: id, Name: string(id), Capacity: api.Amount{CPU: 4000, Memory: 4 * api.GiB},
		Attributes: map[string]string{
			api.AttributeLevel: api.CurrentLevel.String(), api.AttributeKernelWireGuard: fmt.Sprint(kernel),
		},
	}})
}

// reportWireGuard reports that a node is in the rack's phase, and has given up on some others.
func (r *rack) reportWireGuard(id api.NodeID, problem string, silent ...api.NodeID) {
	r.t.Helper()
	w := &api.WireGuard{Key: string(id), Addr: "192.0.2.1:7425", Phase: r.State.View().Rack().Encryption, Kernel: true,
		Problem: problem, Links: map[api.NodeID]api.WireGuardLink{}}
	for _, other := range silent {
		w.Links[other] = api.WireGuardLink{Unreached: true, Silent: true}
	}
	r.apply(state.ReportWireGuard{Node: id, WireGuard: w})
}

// reaches lets the leader decide, and checks the phase.
func (r *rack) reaches(want api.EncryptionPhase) {
	r.t.Helper()
	r.do("run 200ms")
	if got := r.State.View().Rack().Encryption; got != want {
		r.t.Fatalf("the phase is %q, want %q", got, want)
	}
}

func (r *rack) takesWork(id api.NodeID, want bool) {
	r.t.Helper()
	r.do("run 200ms")
	if n, _ := r.State.View().Node(id); n.Eligible() != want {
		r.t.Fatalf("node %s is eligible: %t; conditions %+v", id, !want, n.Conditions)
	}
}

func TestAnUpgradedRackSwitchesOnceThePortIsProvedOpen(t *testing.T) {
	r := networked(t)
	r.join("a", true)
	r.join("b", false)
	r.reaches(api.EncryptionOff)
	r.says(r.want("upgrade/encryption unencrypted")[0], "no WireGuard on b", "rack encrypt on", "rack encrypt off")

	r.join("b", true)
	r.reaches(api.EncryptionTesting)
	r.want()
	r.reportWireGuard("a", "", "b")
	r.reportWireGuard("b", "", "a")
	r.reaches(api.EncryptionTesting)
	r.says(r.want("upgrade/encryption unencrypted")[0], "node a gets no answer from node b", "192.0.2.1:7425")
	r.reportWireGuard("a", "")
	r.reaches(api.EncryptionTesting)
	r.reportWireGuard("b", "")
	r.reaches(api.EncryptionStarting)
	r.reportWireGuard("a", "")
	r.reportWireGuard("b", "")
	r.reaches(api.EncryptionOn)
	r.want()
}

func TestEncryptOffEndsTheTroubleAndTheTest(t *testing.T) {
	for _, kernel := range []bool{true, false} {
		r := networked(t)
		r.join("a", true)
		r.join("b", kernel)
		r.do("run 200ms")
		r.reportWireGuard("a", "", "b")
		r.reportWireGuard("b", "", "a")
		r.want("upgrade/encryption unencrypted")
		r.apply(state.SetEncryption{On: false})
		r.reaches(api.EncryptionOff)
		r.want()
		r.apply(state.RemoveNode{Node: "b"})
		r.reaches(api.EncryptionOff)
	}
}

func TestANewNodeGetsNoWorkUntilItIsConnected(t *testing.T) {
	r := networked(t)
	r.join("a", false)
	r.reaches(api.EncryptionOn) // a single node needs no test
	r.takesWork("a", true)

	r.join("b", true)
	r.takesWork("b", false)
	r.reportWireGuard("b", "", "a")
	r.takesWork("b", false)
	r.want()
	later := func() api.Trouble {
		list := troubles.Find(r.State.View(), troubles.Input{Now: r.Now().Add(time.Minute)})
		if len(list) != 1 || list[0].Key != "node/b" || list[0].State != "unconnected" {
			t.Fatalf("a minute later: %+v", list)
		}
		return list[0]
	}
	r.says(later(), "node b gets no work", "Open UDP port 7425")
	r.reportWireGuard("b", "the kernel has neither WireGuard nor TUN")
	r.takesWork("b", false)
	r.says(later(), "neither WireGuard nor TUN")
	r.reportWireGuard("b", "")
	r.takesWork("b", true)
	if e := r.State.View().LastEvent("node.recovered", "b"); e != nil {
		t.Errorf("an ordinary join has the event %+v", e)
	}

	r.join("c", true)
	r.takesWork("c", false)
	r.apply(state.SetEncryption{On: false})
	r.takesWork("c", true)
}
