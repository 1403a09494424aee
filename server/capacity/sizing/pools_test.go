package sizing

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"slipway/api"
	phases "slipway/api/pools"
	"slipway/e2e/need"
	"slipway/raftstore/state"
	"slipway/scheduler"
	"slipway/server/steps"
	"slipway/server/steps/displace"
	"slipway/server/steps/drain"
	"slipway/server/steps/ingress"
	"slipway/server/steps/pools"
	"slipway/server/steps/rollout"
	"slipway/server/steps/stepstest"
	"slipway/server/steps/stops"
)

// cloud is a provider that is slow, refuses, says yes and does nothing, and makes more than it was asked for.
type cloud struct {
	chance   *rand.Rand
	honest   bool
	machines map[api.NodeID]*vm
	extras   int
}

// vm is a machine of the cloud. Times are when it is listed, joins and ends; zero for never.
type vm struct {
	listed, joins, ends time.Time
	copies              int
	joined              bool
}

func (c *cloud) happens(percent int) bool { return !c.honest && c.chance.IntN(100) < percent }

func (c *cloud) add(id api.NodeID, now time.Time) {
	if c.machines[id] != nil || c.happens(15) { // there already, or refused
		return
	}
	m := &vm{listed: now.Add(80 * time.Second), joins: now.Add(2 * time.Minute), copies: 1}
	if c.happens(15) {
		late := time.Duration(c.chance.IntN(25)) * time.Minute
		m.listed, m.joins = m.listed.Add(late), m.joins.Add(late)
	}
	if c.happens(10) {
		m.joins = time.Time{} // its image is broken
	}
	if c.happens(5) {
		m.copies = 2
	}
	if c.machines[id] = m; c.happens(10) {
		c.extras++
		c.machines[api.NodeID(fmt.Sprint("extra-", c.extras))] = &vm{listed: now, copies: 1}
	}
}

func (c *cloud) remove(id api.NodeID, now time.Time) {
	if m := c.machines[id]; m != nil && m.ends.IsZero() && !c.happens(20) && !(now.Before(m.listed) && c.happens(50)) {
		m.ends = now.Add(time.Duration(c.chance.IntN(90)) * time.Second)
	}
}

func (c *cloud) list(now time.Time) *pools.List {
	if c.happens(5) {
		return nil
	}
	l := &pools.List{Began: now, Machines: map[api.NodeID]int{}}
	if c.happens(2) {
		return l // it fails, and does not say so
	}
	for id, m := range c.machines {
		if !now.Before(m.listed) {
			l.Machines[id] = m.copies
		}
	}
	return l
}

// pass lets machines join and end.
func (c *cloud) pass(r *stepstest.Rack) {
	for id, m := range c.machines {
		switch now := r.Now(); {
		case !m.ends.IsZero() && now.After(m.ends):
			r.End(id)
			delete(c.machines, id)
		case !m.joined && !m.joins.IsZero() && now.After(m.joins) && !r.State.View().Removed(id):
			m.joined = true
			r.Join(id)
		}
	}
}

// decide is a leader that only places processes, replaces them, and drains nodes.
func decide(v *state.View, ch state.Changes, in steps.Input) (out []state.Entry, wake time.Time) {
	gate := stops.NewGate(v, in)
	for _, step := range []func(*state.View, state.Changes, steps.Input) ([]state.Command, time.Time){drain.Volumes, moveVolumes, rollout.Step, ingress.Step, place, evacuate} {
		cmds, at := step(v, state.Everything(), in)
		for _, c := range gate.Grant(cmds) {
			out = append(out, state.Entry{Actor: "rack", Command: c})
		}
		wake = steps.Sooner(wake, at)
	}
	return out, steps.Sooner(wake, gate.Wake)
}

func evacuate(v *state.View, _ state.Changes, in steps.Input) ([]state.Command, time.Time) {
	return displace.Step(v, in, func(copies []*api.Process) []*api.Process {
		return scheduler.NewCluster(v).Placeable(v, copies)
	})
}

