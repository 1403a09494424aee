// Package raftlink carries Raft between the servers of one rack.
//
// Each connection is TLS with certificates on both sides. Only servers of the same rack can connect: the certificate
// of an agent, or of another rack, is refused. Then both ends compare their epoch, which changes when a rack is
// recovered from a survivor: old servers cannot take part in the recovered rack (raftstore.Recover).
//
// Goroutines: one accepts connections, and each connection has one until its greeting is over.
package raftlink
