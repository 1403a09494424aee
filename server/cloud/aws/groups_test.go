package aws

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"

	"slipway/api"
	phases "slipway/api/pools"
	"slipway/e2e/awsfake"
	"slipway/e2e/need"
	"slipway/e2e/virtual"
	"slipway/raftstore/state"
	"slipway/server/capacity/pools"
	step "slipway/server/steps/pools"
)

// fleet is a rack with a pool that gets its machines from an Auto Scaling group. Its leaders die as those of rack do.
type fleet struct {
	*rack
	wanted  int    // nodes that the pool needs
	broken  string // a machine that never joins
	foreign string // a machine whose node has another ID
	next    string // what the last leader said
	group   string // the ARN of the target group that gets the nodes
}

func newFleet(t *testing.T, seed uint64, group awsfake.Group) *fleet {
	f := &fleet{rack: newRack(t, seed)}
	group.Name = "slipway-web"
	f.cloud.SetGroup(group)
	f.Must(state.SetGrowth{Pool: "web", Growth: &phases.Growth{Max: 5, Provider: phases.AWS, Group: group.Name, Idle: 10 * time.Minute}})
	f.group = f.cloud.AddTargetGroup(group.Name, "instance")
	f.Must(state.SetTargets{Pool: "web", Groups: []string{f.group}})
	return f
}

func (f *fleet) config() Config {
	return Config{Store: f, Secrets: plain{}, Client: &http.Client{Transport: f}, Now: time.Now, Log: slog.New(slog.DiscardHandler)}
}

// missing stands for the scheduler.
func (f *fleet) missing(v *state.View, t step.Trial, _ time.Time, _ *api.IDs) (int, error) {
	have := t.Add - len(t.Without)
	for n := range v.Nodes() {
		if n.Pool == t.Pool && n.Eligible() {
			have++
		}
	}
	return max(0, f.wanted-have), nil
}

// live lets machines join as nodes when they run, and nodes go down with their machines.
func (f *fleet) live() {
	running := map[api.NodeID]bool{}
	for _, m := range f.cloud.Machines() {
		id := api.NodeID(m.ID)
		running[id] = true
		n, known := f.View().Node(id)
		ready := m.Ending.IsZero() && time.Since(m.Started) > time.Minute && m.ID != f.broken && m.ID != f.foreign && !f.View().Removed(id)
		if ready && (!known || n.Status == api.NodeDown) || known && n.Ending == "" && (m.Waits || !m.Notice.IsZero()) {
			node := api.Node{ID: id, Name: "ip-" + m.ID, BootID: "1", Capacity: api.Amount{CPU: 1000, Memory: api.GiB},
				Router: true, Attributes: map[string]string{api.AttributeInstance: m.ID}}
			n, _ := strconv.ParseInt(m.ID[len("i-"):], 16, 32) // the fake counts them
			node.Addr = fmt.Sprint("10.0.0.", n)
			if m.Waits || !m.Notice.IsZero() {
				node.Ending = "AWS ends it"
			}
			f.Must(state.RegisterNode{Node: node})
		}
	}
	for n := range f.View().Nodes() {
		if !running[n.ID] && n.ID != "n1" && n.Status == api.NodeReady {
			f.Must(state.SetNodeStatus{Node: n.ID, Status: api.NodeDown, Reason: "no heartbeat"})
		}
	}
}

// lead lets leaders work for a while, one after the other.
func (f *fleet) lead(d time.Duration) {
	f.t.Helper()
	ended := time.Now().Add(d)
	ctx := f.t.Context()
	go func() {
		for ; time.Now().Before(ended) && ctx.Err() == nil; time.Sleep(time.Second) { // virtual
			f.live()
		}
	}()
	for time.Now().Before(ended) {
		f.term(time.Until(ended))
		time.Sleep(time.Second) // virtual: the next leader is elected
	}
	synctest.Wait()
}

