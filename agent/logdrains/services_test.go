package logdrains

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/await"
	"slipway/e2e/need"
	"slipway/runtime/logfmt"
)

// loki follows the rules of Loki: it keeps one of the lines of a stream that have the same time and text, and refuses
// those that are more than an hour behind the newest of the stream.
type loki struct {
	plain bool // structured metadata are turned off
	// before may answer instead, with a status other than 0.
	before func(body []byte) int

	mu      sync.Mutex
	newest  map[string]int64 // by stream
	entries map[lokiEntry]map[string]string
}

type lokiEntry struct {
	stream, text string
	at           int64
}

func (l *loki) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	l.mu.Lock()
	defer l.mu.Unlock()
	body, _ := io.ReadAll(r.Body)
	if l.before != nil {
		if status := l.before(body); status != 0 {
			w.WriteHeader(status)
			return
		}
	}
	var push struct {
		Streams []struct {
			Stream map[string]string
			Values [][]json.RawMessage
		}
	}
	refusal := ""
	if err := json.Unmarshal(body, &push); err != nil {
		refusal = err.Error()
	}
	for _, s := range push.Streams {
		if problem := l.store(fmt.Sprint(s.Stream), s.Values); problem != "" {
			refusal = problem
		}
	}
	if refusal != "" {
		http.Error(w, refusal, http.StatusBadRequest)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

func (l *loki) store(stream string, values [][]json.RawMessage) (problem string) {
	ignored := 0
	for _, v := range values {
		var nanos, text string
		var metadata map[string]string
		if json.Unmarshal(v[0], &nanos) != nil || json.Unmarshal(v[1], &text) != nil ||
			len(v) > 2 && json.Unmarshal(v[2], &metadata) != nil {
			return "time, line and the values of metadata must be strings"
		}
		if l.plain && metadata != nil {
			return "stream '" + stream + "' includes structured metadata, but this feature is disallowed"
		}
		at, _ := strconv.ParseInt(nanos, 10, 64)
		if at < l.newest[stream]-time.Hour.Nanoseconds() {
			ignored++
			continue
		}
		l.newest[stream] = max(l.newest[stream], at)
		l.entries[lokiEntry{stream, text, at}] = metadata
	}
	if ignored > 0 {
		return fmt.Sprintf("entry too far behind, total ignored: %d out of %d", ignored, len(values))
	}
	return ""
}

// lines returns the texts that it has, in order of time, without the tests of the drain.
func (l *loki) lines() (texts []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var all []lokiEntry
	for e := range l.entries {
		if !strings.Contains(e.stream, "test:true") {
			all = append(all, e)
		}
	}
	slices.SortFunc(all, func(a, b lokiEntry) int { return int(a.at - b.at) })
	for _, e := range all {
		texts = append(texts, e.text)
	}
	return texts
}

// serve starts it, and returns a function that returns a new target for it.
func (l *loki) serve(t *testing.T) func() target {
	l.newest, l.entries = map[string]int64{}, map[lokiEntry]map[string]string{}
	s := httptest.NewServer(l)
	t.Cleanup(s.Close)
	return func() target {
		to, err := newTarget(api.DrainTarget{URL: s.URL + "/loki/api/v1/push"})
		if err != nil {
			t.Fatal(err)
		}
		return to
	}
}

// until waits until the counts of a drain are as a test wants them.
func until(t *testing.T, d *drain, what string, ok func(api.DrainCounts) bool) (c api.DrainCounts) {
	t.Helper()
	await.For(t, what, time.Minute, func() (string, bool) {
		c = d.status()
		return fmt.Sprintf("%+v", c), ok(c)
	})
	return c
}

func done(lines int) func(api.DrainCounts) bool {
	return func(c api.DrainCounts) bool { return int(c.Sent+c.Dropped) >= lines }
}

// yesterday is when the drains of these tests were created.
func yesterday() time.Time { return time.Now().Add(-24 * time.Hour) }

// TestLokiKeepsEqualLines: the lines of one write all stay, once and in their order, also if the agent restarts among
// them, and whether or not Loki takes metadata.
func TestLokiKeepsEqualLines(t *testing.T) {
	t.Parallel()
	for _, plain := range []bool{false, true} {
		f, l, created := files{t.TempDir()}, &loki{plain: plain}, yesterday()
		var away atomic.Bool
		l.before = func([]byte) int {
			if len(l.entries) > 0 && away.Load() {
				return http.StatusServiceUnavailable
			}
			return 0
		}
		away.Store(true)
		connect := l.serve(t)
		want := slices.Repeat([]string{"retry", "retry", "failed"}, linesMax)
		w := f.writer(t, "pa", 0)
		w.Write(logfmt.Stderr, time.Now(), []byte(strings.Join(want, "\n")+"\n"))
		w.Close(true)
		d, stop := start(t, f, connect(), created)
		until(t, d, "the first batch", done(linesMax))
		stop()
		away.Store(false)
		d, stop = start(t, f, connect(), created)
		c := until(t, d, "the rest", done(len(want)-linesMax))
		stop()
		if got := l.lines(); !slices.Equal(got, want) || c.Dropped > 0 {
			t.Errorf("Loki has %d lines of %d, or another order; the drain has %+v", len(got), len(want), c)
		}
		for _, metadata := range l.entries {
			if !plain && (metadata["process"] != "pa" || metadata["stream"] != "stderr") {
				t.Fatalf("metadata %v", metadata)
			}
		}
	}
}

// TestLokiAfterAnOutage: hours of lines of several processes wait. None gets so far behind the others that Loki refuses
// it, and neither does a note about deleted lines make it so.
func TestLokiAfterAnOutage(t *testing.T) {
	t.Parallel()
	f, l, created := files{t.TempDir()}, &loki{}, yesterday()
	lines := 0
	for process, every := range map[string]time.Duration{"busy": 5 * time.Second, "calm": time.Minute, "cut": 10 * time.Second} {
		w := f.writer(t, process, map[string]int64{"cut": 64 << 10}[process])
		for after := time.Second; after < 6*time.Hour; after += every {
			lines++
			w.Write(logfmt.Stdout, created.Add(after), fmt.Appendf(nil, "%s at %s %0200d\n", process, after, 0))
		}
		w.Close(true)
	}
	reader := readerName(api.DrainAssignment{Name: "all", Created: created})
	if err := logfmt.WritePlace(f.root+"/cut/out", reader, 1); err != nil {
		t.Fatal(err)
	}
	d, stop := start(t, f, l.serve(t)(), created)
	c := until(t, d, "all lines", done(lines))
	stop()
	got, first := l.lines(), logfmt.NewReader(f.root+"/cut/out")
	defer first.Close()
	e, err := first.Next()
	if deleted := e.Seq - 1; err != nil || deleted == 0 || c.Dropped != deleted || len(got) != int(c.Sent)+1 ||
		!slices.Contains(got, fmt.Sprintf("%d lines are missing here", deleted)) {
		t.Errorf("of %d lines, %d were deleted (%v), and Loki has %d; the drain has %+v", lines, deleted, err, len(got), c)
	}
}

// numbered writes a log of lines with their numbers, and returns them.
func numbered(t *testing.T, f files, n int) (lines []string) {
	w := f.writer(t, "pa", 0)
	for i := range n {
		lines = append(lines, fmt.Sprintf("line %d.", i))
	}
	w.Write(logfmt.Stdout, time.Now(), []byte(strings.Join(lines, "\n")+"\n"))
	w.Close(true)
	return lines
}

// TestLinesWaitForARepair: while the password, the rights or the address are wrong, no line is lost, and none counts as
// sent.
func TestLinesWaitForARepair(t *testing.T) {
	need.Time(t)
	t.Parallel()
	for _, status := range []int{260, 302, 401, 403, 404, 405} {
		t.Run(fmt.Sprint(status), func(t *testing.T) {
			t.Parallel()
			var asked atomic.Int32
			var repaired atomic.Bool
			f, l := files{t.TempDir()}, &loki{before: func([]byte) int {
				if asked.Add(1); repaired.Load() {
					return 0
				}
				return status
			}}
			want := numbered(t, f, 1500)
			d, stop := start(t, f, l.serve(t)(), yesterday())
			defer stop()
			c := until(t, d, "some attempts", func(api.DrainCounts) bool { return asked.Load() >= 3 })
			if c.Sent+c.Dropped > 0 || c.Waiting == 0 || !strings.Contains(c.Problem, fmt.Sprint(status)) {
				t.Errorf("before the repair, the drain has %+v", c)
			}
			repaired.Store(true)
			if c = until(t, d, "all lines", done(len(want))); c.Dropped > 0 || c.Problem != "" || !slices.Equal(l.lines(), want) {
				t.Errorf("%d lines arrived; the drain has %+v", len(l.lines()), c)
			}
		})
	}
}

// TestALineThatAFirewallDenies: it costs only itself. A balancer with one broken server of two costs nothing.
func TestALineThatAFirewallDenies(t *testing.T) {
	need.Time(t)
	t.Parallel()
	requests := 0
	for name, c := range map[string]struct {
		denies func(body []byte) bool
		lost   int
	}{
		"firewall": {func(body []byte) bool { return bytes.Contains(body, []byte("line 2.")) }, 1},
		"balancer": {func([]byte) bool { requests++; return requests%2 == 0 && requests < 12 || requests == 1 }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, l := files{t.TempDir()}, &loki{before: func(body []byte) int {
				if c.denies(body) {
					return http.StatusForbidden
				}
				return 0
			}}
			want := numbered(t, f, 10)
			d, stop := start(t, f, l.serve(t)(), yesterday())
			defer stop()
			counts := until(t, d, "all lines", done(len(want)))
			if got := l.lines(); int(counts.Dropped) != c.lost || !slices.Equal(got, slices.Delete(want, 2, 2+c.lost)) {
				t.Errorf("%q arrived; the drain has %+v", got, counts)
			}
		})
	}
}

// twoServices are logs in which each process is a service.
type twoServices struct{ files }

func (twoServices) Process(name string) (api.LogLine, bool) {
	return api.LogLine{App: "shop", Service: api.ServiceName(name), Process: api.ProcessID(name)}, true
}

// TestAFloodDelaysNoOtherService: the newest line of a service is sent before the older lines of one that is behind.
func TestAFloodDelaysNoOtherService(t *testing.T) {
	f := files{t.TempDir()}
	numbered(t, f, 5*linesMax)
	w := f.writer(t, "pb", 0)
	w.Write(logfmt.Stdout, time.Now(), []byte("calm\n"))
	w.Close(true)
	d, err := newDrain(api.DrainAssignment{Name: "all", Created: yesterday(), Target: api.DrainTarget{URL: "syslog+tcp://127.0.0.1:1"}},
		"node", &catalog{logs: twoServices{f}}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer d.closeSources(nil)
	d.discover(time.Now())
	d.fill(time.Now())
	if !slices.ContainsFunc(d.queue.lines, func(l logLine) bool { return l.Process == "pb" }) || len(d.queue.lines) != linesMax {
		t.Errorf("the first batch has %d lines, and not that of the calm service", len(d.queue.lines))
	}
}
