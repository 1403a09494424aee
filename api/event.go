package api

import (
	"encoding/base64"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Event records that something happened to an object. Events are for people and other systems; the rack never makes
// decisions from them. Events about what users did, and about apps, nodes and the rack, are kept for a while. Events
// about processes are only streamed.
type Event struct {
	Index   uint64    `json:"index"` // of the command that caused it; events can share one
	At      time.Time `json:"at"`
	Type    string    `json:"type"` // "app.created", "process.running", "deployment.failed", …
	App     AppName   `json:"app,omitempty"`
	Object  string    `json:"object"` // the ID or name
	Actor   string    `json:"actor,omitempty"`
	Message string    `json:"message,omitempty"`
	// Reason is why, as the actor wrote it.
	Reason string `json:"reason,omitempty"`
}

// EventsLost is the type of an event that tells a reader that events before the next one may be missing. Readers that
// keep something up to date from events must then read the current state again.
const EventsLost = "events.lost"

// ReasonMax is the longest Event.Reason, in bytes.
const ReasonMax = 500

// CheckReason returns an error if a text cannot be the reason of a change.
func CheckReason(text string) error {
	switch {
	case len(text) > ReasonMax:
		return Errorf(CodeInvalid, "the reason is %d bytes long, the limit is %d; shorten it", len(text), ReasonMax)
	case !utf8.ValidString(text) || strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }):
		return Errorf(CodeInvalid, "the reason %.80q holds what cannot be printed; write it as one line of text", text)
	}
	return nil
}

// LogLine is one line of output of a process, or a message of the rack about one.
type LogLine struct {
	At      time.Time   `json:"at"`
	App     AppName     `json:"app"`
	Service ServiceName `json:"service"`
	Process ProcessID   `json:"process"`
	Release ReleaseID   `json:"release,omitempty"`
	// Task is the index of the task that the process ran; nil for other processes.
	Task   *int   `json:"task,omitempty"`
	Stream string `json:"stream"` // stdout, stderr, system
	Text   string `json:"text"`   // without the newline
	// Dropped counts lines lost before this one because the reader was too slow.
	Dropped int `json:"dropped,omitempty"`
	// Seq orders the lines of one process.
	Seq uint64 `json:"seq,omitempty"`
	// Near is set for lines that do not match the filter, but stand near one that does.
	Near bool `json:"near,omitempty"`
	// Bytes replaces Text in the answer to LogQuery.Exact: a piece of the output as it was written, with its newline if
	// it had one.
	Bytes Binary `json:"bytes,omitempty"`
	// End marks a system line without text that follows the last output of a process, in the answer to LogQuery.Exact.
	End bool `json:"end,omitempty"`
}

// Binary is any bytes, in JSON as base64. Unlike a slice, it lets programs compare the struct that has it.
type Binary string

// MarshalText implements encoding.TextMarshaler.
func (b Binary) MarshalText() ([]byte, error) {
	return base64.StdEncoding.AppendEncode(nil, []byte(b)), nil
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (b *Binary) UnmarshalText(text []byte) error {
	decoded, err := base64.StdEncoding.AppendDecode(nil, text)
	*b = Binary(decoded)
	return err
}

// Output returns what the process has written. Without Bytes, that is only right for a whole line of UTF-8.
func (l *LogLine) Output() []byte {
	if l.Bytes != "" {
		return []byte(l.Bytes)
	}
	return []byte(l.Text + "\n")
}

// Log returns the name of the log that contains the line: the output of its process, or the messages of the rack about
// it. Each log has its own Seq.
func (l *LogLine) Log() string { return LogName(l.Process, l.Stream == "system") }

// LogName returns the name of one of the two logs of a process.
func LogName(id ProcessID, system bool) string {
	if system {
		return string(id) + "/system"
	}
	return string(id) + "/out"
}

// LogMark is the position of a line that was read. Reading continues after it.
type LogMark struct {
	At  time.Time `json:"at"`
	Seq uint64    `json:"seq"`
}

// LogPolicy is how long nodes keep the logs of an app.
type LogPolicy struct {
	// Days is how long a line is kept; 0 means until there is no room.
	Days int `json:"days,omitempty" since:"6"`
	// Size limits the lines that one node keeps of the app.
	Size Bytes `json:"size,omitempty" since:"6"`
}

// LogsKept is what nodes have of the logs of an app.
type LogsKept struct {
	Size Bytes `json:"size"`
	// Since is the time of the oldest line; zero if there is none.
	Since time.Time `json:"since,omitzero"`
	// Policy is nil for an app that has no policy of its own.
	Policy *LogPolicy `json:"policy,omitempty"`
	// Missing are the nodes that did not answer.
	Missing []NodeID `json:"missing,omitempty"`
}

// LogQuery selects log lines.
type LogQuery struct {
	App      AppName     `json:"app"`
	Service  ServiceName `json:"service,omitempty"`
	Process  ProcessID   `json:"process,omitempty"`
	Release  ReleaseID   `json:"release,omitempty"`
	Since    time.Time   `json:"since,omitzero"`
	Until    time.Time   `json:"until,omitzero"`
	Filter   string      `json:"filter,omitempty"` // a substring, or with Regexp a regular expression
	Regexp   bool        `json:"regexp,omitempty"`
	Follow   bool        `json:"follow,omitempty"`
	Previous bool        `json:"previous,omitempty"` // also processes that have ended
	// Job selects the tasks of a job, and Task one of them.
	Job  JobID `json:"job,omitempty"`
	Task *int  `json:"task,omitempty"`
	// IgnoreCase makes Filter match both cases of letters.
	IgnoreCase bool `json:"ignore_case,omitempty"`
	// Level is the lowest level that is wanted: debug, info, warning or error. A line that names no level counts as an
	// error on stderr, and otherwise as info.
	Level string `json:"level,omitempty"`
	// Except lists the services whose lines are not wanted.
	Except []ServiceName `json:"except,omitempty"`
	// Near is how many lines before and after each match are wanted, from the same log.
	Near int `json:"near,omitempty"`
	// Last limits the lines that match to this many of each log, the newest. 0 means all.
	Last int `json:"last,omitempty"`
	// Exact asks for LogLine.Bytes and LogLine.End. It has no effect with Filter.
	Exact bool `json:"exact,omitempty"`
	// Kept asks for a LogsKept instead of lines.
	Kept bool `json:"kept,omitempty"`
	// After maps the name of a log to the last line that the reader already has.
	After map[string]LogMark `json:"after,omitempty"`
}
