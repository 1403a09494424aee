// Package router is the ingress of a node: it accepts HTTP requests from outside and forwards each to a process of the
// service that its host belongs to. Package balancers does this for TCP and UDP.
//
// It runs as its own process, `slipwayd router`, so that the agent can restart without closing connections. Over a
// unix socket, the agent sends it route tables, and learns which version it uses and which processes still have open
// requests. The router stores its last table on disk. It continues to serve without an agent or a server.
//
// # Invariants
//
//   - Each attempt to send a request uses exactly one table. Compiled tables are immutable, and a new one is
//     swapped in with one atomic store. Requests never take the router's lock.
//   - When Apply returns, no request can reach a target that is not in the table. A target counts its open
//     requests in the same atomic word that says whether it is retired. So a request that chooses a target during
//     a change of tables is either counted or chooses again.
//   - A target that left the table is reported as draining until its last request, stream and upgraded connection
//     has ended, or its drain limit has passed. At the limit, upgraded connections are closed, WebSockets with
//     status 1001 (RFC 6455 §7.4.1). Other requests may continue until the grace period of the process ends.
//     If requests are held for the target's successor, its upgraded connections are closed at once. Event streams
//     are closed whenever upgraded connections are.
//   - If a target refuses the connection, the router tries another one from the newest table, each once and within the
//     route's timeout, and only if that route admits the client.
//   - A request that a process may have read is retried only if its method is idempotent (RFC 9110 §9.2.2), and never
//     after the start of the response. It goes to another target only if the first one's node is unreachable, or if the
//     first one has left the table. After a reused connection has closed, it goes once more to the same target.
//   - A connection to a process is reused only if it is known to be open and empty. How long it may have been idle
//     depends on how the process treated idle connections before (package targets).
//   - The router never believes what a client says about its origin. It replaces X-Forwarded-*, Forwarded,
//     X-Real-IP and their spellings with underscores with what it knows. Trusted proxies are believed, but only
//     about the client's address and whether it used HTTPS: most forward the other headers as the client sent them
//     (package clients).
//   - A path reaches the process as the client has written it, less a prefix that is stripped. Where the path decides
//     about the route or a login, the router also reads it as the most lenient server would (web.Loose), and refuses
//     it if that decides otherwise.
//   - The router writes its own framing on both sides. A response of ambiguous length becomes a 502, and its
//     connection is not reused.
//
// # The path of a request
//
// A TLS handshake waits for its turn (sockets.Turns), so that a burst of new clients does not hold up the others.
//
// net/http parses a request (HTTP/1.1, HTTP/2 over TLS or with prior knowledge) and enforces the limits. When a client
// sends more simple ones over the same HTTP/1.1 connection, package http1 does this in less time. serve.go answers the
// challenges of CAs (package certificates), and finds the route of every other request (package routes). Package web
// does what the service of the route asks for besides, such as checks of passwords and limits. forward_auth.go
// lets another server decide about the request. forward.go chooses a target and decides about retries.
// Before that, a request for a paused service waits (routes/pause.go), and so does one for an overloaded service
// (overload.go). upstream.go
// writes the request and copies the response over a pooled connection, in the same goroutine. Upgrades continue in
// upgrade.go. gRPC goes to the process as cleartext HTTP/2, through httputil.ReverseProxy in grpc.go.
//
// # Control protocol
//
// JSON over HTTP on a unix socket that only its owner can open:
//
//	GET  /status                       → {"revision": n, "status": api.RouterStatus}
//	GET  /status?after=n&wait=30s      the same, as soon as the revision is not n
//	PUT  /table         api.RouteTable → {"revision": n, "status": …} once the table is in use
//	GET  /table                        → the current api.RouteTable
//	PUT  /certificates/{name}  PEM     stores a certificate with its key
//	DELETE /certificates/{name}        deletes it
//	POST /peers?after=n&newest=v       → peers.Verdict, as soon as its revision is not n, or after 3 seconds
//	POST /handover                     passes the listeners to the caller (see handover.go)
//	POST /balancers                    passes the sockets of TCP and UDP ports (see package balancers)
//	GET  /metrics                      Prometheus text
//
// A table lists the certificates from CAs outside the rack. Those that it does not list are deleted.
//
// Errors are api.Error as JSON. A new revision only means that something has changed.
//
// # Goroutines
//
// Run starts one per listener, one that removes drained targets, and one that closes idle connections and reloads
// certificates. It returns when all of them and every connection have ended. A request with a body too large to buffer
// has a second goroutine, which the first waits for, and so has an upgraded connection. Package http1 has one that
// notices clients which leave. Package peers has one that probes the other nodes, and two that read their packets.
//
// Only package agent and cmd/slipwayd import this package.
package router
