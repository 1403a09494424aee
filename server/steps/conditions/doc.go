// Package conditions finds the faults that a node cannot see by itself: its router is late with route tables, other
// nodes do not reach it or have not connected to it yet, or it keeps falling silent. Each rule compares the node with
// the others, and does not hold a fault against it that all of them share.
package conditions
