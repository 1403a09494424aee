package edge

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server/steps"
)

const vip, host = "192.0.2.50", "*.apps.test"

// rack has the nodes n1, n2, … at 192.0.2.1, 192.0.2.2, …, and a DNS provider.
type rack struct {
	*statetest.Rack
	t      *testing.T
	listed []Record
}

func newRack(t *testing.T, nodes int) *rack {
	r := &rack{Rack: statetest.NewWith(t, statetest.Options{Actor: "rack"}), t: t}
	for i := 1; i <= nodes; i++ {
		r.join(api.NodeID(fmt.Sprint("n", i)), fmt.Sprint("192.0.2.", i))
	}
	return r
}

func (r *rack) join(id api.NodeID, addr string) {
	r.Must(state.RegisterNode{Node: api.Node{ID: id, Name: string(id), Addr: addr, Router: true, BootID: "b",
		Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}})
}

func (r *rack) drain(id api.NodeID) { r.Must(state.UpdateNode{Node: id, Draining: new(true)}) }

func (r *rack) down(id api.NodeID) { r.Must(state.SetNodeStatus{Node: id, Status: api.NodeDown}) }

func (r *rack) report(id api.NodeID, s api.FloatingState, problem string) {
	r.Must(state.ReportEdge{Node: id, Report: api.EdgeReport{
		Floating: []api.FloatingReport{{Addr: vip, State: s, MAC: "mac-" + string(id), Problem: problem}}}})
}

// floats returns a rack in which n1 holds the address.
func floats(t *testing.T, nodes int) *rack {
	r := newRack(t, nodes)
	r.Must(state.PutFloating{Addr: vip, Pool: api.DefaultPool})
	r.roles("") // no node has said that it can
	for n := range r.View().Nodes() {
		r.report(n.ID, api.FloatingReady, "")
	}
	r.step()
	r.status(api.FloatingReady, "")
	r.report("n1", api.FloatingHeld, "")
	r.status(api.FloatingHeld, "")
	return r
}

func (r *rack) step() (wake time.Time) {
	r.t.Helper()
	for range 5 {
		cmds, wake := Float(r.View(), state.Changes{}, steps.Input{Now: r.Now})
		if len(cmds) == 0 {
			return wake
		}
		r.Must(cmds[0])
	}
	r.t.Fatal("the step never ends")
	return wake
}

// roles lets the leader decide, and compares the holder, the deputy and the previous holder.
func (r *rack) roles(want string) {
	r.t.Helper()
	r.step()
	f := r.View().RouteTable().Floating[0]
	if got := strings.TrimRight(fmt.Sprintf("%s %s %s", f.Holder, f.Deputy, f.FromMAC), " "); got != want {
		r.t.Fatalf("holder, deputy and previous holder are %q, want %q", got, want)
	}
}

func (r *rack) status(want api.FloatingState, problem string) {
	r.t.Helper()
	f, _ := r.View().Floating(vip)
	if s := Status(r.View(), f); s.State != want || s.Problem != problem {
		r.t.Fatalf("the address is %s %q, want %s %q", s.State, s.Problem, want, problem)
	}
}

func (r *rack) traffic(id api.NodeID, awaits bool, reason string) {
	r.t.Helper()
	n, _ := r.View().Node(id)
	list := Traffic(r.View(), n)
	if Awaits(r.View(), n) != awaits || !strings.Contains(fmt.Sprint(list), reason) || reason == "" && len(list) > 0 {
		r.t.Fatalf("traffic of %s: %v, want %q and that a drain waits: %t", id, list, reason, awaits)
	}
}

func TestAnAddressLeavesAHolderThatFails(t *testing.T) {
	for name, fail := range map[string]func(*rack){
		"down":    func(r *rack) { r.down("n1") },
		"router":  func(r *rack) { r.Must(state.ReportEdge{Node: "n1", Report: api.EdgeReport{RouterProblem: "gone"}}) },
		"link":    func(r *rack) { r.report("n1", api.FloatingUnable, "its link is down") },
		"removed": func(r *rack) { r.Must(state.RemoveNode{Node: "n1"}) },
		"deputy":  func(r *rack) { r.report("n2", api.FloatingHeld, "") },
	} {
		t.Run(name, func(t *testing.T) {
			r := floats(t, 3)
			r.roles("n1 n2")
			before := r.View().RouteTable()
			fail(r)
			r.roles("n2 n3")
			if now := r.View().RouteTable(); now.Version <= before.Version || now.Floating[0].Term <= before.Floating[0].Term {
				t.Errorf("the table was %+v, and is %+v", before, now)
			}
			if name != "removed" {
				r.join("n1", "192.0.2.1")
				r.report("n1", api.FloatingReady, "")
				r.roles("n2 n3") // it does not move back
			}
		})
	}
}

