package panics

import (
	"fmt"
	"log/slog"
	"runtime"
	"runtime/debug"
	"sync"
	"time"
)

// LogMessage is the message of the log record that has a panic's value and stack.
const LogMessage = "recovered from a panic"

// logEvery is how often the same stack is logged. A client in a loop would otherwise displace the rest of the log.
const logEvery = time.Minute

// Summary describes the panics since a program started.
type Summary struct {
	Count int
	// Last is the time of the newest panic, and What is the work that it ended.
	Last time.Time
	What string
}

// stack identifies a panic by its innermost frames.
type stack [16]uintptr

// Recorder logs and counts panics. It is safe for concurrent use.
type Recorder struct {
	log *slog.Logger

	mu      sync.Mutex
	summary Summary
	logged  map[stack]time.Time
}

// NewRecorder returns a Recorder that writes to log.
func NewRecorder(log *slog.Logger) *Recorder {
	return &Recorder{log: log, logged: map[stack]time.Time{}}
}

// Summary returns what has been recorded.
func (r *Recorder) Summary() Summary {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.summary
}

// record must be called from a deferred function, while the frames that panicked are still on the stack.
func (r *Recorder) record(what string, value any) {
	var at stack
	runtime.Callers(0, at[:])
	if r.count(what, at) {
		r.log.Error(LogMessage, "in", what, "panic", fmt.Sprint(value), "stack", string(debug.Stack()))
	}
}

// count adds a panic to the summary, and reports whether to log it.
func (r *Recorder) count(what string, at stack) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	r.summary = Summary{Count: r.summary.Count + 1, Last: now, What: what}
	if now.Sub(r.logged[at]) < logEvery {
		return false
	}
	r.logged[at] = now
	return true
}
