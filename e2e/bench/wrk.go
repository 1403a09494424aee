package bench

import (
	"fmt"
	"regexp"
	"strconv"
	"time"
)

// Load is what the load generator wrk has measured.
type Load struct {
	Requests int     // that got a response
	Errors   int     // of sockets, and responses with a status of 400 or more
	Rate     float64 // requests per second
	// P99 is corrected by wrk: a slow response also counts for the requests that it has kept from being sent.
	P99 time.Duration
}

var (
	wrkSummary = regexp.MustCompile(`(?s)\s99%\s+(\S+)\s+([1-9]\d*) requests in.*Requests/sec:\s+(\S+)`)
	wrkErrors  = regexp.MustCompile(`(?:connect|read|write|timeout|3xx responses:) (\d+)`)
)

// ReadWrk reads what `wrk --latency` prints. It is an error if no request got a response.
func ReadWrk(out string) (l Load, err error) {
	m := wrkSummary.FindStringSubmatch(out)
	if m == nil {
		return Load{}, fmt.Errorf("wrk has measured nothing:\n%s", out)
	}
	if l.P99, err = time.ParseDuration(m[1]); err == nil {
		l.Rate, err = strconv.ParseFloat(m[3], 64)
	}
	if err != nil {
		return Load{}, fmt.Errorf("read the output of wrk: %w\n%s", err, out)
	}
	l.Requests, _ = strconv.Atoi(m[2]) // only digits
	for _, e := range wrkErrors.FindAllStringSubmatch(out, -1) {
		n, _ := strconv.Atoi(e[1])
		l.Errors += n
	}
	return l, nil
}
