package rotation

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server/steps"
)

// rack is the state of a rack with one server and two nodes, in virtual time.
type rack struct {
	*statetest.Rack
	t *testing.T
}

func newRack(t *testing.T) *rack {
	r := &rack{Rack: statetest.NewWith(t, statetest.Options{Tick: time.Second}), t: t}
	r.Must(state.PutAuthority{Authority: state.Authority{Fingerprint: "old", Cert: []byte("c"), Key: []byte("k"), Active: true}})
	r.Must(state.PutServer{Server: api.Server{ID: "s1", Name: "one", Raft: "s1:1", Formats: state.Formats()}})
	for _, id := range []api.NodeID{"n1", "n2"} {
		r.Must(state.RegisterNode{Node: api.Node{ID: id, Name: "node-" + string(id), Capacity: api.Amount{CPU: 1, Memory: 1}}})
	}
	return r
}

func (r *rack) holds(machine, issuer string, trusts ...string) {
	r.t.Helper()
	r.Must(state.PutHolding{Holding: state.Holding{Machine: machine, Issuer: issuer, Trusts: trusts}})
}

func (r *rack) step() ([]state.Command, time.Time) {
	return Step(r.View(), state.Everything(), steps.Input{Now: r.Now})
}

// expectWaiting checks that the step decides nothing, and for which machines it waits.
func (r *rack) expectWaiting(waits string) {
	r.t.Helper()
	var who []string
	for _, l := range MachinesBehind(r.View()) {
		if l.Waited {
			who = append(who, l.Machine)
		}
	}
	if cmds, _ := r.step(); len(cmds) > 0 || strings.Join(who, " ") != waits {
		r.t.Fatalf("decided %+v, waits for %q, want %q", cmds, who, waits)
	}
}

// expectCommand checks that the step decides only want. It applies the command, and checks that the step does not
// repeat it.
func (r *rack) expectCommand(want state.Command) {
	r.t.Helper()
	cmds, _ := r.step()
	if len(cmds) != 1 || !reflect.DeepEqual(cmds[0], want) {
		r.t.Fatalf("decided %+v, want %+v", cmds, want)
	}
	r.Must(want)
	if again, _ := r.step(); len(again) > 0 {
		r.t.Fatalf("decided again: %+v", again)
	}
}

func (r *rack) add() {
	r.Must(state.PutAuthority{Authority: state.Authority{Fingerprint: "new", Cert: []byte("c"), Key: []byte("k")}})
}

// TestStages: each stage of a replacement waits for all machines. After the last stage, the old CA stays trusted
// for a while.
func TestStages(t *testing.T) {
	r := newRack(t)
	r.expectWaiting("")
	r.add()
	r.expectWaiting("server/s1 node/n1 node/n2")
	r.holds("server/s1", "old", "new", "old")
	r.holds("node/n1", "old", "new", "old")
	r.holds("node/n2", "old", "old")
	r.expectWaiting("node/n2")
	r.holds("node/n2", "old", "new", "old")
	r.expectCommand(state.SwitchAuthority{Fingerprint: "new"})
	r.holds("node/n1", "new", "new", "old")
	r.holds("node/n2", "new", "new", "old")
	r.expectWaiting("server/s1")
	r.holds("server/s1", "new", "new", "old")
	_, wake := r.step()
	if r.expectWaiting(""); !wake.Equal(r.Now.Add(Overlap)) {
		t.Fatalf("looks again at %s, want %s", wake, r.Now.Add(Overlap))
	}
	r.Now = wake
	r.expectCommand(state.RemoveAuthority{Fingerprint: "old"})
}

// TestLeftBehind: if an administrator leaves a machine behind, no stage waits for it, and it is named when the old
// CA is removed.
func TestLeftBehind(t *testing.T) {
	r := newRack(t)
	r.add()
	r.holds("server/s1", "old", "new", "old")
	r.holds("node/n1", "old", "new", "old")
	r.Must(state.SetNodeStatus{Node: "n2", Status: api.NodeDown, Reason: "silent"})
	r.expectWaiting("node/n2")
	r.Must(state.LeaveBehind{Machines: []string{"node/n2"}})
	r.expectCommand(state.SwitchAuthority{Fingerprint: "new"})
	r.holds("server/s1", "new", "new", "old")
	r.holds("node/n1", "new", "new", "old")
	r.Now = r.Now.Add(Overlap)
	r.expectCommand(state.RemoveAuthority{Fingerprint: "old", Left: []string{"node/n2 (node-n2): has not reported yet which CAs it trusts; it is down"}})
}

// TestRemovedNode: a replacement does not wait for a node that was removed from the rack.
func TestRemovedNode(t *testing.T) {
	r := newRack(t)
	r.add()
	r.holds("server/s1", "old", "new", "old")
	r.holds("node/n1", "old", "new", "old")
	r.Must(state.SetNodeStatus{Node: "n2", Status: api.NodeDown, Reason: "silent"})
	r.expectWaiting("node/n2")
	r.Must(state.RemoveNode{Node: "n2"})
	r.expectCommand(state.SwitchAuthority{Fingerprint: "new"})
}
