// Package convox serves the rack API of Convox over HTTPS, so that an unmodified convox CLI works with
// RACK_URL=https://convox:TOKEN@rack. docs/reference/convox.md lists the differences and their reasons.
//
// One table of routes (routes.go) defines everything: the mux, the parameters and their limits, the right that a token
// needs, the routes that answer 501, and /openapi.json. Each row lists the calls of the control API that its handler
// makes.
//
// The package makes no decisions about the rack. Like the CLI, a handler is a client of the control API: it uses
// api/client over a connection inside the server, with the secret of its caller. So authorisation, forwarding to the
// leader, auditing and error messages are the same as over gRPC, and need no second implementation. caller_conn.go adds
// the secret and refuses calls that the row does not list. This package adds what Convox has and the control API does
// not: the format of answers (package shapes), websockets with the exit status in the stream (socket.go), and the
// manifest inside an uploaded source (source.go).
//
// No request holds more than a few chunks in memory: sources, copies and logs are streamed, and forms are limited. The
// package starts two goroutines per open websocket, which end with it.
package convox
