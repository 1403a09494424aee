// Package managed decides what AWS is asked for on behalf of apps. Like other decisions, it looks only at the present:
// what releases ask for, the records, what AWS lists, and the time. So a new leader continues where the old one
// stopped:
//
//	(none) → creating → ready ⇄ changing
//	                      ↓ by name only
//	                   deleting → gone
//
// A record with the name of the resource is in the state before AWS is called. A call that may have been lost is made
// again with the same name. The options in a record are those that AWS has accepted; wishes stay in the release.
package managed
