// Package turns decides when copies that fail their liveness check are replaced. They take turns, because overload or
// a database that is down makes all copies fail together, and stopping them all would turn that into an outage.
package turns
