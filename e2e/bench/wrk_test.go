package bench

import (
	"fmt"
	"testing"
	"time"
)

func TestReadWrk(t *testing.T) {
	const output = `Running 4s test @ https://localhost:8443/
  1 threads and 64 connections
  Thread Stats   Avg      Stdev     Max   +/- Stdev
    Latency     2.31ms    6.02ms  91.20ms   97.99%%
    Req/Sec    40.11k     5.20k   44.01k    95.00%%
  Latency Distribution
     50%%  512.00us
     75%%    1.61ms
     90%%    1.90ms
     99%%   %s
  %d requests in 4.01s, 19.03MB read
%sRequests/sec:  39801.25
Transfer/sec:      4.75MB
`
	const failures = "  Socket errors: connect 1, read 20, write 300, timeout 4000\n  Non-2xx or 3xx responses: 50000\n"
	for out, want := range map[string]Load{
		fmt.Sprintf(output, "44.50ms", 159603, ""):   {159603, 0, 39801.25, 44500 * time.Microsecond},
		fmt.Sprintf(output, "812.00us", 7, failures): {7, 54321, 39801.25, 812 * time.Microsecond},
		fmt.Sprintf(output, "1.25s ", 7, ""):         {7, 0, 39801.25, 1250 * time.Millisecond},
		fmt.Sprintf(output, "0.00us", 0, failures):   {},
		fmt.Sprintf(output, "soon", 7, ""):           {},
		"unable to connect to localhost:8443":        {},
	} {
		if got, err := ReadWrk(out); got != want || (err == nil) != (want != Load{}) {
			t.Errorf("%s\ngives %+v, %v; want %+v", out, got, err, want)
		}
	}
}
