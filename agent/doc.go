// Package agent is the node process: it runs exactly what the servers assigned to its node.
//
// The worker keeps a session with a server: it receives the newest assignments and sends reports. Each process has a
// supervisor, which calls the pure function Next: from the assignment and the known facts it returns one action. The
// supervisor executes it and repeats, until nothing is left to do. Every change of state is written to the store
// before it is reported. So a restarted agent continues where the last one ended, adopts the containers that outlived
// it, and reports their exit codes.
//
// Each subpackage has one concern and does not import the others: build, containers, dns, exec, fingerprint, health,
// logs, network, router, saturation, tables. The exception is dns/nameservers, which build uses too. Package agent
// joins them; it never imports package server.
//
// Goroutines: Run starts one per session, one per process and a few loops, and returns when all of them have ended.
// Containers and the router outlive it on purpose.
package agent
