// Package stops is the gate that the leader's decisions to stop a process pass.
//
// Steps say which copies they would like to stop, and why, without looking at what other steps do. The table in
// rules.go says which causes are optional. The gate holds an optional stop back until its service can spare the copy.
// The step asks again in a later pass, so nothing is queued or stored.
package stops
