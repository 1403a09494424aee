// Package failover tests the standbys of Postgres on racks whose machines are hosts in namespaces. A writer on each
// node adds numbered rows while faults happen. Every acknowledged row must be there afterwards, and no two primaries
// may acknowledge at once.
package failover
