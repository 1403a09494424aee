package sim

import (
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

var faultNames = []string{
	"all nodes cut from servers", "node cut from servers", "node unheard by servers", "node isolated",
	"two nodes isolated", "leader isolated", "flapping", "power loss", "pause", "hung engine and crash",
	"no servers and crash",
}

// fault is the fault of a bad day while it lasts. victim is the index of the node that it strikes.
type fault struct {
	badDay
	w      *World
	v      *visitors
	victim int
	over   bool
}

func (f *fault) begin() {
	w, n := f.w, f.w.nodes[f.victim]
	w.note("FAULT %s at %s", f.fault, n.id)
	f.v.culprits = []string{string(n.id)}
	switch f.fault {
	case "all nodes cut from servers":
		for _, n := range w.nodes {
			w.Isolate(string(n.id))
		}
	case "node cut from servers":
		w.Isolate(string(n.id))
	case "node unheard by servers":
		for _, s := range w.servers {
			w.Cut(string(n.id), s.name)
		}
	case "node isolated":
		f.isolate(f.victim)
	case "two nodes isolated":
		f.isolate(f.victim)
		f.isolate((f.victim + 1) % f.nodes)
	case "leader isolated":
		w.Isolate(w.Leader().name)
	case "flapping":
		f.flap()
	case "power loss":
		n.kill()
		if f.together {
			w.servers[f.victim].crash()
		}
	case "pause":
		f.pause()
	case "hung engine and crash":
		f.hang(n)
	case "no servers and crash":
		for _, s := range w.servers {
			s.crash()
		}
		f.crashCopies()
	}
}

// machine returns the network ends of the machine of a node.
func (f *fault) machine(i int) []string {
	if f.together {
		return []string{string(f.w.nodes[i].id), f.w.servers[i].name}
	}
	return []string{string(f.w.nodes[i].id)}
}

// isolate pulls the cable of a machine. A rack of one machine has no cable inside.
func (f *fault) isolate(i int) {
	var all []string
	for _, n := range f.w.nodes {
		all = append(all, string(n.id))
	}
	for _, s := range f.w.servers {
		all = append(all, s.name)
	}
	for _, own := range f.machine(i) {
		for _, other := range all {
			if !slices.Contains(f.machine(i), other) {
				f.w.Cut(own, other)
				f.w.Cut(other, own)
			}
		}
	}
	f.v.offline[f.w.nodes[i].id] = f.nodes > 1
}

// flap isolates a machine for 7 of every 15 seconds.
func (f *fault) flap() {
	if !f.over {
		f.isolate(f.victim)
		f.w.after(7*time.Second, f.reconnect)
		f.w.after(15*time.Second, f.flap)
	}
}

func (f *fault) reconnect() {
	f.w.Heal()
	clear(f.v.offline)
}

func (f *fault) pause() {
	f.w.paused = map[string]time.Time{}
	for _, end := range f.machine(f.victim) {
		f.w.paused[end] = f.w.Now.Add(f.length)
	}
	if f.together {
		s := f.w.servers[f.victim]
		s.resumed = s.now().Add(f.length)
	}
}

// hang keeps a node from starting anything. Its agent reports that after 30 seconds.
func (f *fault) hang(n *node) {
	n.hung = true
	f.crashCopies()
	f.w.after(30*time.Second, func() {
		hung := api.NodeCondition{Part: api.NodeEngine, Reason: "hung", Effect: api.NodeEffectUnusable}
		if !f.over && !f.w.passive {
			f.w.Submit("node", state.SetConditions{Node: n.id, Conditions: api.NodeConditions{hung}}, nil)
		}
	})
}

// crashCopies ends the copies of web that serve on two nodes, after they have run long enough to clear their release.
func (f *fault) crashCopies() {
	for _, id := range copiesRunning(f.w) {
		for _, n := range slices.Compact([]*node{f.w.nodes[f.victim], f.w.nodes[(f.victim+1)%f.nodes]}) {
			if p := n.procs[id]; p != nil && p.a.Service == "web" && n.now().Sub(p.l.Status.Started) > time.Minute {
				n.exit(p, time.Second, 1)
			}
		}
	}
}

// hasCapacity reports whether the rack has what it needs to serve web during the fault: the database, a node that
// works, and a leader unless the nodes can help themselves.
func (f *fault) hasCapacity() bool {
	w := f.w
	works := slices.ContainsFunc(w.nodes, func(n *node) bool {
		struck := n == w.nodes[f.victim] && (f.fault == "flapping" || f.fault == "pause")
		hasData := !struck && !f.v.offline[n.id] && w.awake(n) && slices.ContainsFunc(copiesRunning(w), func(id api.ProcessID) bool {
			return n.procs[id] != nil && n.procs[id].a.Spec.Resource != ""
		})
		return hasData && (!n.hung || f.nodes > 1)
	})
	return works && (w.Leader() != nil || f.fault == "no servers and crash")
}

func (f *fault) end() {
	f.w.note("FAULT ends")
	f.over = true
	f.v.culprits = append(f.v.culprits, "web", "uploads", "db") // the node is fine, and they are still starting
	f.reconnect()
	for _, s := range f.w.servers {
		s.restart()
	}
	n := f.w.nodes[f.victim]
	if !n.up {
		n.reboot()
	}
	if n.hung {
		n.hung = false
		f.w.Submit("node", state.SetConditions{Node: n.id}, nil)
	}
}
