// Package edge decides how clients find the routers: which node has a floating address, and which nodes have DNS
// records.
package edge

import (
	"fmt"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// FinishMax is how long a node may finish its connections after a floating address has left it. Idle ones end sooner,
// by the router's default for keep-alive.
const FinishMax = 2 * time.Minute

// Float names the holder and the deputy of each floating address.
func Float(v *state.View, _ state.Changes, in steps.Input) (cmds []state.Command, wake time.Time) {
	for f := range v.AllFloating() {
		a := floating{v, f}
		m := state.MoveFloating{Addr: f.Addr, Holder: f.Holder, Deputy: f.Deputy, From: f.From}
		if end := f.Moved.Add(FinishMax); a.finished() || !in.Now.Before(end) {
			m.From = ""
		} else {
			wake = steps.Sooner(wake, end)
		}
		a.nameHolder(&m)
		m.Deputy = a.choose(false, m.Holder, m.From)
		if m.Holder != f.Holder || m.Deputy != f.Deputy || m.From != f.From {
			cmds = append(cmds, m)
		}
	}
	return cmds, wake
}

// floating is one floating address in a view.
type floating struct {
	v *state.View
	*api.FloatingAddress
}

// stateOn returns what a node reports about the address; "" if it is down or unknown.
func (a floating) stateOn(id api.NodeID) api.FloatingState {
	if n, ok := a.v.Node(id); ok && n.Status == api.NodeReady {
		return n.Edge.Of(a.Addr).State
	}
	return ""
}

// finished reports whether the previous holder is no longer needed.
func (a floating) finished() bool {
	switch a.stateOn(a.From) {
	case api.FloatingHeld, api.FloatingFinishing:
		return false
	case api.FloatingReady:
		return a.stateOn(a.Holder) == api.FloatingHeld // until then, clients still come to it
	}
	return true
}

// nameHolder moves the address if its holder has failed or has to leave. A holder that nobody can replace keeps it: it
// may only have lost the servers.
func (a floating) nameHolder(m *state.MoveFloating) {
	holder, known := a.v.Node(a.Holder)
	failure := "no node had it"
	if known {
		failure = a.failure(holder)
	}
	switch {
	case a.stateOn(a.Deputy) == api.FloatingHeld:
		m.Holder, m.Reason = a.Deputy, "nobody answered for the address"
	case failure != "":
		next := a.choose(true, a.Holder, m.From)
		if next == "" && m.From != "" { // the handover is taken back
			next, m.From = m.From, ""
		}
		if next != "" || !known {
			m.Holder, m.Reason = next, failure
		}
	case m.From == "" && a.leaves(holder) != "": // one handover at a time
		if next := a.choose(false, a.Holder, ""); next != "" {
			m.Holder, m.From, m.Reason = next, a.Holder, a.leaves(holder)
		}
	}
}

// failure says why a node cannot serve at the address; "" if it can, or has not said yet.
func (a floating) failure(n *api.Node) string {
	if why := unhealthy(a.v, n); why != "" {
		return why
	}
	if r := n.Edge.Of(a.Addr); r.State == api.FloatingUnable {
		return fmt.Sprintf("node %s: %s", n.Name, r.Problem)
	}
	return ""
}

// unhealthy says why the router of a node does not serve; "" if it does. That of an unreachable node serves until it
// misses a route table.
func unhealthy(v *state.View, n *api.Node) string {
	switch {
	case n.Status == api.NodeDown, n.Status == api.NodeUnreachable && n.RoutesAcked < v.RoutesVersion():
		return "node " + n.Name + " is " + string(n.Status)
	case state.CutOff(n):
		return "the other nodes do not reach node " + n.Name
	case !n.Router:
		return "node " + n.Name + " has no router"
	case n.Edge.RouterProblem != "":
		return fmt.Sprintf("node %s: %s", n.Name, n.Edge.RouterProblem)
	}
	return ""
}

// leaves says why a node should hand the address over; "" if it may keep it.
func (a floating) leaves(n *api.Node) string {
	switch {
	case n.Draining:
		return "node " + n.Name + " drains"
	case n.Pool != a.Pool:
		return fmt.Sprintf("node %s is not in pool %s", n.Name, a.Pool)
	}
	return ""
}

// choose returns the node that should take the address next, other than two; "" if none can. The deputy comes first,
// and cordoned nodes late. If the address has no working holder, a draining node is better than none.
func (a floating) choose(urgent bool, holder, from api.NodeID) (best api.NodeID) {
	most := 0
	for n := range a.v.Nodes() {
		if n.ID == holder || n.ID == from || n.Pool != a.Pool || a.stateOn(n.ID) != api.FloatingReady ||
			unhealthy(a.v, n) != "" {
			continue
		}
		rank := 3
		switch {
		case n.Draining && !urgent:
			continue
		case n.Draining:
			rank = 1
		case n.Cordoned:
			rank = 2
		case n.ID == a.Deputy:
			rank = 4
		}
		if n.Edge.Of(a.Addr).Problem == "" { // it hears the others
			rank += 4
		}
		if rank > most {
			best, most = n.ID, rank
		}
	}
	return best
}

// Status returns a floating address with what its nodes report.
func Status(v *state.View, f *api.FloatingAddress) api.FloatingStatus {
	a, s := floating{v, f}, api.FloatingStatus{FloatingAddress: *f, State: api.FloatingReady}
	holder, known := v.Node(f.Holder)
	switch {
	case !known:
		s.Problem = a.nobody()
	case a.failure(holder) != "":
		s.Problem = a.failure(holder)
	case a.stateOn(f.Holder) == api.FloatingTaken:
		s.State, s.Problem = api.FloatingTaken, holder.Edge.Of(f.Addr).Problem
		return s
	case a.stateOn(f.Holder) == api.FloatingHeld:
		if deputy, ok := v.Node(f.Deputy); ok && deputy.Edge.Of(f.Addr).Problem != "" {
			s.Problem = fmt.Sprintf("node %s: %s", deputy.Name, deputy.Edge.Of(f.Addr).Problem)
		}
		s.State = api.FloatingHeld
		return s
	}
	if s.Problem != "" {
		s.State = api.FloatingUnable
	}
	return s
}

// nobody says why no node of the pool can have the address; "" if one can, or has not said yet.
func (a floating) nobody() string {
	why := fmt.Sprintf("pool %s has no node", a.Pool)
	for n := range a.v.Nodes() {
		if n.Pool != a.Pool {
			continue
		}
		if why = a.failure(n); why == "" && n.Outdated() {
			why = "the agent of node " + n.Name + " needs an upgrade"
		} else if why == "" {
			return ""
		}
	}
	return why
}
