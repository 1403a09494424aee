package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync"
)

// inParts runs a job like goTest. If the job has parts, each is a process of its own, and they run at the same time.
func inParts(j job, all packages, out io.Writer) (sum tally, err error) {
	n := min(j.parts, len(j.only))
	if n < 2 {
		return goTest(j, all, out)
	}
	compile(j)
	tallies, said, errs := make([]tally, n), make([]bytes.Buffer, n), make([]error, n)
	var running sync.WaitGroup
	for i := range n {
		running.Go(func() { tallies[i], errs[i] = goTest(j.part(i, n), all, &said[i]) })
	}
	running.Wait()
	for i := range n {
		sum.add(tallies[i])
		fmt.Fprint(out, &said[i])
	}
	return sum, errors.Join(errs...)
}

// part returns the job for every nth test. That spreads the tests of one file, which cost about the same, evenly.
func (j job) part(first, n int) job {
	part := j
	part.name, part.only = fmt.Sprint(j.name, " ", first+1), nil
	for i := first; i < len(j.only); i += n {
		part.only = append(part.only, j.only[i])
	}
	part.packages = packagesOf(part.only)
	return part
}
