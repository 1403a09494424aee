package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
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

// OpenFirst returns a script for wrk with which it only opens its connections in the first second.
//
// wrk has one thread, and OpenSSL 3.0 takes it milliseconds for each handshake. If a server answers all handshakes
// quickly, wrk finishes them in a row, and reads no response meanwhile. It counts that time as latency.
func OpenFirst(t testing.TB) (file string) {
	t.Helper()
	file = filepath.Join(t.TempDir(), "open-first.lua")
	if err := os.WriteFile(file, []byte(openFirst), 0o644); err != nil {
		t.Fatal(err)
	}
	return file
}

const openFirst = `local ffi = require("ffi")
ffi.cdef("int clock_gettime(int, long *);")
local clock, begin = ffi.new("long[2]"), nil
local function now() -- ms, monotonic
	ffi.C.clock_gettime(1, clock)
	return tonumber(clock[0]) * 1000 + tonumber(clock[1]) / 1e6
end
function init() begin = now() + 1000 end
function delay() return math.max(0, begin - now()) end
`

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
