// Package requests defines the request statistics that routers collect, nodes store, and the servers, the CLI and the
// console read. A route here is a method and a path with its IDs folded, such as "GET /orders/:id".
package requests

import (
	"fmt"
	"slices"
	"time"

	"slipway/api"
)

// The metrics that hold the statistics. They are not counters: a sample is the number of requests since the previous
// one, and zeros are left out. So sums are exact from a route's first request, and an idle route costs nothing.
const (
	CountMetric   = "slipway_router_route_requests" // by app, service, route and result
	LatencyMetric = "slipway_router_route_latency"  // by app, service, route and bucket
)

// IsolatedLabel is "true" on the series of CountMetric that count isolated failures; see Counts.Isolated.
const IsolatedLabel = "isolated"

// The routes of requests that are not listed under their path.
const (
	NotFound = "(not found)"
	Other    = "(other)"
	// Unrecorded has the requests to a service whose manifest sets http.routes to false.
	Unrecorded = "(not recorded)"
)

// Result says how a request ended.
type Result int

// The results of a request.
const (
	OK          Result = iota
	ClientError        // 4xx, or 501 for a method that the app does not know
	Abandoned          // the client left before the response
	Cut                // the response ended before its body was complete
	AppError           // the app answered with 5xx
	RouterError        // the router answered with 5xx, because it got no answer
	Unavailable        // the router answered with 503, because no copy was ready
	Shed               // the router answered with 503, because the service was overloaded
	Unanswered         // like Abandoned, but the client had waited for at least PatienceMin
)

// PatienceMin is how long a client must have waited for its leaving to say something about the app.
const PatienceMin = 2 * time.Second

var resultNames = [...]string{
	"ok", "client_error", "abandoned", "cut", "app_error", "router_error", "unavailable", "shed", "unanswered",
}

// String returns the value of the label "result".
func (r Result) String() string { return resultNames[r] }

// ParseResult is the inverse of Result.String.
func ParseResult(name string) (Result, bool) {
	i := slices.Index(resultNames[:], name)
	return Result(i), i >= 0
}

// Buckets are the upper bounds of the latency buckets, in milliseconds. The last one also takes all slower requests.
var Buckets = [...]int{5, 10, 25, 50, 100, 200, 350, 500, 750, 1000, 1500, 2000, 2500, 3500, 5000, 10000, 30000, 60000}

// Counts counts requests by result and by latency bucket.
type Counts struct {
	Results [len(resultNames)]uint64 `json:"results"`
	Latency [len(Buckets)]uint64     `json:"latency"`
	// Isolated counts those of Results that are failures, but say nothing about other clients: one client keeps
	// failing, or hardly anybody uses the path. Routers of version 0.5 report none.
	Isolated [len(resultNames)]uint64 `json:"isolated,omitzero"`
}

// RouteCounts is what a router has counted for one route.
type RouteCounts struct {
	Key   api.ServiceKey `json:"key"`
	Route string         `json:"route"`
	Counts
}

// Observe counts a request. Quick refusals have no latency, or an overloaded route would look fast.
func (c *Counts) Observe(result Result, took time.Duration) {
	c.Results[result]++
	if result == Shed || result == Unavailable {
		return
	}
	i := 0
	for i < len(Buckets)-1 && took > time.Duration(Buckets[i])*time.Millisecond {
		i++
	}
	c.Latency[i]++
}

// Plus returns the sum of two counts.
func (c Counts) Plus(more *Counts) Counts {
	for i := range c.Results {
		c.Results[i] += more.Results[i]
		c.Isolated[i] += more.Isolated[i]
	}
	for i := range c.Latency {
		c.Latency[i] += more.Latency[i]
	}
	return c
}

// Total returns the number of requests.
func (c *Counts) Total() uint64 { return sum(c.Results[:]) }

// P95 estimates the 95th percentile of the latency, in seconds. It returns 0 if no latency was measured.
func (c *Counts) P95() float64 {
	rank := 0.95 * float64(sum(c.Latency[:]))
	lower := 0.0
	for i, n := range c.Latency {
		upper := float64(Buckets[i]) / 1000
		if n > 0 && rank <= float64(n) {
			return lower + (upper-lower)*rank/float64(n)
		}
		rank -= float64(n)
		lower = upper
	}
	return 0
}

func sum(list []uint64) (total uint64) {
	for _, n := range list {
		total += n
	}
	return total
}

// Percent formats a share between 0 and 1. Only a share of exactly 0 is "0%".
func Percent(share float64) string {
	if share > 0 && share < 0.01 {
		return "<1%"
	}
	return fmt.Sprintf("%.0f%%", 100*share)
}