func TestHeldIsNotSaidOfAnAddressThatNobodyServes(t *testing.T) {
	r := floats(t, 1)
	r.report("n1", api.FloatingTaken, "another machine has it")
	r.status(api.FloatingTaken, "another machine has it")
	r.report("n1", api.FloatingHeld, "")
	r.down("n1")
	r.roles("n1") // it may only have lost the servers
	r.status(api.FloatingUnable, "node n1 is down")
	r.Must(state.RemoveNode{Node: "n1"})
	r.roles("")
	r.status(api.FloatingUnable, "pool default has no node")
}

func TestADrainWaitsForTheAddress(t *testing.T) {
	r := floats(t, 3)
	r.drain("n1")
	r.traffic("n1", true, "the node has it")
	r.roles("n2 n3 mac-n1")
	r.report("n1", api.FloatingReady, "")
	r.roles("n2 n3 mac-n1") // n2 has not taken it yet
	r.report("n1", api.FloatingFinishing, "")
	r.report("n2", api.FloatingHeld, "")
	r.drain("n2")
	r.roles("n2 n3 mac-n1")
	r.traffic("n1", true, "open connections")
	r.report("n1", api.FloatingReady, "")
	r.roles("n3  mac-n2")
	r.traffic("n1", false, "")

	r.report("n2", api.FloatingFinishing, "")
	r.report("n3", api.FloatingHeld, "")
	if wake := r.step(); !wake.Equal(r.Now.Add(FinishMax)) {
		t.Errorf("the step looks again at %s", wake)
	}
	r.Now = r.Now.Add(FinishMax)
	r.roles("n3")
	r.drain("n3")
	r.roles("n3")
	r.traffic("n3", true, "no other node of pool default can take it now")
	r.down("n3")
	r.roles("n1") // better than none

	r = floats(t, 1)
	r.drain("n1")
	r.traffic("n1", false, "has no other router")
}

func TestAHandoverIsTakenBack(t *testing.T) {
	r := floats(t, 2)
	r.drain("n1")
	r.roles("n2  mac-n1")
	r.report("n1", api.FloatingFinishing, "")
	r.down("n2")
	r.roles("n1")
}

func TestADeputyThatHearsNobody(t *testing.T) {
	r := floats(t, 3)
	r.report("n2", api.FloatingReady, "deaf")
	r.roles("n1 n3")
	r.down("n3")
	r.roles("n1 n2")
	r.status(api.FloatingHeld, "node n2: deaf")
}

func TestAddressesThatCannotFloat(t *testing.T) {
	r := newRack(t, 1)
	r.Must(state.ConfigureRack{Rack: state.Rack{Name: "r", ClusterID: "c", Network: "10.192.0.0/10"}})
	for _, addr := range []string{"", "0.0.0.0", "127.0.0.1", "224.0.0.1", "fe80::1", "2001:db8::1%eth0", "10.192.0.9", "192.0.2.1"} {
		if r.Try(state.PutFloating{Addr: addr, Pool: api.DefaultPool}).Err == nil {
			t.Errorf("%q can float", addr)
		}
	}
}

func (r *rack) name(adopt bool) {
	r.Must(state.PutDNSName{Name: api.DNSName{Name: host, Pool: api.DefaultPool, TTL: time.Minute, Adopt: adopt}})
}

// records carries out plans until there is nothing to change, and compares the addresses at the provider.
func (r *rack) records(want string) *api.DNSName {
	r.t.Helper()
	for range 5 {
		name, _ := r.View().DNSName(host)
		p := Records(r.View(), name, r.listed, r.Now)
		r.Must(state.NoteRecords{Name: host, Records: p.Note})
		for _, c := range slices.Concat(p.Remove, p.Put) {
			r.listed = slices.DeleteFunc(r.listed, func(l Record) bool { return l.Addr == c.Addr })
		}
		if len(p.Remove) > 0 && len(r.listed) == 0 {
			r.t.Fatal("for a moment, the name has no record")
		}
		if r.listed = append(r.listed, p.Put...); p.Changes() {
			continue
		}
		var got []string
		for _, l := range r.listed {
			got = append(got, strings.TrimPrefix(l.Addr.String(), "192.0.2"))
		}
		if slices.Sort(got); strings.Join(got, " ") != want {
			r.t.Fatalf("the provider has %q, want %q", got, want)
		}
		name, _ = r.View().DNSName(host)
		return name
	}
	r.t.Fatal("the plans never end")
	return nil
}

