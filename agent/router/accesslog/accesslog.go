// Package accesslog writes a line for each request into the log of its service.
//
// The lines have the place and the format of those of a process, so `slipway logs` and log drains find them. Each
// service gets the log of a process of its own, which the router makes up. The programs of the rack keep their own
// lines in the same way. A request never waits for the disk: its line goes into a queue, and a line that finds the
// queue full is dropped and counted.
package accesslog

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"slipway/api"
	"slipway/runtime/logfmt"
)

const (
	// queueMax is how many lines wait for the disk. Each has at most lineMax bytes, most have 300.
	queueMax = 8192
	// idleMax is how long the files of a log stay open without a new line. It is much less than the week after which the
	// agent deletes logs without new lines.
	idleMax = time.Minute
	// keptAfter is how long the log of a service stays known after the service. Requests end earlier, and whoever collects
	// metrics sees the last count.
	keptAfter = time.Hour
	// describedIn is the file that tells the agent whose log it is (package agent/logs).
	describedIn = "process.json"
)

// Logs are the access logs of all services on a node.
type Logs struct {
	root    string
	logger  *slog.Logger
	queue   chan line
	dropped *prometheus.CounterVec

	mu sync.Mutex

	known map[api.ServiceKey]*Log
	gone  map[api.ServiceKey]time.Time // since when their services log no requests
}

// Log is that of one service.
type Log struct {
	logs    *Logs
	key     api.ServiceKey
	id      api.ProcessID
	dropped atomic.Uint64 // since the last line that was written
	counter prometheus.Counter
	own     bool     // of the rack itself: the next run continues it
	lock    *os.File // keeps others from writing to it

	// Only Run uses these.
	writer    *logfmt.Writer // nil while closed
	described bool           // the agent can tell whose log it is
	last      time.Time
	ended     bool
}

type line struct {
	log    *Log
	at     time.Time
	text   []byte
	stream logfmt.Stream
}

// New returns the access logs below the directory that has the logs of all processes. Without a directory, nothing is
// written.
func New(root string, logger *slog.Logger) *Logs {
	return &Logs{
		root: root, logger: logger, queue: make(chan line, queueMax), known: map[api.ServiceKey]*Log{},
		gone: map[api.ServiceKey]time.Time{},
		dropped: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "slipway_router_log_lines_dropped_total",
			Help: "Lines of access logs that were dropped because the disk was too slow.",
		}, []string{"app", "service"}),
	}
}

// Describe implements prometheus.Collector.
func (l *Logs) Describe(ch chan<- *prometheus.Desc) { l.dropped.Describe(ch) }

// Collect implements prometheus.Collector.
func (l *Logs) Collect(ch chan<- prometheus.Metric) { l.dropped.Collect(ch) }

// Of returns the log of a service.
func (l *Logs) Of(key api.ServiceKey) *Log {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.known[key] == nil {
		counter := l.dropped.WithLabelValues(string(key.App), string(key.Service))
		l.known[key] = &Log{logs: l, key: key, id: newID(), counter: counter}
	}
	return l.known[key]
}

// Own returns the log of a part of the rack itself, such as "agent". It continues the one of the last run, unless a
// program still writes to it: a router and its successor run at the same time.
func (l *Logs) Own(part string) *Log {
	key := api.ServiceKey{Service: api.ServiceName(part)}
	log := &Log{logs: l, key: key, own: true, counter: l.dropped.WithLabelValues("", part)}
	name, _ := os.Hostname() // tells people which machine it is
	name = strings.Trim(unnamed.ReplaceAllString(strings.ToLower(name), "-"), "-")
	before, _ := filepath.Glob(filepath.Join(l.root, part+"-*-*"))
	next := filepath.Join(l.root, fmt.Sprintf("%s-%s-%s", part, cmp.Or(name, "here"), newID()[len("router-"):]))
	for _, dir := range append(before, next) {
		log.id = api.ProcessID(filepath.Base(dir))
		if err := os.MkdirAll(dir, 0o750); err != nil {
			continue // the writer tries again
		}
		f, err := os.Open(dir)
		if err != nil {
			continue
		}
		if syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) == nil {
			log.lock = f // until the program ends
			break
		}
		_ = f.Close()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.known[key] = log
	return log
}

