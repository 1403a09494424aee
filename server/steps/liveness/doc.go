// Package liveness decides the status of nodes that the leader does not hear.
//
// A silent node first becomes unreachable, which changes nothing for its processes. It is down once no other node
// reaches it either. If many nodes are silent at once, the fault is more likely on the leader's side, and the rack
// waits. Package displace decides what happens to the processes of such nodes.
//
// A leader that is new, or was paused, has not been listening. So it counts silence from that moment, and waits longer
// than agents need to find it.
package liveness
