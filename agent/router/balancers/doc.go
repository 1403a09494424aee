// Package balancers forwards TCP connections and UDP datagrams from ports of the node to processes. It is a part of the
// router, which gives it every route table.
//
// A TCP connection belongs to one process until it ends. At first, it shares a goroutine with others
// (event_loop.go). Then the kernel moves its bytes, so that the router never sees them. A UDP session is the datagrams
// between one address of a client and one process. It ends when both are silent.
//
// When a process is taken out of the table, it gets no new connections, and the open ones are closed at the drain limit
// of its service. When the router itself is replaced, the next one gets the listening sockets (handover.go).
package balancers