func TestRecordsFollowTheRoutersButTheLastStays(t *testing.T) {
	r := newRack(t, 3)
	r.Must(state.UpdateNode{Node: "n1", Label: map[string]string{api.LabelPublicIPv6: "2001:DB8::1"}})
	r.name(false)
	r.records(".1 .2 .3 2001:db8::1")
	r.down("n1")
	r.records(".2 .3 2001:db8::1")
	r.Must(state.ReportEdge{Node: "n2", Report: api.EdgeReport{RouterProblem: "gone"}})
	r.records(".3 2001:db8::1")
	r.down("n3")
	if name := r.records(".3 2001:db8::1"); !strings.Contains(name.Problem, "no node of pool default has a healthy router") {
		t.Errorf("problem: %q", name.Problem)
	}
	r.Must(state.RemoveNode{Node: "n1"})
	r.Must(state.ReportEdge{Node: "n2"})
	if name := r.records(".2"); name.Problem != "" {
		t.Errorf("problem: %q", name.Problem)
	}
}

func TestADrainWaitsForResolvers(t *testing.T) {
	r := newRack(t, 2)
	r.name(false)
	r.records(".1 .2")
	r.drain("n1")
	r.traffic("n1", true, "it has a record for 192.0.2.1")
	r.records(".2")
	r.Now = r.Now.Add(time.Minute)
	r.records(".2")
	r.traffic("n1", true, "resolvers may have it")
	r.Now = r.Now.Add(spread)
	r.records(".2")
	r.traffic("n1", false, "")
	late := api.NameRecords{Records: []api.NodeRecord{{Addr: "192.0.2.1", Node: "n1", State: api.RecordAdding}}}
	if r.Try(state.NoteRecords{Name: host, Records: late}).Err == nil {
		t.Error("a plan from before the drain gives the node a record")
	}
	r.drain("n2")
	r.records(".2")
	r.traffic("n2", true, "no other node can replace it now")
}

func TestRecordsOfOthersStay(t *testing.T) {
	r := newRack(t, 3)
	r.listed = []Record{{netip.MustParseAddr("192.0.2.1"), time.Hour}, {netip.MustParseAddr("198.51.100.9"), time.Hour}}
	r.name(false)
	r.records(".1 .2 .3 198.51.100.9")
	r.drain("n1")
	r.records(".1 .2 .3 198.51.100.9")
	r.traffic("n1", false, "is not the rack's own")

	r.name(true)
	if name := r.records(".2 .3 198.51.100.9"); name.Adopt || slices.ContainsFunc(r.listed, func(l Record) bool { return l.TTL != time.Hour }) {
		t.Errorf("it adopts for ever, or has changed the TTL of others: %+v, %v", name, r.listed)
	}
	r.Now = r.Now.Add(time.Hour)
	r.records(".2 .3 198.51.100.9")
	r.traffic("n1", true, "resolvers may have it")
}

func TestADrainWaitsForAnEarlierTTL(t *testing.T) {
	r := newRack(t, 2)
	r.listed = []Record{{netip.MustParseAddr("192.0.2.1"), time.Hour}}
	r.name(true)
	if r.records(".1 .2"); r.listed[0].TTL != time.Minute || r.listed[1].TTL != time.Minute {
		t.Errorf("records: %v", r.listed)
	}
	r.drain("n1")
	r.records(".2")
	r.Now = r.Now.Add(time.Hour)
	r.records(".2")
	r.traffic("n1", true, "resolvers may have it")
}

func TestWhichAddressesGetRecords(t *testing.T) {
	r := newRack(t, 0)
	r.join("n1", "10.0.0.1")
	r.join("n2", "10.0.0.2")
	r.join("n3", "127.0.0.1")
	r.name(false)
	r.records("10.0.0.1 10.0.0.2")
	r.Must(state.UpdateNode{Node: "n1", Label: map[string]string{api.LabelPublicIPv4: "192.0.2.1"}})
	r.records(".1") // n2 is behind NAT

	r = newRack(t, 9)
	r.name(false)
	r.records(".1 .2 .3 .4 .5 .6 .7 .8")
	r.down("n2")
	r.records(".1 .3 .4 .5 .6 .7 .8 .9")
	for label, value := range map[string]string{api.LabelPublicIPv4: "2001:db8::1", api.LabelPublicIPv6: "fe80::1"} {
		if CheckLabel(label, value) == nil || CheckLabel("zone", value) != nil {
			t.Errorf("%s=%s is accepted, or refused for any label", label, value)
		}
	}
}
