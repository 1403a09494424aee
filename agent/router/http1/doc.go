// Package http1 has all HTTP/1.1 that the router reads and writes without net/http.
//
// Towards processes (upstream_*.go), it writes the heads of requests and reads those of responses. It leaves out the
// headers with which a client could pretend to be another one. A response of ambiguous length is an error.
//
// Towards clients (server*.go), it serves persistent connections (RFC 9112 §9.3). net/http accepts every connection,
// and serves its first requests. It starts a goroutine for each, to notice when the client leaves, and changes seven
// deadlines. That takes longer than the rest of a short request. So a client that goes on gets a loop of its own here,
// which reads simple requests: a head that came at once, with a small body or none. Everything else, such as uploads,
// upgrades and malformed requests, goes back to net/http with the connection. `slipwayd router --standard-http` turns
// this server off.
package http1