func place(v *state.View, _ state.Changes, in steps.Input) ([]state.Command, time.Time) {
	var keys []api.ServiceKey
	for s := range v.AllServices() {
		keys = append(keys, s.Key)
	}
	plan, wake := scheduler.Schedule(v, keys, slices.Collect(v.Pending()), scheduler.Input{Now: in.Now, IDs: in.IDs})
	for k, text := range plan.Waiting {
		if s, ok := v.Service(k); ok && s.Waiting == text {
			delete(plan.Waiting, k)
		}
	}
	if plan.Empty() && len(plan.Waiting) == 0 {
		return nil, wake
	}
	return []state.Command{state.ApplyPlan{Index: v.Index(), Stop: plan.Stop, Place: plan.Place, Assign: plan.Assign, Waiting: plan.Waiting}}, wake
}

// growing is a rack whose default pool grows. The leader may be killed between any two things that it does.
type growing struct {
	*stepstest.Rack
	t      *testing.T
	cloud  *cloud
	leader time.Time
	held   map[api.NodeID]bool // asked for and not given back
	asked  map[api.NodeID]bool // since the provider is honest
	next   string
}

const poolMax = 6

func grow(t *testing.T, seed uint64) *growing {
	g := &growing{Rack: stepstest.New(decide), t: t, held: map[api.NodeID]bool{}, asked: map[api.NodeID]bool{}}
	g.cloud = &cloud{chance: rand.New(rand.NewPCG(seed, 0)), machines: map[api.NodeID]*vm{}}
	g.leader = g.Now()
	for _, line := range []string{
		"node n1", "release one web=2 mem=1000 behave=(task=25m)", "promote one", "run 5s",
	} {
		g.play(line)
	}
	growth := &phases.Growth{Min: 1, Max: poolMax, Provider: phases.Command, Program: "/cloud", Idle: 10 * time.Minute}
	if err := g.Apply(state.SetGrowth{Pool: api.DefaultPool, Growth: growth}); err != nil {
		t.Fatal(err)
	}
	return g
}

func (g *growing) play(line string) string {
	g.t.Helper()
	cmd, args, err := datadriven.ParseLine(line)
	if err != nil {
		g.t.Fatal(err)
	}
	out := g.Play(g.t, &datadriven.TestData{Cmd: cmd, CmdArgs: args})
	if strings.Contains(out, "BROKEN") {
		g.t.Fatalf("%s: %s", line, out)
	}
	return out
}

// pass lets time pass, in steps of half a minute.
func (g *growing) pass(d time.Duration) {
	g.t.Helper()
	for end := g.Now().Add(d); g.Now().Before(end); {
		g.Pass(2*time.Second, 28*time.Second)
		g.cloud.pass(g.Rack)
		if g.decide(); g.cloud.happens(3) {
			g.elect()
		}
	}
}

func (g *growing) elect() {
	g.play("elect")
	g.leader = g.Now()
}

// decide is what the leader does about its pool. It lists the machines anew each time.
func (g *growing) decide() {
	list := g.cloud.list(g.Now())
	for range 20 {
		v := g.State.View()
		f, _ := v.Fleet(api.DefaultPool)
		ids := api.NewIDs(g.cloud.chance.Uint64())
		plan := pools.Step(v, f, pools.Input{Now: g.Now(), IDs: ids, Leader: g.leader, List: list, Missing: func(t pools.Trial) (int, error) {
			return Missing(v, t, g.Now(), ids)
		}})
		for _, backup := range plan.Backups {
			if err := g.Apply(backup); err != nil {
				g.t.Fatalf("%+v: %v", backup, err)
			}
		}
		if g.next = plan.Next; len(plan.Acts) == 0 {
			return
		}
		for _, act := range plan.Acts {
			if act.Move.To == phases.Wanted {
				act.Move.Hash = []byte("secret")
			}
			if err := g.Apply(act.Move); err != nil {
				g.t.Fatalf("%+v: %v", act.Move, err)
			}
			if act.Call == pools.Remove {
				delete(g.held, act.Move.Machine)
			}
			if act.Call != "" && g.cloud.happens(5) { // killed before the call
				g.elect()
				return
			}
			g.call(act)
		}
	}
	g.t.Fatalf("the leader does not come to rest: %s", g.next)
}

