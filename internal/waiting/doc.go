// Package waiting has the rule for how long to wait for work that cannot proceed. The CLI applies it to commands, and
// the leader to builds and one-offs that have no node. Work that makes progress has no deadline here.
package waiting
