// Package displace decides what happens to the processes of nodes that are silent, sick or draining.
//
// The rule is to start early and to stop late. A copy gives up its slot so that a successor can start, but it stops
// only when enough other copies are ready. A process is given up as lost only if something has to take its place that
// cannot run beside it. A task is given up early, because it gets its place back if its node returns.
package displace