// call calls the provider, and checks that it may be asked for this.
func (g *growing) call(act pools.Act) {
	id := act.Move.Machine
	switch act.Call {
	case pools.Add:
		g.asked[id] = true
		if g.held[id] = true; len(g.held) > poolMax-1 {
			g.t.Fatalf("%d machines are asked for, in a pool of at most %d nodes: %v", len(g.held), poolMax, g.held)
		}
		g.cloud.add(id, g.Now())
	case pools.Remove:
		if _, joined := g.State.View().Node(id); joined {
			g.t.Fatalf("%s is to end, and is a node of the rack: %s", id, act.Move.Reason)
		}
		g.cloud.remove(id, g.Now())
	}
}

// work runs a command on each machine for 25 minutes. A drain does not stop it.
func (g *growing) work() {
	v := g.State.View()
	f, _ := v.Fleet(api.DefaultPool)
	for _, m := range f.Machines {
		p := api.Process{ID: api.ProcessID("work-" + string(m.ID)), App: "shop", Service: "web", Kind: api.KindRun}
		for r := range v.Releases("shop") {
			p.Release = r.ID
		}
		plan := state.ApplyPlan{Index: v.Index(), Assign: []api.Assign{{Process: p.ID, Node: m.ID}}}
		for _, c := range []state.Command{state.CreateProcess{Process: p}, plan} {
			if err := g.Apply(c); err != nil {
				g.t.Fatal(err)
			}
		}
	}
}

// check returns what is wrong when all has had time to settle.
func (g *growing) check(machines int) error {
	v := g.State.View()
	f, _ := v.Fleet(api.DefaultPool)
	var wrong []error
	for p := range v.Processes() {
		if p.Observed.State == api.StateLost {
			wrong = append(wrong, fmt.Errorf("process %s was lost: %s", p.ID, p.Reason))
		}
	}
	for svc := range v.WaitingServices() {
		wrong = append(wrong, fmt.Errorf("%s waits: %s", svc.Key, svc.Waiting))
	}
	for id := range g.cloud.machines {
		if _, known := f.Machine(id); !known {
			wrong = append(wrong, fmt.Errorf("machine %s is forgotten", id))
		}
	}
	if len(f.Machines) != machines || len(g.cloud.machines) != machines {
		wrong = append(wrong, fmt.Errorf("there are %d machines, %d on record, want %d", len(g.cloud.machines), len(f.Machines), machines))
	}
	return errors.Join(wrong...)
}

// TestPoolsGrow: whatever the provider does and whenever the leader dies, no machine is made twice, none is taken away
// that runs something, and none is forgotten. When the provider works again, the pool has what it needs.
func TestPoolsGrow(t *testing.T) {
	need.Time(t)
	for seed := range uint64(12) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			g := grow(t, seed)
			for range 12 {
				g.play(fmt.Sprintf("scale web=%d", 1+g.cloud.chance.IntN(4*poolMax)))
				g.pass(time.Duration(5+g.cloud.chance.IntN(40)) * time.Minute)
			}
			g.cloud.honest = true
			for _, want := range []struct{ copies, machines int }{{2, 0}, {10, 2}, {2, 0}} {
				clear(g.asked)
				g.work()
				g.play(fmt.Sprintf("scale web=%d", want.copies))
				g.pass(3 * time.Hour)
				err := g.check(want.machines)
				if len(g.asked) > want.machines && want.machines > 0 {
					err = errors.Join(err, fmt.Errorf("%d machines were asked for", len(g.asked)))
				}
				if err != nil {
					f, _ := g.State.View().Fleet(api.DefaultPool)
					t.Fatalf("with %d copies: %v\nnext: %s\n%+v", want.copies, err, g.next, f.Machines)
				}
			}
		})
	}
}
