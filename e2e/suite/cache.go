package main

import (
	"crypto/rand"
	"os"
)

// withCache decides whether a job may reuse results from Go's test cache. Only make test may, and not in CI.
//
// The cache notices changes in the files and variables that a test reads, but not in what a program reads that the test
// starts. Such a test looks its program up in PATH, and package need reads PATH when the machine lacks something. So
// each run adds an entry of its own to PATH, and the packages with these tests always run.
func withCache(j job) job {
	if j.target != inTest || os.Getenv("CI") != "" {
		j.flags = append(j.flags, "-count=1")
		return j
	}
	j.env = append(j.env, "PATH="+os.Getenv("PATH")+":/nonexistent/"+rand.Text())
	return j
}
