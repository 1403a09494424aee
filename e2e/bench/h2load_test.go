package bench

import (
	"strings"
	"testing"
	"time"
)

const h2loadOutput = `Application protocol: h2
progress: 100% done

finished in 1.00s, 200.50 req/s, 201.42KB/s
requests: 203 total, 203 started, 203 done, 200 succeeded, 3 failed, 0 errored, 0 timeout
status codes: 200 2xx, 0 3xx, 0 4xx, 3 5xx
traffic: 201.42KB (206254) total, 2.50KB (2560) headers (space savings 90.00%), 195.31KB (200000) data
`

func TestReadH2load(t *testing.T) {
	log := strings.Repeat("1\t200\t900\n", 197) + strings.Repeat("1\t200\t7000\n", 3)
	want := Load{Requests: 200, Errors: 3, Rate: 200.5, P99: 7 * time.Millisecond}
	if got, err := ReadH2load(h2loadOutput, log, 1000); got != want || err != nil {
		t.Errorf("%+v, %v; want %+v", got, err, want)
	}
	if _, err := ReadH2load(h2loadOutput, log, 1001); err == nil {
		t.Error("responses that are too short count")
	}
	if _, err := ReadH2load(strings.Replace(h2loadOutput, ": h2", ": http/1.1", 1), log, 1000); err == nil {
		t.Error("HTTP/1.1 counts as HTTP/2")
	}
}
