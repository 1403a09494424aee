// Package mutants tests the tests: it adds realistic bugs to the product, one at a time, and requires that a test of
// CI finds each. All bugs are compiled into one build through an overlay, each behind a switch. The source tree
// is never changed.
package mutants
