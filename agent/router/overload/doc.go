// Package overload keeps the copies of a service working at their capacity when they get more requests than they can
// answer, and refuses the excess.
//
// A slow answer proves nothing: the request may be a long poll, or wait for another server, and a queue may soon be
// worked off. So a limiter does nothing until clients give up on most requests for a route (harm.go). Then an episode
// begins (episode.go):
//
//  1. The limiter holds new requests for the failing routes, and sends only an occasional probe. This lets the app work
//     off the requests whose clients have left.
//  2. When the probes are answered, the limiter measures how long a request takes without a queue.
//  3. It then keeps raising the limit, and halves it whenever the latency passes a target. All routers see the same
//     latency, so they share a service without talking to each other.
//
// Requests are refused only after lower limits have repeatedly shortened the latency. If they do not, the app is merely
// slow, and the episode ends.
//
// A limiter reads no clock and starts no goroutine, so tests run it against simulated apps. Gate is the loop around it.
package overload
