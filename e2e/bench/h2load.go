package bench

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

var h2loadSummary = regexp.MustCompile(
	`(?s)Application protocol: h2\n.*finished in \S+ (\S+) req/s.* ([1-9]\d*) succeeded, (\d+) failed.*\((\d+)\) data`)

// ReadH2load reads what h2load prints, and the file of its --log-file. Each response must have a body of size bytes.
// Unlike that of wrk, the P99 is not corrected for the requests that a slow response has held up.
func ReadH2load(out, log string, size int) (l Load, err error) {
	m := h2loadSummary.FindStringSubmatch(out)
	if m == nil {
		return Load{}, fmt.Errorf("h2load has measured nothing over HTTP/2:\n%s", out)
	}
	if l.Rate, err = strconv.ParseFloat(m[1], 64); err != nil {
		return Load{}, fmt.Errorf("read the output of h2load: %w\n%s", err, out)
	}
	l.Requests, _ = strconv.Atoi(m[2]) // only digits
	l.Errors, _ = strconv.Atoi(m[3])
	if received, _ := strconv.Atoi(m[4]); received < l.Requests*size {
		return Load{}, fmt.Errorf("the responses are shorter than %d bytes:\n%s", size, out)
	}
	l.P99, err = h2loadP99(log)
	return l, err
}

// h2loadP99 reads lines with the start of a request, its status, and its duration in microseconds.
func h2loadP99(log string) (time.Duration, error) {
	var times []int
	for line := range strings.Lines(log) {
		micros, err := strconv.Atoi(strings.TrimSpace(line[strings.LastIndexByte(line, '\t')+1:]))
		if err != nil {
			return 0, fmt.Errorf("read the log of h2load: %w", err)
		}
		times = append(times, micros)
	}
	if len(times) == 0 {
		return 0, errors.New("the log of h2load is empty")
	}
	slices.Sort(times)
	return time.Duration(times[len(times)*99/100]) * time.Microsecond, nil
}
