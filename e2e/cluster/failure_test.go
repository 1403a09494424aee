package cluster

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"slipway/api/client"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// copies is how many the app under load has.
const copies = 6

// TestFailuresThatNobodyNotices has one thing after another fail under the load of 50 clients.
func TestFailuresThatNobodyNotices(t *testing.T) {
	need.Rack(t)
	r := start(t, "", 3, 3)
	r.deploy("shop", copies)
	r.complete("shop", copies)
	l := r.loaded("shop", 50, 0)
	l.begun(r)
	for _, c := range []struct {
		name string
		do   func() []string // returns the routers that may have lost requests
	}{
		{"leader killed", func() []string { r.restart(r.leader(), (*rig.Part).Kill); return nil }},
		{"agent killed", func() []string { r.restart(r.Nodes()[1], (*rig.Part).Kill); return nil }},
		{"every server restarted", func() []string {
			for _, s := range r.Servers() {
				r.restart(s, (*rig.Part).Stop)
				r.whole("shop", copies)
			}
			return nil
		}},
		{"node drained", r.drained},
		{"containerd killed", func() []string { r.killed(2, "containerd"); return nil }},
		{"router killed", func() []string { r.killed(0, "router"); return []string{"node1"} }},
		{"node without power", r.powerless},
		{"node cut off", r.cutOff},
	} {
		began := time.Now()
		excused := c.do()
		r.whole("shop", copies)
		r.answers("shop")       // by the new router, too
		time.Sleep(time.Second) // what would fail now, would fail because of it
		t.Logf("%s: whole again after %s", c.name, time.Since(began).Round(100*time.Millisecond))
		l.unharmed(c.name, excused...)
		if t.Failed() {
			return
		}
	}
}

// leader returns the server that leads.
func (r *rack) leader() (leader *rig.Part) {
	r.T.Helper()
	r.Await("leader", 20*time.Second, func() (string, bool) {
		servers, err := r.Client.Servers(r.T.Context())
		for _, s := range servers {
			for _, p := range r.Servers() {
				if s.Leader && s.Name == p.Name() {
					leader = p
				}
			}
		}
		return fmt.Sprint(servers, err), leader != nil
	})
	return leader
}

// restart ends a part and starts it again a little later, when the rest has noticed.
func (r *rack) restart(p *rig.Part, end func(*rig.Part)) {
	r.T.Helper()
	end(p)
	time.Sleep(3 * time.Second) // the rest shall notice
	if err := p.Start(); err != nil {
		r.T.Fatal(err)
	}
}

// drained drains a node and lets it back in.
func (r *rack) drained() []string {
	r.T.Helper()
	r.Must("nodes", "drain", "node2", "--yes")
	out := r.Must("ps", "-a", "shop", "--json")
	if strings.Contains(out, `"node2"`) {
		r.T.Errorf("node2 is drained and runs %s", out)
	}
	r.Must("nodes", "uncordon", "node2")
	return nil
}

// killed kills a program of a node, by what its command line says, and waits until another has
// taken its place.
func (r *rack) killed(node int, word string) {
	r.T.Helper()
	find := func() (pids []int) {
		list, err := r.Nodes()[node].Processes()
		if err != nil {
			r.T.Fatal(err)
		}
		for _, p := range list {
			if len(p.Args) > 0 && strings.HasSuffix(p.Args[0], "/"+word) || len(p.Args) > 1 && p.Args[1] == word {
				pids = append(pids, p.PID)
			}
		}
		return pids
	}
	before := find()
	if len(before) != 1 {
		r.T.Fatalf("%d processes are a %s", len(before), word)
	}
	if err := syscall.Kill(before[0], syscall.SIGKILL); err != nil {
		r.T.Fatal(err)
	}
	r.Await("another "+word, 20*time.Second, func() (string, bool) {
		now := find()
		return fmt.Sprint(now), len(now) == 1 && now[0] != before[0]
	})
}

// cutOff takes the network of a node with copies away, and gives it back once others have its work. Nothing tells the
// other routers that the requests which they have sent there are lost.
func (r *rack) cutOff() []string {
	r.T.Helper()
	copiesOn := func() map[string]int {
		list, err := r.Processes(r.T.Context(), client.ProcessFilter{App: "shop", Service: "web"})
		if err != nil {
			r.T.Fatal(err)
		}
		on := map[string]int{}
		for _, p := range list {
			if p.Ready {
				on[p.Node]++
			}
		}
		return on
	}
	before := copiesOn()
	at := slices.IndexFunc(r.Nodes(), func(n *rig.Part) bool { return before[n.Name()] > 0 })
	node, host := r.Nodes()[at], len(r.Servers())+at
	if err := r.Cut(host); err != nil {
		r.T.Fatal(err)
	}
	r.Await("copies on the other nodes", time.Minute, func() (string, bool) {
		now, elsewhere := copiesOn(), 0
		for name, n := range now {
			if name != node.Name() {
				elsewhere += n
			}
		}
		return fmt.Sprint(now), elsewhere == copies
	})
	if err := r.Heal(host); err != nil {
		r.T.Fatal(err)
	}
	return []string{node.Name()}
}

// powerless takes the power of a node and gives it back once its work is done elsewhere.
func (r *rack) powerless() []string {
	r.T.Helper()
	node := r.Nodes()[2]
	if err := node.PowerOff(); err != nil {
		r.T.Fatal(err)
	}
	r.complete("shop", copies)
	if err := node.PowerOn(); err != nil {
		r.T.Fatal(err)
	}
	return []string{node.Name()}
}
