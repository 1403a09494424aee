// Package reap removes what has had its time.
//
// Step removes records that nobody needs any more: old processes, deployments, releases and builds beyond what is kept
// for explanations and rollbacks, answered requests, and deleted apps that have no live processes. Expire deletes apps
// whose end has come. Purge removes deleted apps for good when they can no longer be restored, and makes the nodes
// delete their volumes. PurgeGenerations does the same for the older generations of volumes.
package reap
