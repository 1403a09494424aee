package state

import (
	"fmt"
	"slices"

	"slipway/api"
	"slipway/raftstore/state/processes"
	"slipway/raftstore/state/table"
)

// Check returns every violated invariant of the view, one sentence each. Tests, the simulator and chaos runs use it.
// It reads the whole state.
func (v *View) Check() []string {
	c := &checker{v: v, used: map[api.NodeID]api.Usage{}, slots: map[slotKey]api.ProcessID{}, tallied: map[string]int{}}
	for p := range v.Processes() {
		c.process(p)
		c.listed(p)
	}
	c.indexes()
	c.nodes()
	c.apps()
	c.hosts()
	c.jobs()
	return c.broken
}

// checker is a check in progress.
type checker struct {
	v       *View
	broken  []string
	used    map[api.NodeID]api.Usage
	slots   map[slotKey]api.ProcessID
	tallied map[string]int
	members int // in all process sets except that of all processes
}

// slotKey is a slot, which only one live copy may have.
type slotKey struct {
	key     api.ServiceKey
	release api.ReleaseID
	slot    int
}

func (c *checker) say(format string, args ...any) {
	c.broken = append(c.broken, fmt.Sprintf(format, args...))
}

func (c *checker) process(p *api.Process) {
	if p.Observed.State < 0 || p.Observed.State > api.StateLost {
		c.say("process %s has state %d", p.ID, int(p.Observed.State))
	}
	if !p.Live() || p.Node == "" {
		return
	}
	if collision := c.used[p.Node].Collides(p.Grant); collision != "" {
		c.say("%s of node %s is held twice, by %s as well", collision, p.Node, p.ID)
	}
	c.used[p.Node] = c.used[p.Node].With(p)
	if !p.HoldsSlot() {
		return
	}
	k := slotKey{p.Key(), p.Release, p.Slot}
	if other, taken := c.slots[k]; taken {
		c.say("slot %d of %s in release %s is held by %s and %s", p.Slot, p.Key(), p.Release, other, p.ID)
	}
	c.slots[k] = p.ID
	key := tallyKey(k.key, k.release)
	c.tallied[key]++
	if !c.v.tallyOf(key).has(p.Slot) {
		c.say("slot %d of %s in release %s is taken, the tally has it free", p.Slot, k.key, k.release)
	}
}

// listed checks that a process is in the process sets that it belongs to, and in no others.
func (c *checker) listed(p *api.Process) {
	of, _ := table.Get(c.v.processesOf, p.Key().String())
	c.assigned(p)
	for _, in := range []struct {
		name   string
		roster *processSet
		member bool
	}{
		{"its service", of, true},
		{"those that wait", c.v.pending, waits(p)},
		{"displaced copies", c.v.displaced, isDisplaced(p)},
	} {
		var q *api.Process
		if in.roster != nil {
			q, _ = in.roster.Get(p.ID)
		}
		if (q == p) != in.member || q != nil && q != p {
			c.say("process %s: the roster of %s has %v of it", p.ID, in.name, q)
		}
		if in.member {
			c.members++
		}
	}
}

// assigned checks what the node of a process has of it.
func (c *checker) assigned(p *api.Process) {
	var a *Assigned
	if u, ok := c.v.used.Get(string(p.Node)); ok {
		a, _ = u.live.Get(p.ID)
	}
	member := p.Live() && p.Node != ""
	if (a != nil) != member || member && *a != processes.AssignedOf(p) {
		c.say("process %s: the roster of node %s has %v of it", p.ID, p.Node, a)
	}
	if member {
		c.members++
	}
}

// indexes compares the indexes with the records that they are derived from.
func (c *checker) indexes() {
	for key, t := range table.All(c.v.tallies, "") {
		if t.count != c.tallied[key] {
			c.say("%q: %d copies are alive, the tally has %d", key, c.tallied[key], t.count)
		}
	}
	c.members -= c.v.pending.Len() + c.v.displaced.Len()
	for r := range table.Values(c.v.processesOf, "") {
		c.members -= r.Len()
	}
	c.members -= c.v.used.Sum(func(u *usage) int { return u.live.Len() })
	if c.members != 0 {
		c.say("the rosters of services, nodes and waiting processes are wrong by %d", c.members)
	}
	waiting := 0
	for s := range c.v.AllServices() {
		if s.Waiting != "" {
			waiting++
		}
	}
	for range c.v.WaitingServices() {
		waiting--
	}
	if waiting != 0 {
		c.say("the index of waiting services is wrong by %d", waiting)
	}
}

func (c *checker) nodes() {
	if n := c.v.nodeByID.Sum(func(*api.Node) int { return 1 }); n != table.Len(c.v.nodes) {
		c.say("the rack has %d nodes, their index has %d", table.Len(c.v.nodes), n)
	}
	for n := range c.v.Nodes() {
		if indexed, _ := c.v.Node(n.ID); indexed != n {
			c.say("node %s: the index has %v", n.ID, indexed)
		}
		if u := c.v.Used(n.ID); !u.Same(c.used[n.ID]) {
			c.say("node %s: %v reserved, the index has %v", n.ID, c.used[n.ID], u)
		}
		if n.Status == api.NodeReady && !c.used[n.ID].Amount.Fits(n.Available()) && !c.v.keepsPromises(n) {
			c.say("node %s is over capacity: %v of %v", n.ID, c.used[n.ID], n.Available())
		}
	}
}

// hosts checks that the owner of a name and those that ask for it want it, and that no app is listed twice.
func (c *checker) hosts() {
	for h := range c.v.Hosts() {
		for i, app := range append([]api.AppName{h.App}, h.Asks...) {
			if wants, _ := c.v.Asks(app, h.Name); app != "" && !wants || app == "" && i > 0 ||
				slices.Contains(h.Asks[:max(0, i-1)], app) || i > 0 && app == h.App {
				c.say("host %s stands with app %q, which does not ask for it, or twice: %+v", h.Name, app, *h)
			}
		}
	}
}

func (c *checker) apps() {
	for a := range c.v.Apps() {
		c.sharing(a.Name)
		for r := range c.v.Replicated(a.Name) {
			if r.Replication != nil {
				c.standbys(r)
			}
		}
		for _, r := range c.v.Routes(a.Name) {
			for _, t := range r.Targets {
				if _, ok := c.v.Process(t.Process); !ok {
					c.say("route %s leads to process %s, which is gone", r.Key, t.Process)
				}
			}
		}
		for d := range c.v.Deployments(a.Name) {
			if d.Status == api.DeploySucceeded && (d.Receipt == nil || !d.Receipt.Verified) {
				c.say("deployment %s succeeded without a verified receipt", d.ID)
			}
		}
	}
}
