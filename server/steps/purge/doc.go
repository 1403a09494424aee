// Package purge removes deleted apps for good when they can no longer be restored: it removes their records, and makes
// the nodes with their volumes delete these. It does the same for the older generations of volumes.
package purge
