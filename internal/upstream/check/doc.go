// Check compares the defaults in internal/upstream with Docker's list of official images. It is for maintainers:
//
//	go run ./internal/upstream/check DIR
//
// DIR is the directory named library in a checkout of github.com/docker-library/official-images. The exit status is 1
// if a default is stale, and 2 if the list cannot be read.
package main