// loop is one leader.
func (f *fleet) term(d time.Duration) {
	f.t.Helper()
	balancers := NewTargets(f.config())
	r := pools.New(pools.Config{
		Serves: balancers.Serves,
		Store:  f, Group: NewGroups(f.config()).Open, Missing: f.missing, Rand: f.random, Now: time.Now,
		Log:       slog.New(slog.DiscardHandler),
		NewSecret: func(api.NodeID) (sealed, hash []byte, err error) { return []byte("s"), []byte("h"), nil },
		Machine: func(one *state.Fleet, id api.NodeID) (pools.Machine, error) {
			return pools.Machine{ID: id, Pool: one.Pool}, nil
		},
	})
	ctx, cancel := contextFor(f.t, d)
	defer cancel()
	f.mu.Lock()
	f.kill = cancel
	f.mu.Unlock()
	var group errgroup.Group
	group.Go(func() error { return balancers.Run(ctx) })
	group.Go(func() error { return r.Run(ctx) })
	if err := group.Wait(); err != nil {
		f.t.Fatal(err)
	}
	f.next = r.Next("web")
}

// has fails the test unless the pool has some nodes, each with its record and its machine, and AWS nothing else.
func (f *fleet) has(machines int) {
	f.t.Helper()
	one, _ := f.View().Fleet("web")
	running, ready := f.cloud.Machines(), 0
	for _, m := range running {
		if n, ok := f.View().Node(api.NodeID(m.ID)); ok && n.Eligible() && n.Pool == "web" {
			ready++
		}
		if _, known := one.Machine(api.NodeID(m.ID)); !known {
			f.t.Errorf("machine %s has no record", m.ID)
		}
	}
	if len(running) != machines || ready != machines || len(one.Machines) != machines || f.cloud.Group("slipway-web").Desired != machines {
		f.t.Errorf("want %d machines, AWS runs %+v of %+v, %d are ready; next: %s\n%+v\nproblem: %s", machines, running, f.cloud.Group("slipway-web"),
			ready, f.next, one.Machines, one.Problem)
	}
	targets, of := f.cloud.Targets(f.group), f.cloudOf()
	if len(targets) != machines || f.cloud.Cut(f.group) != 0 || of.Problem != "" {
		f.t.Errorf("the load balancer has %d targets, want %d; %d lost connections; problem: %s", len(targets), machines,
			f.cloud.Cut(f.group), of.Problem)
	}
}

func (f *fleet) cloudOf() *state.TargetGroups {
	c, _ := f.View().Cloud()
	return c.TargetsOf("web")
}

// TestGroupNeverHasTwo: whenever leaders die, calls fail and answers are lost, the group starts one machine for each that
// the pool needs, and ends the one that the rack has drained. The load balancer sends connections to these machines, and
// none is cut off.
func TestGroupNeverHasTwo(t *testing.T) {
	need.Time(t)
	need.NoRace(t)
	for seed := range uint64(4) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				f := newFleet(t, seed, awsfake.Group{Max: 5})
				chance, launched := rand.New(rand.NewPCG(seed, 1)), 0
				for range 6 {
					before := f.wanted
					f.wanted = chance.IntN(6)
					f.lead(40 * time.Minute)
					f.honest = true
					f.lead(50 * time.Minute)
					f.has(f.wanted)
					launched += max(0, f.wanted-before)
					f.honest = false
				}
				if n := f.cloud.Launched(); n != launched {
					t.Errorf("AWS has started %d machines, want %d", n, launched)
				}
			})
		})
	}
}

