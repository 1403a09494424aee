// Package liveness decides that a node is down: it has been silent for longer than its grace period. A new leader has
// not received any heartbeats, so the silence of each node counts from the election at the earliest, and it waits
// longer than agents need to find it. If a large part of the rack becomes silent at once, the decision is delayed for a
// while. Only heartbeats and the answers of machines are not in the state.
package liveness
