// Package dns answers DNS queries for the names of a rack on one node:
//
//   - <service>.<app>.<rack>.local has the addresses that the servers send for a service. <service>.<app> also
//     works. If the app's name is a public top-level domain, claims.go and short.go decide for whom.
//   - <alias>.<app>.<rack>.local is the same for an alias. A process finds itself under both at any time (local.go).
//   - For the other processes of its app, a service with one copy has its steady address instead (steady.go).
//   - <address with dashes>.<service>.<app>.<rack>.local is the name of a single process. Reverse lookups of its
//     address return this name.
//   - _<service>._tcp.<app>.<rack>.local has SRV records that point to these names, if the servers report ports.
//
// It forwards all other queries to the name servers of the machine.
//
// There is no IPv6: an AAAA query for an existing name gets an empty answer. Answers may be cached for 2 seconds, and
// the absence of a name for one. Queries from outside the rack are refused.
//
// A Secondary gives the same answers in another process, which keeps running without the agent.
//
// The table is immutable and replaced as a whole, so queries need no lock. Goroutines: one listener each for UDP and
// TCP, and one per query. The number of queries that wait for other name servers is limited.
package dns