// unnamed matches what names of processes do not have.
var unnamed = regexp.MustCompile(`[^a-z0-9]+`)

// Keep tells which services log requests. The others are forgotten after a while, with their counters.
func (l *Logs) Keep(logged map[api.ServiceKey]bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key := range l.known {
		if logged[key] || l.known[key].own {
			delete(l.gone, key)
		} else if l.gone[key].IsZero() {
			l.gone[key] = time.Now()
		}
	}
}

// forget ends the logs of services that are gone since a time.
func (l *Logs) forget(before time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, since := range l.gone {
		if since.Before(before) {
			l.known[key].end()
			l.dropped.DeleteLabelValues(string(key.App), string(key.Service))
			delete(l.known, key)
			delete(l.gone, key)
		}
	}
}

// newID returns the ID of a made-up process. A router that replaces another one writes logs of its own.
func newID() api.ProcessID {
	id := []byte("router-")
	for range 8 {
		id = append(id, byte('a'+rand.IntN(26)))
	}
	return api.ProcessID(id)
}

// Write queues the line of a request. It never waits.
func (l *Log) Write(at time.Time, text []byte) { l.enqueue(line{l, at, text, logfmt.Stdout}) }

// Note is Write for a line that is not in the access log's format, and so goes to standard error.
func (l *Log) Note(at time.Time, text []byte) { l.enqueue(line{l, at, text, logfmt.Stderr}) }

func (l *Log) enqueue(next line) {
	select {
	case l.logs.queue <- next:
	default:
		l.dropped.Add(1)
		l.counter.Inc()
	}
}

// Run writes the lines until ctx ends, and then those that are left.
func (l *Logs) Run(ctx context.Context) {
	tick := time.NewTicker(idleMax)
	defer tick.Stop()
	for {
		select {
		case next := <-l.queue:
			next.log.write(next)
		case now := <-tick.C:
			l.closeIdle(now.Add(-idleMax))
			l.forget(now.Add(-keptAfter))
		case <-ctx.Done():
			for len(l.queue) > 0 {
				next := <-l.queue
				next.log.write(next)
			}
			l.end()
			return
		}
	}
}

// closeIdle closes the files of logs that had no line since a time. It describes those that could not be described when
// they were opened, because the disk was full.
func (l *Logs) closeIdle(before time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, log := range l.known {
		if log.writer != nil && log.last.Before(before) {
			log.writer.Close(false)
			log.writer, log.described = nil, false // the agent deletes logs without new lines
		} else if log.writer != nil {
			log.describe()
		}
	}
}

func (l *Logs) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, log := range l.known {
		log.end()
	}
}

// end marks the end of a log, so that log drains do not wait for more. Nothing is written after it.
func (l *Log) end() {
	if !l.last.IsZero() {
		l.open()
		l.writer.Close(!l.own)
		l.writer = nil
	}
	l.ended = true
}

func (l *Log) write(next line) {
	if l.logs.root == "" || l.ended {
		return
	}
	l.open()
	l.last = time.Now()
	if n := l.dropped.Swap(0); n > 0 {
		l.writer.Write(logfmt.Stderr, l.last,
			fmt.Appendf(nil, "%d lines of the access log are missing here: the disk of the node was too slow\n", n))
	}
	l.writer.Write(next.stream, next.at, append(next.text, '\n'))
}

// open opens the log if it is closed. After an error, the writer drops lines and tries again by itself.
func (l *Log) open() {
	if l.writer != nil {
		return
	}
	var err error
	if l.writer, err = logfmt.NewWriter(filepath.Join(l.logs.root, string(l.id), "out"), 0); err != nil {
		l.logs.logger.Warn("access log not written", "app", l.key.App, "service", l.key.Service, "err", err)
	}
	l.describe()
}

// describe tells the agent whose log it is.
func (l *Log) describe() {
	if l.described {
		return
	}
	doc, _ := json.Marshal(map[string]string{ // texts never fail
		"id": string(l.id), "app": string(l.key.App), "service": string(l.key.Service),
	})
	err := os.WriteFile(filepath.Join(l.logs.root, string(l.id), describedIn), doc, 0o640)
	l.described = err == nil
	if err != nil {
		l.logs.logger.Warn("access log not found by others", "app", l.key.App, "service", l.key.Service, "err", err)
	}
}
