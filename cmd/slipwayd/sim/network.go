package sim

import (
	"slices"
	"time"

	"slipway/api"
)

// network carries messages between servers and nodes. The run sets its faults.
type network struct {
	Delay     time.Duration // maximum, added to one millisecond
	Loss      int           // lost messages per thousand
	Duplicate int           // duplicated messages per thousand
	cut       map[[2]string]bool
}

// Cut blocks messages in one direction only.
func (w *World) Cut(from, to string) { w.net.cut[[2]string{from, to}] = true }

// Heal removes all cuts.
func (w *World) Heal() { w.net.cut = map[[2]string]bool{} }

// Isolate blocks messages between an end and every server, in both directions; for a server, also those to and from
// nodes.
func (w *World) Isolate(end string) {
	for _, s := range w.servers {
		if s.name != end {
			w.Cut(end, s.name)
			w.Cut(s.name, end)
		}
	}
	for _, n := range w.nodes {
		if end != string(n.id) && w.serverNamed(end) != nil {
			w.Cut(end, string(n.id))
			w.Cut(string(n.id), end)
		}
	}
}

// send delivers a message after a delay. Messages can be lost, duplicated or reordered.
func (w *World) send(from, to string, deliver func()) {
	w.Messages++
	if w.net.cut[[2]string{from, to}] || w.chance(w.net.Loss) {
		return
	}
	times := 1
	if w.chance(w.net.Duplicate) {
		times = 2
	}
	for range times {
		d := time.Millisecond
		if w.net.Delay > 0 {
			d += time.Duration(w.rand.Uint64() % uint64(w.net.Delay))
		}
		w.after(d, func() {
			if !w.net.cut[[2]string{from, to}] {
				w.whenAwake(to, deliver)
			}
		})
	}
}

// chance returns true with a probability of permille in a thousand.
func (w *World) chance(permille int) bool { return permille > 0 && w.pick(1000) < permille }

// pick returns a number from 0 to n-1.
func (w *World) pick(n int) int { return int(w.rand.Uint64() % uint64(n)) }

// linked reports whether packets pass between two ends in both directions.
func (w *World) linked(a, b string) bool {
	return !w.net.cut[[2]string{a, b}] && !w.net.cut[[2]string{b, a}]
}

// awake reports whether the machine of a node has power and is not paused.
func (w *World) awake(n *node) bool { return n.up && !w.paused[string(n.id)].After(w.Now) }

// reaches reports whether one node gets answers from another.
func (w *World) reaches(from, to *node) bool {
	return w.awake(from) && w.awake(to) && w.linked(string(from.id), string(to.id))
}

// reached returns the silent nodes for which another node vouches to a leader.
func (w *World) reached(s *Server) (reached map[api.NodeID]bool) {
	v := s.state.View()
	for silent := range v.Nodes() {
		vouches := func(n *node) bool {
			known, ok := v.Node(n.id)
			return ok && known.Status == api.NodeReady && w.linked(string(n.id), s.name) && w.reaches(n, w.byID[silent.ID])
		}
		if silent.Outage != nil && w.byID[silent.ID] != nil && slices.ContainsFunc(w.nodes, vouches) {
			if reached == nil {
				reached = map[api.NodeID]bool{}
			}
			reached[silent.ID] = true
		}
	}
	return reached
}

// whenAwake does something on a machine now, or at the end of its pause.
func (w *World) whenAwake(end string, do func()) {
	if until := w.paused[end]; until.After(w.Now) {
		w.at(until, do)
		return
	}
	do()
}
