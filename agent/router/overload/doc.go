// Package overload keeps the copies of a service working at their capacity when they get more requests than they can
// answer, and refuses the excess.
//
// A slow answer proves nothing: the request may be a long poll, or wait for another server. So a limiter refuses
// requests only when two things are known.
//
//  1. A queue is growing (detect.go). For longer than a burst, even the quickest answers of some routes have kept
//     getting slower, while more and more requests were open.
//  2. The requests are the cause. A trial decides that (adjust.go): the limiter holds new requests for these routes,
//     and lets only a few through at a time. If these are answered no sooner, the app is merely slow, and all go on.
//     If traffic has clearly risen and the app is far behind, the limiter refuses requests during the trial too.
//
// The limit then follows the queueing delay in the app, which is how much slower its quickest answers are than they
// once were (compare CoDel, RFC 8289). All routers see the same delay, so they share a service without talking.
//
// A limiter reads no clock and starts no goroutine, so tests run it against simulated apps. Gate is the loop around it.
package overload