// TestGroupDrifts: what somebody else does to the group is taken as it is. A machine that AWS takes back is replaced, and
// one that never joins is ended. Machines wait until the rack has drained them.
func TestGroupDrifts(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newFleet(t, 1, awsfake.Group{Max: 5, Hook: true})
		f.honest, f.wanted = true, 2
		f.lead(10 * time.Minute)
		f.has(2)
		first := f.cloud.Machines()[0].ID
		f.cloud.Interrupt(first)
		f.lead(time.Minute)
		if n, _ := f.View().Node(api.NodeID(first)); n != nil && !n.Draining || f.cloud.Launched() != 3 {
			t.Errorf("after the notice, %d machines were started: %+v", f.cloud.Launched(), n)
		}
		f.lead(time.Hour)
		f.has(2)

		f.cloud.Terminate(f.cloud.Machines()[0].ID) // AWS starts another one by itself
		f.lead(time.Hour)
		f.has(2)

		group := f.cloud.Group("slipway-web")
		group.Desired = 4
		f.cloud.SetGroup(group)
		f.lead(5 * time.Minute)
		f.has(4)
		f.lead(2 * time.Hour)
		f.has(2)

		group.Desired = 3 // with one that was a node before, and has the ID of that time
		f.cloud.SetGroup(group)
		f.foreign = fmt.Sprintf("i-%017x", f.cloud.Launched())
		f.Must(state.RegisterNode{Node: api.Node{ID: "n1", Name: "a", BootID: "1", Capacity: api.Amount{CPU: 1000, Memory: api.GiB},
			Attributes: map[string]string{api.AttributeInstance: f.foreign}}})
		f.wanted = 3
		f.lead(time.Hour)
		if one, _ := f.View().Fleet("web"); len(one.Machines) != 3 || len(f.cloud.Machines()) != 4 {
			t.Errorf("beside n1, there are %d machines, AWS runs %d", len(one.Machines), len(f.cloud.Machines()))
		}
		f.foreign, f.wanted = "", 2
		f.Must(state.SetNodeStatus{Node: "n1", Status: api.NodeDown})
		f.Must(state.RemoveNode{Node: "n1"})
		f.lead(2 * time.Hour)
		f.has(2)

		f.wanted, f.broken = 3, fmt.Sprintf("i-%017x", f.cloud.Launched()+1)
		f.lead(2 * time.Hour)
		f.has(3)
		f.wanted = 0
		f.lead(2 * time.Hour)
		f.has(0)

		group.Desired, group.Full, f.wanted = 0, true, 1
		f.cloud.SetGroup(group)
		f.lead(5 * time.Minute)
		rights(t, f.cloud, true)
	})
}

// TestGroupProblems: an error names the group, what is wrong and what to do.
func TestGroupProblems(t *testing.T) {
	for _, test := range []struct {
		name  string
		group awsfake.Group
		set   func(f *fleet)
		wants string
	}{
		{"at its maximum", awsfake.Group{Max: 1}, func(f *fleet) { f.wanted = 2 },
			"the Auto Scaling group slipway-web has at most 1 machine, and pool web needs 2; raise the maximum"},
		{"no capacity", awsfake.Group{Max: 5, Full: true}, func(*fleet) {},
			"the Auto Scaling group slipway-web starts no machine: There is no Spot capacity"},
		{"missing", awsfake.Group{Max: 1}, func(f *fleet) {
			f.Must(state.SetGrowth{Pool: "web", Growth: &phases.Growth{Max: 5, Provider: phases.AWS, Group: "other", Idle: time.Minute}})
		}, "AWS has no Auto Scaling group other in eu-west-1; create it there"},
		{"denied", awsfake.Group{Max: 5}, func(f *fleet) { f.cloud.SetFault(always(awsfake.Denied)) }, "give them the rights that `slipway rack aws policy` prints"},
		{"throttled", awsfake.Group{Max: 5}, func(f *fleet) { f.cloud.SetFault(always(awsfake.Throttle)) }, "AWS gets too many calls; the rack tries again"},
	} {
		virtual.Test(t, func(t *testing.T) {
			f := newFleet(t, 1, test.group)
			f.honest, f.wanted = true, 1
			test.set(f)
			f.lead(10 * time.Minute)
			one, _ := f.View().Fleet("web")
			said, times := one.Problem, 0
			for _, m := range one.Machines {
				said += m.Problem
			}
			for _, e := range f.View().Events() {
				if e.Type == "provider.failed" {
					times++
				}
			}
			if !strings.Contains(said, test.wants) || times != 1 {
				t.Errorf("%s: told %d times: %s\nwant %s", test.name, times, said, test.wants)
			}
		})
	}
}

func contextFor(t *testing.T, d time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(t.Context(), d)
}
