// Package history keeps the metrics of a program on disk for a week, so that users see how the load was without a
// Prometheus server.
//
// There is one file for each hour. The samples of the current hour are in memory, in the compressed form of Prometheus,
// and their file is replaced every five minutes. A crash can lose that much, and nothing older.
package history
