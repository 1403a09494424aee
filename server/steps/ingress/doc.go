// Package ingress decides which processes receive requests. It keeps the route table equal to the healthy processes,
// plus those that steps.Spared keeps when most copies fail their check.
//
// It marks a process as ready when every router has acknowledged it. It stops a process that drains only when every
// router has drained it, or its limit has passed. While the last copy of a service is replaced, routers hold its
// requests.
//
// It does not wait for a router on a node that is down: that router cannot reach anyone, and gets the newest table
// before anything else when it comes back.
package ingress
