// Package statetest gives tests the state of a rack, in memory and without Raft. The rack is configured and has the
// newest format, like one that was just installed. Tests should start here rather than with state.New, whose format is
// one in which no server runs.
package statetest
