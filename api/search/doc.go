// Package search finds texts in log lines: plain ones, and regular expressions. Nodes use it to search their logs.
package search
